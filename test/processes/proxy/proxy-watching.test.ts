/** A proxy's push messages to its clients, and its cache of hot keys. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startProxiedCluster, type ProxiedCluster } from '../../harness/proxied-cluster.ts';
import { WireClient, type Request } from '../../harness/wire-client.ts';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];

let proxied: ProxiedCluster;

beforeAll(async () => {
  proxied = await startProxiedCluster(3, {
    hotKeyRate: 50,
    keyspaceEvents: 'KEA',
  });
});

afterAll(async () => {
  await proxied[Symbol.asyncDispose]();
});

/** The pushes that the client has received so far. */
async function pushesOf(client: WireClient): Promise<string> {
  await client.ask('PING');
  return client.pushes.map(String).join('');
}

describe('CLIENT TRACKING', () => {
  test('a client gets invalidations only for keys that it has read', async () => {
    await using client = await WireClient.to(proxied.port);
    await using other = await WireClient.to(proxied.cluster.nodes[0].address.port);
    await using writer = await WireClient.to(proxied.port);
    await client.exchange([
      ['HELLO', '3'],
      ['CLIENT', 'TRACKING', 'ON'],
      ['MGET', ...KEYS],
    ]);
    await client.ask('GET', 'g');
    await writer.exchange([...KEYS, 'g', 'unread'].map((key) => ['SET', key, 'new']));
    for (const key of [...KEYS, 'g']) {
      await expect.poll(async () => pushesOf(client)).toContain(`\r\n${key}\r\n`);
    }
    expect(await pushesOf(client)).not.toContain('unread');
    expect(await pushesOf(other)).toBe('');
  });

  test('BCAST invalidates all keys with the prefix', async () => {
    await using client = await WireClient.to(proxied.port);
    await using writer = await WireClient.to(proxied.port);
    const replies = await client.exchange([
      ['HELLO', '3'],
      ['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', 'told:'],
    ]);
    expect(String(replies[1])).toBe('+OK\r\n');
    await writer.exchange(
      KEYS.flatMap((key) => [`told:${key}`, `not:${key}`]).map((key) => ['SET', key, 'x']),
    );
    for (const key of KEYS) {
      await expect.poll(async () => pushesOf(client)).toContain(`told:${key}\r\n`);
    }
    expect(await pushesOf(client)).not.toContain('not:');
  });
});

test('keyspace events arrive from all nodes', async () => {
  await using client = await WireClient.to(proxied.port);
  await using writer = await WireClient.to(proxied.port);
  await client.ask('HELLO', '3');
  await client.askAll('PSUBSCRIBE', '__keyevent@0__:set');
  await writer.exchange(KEYS.map((key) => ['SET', `event:${key}`, 'x']));
  for (const key of KEYS) {
    await expect.poll(async () => pushesOf(client)).toContain(`event:${key}\r\n`);
  }
});

test('PUBSUB counts the subscribers of nodes and proxies', async () => {
  await using here = await WireClient.to(proxied.port);
  await using there = await WireClient.to(proxied.cluster.nodes[1].address.port);
  await using client = await WireClient.to(proxied.port);
  for (const subscriber of [here, there]) {
    await subscriber.ask('HELLO', '3');
    await subscriber.askAll('SUBSCRIBE', 'counted');
  }
  const count = async (): Promise<string> =>
    String(await client.ask('PUBSUB', 'NUMSUB', 'counted'));
  await expect.poll(count).toBe('*2\r\n$7\r\ncounted\r\n:2\r\n');
  expect(String(await client.ask('PUBSUB', 'CHANNELS', 'count*'))).toBe('*1\r\n$7\r\ncounted\r\n');
});

test("a hot key is served from the proxy's cache, and is fresh after a proxied write", async () => {
  await using client = await WireClient.to(proxied.port);
  await using other = await WireClient.to(proxied.port);
  const nearReads = (): number => proxied.node.proxyHook?.counts.nearReads ?? 0;
  const read = async (): Promise<string> => {
    const replies = await client.exchange(Array.from({ length: 200 }, () => ['GET', 'hot']));
    const different = new Set(replies.map(String));
    expect(different.size).toBe(1);
    return [...different][0].split('\r\n')[1];
  };
  await client.ask('SET', 'hot', '0');
  const before = nearReads();
  await expect
    .poll(
      async () => {
        expect(await read()).toBe('0');
        return nearReads() - before;
      },
      { timeout: 15_000, interval: 20 },
    )
    .toBeGreaterThan(2000);
  for (let round = 1; round <= 100; round++) {
    // A write through the proxy is visible to all of its clients at once.
    await (round % 2 === 0 ? client : other).ask('SET', 'hot', `${round}`);
    expect(await read()).toBe(`${round}`);
  }
});

test.each<[string, Request[], string]>([
  // `o12` is in the same shard, and in another slot.
  ['MSET', [['MSET', 'o12', '1', 'hot', 'new']], '$3\r\nnew\r\n'],
  ['DEL', [['DEL', 'o12', 'hot']], '$-1\r\n'],
])('a client reads its own write to a hot key by %s', async (_, writes, expected) => {
  await using client = await WireClient.to(proxied.port);
  const nearReads = (): number => proxied.node.proxyHook?.counts.nearReads ?? 0;
  const isKept = async (): Promise<boolean> => {
    await client.exchange(Array.from({ length: 200 }, () => ['GET', 'hot']));
    const before = nearReads();
    await client.ask('GET', 'hot');
    return nearReads() > before;
  };
  await client.ask('SET', 'hot', 'old');
  await expect.poll(isKept, { interval: 20 }).toBe(true);
  expect(String((await client.exchange([...writes, ['GET', 'hot']])).at(-1))).toBe(expected);
});

test('a write that bypasses the proxy becomes visible shortly afterwards', async () => {
  await using client = await WireClient.to(proxied.port);
  const name = '{hot}2';
  const { nodes } = proxied.cluster;
  const clients = await Promise.all(nodes.map(async ({ address }) => WireClient.to(address.port)));
  const write = async (value: string): Promise<void> => {
    const replies = await Promise.all(clients.map(async (it) => it.ask('SET', name, value)));
    expect(replies.map(String)).toContain('+OK\r\n');
  };
  const read = async (): Promise<string> => {
    const replies = await client.exchange(Array.from({ length: 200 }, () => ['GET', name]));
    return String(replies.at(-1)).split('\r\n')[1];
  };
  await write('0');
  const until = Date.now() + 3000;
  while (Date.now() < until) expect(await read()).toBe('0');
  const before = proxied.node.proxyHook?.counts.nearReads ?? 0;
  await read();
  expect(proxied.node.proxyHook?.counts.nearReads).toBeGreaterThan(before);
  for (let round = 1; round <= 30; round++) {
    await write(`${round}`);
    await expect.poll(read, { interval: 5, timeout: 900 }).toBe(`${round}`);
  }
  await Promise.all(clients.map(async (it) => it[Symbol.asyncDispose]()));
});

test('a draining proxy answers in-flight requests, then disconnects its clients', async () => {
  await using client = await WireClient.to(proxied.port);
  await using patient = await WireClient.to(proxied.port);
  const counted = patient.ask('WAIT', '9', '500');
  await client.ask('PING');
  const drained = new Promise<void>((resolve) => proxied.node.proxyHook?.drain(resolve));
  expect(proxied.node.proxyHook?.isReady).toBe(false);
  const replies = await client.exchange(KEYS.map((key) => ['SET', key, 'last']));
  expect(replies.map(String)).toEqual(KEYS.map(() => '+OK\r\n'));
  expect(String(await counted)).toBe(':0\r\n');
  await drained;
  await expect.poll(() => client.isClosed && patient.isClosed).toBe(true);
});
