/** A multi-process node, which operators manage as a single node. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startCachectl, type Started } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { freePorts, freeStandalonePort } from '../../harness/redis-server.ts';
import { WireClient } from '../../harness/wire-client.ts';

let cluster: ClusterProcesses;
let node: Started;

beforeAll(async () => {
  cluster = await ClusterProcesses.start({ nodes: 2, replicas: 1, metaPeers: 1 });
  const port = await freePorts([0, 1]);
  node = startCachectl(
    [
      ...['node', 'start', '--name', 'big', '--machine', 'big', '--listen', `127.0.0.1:${port}`],
      ...['--memory', '96mb', '--log-level', 'error', '--meta', cluster.meta],
    ],
    { CACHECTL_PROCESSES: '2' },
  );
  await node.line(/^node big serves 127\.0\.0\.1:\d+ to \d+, with 2 processes$/);
});

afterAll(async () => {
  await node[Symbol.asyncDispose]();
  await cluster[Symbol.asyncDispose]();
});

const isPart = ({ name }: { readonly name: string }): boolean => name.startsWith('big-');

async function parts() {
  return (await cluster.ask('node.list', {})).nodes.filter(isPart);
}

test('its processes split its memory, and no two hold the same shard', async () => {
  await expect
    .poll(async () => (await parts()).map(({ name }) => name))
    .toEqual(['big-p1', 'big-p2']);
  await cluster.cachectl('rebalance', '--yes', '--wait');
  await cluster.untilHealthy();
  const all = await parts();
  expect(all.map(({ memoryBytes }) => memoryBytes)).toEqual([48, 48].map((mib) => mib * 1024 ** 2));
  expect(all.every(({ primaries, replicas }) => primaries + replicas > 0)).toBe(true);
  const ids = new Set<string>(all.map(({ id }) => id));
  const { shards } = await cluster.ask('shard.list', {});
  const own = shards.map(({ copies }) => copies.filter((copy) => ids.has(copy.node)).length);
  expect(Math.max(...own)).toBe(1);
  const { output } = await cluster.cachectl('status');
  expect(output).toMatch(/^big \(2 processes\) +up /m);
  expect(output).not.toContain('big-p');
});

/** All descendants of a process. */
function below(pid: number): number[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim();
  return children === ''
    ? []
    : children.split(' ').flatMap((one) => [Number(one), ...below(Number(one))]);
}

const commandOf = (pid: number): string => readFileSync(`/proc/${pid}/cmdline`, 'utf8');

test('a process that dies is restarted', async () => {
  const [before] = await parts();
  const pid = below(node.process.pid ?? 0).find((one) => commandOf(one).includes('big-p1'));
  if (pid === undefined) throw new Error('it is not there');
  process.kill(pid, 'SIGKILL');
  await expect
    .poll(async () => (await parts())[0], { timeout: 20_000 })
    .toMatchObject({ isAlive: true, bootId: expect.not.stringMatching(before.bootId) });
  await cluster.untilHealthy();
});

test('it is drained, stopped and removed as one node', async () => {
  const drained = await cluster.cachectl('node', 'drain', 'big', '--wait');
  expect(drained.exit, drained.output).toBe(0);
  expect((await parts()).map(({ primaries, replicas }) => primaries + replicas)).toEqual([0, 0]);
  node.process.kill('SIGTERM');
  expect((await node.ended()).exit).toBe(0);
  const removed = await cluster.cachectl('node', 'remove', 'big', '--yes');
  expect(removed.output).toContain("Removed node 'big-p1', 'big-p2'.");
});

test('in standalone mode it serves non-cluster clients like a single node @all', async () => {
  const port = await freeStandalonePort(2);
  await using alone = startCachectl(
    ['node', 'start', '--listen', `127.0.0.1:${port}`, '--memory', '64mb', '--processes', '2'],
    { CACHECTL_SECRET: 'sesame' },
  );
  await alone.line(new RegExp(`serves 127\\.0\\.0\\.1:${port}, with 2 processes$`));
  await using client = await WireClient.to(port);
  expect(String(await client.ask('GET', 'key:1'))).toMatch(/^-NOAUTH/);
  expect(String(await client.ask('AUTH', 'sesame'))).toBe('+OK\r\n');
  const keys = Array.from({ length: 100 }, (_, index) => `key:${index}`);
  const written = await client.exchange(keys.map((key) => ['SET', key, key]));
  expect(new Set(written.map(String))).toEqual(new Set(['+OK\r\n']));
  expect(String(await client.ask('DBSIZE'))).toBe(`:${keys.length}\r\n`);
  const values = keys.map((key) => `$${key.length}\r\n${key}\r\n`).join('');
  expect(String(await client.ask('MGET', ...keys))).toBe(`*${keys.length}\r\n${values}`);
  alone.process.kill('SIGTERM');
  expect((await alone.ended()).exit).toBe(0);
});
