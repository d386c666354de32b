/** An edit costs the same beside a huge element as beside a small one. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { test, vi } from 'vitest';
import { runs } from '../../../test/harness/effort.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { Parts } from '../../engine/collections/index.ts';
import { TimeBudget } from '../exec/time-budget.ts';

type Request = string[];

const KEY = Buffer.from('k');
const HUGE_BYTES = 300_000;
const request = (...words: Array<string | fc.Arbitrary<string>>): fc.Arbitrary<Request> =>
  fc.tuple(...words.map((word) => (typeof word === 'string' ? fc.constant(word) : word)));
const numberUpTo = (max: number) => fc.nat(max).map(String);
const side = fc.constantFrom('BEFORE', 'AFTER');
/** They sort before, between and after the huge ones, and some fill a part. */
const small = fc
  .tuple(fc.constantFrom('a', 'h', 'n', 'z'), fc.nat(5), fc.constantFrom(0, 0, 700, 3000))
  .map(([letter, number, length]) => `${letter}${number}`.padEnd(length, '.'));
const field = fc.constantFrom('g', 'm');
const id = fc.nat(5).map((at) => `${at + 10}-1`);

interface Kind {
  /** `large` makes the elements that no edit names. */
  readonly setUp: (large: (letter: string) => string) => Request[];
  readonly edits: Array<fc.Arbitrary<Request>>;
  readonly read: Request;
}

const KINDS: Record<string, Kind> = {
  set: {
    setUp: (large) => [['SADD', 'k', large('g')]],
    edits: [request('SADD', 'k', small, small), request('SREM', 'k', small, small)],
    read: ['SORT', 'k', 'ALPHA'],
  },
  hash: {
    setUp: (large) => [['HSET', 'k', 'g', large('g')]],
    edits: [request('HSET', 'k', small, small), request('HDEL', 'k', small, small)],
    read: ['HMGET', 'k', 'g', 'a0', 'h1', 'n2', 'z3'],
  },
  'hash with TTLs': {
    setUp: (large) => [['HSET', 'k', 'g', large('g'), 'a0', '1', 'm', large('m')]],
    edits: [
      request('HSET', 'k', small, small),
      request('HDEL', 'k', small, small),
      request('HEXPIRE', 'k', '5000', 'FIELDS', '2', field, small),
      request('HPERSIST', 'k', 'FIELDS', '2', field, small),
    ],
    read: ['HMGET', 'k', 'g', 'm', 'a0', 'h1', 'n2', 'z3'],
  },
  'sorted set': {
    setUp: (large) => [['ZADD', 'k', '2', large('g'), '2', 'h0', '2', large('m'), '4', large('p')]],
    edits: [
      request('ZADD', 'k', numberUpTo(5), small, numberUpTo(5), small),
      request('ZINCRBY', 'k', fc.constantFrom('-1', '1'), small),
      request('ZREM', 'k', small),
      request('ZRANK', 'k', small),
    ],
    read: ['ZRANGE', 'k', '0', '-1', 'WITHSCORES'],
  },
  list: {
    setUp: (large) => [
      ['RPUSH', 'k', 'a0', 'h0', 'n0', 'z0', 'z1'],
      ['LINSERT', 'k', 'AFTER', 'a0', large('g')],
      ['LSET', 'k', '3', large('m') + '#'.repeat(2000)],
      ['LSET', 'k', '3', large('m')],
    ],
    edits: [
      request(fc.constantFrom('LPUSH', 'RPUSH'), 'k', small),
      request('LINSERT', 'k', side, fc.constantFrom('a0', 'h0', 'z0'), small),
      request('LREM', 'k', '1', small),
    ],
    read: ['LRANGE', 'k', '0', '-1'],
  },
  stream: {
    setUp: (large) => [
      ['XADD', 'k', '1-1', 'f', 'v'],
      ['XADD', 'k', '2-1', 'f', large('g')],
      ['XGROUP', 'CREATE', 'k', 'g', '0'],
      ['XREADGROUP', 'GROUP', 'g', large('m'), 'STREAMS', 'k', '>'],
    ],
    edits: [
      request('XADD', 'k', id, 'f', small),
      request('XDEL', 'k', id),
      request('XREADGROUP', 'GROUP', 'g', small, 'COUNT', '2', 'STREAMS', 'k', '>'),
      request('XCLAIM', 'k', 'g', small, '0', id, id),
      request('XACK', 'k', 'g', id, id),
      request('XGROUP', fc.constantFrom('CREATECONSUMER', 'DELCONSUMER'), 'k', 'g', small),
    ],
    read: ['XPENDING', 'k', 'g'],
  },
};

test.each(Object.entries(KINDS))('no edit of a %s copies a huge neighbor', (_, kind) => {
  using copies = vi.spyOn(Parts.prototype, 'willCopy');
  const world = new NodeWorld();
  const ask = world.mainClient.asker(100);
  const { engine, defaultDomain } = world.cacheNode;
  const { snapshots } = engine.collections.store;
  const play = (length: number, edits: Request[]): string[] => {
    ask('DEL', 'k');
    for (const each of kind.setUp((letter) => letter.padEnd(length, '#'))) ask(...each);
    // The spy has seen it stored.
    assert(copies.mock.calls.some(([bytes]) => bytes >= length));
    // A long reply may be reading it. That must keep a field whose TTL changes.
    const isRead = !edits.some(([name]) => name === 'HEXPIRE');
    const snapshot = snapshots.take(
      isRead ? [engine.find(defaultDomain, KEY, 0, 1)] : [],
      defaultDomain,
    );
    copies.mockClear();
    world.mainClient.replies.length = 0;
    for (const each of [...edits, kind.read]) ask(...each);
    snapshots.end(snapshot);
    return world.mainClient.replies.map((reply) => reply.replaceAll(/#+/g, '#'));
  };
  fc.assert(
    fc.property(fc.array(fc.oneof(...kind.edits), { minLength: 60 }), (edits) => {
      const replies = play(HUGE_BYTES, edits);
      assert(copies.mock.calls.every(([bytes]) => bytes < HUGE_BYTES));
      assert.doesNotMatch(replies.join('\n'), /^(WRONGTYPE|NOGROUP|OOM|ERR (?!The ID))/m);
      assert.deepEqual(replies, play(2, edits));
    }),
    { numRuns: runs(12) },
  );
});

test.each([
  ['head', '5000', '-1'],
  ['tail', '0', '2'],
])('trimming the %s of a list copies none of the large elements that it keeps', (end, ...range) => {
  const { mainClient } = new NodeWorld();
  const ask = mainClient.asker(200);
  const large = ['a', 'b', 'c'].map((letter) => letter.repeat(HUGE_BYTES));
  ask('RPUSH', 'k', ...large);
  ask(end === 'head' ? 'LPUSH' : 'RPUSH', 'k', ...Array<string>(5000).fill('x'));
  using copies = vi.spyOn(Parts.prototype, 'willCopy');
  ask('LTRIM', 'k', ...range);
  ask('LRANGE', 'k', '0', '-1');
  assert(mainClient.replies.at(-1) === large.join());
  assert(copies.mock.calls.every(([bytes]) => bytes < HUGE_BYTES));
});

test('a long LTRIM takes steps, at both ends', () => {
  const { mainClient } = new NodeWorld({ tickUs: 1 });
  const ask = mainClient.asker(500);
  const elements = Array.from({ length: 6000 }, (_, at) => `${at}`.padEnd(300));
  ask('RPUSH', 'k', ...elements);
  using steps = vi.spyOn(TimeBudget.prototype, 'countStep');
  ask('LTRIM', 'k', '2700', '3299');
  assert(steps.mock.calls.length >= 10);
  ask('LRANGE', 'k', '0', '-1');
  assert.equal(mainClient.replies.at(-2), 'OK');
  assert(mainClient.replies.at(-1) === elements.slice(2700, 3300).join());
});

test.each([
  [2, 'is whole'],
  [4, 'fails'],
])(
  'if %i huge values are removed meanwhile, a long read with a limit of 1 MB %s',
  (removed, outcome) => {
    const world = new NodeWorld({ tickUs: 50 });
    const ask = world.mainClient.asker(2000);
    const huge = ['a', 'b', 'c', 'd'];
    const fields = Array.from({ length: 30_000 }, (_, at) => `${at}`);
    ask('HSET', 'k', ...fields.flatMap((name) => [name, '1']));
    for (const name of huge) ask('HSET', 'k', name, 'x'.repeat(HUGE_BYTES));
    ask('CONFIG', 'SET', 'output-max', '1mb');
    assert.equal(world.mainClient.replies.at(-1), 'OK');
    const reader = world.connect('node', ['HKEYS', 'k']);
    world.stepUntil(1, () => world.cacheNode.engine.collections.store.snapshots.areTaken);
    ask('HDEL', 'k', ...huge.slice(0, removed));
    const [reply] = reader.replies;
    if (outcome === 'fails') assert.match(reply.slice(0, 100), /changed too much/);
    else assert.deepEqual(new Set(reply.split(',')), new Set([...fields, ...huge]));
  },
);
