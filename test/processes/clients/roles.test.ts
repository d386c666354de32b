/**
 * Stock cluster clients get complete results from a cluster of real processes, also after one
 * node is drained and another joins.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'ioredis';
import { BasicPooledClientSideCache, createCluster } from 'redis';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';
import { glideOrNothing } from '../../harness/glide.ts';
import { redisPyIsMissing, runPython } from '../../harness/python.ts';
import { WireClient } from '../../harness/wire-client.ts';

const KEYS = Array.from({ length: 900 }, (_, index) => `key:${index}`);
const GETS = 3000;
/** A client may need a redirect to learn of a topology change. */
const REDIRECTIONS_MAX = 10;

const host = '127.0.0.1';
let cluster: ClusterProcesses;

beforeAll(async () => {
  cluster = await ClusterProcesses.start({ nodes: 3, replicas: 1, metaPeers: 1 });
});

afterAll(() => cluster?.[Symbol.asyncDispose]());

/** Sets the keys that this node is primary for, with a TTL, and waits for a replica. */
async function fill(port: number): Promise<void> {
  await using client = await WireClient.to(port);
  await client.exchange(KEYS.map((key) => ['SET', key, 'value', 'EX', '1000']));
  await client.ask('WAIT', '1', '10000');
}

/** The total number of MOVED replies from all nodes. */
async function redirections(): Promise<number> {
  const counts = cluster.nodes.map(async ({ port }) => {
    await using client = await WireClient.to(port);
    const stats = String(await client.ask('INFO', 'errorstats'));
    return Number(/errorstat_MOVED:count=(\d+)/.exec(stats)?.[1] ?? 0);
  });
  return (await Promise.all(counts)).reduce((sum, count) => sum + count, 0);
}

const REDIS_PY = `
import json, sys
from redis.cluster import RedisCluster
port, count = int(sys.argv[1]), int(sys.argv[2])
cluster = RedisCluster(host='127.0.0.1', port=port)
primaries = RedisCluster.PRIMARIES
for i in range(count): cluster.set(f'key:{i}', i)
found = len(list(cluster.scan_iter(count=100)))
listed = len(cluster.keys('*', target_nodes=primaries))
counted = cluster.dbsize(target_nodes=primaries)
readers = RedisCluster(host='127.0.0.1', port=port, read_from_replicas=True)
cluster.wait(1, 1000, target_nodes=primaries)
read = sum(readers.get(f'key:{i}') == str(i).encode() for i in range(count))
cluster.flushall()
left = cluster.dbsize(target_nodes=primaries)
print(json.dumps(dict(found=found, listed=listed, counted=counted, read=read, left=left)))
`;

function clientsGetWholeAnswers(): void {
  test.skipIf(redisPyIsMissing())(
    'redis-py finds, counts, reads and flushes all keys @all',
    async () => {
      const { port } = cluster.nodes[1];
      const all = KEYS.length;
      expect(await runPython(REDIS_PY, `${port}`, `${all}`)).toEqual({
        found: all,
        listed: all,
        counted: all,
        read: all,
        left: 0,
      });
    },
  );

  test.skipIf(glideOrNothing === undefined)('valkey-glide is hardly ever redirected', async () => {
    const client = await glideOrNothing?.GlideClusterClient.createClient({
      addresses: [{ host, port: cluster.nodes[1].port }],
      requestTimeout: 5000,
      advancedConfiguration: { connectionTimeout: 9_000 },
    });
    await Promise.all(KEYS.map(async (key) => client?.set(key, key)));
    const before = await redirections();
    for (let index = 0; index < GETS; index += KEYS.length) {
      const values = await Promise.all(KEYS.map(async (key) => client?.get(key)));
      expect(values.map(String)).toEqual(KEYS);
    }
    expect((await redirections()) - before).toBeLessThanOrEqual(REDIRECTIONS_MAX);
    await client?.flushall();
    expect(await client?.dbsize()).toBe(0);
    client?.close();
  });

  test('node-redis and ioredis read from replicas', async () => {
    const { port } = cluster.nodes[1];
    const io = new Cluster([{ host, port }], { scaleReads: 'slave' });
    const node = createCluster({ rootNodes: [{ socket: { host, port } }], useReplicas: true });
    await node.connect();
    await Promise.all(KEYS.map(async (key) => node.set(key, key)));
    await Promise.all(io.nodes('master').map(async (primary) => primary.wait(1, 1000)));
    expect(await Promise.all(KEYS.map(async (key) => node.get(key)))).toEqual(KEYS);
    expect(await Promise.all(KEYS.map(async (key) => io.get(key)))).toEqual(KEYS);
    expect(node.replicas.length).toBeGreaterThan(0);
    expect(io.nodes('slave').length).toBeGreaterThan(0);
    for (const reader of io.nodes('slave')) {
      await expect(reader.set('key', 'value')).rejects.toThrow('MOVED');
      await expect(reader.flushall()).rejects.toThrow('READONLY');
    }
    io.disconnect();
    node.destroy();
  });
}

describe('on a new cluster', () => {
  clientsGetWholeAnswers();
});

test('each port reports its role in ROLE, INFO and HELLO, and only its own keys', async () => {
  await Promise.all(cluster.nodes.map(async ({ port }) => fill(port)));
  await using any = await WireClient.to(cluster.nodes[0].port);
  const lines = String(await any.ask('CLUSTER', 'NODES')).match(/^\w+ .*$/gm) ?? [];
  const endpoints = lines.map((line) => {
    const [id, at, flags, master] = line.split(' ');
    return {
      id,
      port: Number(/:(\d+)@/.exec(at)?.[1]),
      isReplica: flags.includes('slave'),
      master,
    };
  });
  expect(endpoints).toHaveLength(2 * cluster.nodes.length);
  for (const { id, port, isReplica, master } of endpoints) {
    await using client = await WireClient.to(port);
    const keys = String(await client.ask('DBSIZE')).slice(1, -2);
    expect(Number(keys)).toBeGreaterThan(0);
    const info = String(await client.ask('INFO'));
    expect(info).toContain(`db0:keys=${keys},expires=${keys},`);
    expect(info).toContain(`tcp_port:${port}\r\n`);
    expect(info).toContain(`role:${isReplica ? 'slave' : 'master'}\r\n`);
    const role = String(await client.ask('ROLE'));
    const others = endpoints.filter((one) => (isReplica ? one.id === master : one.master === id));
    expect(others.length).toBeGreaterThan(0);
    for (const other of others) {
      expect(role).toContain(`${other.port}`);
      expect(info).toContain(isReplica ? `master_port:${other.port}` : `port=${other.port},`);
    }
    expect(String(await client.ask('HELLO', '3'))).toContain(isReplica ? 'replica' : 'master');
  }
});

test('client-side caches are fresh one second after a node is drained', async () => {
  const rootNodes = cluster.nodes.map(({ port }) => ({ socket: { host, port } }));
  const cache = new BasicPooledClientSideCache();
  const cached = createCluster({ RESP: 3, rootNodes, clientSideCache: cache });
  const writer = createCluster({ rootNodes });
  await Promise.all([cached.connect(), writer.connect()]);
  await Promise.all(KEYS.map(async (key) => writer.set(key, 'old')));
  for (let turn = 0; turn < 2; turn++) {
    const values = await Promise.all(KEYS.map(async (key) => cached.get(key)));
    expect(new Set(values)).toEqual(new Set(['old']));
  }
  expect(cache.stats().hitCount).toBe(KEYS.length);

  await cluster.addNode();
  const { exit, output } = await cluster.cachectl(
    ...['node', 'drain', cluster.nodes[0].name, '--wait'],
  );
  expect(exit, output).toBe(0);
  await Promise.all(KEYS.map(async (key) => writer.set(key, 'new')));
  await sleep(1000);
  const values = await Promise.all(KEYS.map(async (key) => cached.get(key)));
  expect(new Set(values)).toEqual(new Set(['new']));
  cached.destroy();
  writer.destroy();
});

test('GLIDE, which compares topologies, gets one map from all nodes while a drained node leaves', async () => {
  const lines = await Promise.all(
    cluster.nodes.map(async ({ port }) => {
      await using client = await WireClient.to(port);
      await client.ask('CLIENT', 'SETINFO', 'LIB-NAME', 'GlideJS');
      return String(await client.ask('CLUSTER', 'SLOTS'));
    }),
  );
  expect(new Set(lines).size).toBe(1);
  await using other = await WireClient.to(cluster.nodes[0].port);
  expect(lines).not.toContain(String(await other.ask('CLUSTER', 'SLOTS')));
});

describe('after one node is drained and another joins', () => {
  clientsGetWholeAnswers();
});
