/** A non-cluster client of a proxy, while the nodes behind it are killed. */
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ClusterProcesses, type Part } from '../harness/cluster-processes.ts';

let cluster: ClusterProcesses;
let proxy: Part;

beforeAll(async () => {
  cluster = await ClusterProcesses.start({ nodes: 3, replicas: 1, metaPeers: 1 });
  proxy = await cluster.startProxy();
});

afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
});

const WORKERS = 20;
const KEYS_EACH = 20;

/** What ioredis reports when its connection is closed, as for a write that was in flight. */
const DISCONNECTED = /^MaxRetriesPerRequestError/;

test('a killed primary causes no error reply', async () => {
  const client = new Redis(proxy.port, '127.0.0.1', { maxRetriesPerRequest: 0 });
  client.on('error', () => {});
  const errors = new Set<string>();
  const rounds = Array.from({ length: WORKERS }, () => 0);
  let isOver = false;
  const load = rounds.map(async (_, worker) => {
    while (!isOver) {
      const round = ++rounds[worker];
      const key = `failover:${worker}:${round % KEYS_EACH}`;
      try {
        await client.set(key, `${key} in round ${round}`);
        // The killed node's last writes may be lost, so the read may return an older value.
        const read = await client.get(key);
        if (read?.startsWith(`${key} `) === false)
          errors.add(`${key} has another's value: ${read}`);
      } catch (error) {
        const words = String(error);
        if (!DISCONNECTED.test(words)) errors.add(words);
      }
    }
  });
  const untilAllAre = async (round: number): Promise<void> => {
    await expect.poll(() => Math.min(...rounds), { timeout: 30_000 }).toBeGreaterThan(round);
  };
  const counting = (async () => {
    while (!isOver) {
      try {
        await client.dbsize();
        await client.keys('failover:0:*');
      } catch (error) {
        if (!DISCONNECTED.test(String(error))) errors.add(String(error));
      }
    }
  })();
  await untilAllAre(KEYS_EACH);
  await cluster.kill(cluster.nodes[0]);
  // Each worker has rewritten all of its keys, so the killed node's shards are served again.
  await untilAllAre(Math.max(...rounds) + KEYS_EACH);
  isOver = true;
  await Promise.all([...load, counting]);
  client.disconnect();
  expect([...errors]).toEqual([]);
});

test('a blocked XREAD gets the next entry from the new primary after a failover @all', async () => {
  const [first, second] = cluster.nodes;
  await cluster.start(first);
  await cluster.untilHealthy();
  const node = new Redis(second.port, '127.0.0.1');
  const client = new Redis(proxy.port, '127.0.0.1');
  const reader = new Redis(proxy.port, '127.0.0.1');
  const keys = Array.from({ length: 100 }, (_, at) => `stream:${at}`);
  const lengths = await Promise.allSettled(keys.map(async (key) => node.xlen(key)));
  const key = keys[lengths.findIndex(({ status }) => status === 'fulfilled')];
  await client.xadd(key, '*', 'n', 'before');
  const next = reader.xread('BLOCK', 0, 'STREAMS', key, '$');
  // An entry added before the reader blocks would not be returned for `$`.
  await expect.poll(async () => node.client('LIST')).toContain(' cmd=xread ');
  node.disconnect();
  await cluster.kill(second);
  await expect
    .poll(async () => client.xadd(key, '*', 'n', 'after').catch(() => undefined), { interval: 5 })
    .toBeTypeOf('string');
  expect(JSON.stringify(await next)).toContain('after');
  client.disconnect();
  reader.disconnect();
});
