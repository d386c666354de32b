/** A one-shard namespace behaves like a standalone Redis, through a proxy and at the nodes. */
import { Cluster, Redis } from 'ioredis';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ClusterProcesses, type Part } from '../harness/cluster-processes.ts';
import { until } from '../harness/until.ts';

let cluster: ClusterProcesses;
let proxy: Part;
/** In a normal namespace, these keys are in different shards. */
const KEYS = ['a', 'b', 'c', 'd'];
const WORKERS = 4;
const ACCOUNT = { username: 'default/jobs', password: 'any' };

beforeAll(async () => {
  cluster = await ClusterProcesses.start({ nodes: 3, replicas: 1, metaPeers: 1 });
  proxy = await cluster.startProxy();
  await create('jobs');
});

/** Retries, because it is refused until all nodes have reported support for such namespaces. */
async function create(name: string): Promise<void> {
  const command = ['namespace', 'create', 'default', name, '--one-shard'];
  await until(`${name} is created`, async () => cluster.cachectl(...command), {
    isDone: ({ exit }) => exit === 0,
  });
}

afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
});

async function connected(): Promise<Redis> {
  const client = new Redis(proxy.port, '127.0.0.1', { ...ACCOUNT, maxRetriesPerRequest: 0 });
  // The namespace may take a moment to reach a node or proxy.
  await expect.poll(async () => client.ping().catch(String), { timeout: 10_000 }).toBe('PONG');
  return client;
}

test('multi-key commands, transactions and scripts accept any keys', async () => {
  const client = await connected();
  const worker = await connected();
  await client.flushdb();
  const pairs = KEYS.flatMap((key) => [key, `${key}1`]);
  expect(await client.multi().mset(pairs).get('a').dbsize().exec()).toEqual([
    ...[
      [null, 'OK'],
      [null, 'a1'],
    ],
    [null, KEYS.length],
  ]);
  expect(await client.msetnx('a', 'x', 'new', 'x')).toBe(0);
  expect(await client.rename('a', 'b')).toBe('OK');
  const unnamed = "return redis.call('GET', 'b') .. redis.call('GET', 'c')";
  expect(await client.eval(unnamed, 0)).toBe('a1c1');
  await client.watch('b', 'c', 'd');
  await worker.set('d', 'changed');
  expect(await client.multi().set('b', 'lost').exec()).toBeNull();
  await client.rpush('list', '2', '1');
  await client.mset('weight_1', '1', 'weight_2', '0', 'name_1', 'one', 'name_2', 'two');
  expect(await client.sort('list', 'BY', 'weight_*', 'GET', 'name_*')).toEqual(['two', 'one']);
  const taken = worker.brpop('urgent', 'later', 0);
  await client.lpush('later', 'job');
  expect(await taken).toEqual(['later', 'job']);
  const found: string[] = [];
  for await (const keys of client.scanStream()) found.push(...(keys as string[]));
  expect(found.sort()).toEqual((await client.keys('*')).sort());
  client.disconnect();
  worker.disconnect();
});

test("a proxy's --namespace sets the default namespace of its clients", async () => {
  const other = await cluster.startProxy('--namespace', 'default/later');
  const client = new Redis(other.port, '127.0.0.1', { enableReadyCheck: false });
  await expect(client.dbsize()).rejects.toThrow(/namespace create default later/);
  await create('later');
  const size = async () => client.dbsize().catch(String);
  await expect.poll(size, { timeout: 10_000 }).toBe(0);
  await client.multi().set('a', '1').set('b', '1').exec();
  expect(await client.dbsize()).toBe(2);
  expect(await client.call('AUTH', 'default/default', 'any')).toBe('OK');
  expect(await client.exists('a', 'b')).toBe(0);
  expect(await client.call('AUTH', 'default', 'any')).toBe('OK');
  expect(await client.exists('a', 'b')).toBe(2);
  await client.call('AUTH', 'default/default', 'any');
  await client.call('RESET');
  expect(await client.exists('a', 'b')).toBe(2);
  client.disconnect();
});

test('a cluster client sees one node with all slots', async () => {
  const seeds = cluster.nodes.map(({ port }) => ({ host: '127.0.0.1', port }));
  const client = new Cluster(seeds, { redisOptions: ACCOUNT });
  await Promise.all(KEYS.map(async (key) => client.set(key, 'by a cluster client')));
  const slots = (await client.cluster('SLOTS')) as Array<[number, number]>;
  expect(slots.map(([first, last]) => [first, last])).toEqual([[0, 16_383]]);
  const plain = await connected();
  expect(await plain.mget(KEYS)).toEqual(KEYS.map(() => 'by a cluster client'));
  client.disconnect();
  plain.disconnect();
});

/** Reads two keys that are always written together. */
const PAIR = "return {redis.call('GET', KEYS[1]), redis.call('GET', KEYS[2])}";

test('transactions stay atomic, and jobs are popped once, across a drain and a failover @all', async () => {
  const { namespaces } = await cluster.ask('namespace.list', { tenant: 'default' });
  const slot = namespaces.find(({ name }) => name === 'jobs')?.slot ?? -1;
  /** The current primary of the namespace's shard. */
  const home = async (): Promise<Part> => {
    const { shards } = await cluster.ask('shard.list', {});
    const shard = shards.find(({ slotFirst, slotLast }) => slotFirst <= slot && slot <= slotLast);
    const { nodes } = await cluster.ask('node.list', {});
    return cluster.node(nodes.find(({ id }) => id === shard?.primary)?.name ?? 'none');
  };
  const faults = new Set<string>();
  const rounds = Array.from({ length: WORKERS }, () => 0);
  let isOver = false;
  const load = rounds.map(async (_, worker) => {
    const client = await connected();
    const [one, other, urgent, later] = ['one', 'other', 'urgent', 'later'].map(
      (name) => `${name} of ${worker}`,
    );
    while (!isOver) {
      const value = String(++rounds[worker]);
      try {
        await client.multi().set(one, value).set(other, value).exec();
        const read = (await client.eval(PAIR, 2, one, other)) as string[];
        if (read[0] !== read[1]) faults.add(`one of two was written: ${read.join(' ')}`);
        await client.lpush(later, value);
        const [, job] = (await client.brpop(urgent, later, 5)) ?? [];
        if (job === undefined) faults.add('a job is not there');
      } catch (error) {
        // Requests that were in flight at the killed node.
        const isUnconfirmed = /^AbortError|^MaxRetriesPerRequestError/.test(String(error));
        if (!isUnconfirmed) faults.add(String(error));
        await client.del(later).catch(() => 0);
      }
    }
    client.disconnect();
  });
  const untilAllWentOn = async (): Promise<void> => {
    const before = Math.max(...rounds);
    await expect.poll(() => Math.min(...rounds), { timeout: 30_000 }).toBeGreaterThan(before + 20);
  };
  await untilAllWentOn();
  const first = await home();
  await cluster.ask('node.drain', { node: first.name });
  await expect.poll(async () => (await home()).name, { timeout: 30_000 }).not.toBe(first.name);
  await cluster.ask('node.undrain', { node: first.name });
  await cluster.untilHealthy();
  await untilAllWentOn();
  await cluster.kill(await home());
  await untilAllWentOn();
  isOver = true;
  await Promise.all(load);
  expect([...faults]).toEqual([]);
});
