/** What `status`, `doctor`, `/readyz` and the metrics report as a real cluster loses processes. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { EXIT } from '../../src/model/index.ts';
import { cachectl } from '../harness/cachectl.ts';
import { ClusterProcesses } from '../harness/cluster-processes.ts';
import { freePort } from '../harness/redis-server.ts';

const caches = mkdtempSync(join(tmpdir(), 'cachectl-cache-'));
let cluster: ClusterProcesses;
let proxyHttp: number;

beforeAll(async () => {
  const flags = { nodeFlags: ['--memory', '32mb'], metaFlags: ['--shards', '8'] };
  // With four or more witnesses, one may fail during an outage.
  cluster = await ClusterProcesses.start({ nodes: 4, replicas: 0, metaPeers: 2, ...flags });
  proxyHttp = await freePort();
  await cluster.startProxy('--http', `127.0.0.1:${proxyHttp}`);
});

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]();
  rmSync(caches, { recursive: true });
});

async function get(path: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${proxyHttp}${path}`);
  return `${response.status} ${await response.text()}`;
}

/** @param user each user has a separate cache directory */
async function command(user: string, ...args: readonly string[]) {
  return cachectl([...args, '--meta', cluster.meta], { XDG_CACHE_HOME: join(caches, user) });
}

async function cacheState(user: string, ...args: readonly string[]): Promise<unknown> {
  const { exit, out } = await command(user, ...args, '--json', '--timeout', '2s');
  expect(exit).toBe(EXIT.unreachable);
  const { error } = JSON.parse(out) as { error: { details: { health: string; cache?: object } } };
  return { health: error.details.health, ...error.details.cache };
}

const SERVING = { health: 'degraded', state: 'serving', shardsServed: 8, shardsTotal: 8 };

test('with a leader, the cluster is healthy and ready', async () => {
  await expect.poll(async () => (await command('regular', 'status')).exit).toBe(EXIT.ok);
  await expect.poll(async () => get('/readyz')).toBe('200 ok\n');
});

test('without a quorum the cache is serving, and the remaining peer knows the nodes', async () => {
  await cluster.kill(cluster.metas[0]);
  await expect
    .poll(async () => get('/readyz'))
    .toBe('200 ok: serving, but the control plane is down\n');
  await expect.poll(async () => cacheState('newcomer', 'status')).toMatchObject(SERVING);
  await expect.poll(async () => get('/metrics')).toMatch(/^cachectl_leader_reachable 0$/m);
});

test('without any meta peer, the CLI uses cached node addresses or --nodes', async () => {
  await cluster.kill(cluster.metas[1]);
  await expect.poll(async () => cacheState('regular', 'doctor')).toMatchObject(SERVING);
  const { out, stderr } = await command('newcomer', 'status', '--json', '--timeout', '500ms');
  expect(JSON.parse(out)).toMatchObject({ data: null, error: { details: { health: 'unknown' } } });
  expect(stderr).toContain('--nodes');
  const nodes = cluster.nodes.map(({ port }) => `127.0.0.1:${port}`).join(',');
  await expect
    .poll(async () => cacheState('newcomer', 'status', '--nodes', nodes))
    .toMatchObject(SERVING);
});

test('when a node also dies, its shards are reported as unserved @all', async () => {
  await cluster.kill(cluster.node('n1'));
  await expect.poll(async () => get('/readyz')).toMatch(/^200 degraded: 2 of 8/);
  await expect
    .poll(async () => cacheState('regular', 'status'))
    .toMatchObject({ health: 'down', state: 'partial', shardsServed: 6 });
});

test('when the other nodes lose their leases, nothing is served @all', async () => {
  await cluster.kill(cluster.node('n2'));
  await expect.poll(async () => get('/readyz')).toMatch(/^503 8 of 8 shards/);
  await expect.poll(async () => get('/metrics')).toMatch(/^cachectl_shards_unserved 8$/m);
  const { stderr } = await command('regular', 'status', '--timeout', '2s');
  expect(stderr).toContain('The cache is not serving.');
  expect(stderr).toContain('n3, n4: the node has no lease');
});

test('a leader that cannot fence the dead nodes suggests a fix, which works @all', async () => {
  await cluster.kill(cluster.node('n3'));
  await cluster.start(...cluster.metas);
  const remedy = 'cachectl node remove n1 --force';
  for (const name of ['status', 'doctor']) {
    await expect
      .poll(async () => (await command('regular', name)).out)
      .toMatch(new RegExp(`shards of n1, n2, n3 cannot fail over.*${remedy}`));
  }
  const { stderr } = await command('regular', 'rebalance', '--dry-run');
  expect(stderr).toContain('the plan ignores nodes that are down: n1, n2, n3');
  for (const node of ['n1', 'n2', 'n3']) await cluster.ask('node.remove', { node, force: true });
  await cluster.untilHealthy();
  await expect.poll(async () => get('/readyz')).toBe('200 ok\n');
});
