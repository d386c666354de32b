import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { nodesOf } from '../../../src/cli/data/data-client.ts';
import { cachectl, startNode, type StartedNode } from '../../harness/cachectl.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { freePort } from '../../harness/redis-server.ts';

let node: StartedNode;
let address: string;

beforeAll(async () => {
  node = await startNode();
  ({ address } = node);
});
afterAll(() => node[Symbol.asyncDispose]());

async function kv(args: readonly string[], input: string | Uint8Array = '', environment = {}) {
  const target = { CACHECTL_ADDRESS: address, CACHECTL_TIMEOUT: '10s' };
  const ran = await cachectl(['kv', ...args], { ...target, ...environment }, { input });
  return { ...ran, parsed: (): unknown => JSON.parse(ran.out) };
}

describe('cachectl kv', () => {
  test('round-trips binary data from stdin', async () => {
    const value = Buffer.from([0, 255, 10, 13, 0, 128, 10]);
    expect(await kv(['set', 'photo', '-'], value)).toMatchObject({ exit: 0, stderr: '' });
    expect((await kv(['get', 'photo'])).bytes.equals(value)).toBe(true);
    expect((await kv(['get', 'photo', '--json'])).parsed()).toMatchObject({
      kind: 'KvValue',
      data: { value: value.toString('base64'), encoding: 'base64', bytes: 7 },
    });
  });

  test('stores text, and shows it as text in JSON', async () => {
    await kv(['set', 'grüße', 'schön']);
    expect((await kv(['get', 'grüße', '--json'])).parsed()).toMatchObject({
      data: { key: 'grüße', value: 'schön', encoding: 'utf8', bytes: 6 },
      error: null,
    });
    expect((await kv(['get', 'grüße', '-o', 'name'])).out).toBe('grüße\n');
  });

  test('sets and reports a TTL @all', async () => {
    await kv(['set', 'session', 'x', '--ttl', '10m']);
    expect((await kv(['ttl', 'session'])).out).toMatch(/^5\d\ds\n$/);
    await kv(['set', 'session', 'x']);
    expect((await kv(['ttl', 'session'])).out).toBe('never\n');
    expect((await kv(['ttl', 'session', '--json'])).parsed()).toMatchObject({
      data: { ttlMs: null },
    });
  });

  test('increments and decrements @all', async () => {
    expect((await kv(['incr', 'visits'])).out).toBe('1\n');
    expect((await kv(['incr', 'visits', '--by=-5'])).out).toBe('-4\n');
    await kv(['set', 'word', 'abc']);
    const refused = await kv(['incr', 'word']);
    expect(refused.stderr).toContain(`${address}: ERR value is not an integer`);
    expect(refused.exit).toBe(1);
  });

  test('exits with 3 for a missing key in get, del, ttl and set --xx @all', async () => {
    for (const args of [
      ['get', 'gone'],
      ['del', 'gone'],
      ['ttl', 'gone'],
      ['set', 'gone', 'x', '--xx'],
    ]) {
      const { exit, stderr, bytes } = await kv(args);
      expect(stderr).toContain("Error: key 'gone' not found\n");
      expect([exit, bytes.length]).toEqual([3, 0]);
    }
  });

  test('sets with --nx once, and exits with 6 after that @all', async () => {
    expect((await kv(['set', 'lock', 'me', '--nx'])).exit).toBe(0);
    const { exit, stderr } = await kv(['set', 'lock', 'you', '--nx']);
    expect(stderr).toContain("key 'lock' already exists");
    expect(exit).toBe(6);
    expect((await kv(['get', 'lock'])).out).toBe('me');
    expect((await kv(['del', 'lock'])).exit).toBe(0);
  });

  test('exits with 4, the address and a hint if the connection is refused', async () => {
    const unused = `127.0.0.1:${await freePort()}`;
    const { exit, stderr } = await kv(['get', 'k', '--address', unused]);
    expect(stderr).toBe(
      `Error: ${unused}: cannot connect: ECONNREFUSED\n` +
        '  Start a node there with `cachectl node start`, or specify another with --address or CACHECTL_ADDRESS.\n',
    );
    expect(exit).toBe(4);
  });

  test('exits with 1 if authentication fails', async () => {
    const { exit, stderr } = await kv(['get', 'k', '--tenant', 'shop'], '', {
      CACHECTL_SECRET: 'no',
    });
    expect(stderr).toContain(`${address}: tenant 'shop': WRONGPASS`);
    expect(exit).toBe(1);
  });

  test.each([
    [['set', 'k', 'v', '--ttl', '10'], "--ttl is '10', which is not a duration"],
    [['set', 'k', 'v', '--ttl', '0'], "--ttl is '0', which is not a duration"],
    [['set', 'k', 'v', '--nx', '--xx'], '--xx=true cannot also be provided when using --nx'],
    [['set', 'k'], 'Missing 1 required arg'],
    [['get'], 'Missing 1 required arg'],
    [['get', 'k', '--address', '7400'], "--address is '7400', which is not host:port"],
    [['get', 'k', '--timeout', 'soon'], "--timeout is 'soon', which is not a duration"],
    [['get', 'k', '--tenant', 'shop'], "--tenant is 'shop', but no secret is set"],
    [['incr', 'k', '--by', 'x'], "--by is 'x', which is not a whole number"],
  ])('exits with 2 for %j', async (args, words) => {
    const run = await kv(args, 'stdin is not an argument');
    expect(run.stderr).toContain(words);
    expect(run.exit).toBe(2);
  });
});

test('a namespace of the default tenant needs a secret only if the tenant has one @all', async () => {
  await using cluster = await ClusterProcesses.start({ nodes: 1, replicas: 0, metaPeers: 1 });
  await cluster.ask('namespace.create', { tenant: 'default', name: 'app' });
  const inApp = async (...args: string[]) => cluster.cachectl(...args, '--tenant', 'default/app');
  await expect.poll(async () => inApp('kv', 'set', 'k', 'v')).toMatchObject({ exit: 0 });
  expect((await inApp('kv', 'get', 'k')).out).toBe('v');
  expect((await cluster.cachectl('kv', 'get', 'k')).exit).toBe(3);
  const exported = await inApp('export', `${cluster.directory}/app.rdb`);
  expect(exported.output).toMatch(/\b1 key\b/);

  await cluster.cachectl('tenant', 'rotate-secret', 'default', '--yes');
  const refusal = { exit: 2, stderr: expect.stringContaining('but no secret is set') };
  await expect.poll(async () => inApp('kv', 'get', 'k')).toMatchObject(refusal);
});

test('without an address, falls back to the local cluster if the default node is down @all', async () => {
  await using cluster = await ClusterProcesses.start({ nodes: 1, replicas: 0, metaPeers: 1 });
  const [[peer], [{ port }]] = [cluster.metas, cluster.nodes];
  const local = {
    node: { host: '127.0.0.1', port: await freePort() },
    cluster: () => ({
      addresses: [{ host: '127.0.0.1', port: peer.port }],
      token: undefined,
    }),
  };
  const unset = { address: undefined, cluster: undefined };
  expect(await nodesOf(unset, 20_000, local)).toMatchObject([{ port }]);
  const there = { ...local, node: { host: '127.0.0.1', port: node.port } };
  expect(await nodesOf(unset, 20_000, there)).toEqual([there.node]);
  await cluster.kill(peer);
  expect(await nodesOf(unset, 20_000, local)).toEqual([local.node]);
});
