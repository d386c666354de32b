/** An edit costs the same beside a huge element as beside a small one. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { test, vi } from 'vitest';
import { runs } from '../../../test/harness/effort.ts';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { Parts } from '../../engine/collections/index.ts';

type Request = string[];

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
  const play = (length: number, edits: Request[]): string[] => {
    ask('DEL', 'k');
    for (const each of kind.setUp((letter) => letter.padEnd(length, '#'))) ask(...each);
    copies.mockClear();
    world.mainClient.replies.length = 0;
    for (const each of [...edits, kind.read]) ask(...each);
    return world.mainClient.replies.map((reply) => reply.replaceAll(/#+/g, '#'));
  };
  fc.assert(
    fc.property(fc.array(fc.oneof(...kind.edits), { minLength: 60 }), (edits) => {
      const replies = play(HUGE_BYTES, edits);
      assert(copies.mock.calls.every(([bytes]) => bytes < HUGE_BYTES));
      assert.deepEqual(replies, play(2, edits));
    }),
    { numRuns: runs(12) },
  );
});
