/** A plain client of a proxy, while nodes of the cluster behind it die. */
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

/** What the client of a write that was under way is told. */
const IN_DOUBT = /outcome unknown/;
/** What all are told where a busy machine takes longer over the failover than a proxy waits. */
const IN_VAIN = /CLUSTERDOWN .*, for 3000 ms$/;

test('a killed primary costs the writes that it had not answered, and nothing else', async () => {
  const client = new Redis(proxy.port, '127.0.0.1', { maxRetriesPerRequest: 0 });
  const errors = new Set<string>();
  const rounds = Array.from({ length: WORKERS }, () => 0);
  let isOver = false;
  const load = rounds.map(async (_, worker) => {
    while (!isOver) {
      const round = ++rounds[worker];
      const key = `failover:${worker}:${round % KEYS_EACH}`;
      try {
        await client.set(key, `${key} in round ${round}`);
        // What the lost node had taken last may be gone, and an older value there.
        const read = await client.get(key);
        if (read?.startsWith(`${key} `) === false)
          errors.add(`${key} has another's value: ${read}`);
      } catch (error) {
        const words = String(error);
        if (!IN_DOUBT.test(words) && !IN_VAIN.test(words)) errors.add(words);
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
        if (!IN_VAIN.test(String(error))) errors.add(String(error));
      }
    }
  })();
  await untilAllAre(KEYS_EACH);
  await cluster.kill(cluster.nodes[0]);
  // Each has written to all of its keys since: whatever shards the node led are served again.
  await untilAllAre(Math.max(...rounds) + KEYS_EACH);
  isOver = true;
  await Promise.all([...load, counting]);
  client.disconnect();
  expect([...errors]).toEqual([]);
});

test('who waits for the next entry of a stream gets it from whoever serves the stream by then @all', async () => {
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
  // What comes before the reader waits there is not the next entry.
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
