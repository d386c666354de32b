/** Pub/Sub with several clients: each receives the same messages as from redis-server. */
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { setsExpiredKey } from './compare.ts';
import { Pair } from './pair.ts';
import { SHARED } from './property.ts';
import { requests, type Token } from './requests.ts';
import { startCacheNode } from '../harness/cache-node.ts';
import { runs } from '../harness/effort.ts';
import { redisServerIsMissing } from '../harness/redis-server.ts';
import { elementsOf, WireClient } from '../harness/wire-client.ts';

const CLIENTS = 3;

const channel = fc.constantFrom('a', 'b', 'ab', '', 'k\0\xff\r\n');
const pattern = fc.constantFrom('a', 'a*', '*', '?', '[ab]', '\\a', '');
const names = (name: fc.Arbitrary<string>, minLength: number) =>
  fc.array(name, { minLength, maxLength: 3 });
const words = (name: string, given: fc.Arbitrary<string[]>) => given.map((each) => [name, ...each]);
const request: fc.Arbitrary<string[]> = fc.oneof(
  { arbitrary: words('SUBSCRIBE', names(channel, 0)), weight: 3 },
  { arbitrary: words('PSUBSCRIBE', names(pattern, 0)), weight: 3 },
  { arbitrary: words('SSUBSCRIBE', names(channel, 0)), weight: 2 },
  { arbitrary: words('UNSUBSCRIBE', names(channel, 0)), weight: 2 },
  { arbitrary: words('PUNSUBSCRIBE', names(pattern, 0)), weight: 2 },
  { arbitrary: words('SUNSUBSCRIBE', names(channel, 0)), weight: 1 },
  {
    arbitrary: fc.tuple(fc.constantFrom('PUBLISH', 'SPUBLISH'), channel, fc.string()),
    weight: 8,
  },
  {
    arbitrary: words(
      'PUBSUB',
      names(channel, 0).map((each) => ['NUMSUB', ...each]),
    ),
    weight: 1,
  },
  {
    arbitrary: words(
      'PUBSUB',
      names(channel, 0).map((each) => ['SHARDNUMSUB', ...each]),
    ),
    weight: 1,
  },
  {
    arbitrary: fc.constantFrom(
      ...[
        ['PUBSUB', 'NUMPAT'],
        ['PUBSUB', 'CHANNELS'],
        ['PUBSUB', 'SHARDCHANNELS', 'a*'],
      ],
      ...[['RESET'], ['HELLO', '3'], ['HELLO', '2'], ['PING'], ['GET', 'a'], ['NOSUCH']],
    ),
    weight: 3,
  },
);
const steps = fc.array(fc.tuple(fc.nat(CLIENTS - 1), request), {
  minLength: 1,
  maxLength: 40,
  size: 'max',
});

/** Normalizes replies, and sorts those whose order is unspecified. */
function inOrder([name, ...rest]: readonly string[], replies: readonly Buffer[]): string[] {
  const texts = replies.map((reply) => reply.toString('latin1'));
  // A message is delivered once for each matching pattern.
  if (name === 'PUBLISH') return texts.toSorted();
  // HELLO returns server details.
  if (name === 'HELLO') return texts.map((text) => text.slice(0, 2));
  // The remaining subscription count depends on the order.
  if (name.endsWith('UNSUBSCRIBE') && rest.length === 0) {
    return texts.map((text) => text.replace(/:\d+\r\n$/, '')).toSorted();
  }
  if (name !== 'PUBSUB' || !rest[0].endsWith('CHANNELS')) return texts;
  return replies.flatMap(elementsOf).map(String).toSorted();
}

describe.skipIf(redisServerIsMissing())('compared with redis-server', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await Pair.start();
  });
  afterAll(async () => {
    await pair[Symbol.asyncDispose]();
  });

  test('every client receives the same replies and messages', async () => {
    await fc.assert(
      fc.asyncProperty(steps, async (given) => {
        const heard: string[][][] = [];
        for (const { port } of [pair.redis, pair.node]) {
          await using clients = new AsyncDisposableStack();
          const each: WireClient[] = [];
          while (each.length < CLIENTS) each.push(clients.use(await WireClient.to(port)));
          await each[0].ask('HELLO', '3');
          const all: string[][] = [];
          for (const [number, wanted] of given) {
            all.push(inOrder(wanted, await each[number].askAll(...wanted)));
            for (const client of each) {
              all.push(inOrder(wanted, await client.askAll('PING')));
              all.push(inOrder(wanted, client.pushes.splice(0)));
            }
          }
          heard.push(all);
        }
        expect(heard[1]).toEqual(heard[0]);
      }),
      { numRuns: runs(50) },
    );
  });

  test('keyspace notifications are the same', async () => {
    const groups = new Set(['string', 'generic', 'bitmap']);
    const change = requests(
      // Redis sends no event if BITFIELD creates or extends a key and all fields overflow.
      SHARED.filter(({ flags, name }) => flags.includes('write') && !/move|bitfield/.test(name)),
      (group) => groups.has(group),
    ).filter((tokens) => !setsExpiredKey(tokens.filter((token) => typeof token === 'string')));
    const changes = fc.array(change, { minLength: 1, maxLength: 40, size: 'max' });
    const classes = fc.constantFrom('KEA', 'Eg', 'K$', 'A', 'KE$');
    await fc.assert(
      fc.asyncProperty(changes, classes, async (given, wanted) => {
        const heard: string[][] = [];
        for (const { port } of [pair.redis, pair.node]) {
          await using client = await WireClient.to(port);
          await using subscriber = await WireClient.to(port);
          await client.exchange([
            ['FLUSHALL'],
            ['CONFIG', 'SET', 'notify-keyspace-events', wanted],
          ]);
          await subscriber.ask('HELLO', '3');
          await subscriber.askAll('PSUBSCRIBE', '__key*');
          // No key may expire during the run, or be given the expiry time that it already has.
          let times = 0;
          const far = (token: Token): Buffer =>
            Buffer.from(typeof token === 'string' ? token : `${1e13 + times++ * 1e8}`, 'latin1');
          await client.exchange(given.map((tokens) => tokens.map(far)));
          await subscriber.ask('PING');
          heard.push(subscriber.pushes.map((push) => push.toString('latin1')));
        }
        expect(heard[1]).toEqual(heard[0]);
      }),
      { numRuns: runs(150) },
    );
  });

  test('a transaction may subscribe', async () => {
    const replies: string[] = [];
    for (const { port } of [pair.redis, pair.node]) {
      await using client = await WireClient.to(port);
      await client.exchange([['MULTI'], ['SUBSCRIBE', 'a'], ['GET', 'missing']]);
      replies.push(String(await client.ask('EXEC')), String(await client.ask('GET', 'a')));
    }
    expect(replies.slice(2)).toEqual(replies.slice(0, 2));
  });
});

test('a client receives its own message after the reply, even in a transaction', async () => {
  await using running = await startCacheNode();
  await using client = await WireClient.to(running.port);
  await client.askAll('HELLO', '3');
  await client.askAll('SUBSCRIBE', 'a');
  client.pushes.length = 0;
  const replies = await client.exchange([['MULTI'], ['PUBLISH', 'a', 'm'], ['PING'], ['EXEC']]);
  expect(String(replies[3])).toBe('*2\r\n:1\r\n+PONG\r\n');
  await client.ask('PING');
  expect(client.pushes.map(String)).toEqual(['>3\r\n$7\r\nmessage\r\n$1\r\na\r\n$1\r\nm\r\n']);
});

test('a client with CLIENT REPLY OFF still receives messages', async () => {
  await using running = await startCacheNode();
  await using client = await WireClient.to(running.port);
  await using other = await WireClient.to(running.port);
  await client.ask('HELLO', '3');
  await client.exchangeBytes(Buffer.from('CLIENT REPLY OFF\r\nSUBSCRIBE a\r\n'), 0);
  await expect.poll(() => client.pushes.length).toBe(1);
  await other.ask('PUBLISH', 'a', 'm');
  await expect.poll(() => client.pushes.length).toBe(2);
});

test('a subscriber that stops reading is disconnected before it exhausts memory', async () => {
  await using running = await startCacheNode({ unreadBytesMax: 8 * 1024 ** 2 });
  await using slow = await WireClient.to(running.port);
  await using quick = await WireClient.to(running.port);
  await using publisher = await WireClient.to(running.port);
  await slow.ask('SUBSCRIBE', 'a');
  await quick.ask('SUBSCRIBE', 'a');
  slow.pause();
  const message = 'x'.repeat(100_000);
  for (let sent = 1; running.node.stats.disconnectedSlow === 0; sent++) {
    expect(sent).toBeLessThan(1000);
    await publisher.ask('PUBLISH', 'a', message);
    expect(running.node.clientMemory.unreadBytes).toBeLessThan(9 * 1024 ** 2);
  }
  expect(String(await publisher.ask('PUBSUB', 'NUMSUB', 'a'))).toBe('*2\r\n$1\r\na\r\n:1\r\n');
  await expect.poll(() => quick.askAll('PING').then((replies) => replies.length)).toBeDefined();
  expect(quick.isClosed).toBe(false);
});

test('subscribers are notified of expired and evicted keys', async () => {
  await using running = await startCacheNode({ memoryBytes: 4 * 1024 ** 2, keyspaceEvents: 'Exe' });
  await using client = await WireClient.to(running.port);
  await using subscriber = await WireClient.to(running.port);
  await subscriber.ask('HELLO', '3');
  await subscriber.askAll('SUBSCRIBE', '__keyevent@0__:expired', '__keyevent@0__:evicted');
  subscriber.pushes.length = 0;
  await client.ask('SET', 'soon', 'v', 'PX', '10');
  await expect
    .poll(() => subscriber.pushes.map(String))
    .toEqual(['>3\r\n$7\r\nmessage\r\n$22\r\n__keyevent@0__:expired\r\n$4\r\nsoon\r\n']);
  const value = 'x'.repeat(10_000);
  for (let key = 0; subscriber.pushes.length === 1; key++) {
    expect(key).toBeLessThan(10_000);
    await client.ask('SET', `key ${key}`, value);
    await subscriber.ask('PING');
  }
  expect(String(subscriber.pushes[1])).toContain('__keyevent@0__:evicted\r\n');
});

test('invalidations are redirected to a RESP2 subscriber', async () => {
  await using running = await startCacheNode();
  await using reader = await WireClient.to(running.port);
  await using listener = await WireClient.to(running.port);
  const id = String(await listener.ask('CLIENT', 'ID')).slice(1, -2);
  await listener.ask('SUBSCRIBE', '__redis__:invalidate');
  expect(String(await reader.ask('CLIENT', 'TRACKING', 'ON', 'REDIRECT', id))).toBe('+OK\r\n');
  await reader.exchange([['SET', 'k', 'v'], ['GET', 'k'], ['SET', 'k', 'w'], ['FLUSHALL']]);
  const head = '$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n';
  expect((await listener.askAll('PING')).map(String).slice(0, 2)).toEqual([
    `*3\r\n${head}*1\r\n$1\r\nk\r\n`,
    `*3\r\n${head}$-1\r\n`,
  ]);
});

test('INCREX emits a keyspace event for each of its effects', async () => {
  await using running = await startCacheNode({ keyspaceEvents: 'AE' });
  await using subscriber = await WireClient.to(running.port);
  await using client = await WireClient.to(running.port);
  await subscriber.ask('HELLO', '3');
  await subscriber.askAll('PSUBSCRIBE', '__keyevent@0__:*');
  subscriber.pushes.length = 0;
  await client.exchange(
    ['BYINT 1 EX 9', 'BYFLOAT 1 PERSIST', 'PERSIST', 'EX 9 ENX', 'EX 8 ENX', 'EXAT 1'].map(
      (options) => ['INCREX', 'k', ...options.split(' ')],
    ),
  );
  await subscriber.ask('PING');
  expect(subscriber.pushes.map((push) => /__:(\w+)/.exec(String(push))?.[1]).join(' ')).toBe(
    'incrby expire incrbyfloat persist incrby incrby expire incrby del',
  );
});
