/** Clients blocked on lists, sorted sets and streams, compared with redis-server. */
import { once } from 'node:events';
import { connect } from 'node:net';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { startCacheNode } from '../harness/cache-node.ts';
import { Pair } from './pair.ts';
import { runs } from '../harness/effort.ts';
import { redisServerIsMissing } from '../harness/redis-server.ts';
import { until } from '../harness/until.ts';
import { WireClient } from '../harness/wire-client.ts';

const WAITERS = 3;

const list = fc.constantFrom('a', 'b', 'c');
const end = fc.constantFrom('LEFT', 'RIGHT');
const element = fc.constantFrom('1', '2', '3');

/** Commands that block if there is no data. */
const waiting = fc.oneof(
  fc.tuple(fc.constantFrom('BLPOP', 'BRPOP'), list, list, fc.constant('0')),
  fc.tuple(fc.constant('BLMOVE'), list, list, end, end, fc.constant('0')),
  fc.tuple(fc.constant('BRPOPLPUSH'), list, list, fc.constant('0')),
  fc
    .tuple(fc.constant('BLMPOP'), fc.constantFrom('0'), fc.constant('2'), list, list, end)
    .map((words) => [...words, 'COUNT', '2']),
  fc.tuple(fc.constantFrom('BZPOPMIN', 'BZPOPMAX'), fc.constantFrom('z', 'a'), fc.constant('0')),
  fc
    .tuple(fc.constantFrom('s', 'a'), fc.constantFrom('$', '0', '1-2'))
    .map(([key, id]) => ['XREAD', 'BLOCK', '0', 'STREAMS', key, id]),
);

/** Requests that one client sends together. */
const acting = fc.oneof(
  {
    arbitrary: fc
      .tuple(fc.constantFrom('RPUSH', 'LPUSH'), list, element, element)
      .map((words) => [words]),
    weight: 6,
  },
  { arbitrary: waiting.map((words) => [['MULTI'], words, ['EXEC']]), weight: 2 },
  { arbitrary: fc.tuple(fc.constant('LPOP'), list).map((words) => [words]), weight: 1 },
  { arbitrary: fc.tuple(fc.constant('DEL'), list).map((words) => [words]), weight: 2 },
  { arbitrary: fc.tuple(fc.constant('SET'), list, element).map((words) => [words]), weight: 1 },
  { arbitrary: fc.tuple(fc.constant('RENAME'), list, list).map((words) => [words]), weight: 1 },
  {
    arbitrary: fc
      .tuple(fc.constant('ZADD'), fc.constantFrom('z', 'a'), element, element)
      .map((words) => [words]),
    weight: 2,
  },
  {
    arbitrary: fc
      .tuple(fc.constantFrom('s', 'a'), element)
      .map(([key, value]) => [['XADD', key, '1-*', 'field', value]]),
    weight: 2,
  },
  {
    arbitrary: fc
      .tuple(list, list, fc.boolean())
      .map(([to, other, isGone]) => [
        ['MULTI'],
        ['RPUSH', to, '1', '2'],
        ...(isGone ? [['DEL', to]] : []),
        ['LPUSH', other, '3'],
        ['BLPOP', other, '0'],
        ['EXEC'],
      ]),
    weight: 2,
  },
);

const steps = fc.array(
  fc.oneof(
    fc.record({ waiter: fc.nat(WAITERS - 1), request: waiting }),
    fc.record({ requests: acting }),
  ),
  { minLength: 1, maxLength: 40, size: 'max' },
);

test.skipIf(redisServerIsMissing())('blocked clients are served as in Redis', async () => {
  await using pair = await Pair.start();
  await fc.assert(
    fc.asyncProperty(steps, async (given) => {
      const [theirs, ours] = await Promise.all(
        [pair.redis, pair.node].map(({ port }) => repliesOf(port, given)),
      );
      expect(ours).toEqual(theirs);
    }),
    { numRuns: runs(100) },
  );
});

/** It outlasts a slice. */
const SPIN = ['EVAL', 'for _ = 1, 1e6 do end', '0'];

const requestsOf = (requests: string): string[][] =>
  requests.split(', ').map((it) => it.split(' '));

test.skipIf(redisServerIsMissing()).each([
  ['BLPOP a 0, BLPOP a b 0', 'RPUSH b 1, LPOP b, RPUSH a 2'],
  ['BLPOP b 0, BLPOP a 0, BLPOP a b 0', 'RPUSH b 1, RPUSH a 2'],
  ['BRPOPLPUSH a c 0, BRPOPLPUSH b c 0', 'RPUSH a 1, SPIN, RPUSH b 2'],
])('%s are served as in Redis after %s', async (blocking, parts) => {
  await using pair = await Pair.start();
  const queued = requestsOf(parts).map((it) => (it[0] === 'SPIN' ? SPIN : it));
  const given = [
    ...requestsOf(blocking).map((request, waiter) => ({ waiter, request })),
    { requests: [['MULTI'], ...queued, ['EXEC'], ['LRANGE', 'c', '0', '-1']] },
  ];
  expect(await repliesOf(pair.node.port, given)).toEqual(await repliesOf(pair.redis.port, given));
});

type Step = { waiter: number; request: string[] } | { requests: string[][] };

/** The replies in each step, and which client received them. */
async function repliesOf(port: number, given: readonly Step[]): Promise<string[][]> {
  await using clients = new AsyncDisposableStack();
  const actor = clients.use(await WireClient.to(port));
  const bystander = clients.use(await WireClient.to(port));
  const waiters: WireClient[] = [];
  while (waiters.length < WAITERS) waiters.push(clients.use(await WireClient.to(port)));
  await actor.ask('FLUSHALL');
  const ids = await Promise.all(waiters.map((client) => client.ask('CLIENT', 'ID')));
  const isWaiting = new Map<number, Promise<void>>();
  const replies: string[][] = [];
  for (const step of given) {
    const now: string[] = [];
    replies.push(now);
    if ('requests' in step) {
      const state = { hasEnded: false };
      const ended = actor.exchange(step.requests).finally(() => (state.hasEnded = true));
      // A node looks for ready keys after each request, also between the slices of another.
      while (!state.hasEnded && step.requests.includes(SPIN)) await bystander.ask('PING');
      now.push(...(await ended).map(String));
    } else if (!isWaiting.has(step.waiter)) {
      const { waiter } = step;
      const served = waiters[waiter].ask(...step.request).then((reply) => {
        isWaiting.delete(waiter);
        replies.at(-1)?.push(`${waiter}: ${String(reply)}`);
      });
      isWaiting.set(waiter, served);
    }
    // After these round trips, every unblocked client has received its reply.
    for (let turn = 0; turn < 3; turn++) await actor.ask('PING');
    now.sort();
  }
  // A client that is still blocked would consume the next run's elements.
  const left = [...isWaiting.values()];
  replies.push([]);
  for (const id of ids) await actor.ask('CLIENT', 'UNBLOCK', String(id).slice(1, -2));
  await Promise.all(left);
  replies.at(-1)?.sort();
  return replies;
}

test('a blocked client is released by its timeout, by CLIENT UNBLOCK or by a push', async () => {
  await using node = await startCacheNode();
  await using waiter = await WireClient.to(node.port);
  await using other = await WireClient.to(node.port);
  expect(String(await waiter.ask('BLPOP', 'queue', '0.01'))).toBe('*-1\r\n');
  const id = String(await waiter.ask('CLIENT', 'ID')).slice(1, -2);
  const freed = waiter.ask('BLPOP', 'queue', '0');
  await until(
    'it is unblocked',
    async () => String(await other.ask('CLIENT', 'UNBLOCK', id)) === ':1\r\n',
  );
  expect(String(await freed)).toBe('*-1\r\n');
  // A request pipelined behind a blocking one is executed after it.
  const both = waiter.exchange([
    ['BLPOP', 'queue', '0'],
    ['LLEN', 'queue'],
  ]);
  await other.ask('RPUSH', 'queue', '1', '2');
  expect((await both).map(String)).toEqual(['*2\r\n$5\r\nqueue\r\n$1\r\n1\r\n', ':1\r\n']);
});

test('a blocking command accepts a timeout whose deadline fits 63 bits', async () => {
  await using node = await startCacheNode();
  await using waiter = await WireClient.to(node.port);
  await using other = await WireClient.to(node.port);
  for (const seconds of ['1e15', `${Number.MAX_SAFE_INTEGER}`]) {
    const popped = waiter.ask('BLPOP', 'queue', seconds);
    await expect
      .poll(async () => String(await other.ask('INFO', 'clients')))
      .toContain('blocked_clients:1\r\n');
    await other.ask('RPUSH', 'queue', 'job');
    expect(String(await popped)).toContain('job');
  }
  for (const seconds of ['9223372036854775', '1e16'])
    expect(String(await waiter.ask('BLPOP', 'queue', seconds))).toContain('out of range');
});

test('a disconnected client pops nothing, however its connection was closed', async () => {
  await using node = await startCacheNode();
  await using other = await WireClient.to(node.port);
  for (const leave of ['end', 'destroy', 'resetAndDestroy'] as const) {
    const socket = connect(node.port, '127.0.0.1');
    socket.on('error', () => {});
    socket.write('CLIENT SETNAME worker\r\nBLPOP queue 0\r\n');
    await once(socket, 'data');
    socket[leave]();
    await until(
      'the worker is gone',
      async () => !String(await other.ask('CLIENT', 'LIST')).includes('name=worker'),
    );
    expect(String(await other.ask('RPUSH', 'queue', 'job'))).toBe(':1\r\n');
    expect(String(await other.ask('LPOP', 'queue'))).toBe('$3\r\njob\r\n');
  }
});

test('a blocked client is queued only once, even after CLIENT PAUSE', async () => {
  await using node = await startCacheNode();
  await using waiter = await WireClient.to(node.port);
  await using other = await WireClient.to(node.port);
  const taken = waiter.ask('BLPOP', 'queue', '0');
  await until('the key is waited for', async () =>
    String(await other.ask('INFO', 'clients')).includes('total_blocking_keys:1\r\n'),
  );
  await other.ask('CLIENT', 'PAUSE', '10000', 'WRITE');
  await other.ask('CLIENT', 'UNPAUSE');
  await other.ask('RPUSH', 'queue', '1', '2');
  expect(String(await taken)).toBe('*2\r\n$5\r\nqueue\r\n$1\r\n1\r\n');
  expect(String(await other.ask('LPOP', 'queue'))).toBe('$1\r\n2\r\n');
});
