/**
 * Blocks in which keys are deferred. A transaction first overwrites fields of a hash that is too large to be
 * deferred itself. The excess of that over `PIECE_BYTES` decides how soon the other keys are.
 */
import assert from 'node:assert/strict';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { sample } from '../../../test/conformance/sample.ts';
import { trialsOf } from '../../../test/conformance/trials.ts';
import { TAG } from '../../../test/conformance/tag.ts';
import {
  collectionSequences,
  dataSequences,
  geoAndCountSequences,
  streamSequences,
} from '../../../test/differential/property.ts';
import { EFFORT, runs } from '../../../test/harness/effort.ts';
import type { Request } from '../../../test/harness/simulated/client.ts';
import { FIRST, withMemory, World } from '../../../test/harness/simulated/suspended-work.ts';
import { slotOfText } from '../../sim/worlds/cluster/parts.ts';
import { PIECE_BYTES } from './long-block.ts';

const FILLER = `${TAG}:filler`;
const ELEMENT = 'x'.repeat(1000);
/** Writes about this much, and always the same fields. */
const fill = (bytes: number): Request => [
  ...['HSET', FILLER, 'rest', 'x'.repeat(bytes % ELEMENT.length)],
  ...Array.from({ length: bytes / ELEMENT.length }, (_, at) => [`${at}`, ELEMENT]).flat(),
];

function begin() {
  const world = new World(withMemory, 500, { slot: slotOfText(FIRST) });
  const client = world.connect('slow');
  const heldBy = (role: 'primary' | 'replica') =>
    world
      .node(world.cluster.nodeOf(FIRST, role))
      .cluster?.replication.held(world.cluster.shardOf(FIRST).id) ?? assert.fail();
  const ask = (requests: readonly Request[]): void => {
    client.replies.length = client.received.length = 0;
    client.send(...requests);
    world.cluster.until(() => client.replies.length === requests.length);
    world.untilReplicated();
  };
  /** Runs them in a transaction, checks the replica, and returns the bytes that they added to the stream. */
  const transact = (excess: number, requests: readonly Request[], title = ''): number => {
    ask([['DEL', FILLER], fill(3 * PIECE_BYTES)]);
    const before = heldBy('primary').backlog.end;
    ask([['MULTI'], fill(PIECE_BYTES + excess), ...requests, ['EXEC']]);
    const isDiscarded = client.replies.at(-1)?.includes('EXECABORT') === true;
    expect(heldBy('replica').isLacking, title).toBe(false);
    world.expectReplicated();
    return isDiscarded ? NaN : heldBy('primary').backlog.end - before - PIECE_BYTES - excess;
  };
  const replica = () => world.node(world.cluster.nodeOf(FIRST, 'replica'));
  return { ask, transact, client, replica };
}

const SEQUENCES = { collectionSequences, dataSequences, geoAndCountSequences, streamSequences };

test.each(Object.entries(SEQUENCES))('a replica ends up with the same keys after %s', (_, all) => {
  const { ask, transact, client } = begin();
  let transactions = 0;
  const excess = fc.oneof(fc.integer({ min: -2000, max: 2000 }), fc.constant(100_000));
  const property = fc.property(all, excess, ({ steps }, bytes) => {
    const requests = steps
      .filter((step) => step !== 'wait')
      .map((step) => step.map((token) => (typeof token === 'string' ? token : '99999999999999')))
      .filter(([name]) => !/^(b[lrz]|xread)/i.test(name));
    // A request that fails alone might discard the transaction.
    ask([['FLUSHALL'], ...requests]);
    const valid = requests.filter((_request, at) => !/^-?(ERR|CROSS)/.test(client.replies[at + 1]));
    ask([['FLUSHALL'], ...valid.slice(0, valid.length / 3)]);
    if (transact(bytes, valid) > 0) transactions++;
  });
  fc.assert(property, { numRuns: runs(15) * EFFORT, endOnFailure: true });
  expect(transactions).toBeGreaterThan(0);
});

const writesOf = (size: number) =>
  trialsOf(size).filter(({ each, title }) => each.isWrite && title.endsWith('directly'));

test.each([8, 4800])(
  'each write of %i elements is replicated from its final state @all',
  (size) => {
    const { ask, transact } = begin();
    for (const { setUp, requests, title } of sample(
      writesOf(size),
      size === 8 ? 60 : 15,
      'final',
    )) {
      ask(setUp);
      expect(transact(PIECE_BYTES / 2, requests, title), title).not.toBeNaN();
    }
  },
);

const VALUE = 'v'.repeat(500);
const [KEY, OTHER] = [`${TAG}:a`, `${TAG}:b`];
/** Each leaves its keys at the same size. */
const LOOPS: Record<string, readonly Request[]> = {
  string: [['SET', KEY, VALUE]],
  'string patches': [['SETRANGE', KEY, '2000', VALUE]],
  'creation and deletion': [
    ['HSET', KEY, 'f', VALUE],
    ['DEL', KEY],
  ],
  hash: [['HSET', KEY, 'f', VALUE]],
  list: [
    ['RPUSH', KEY, VALUE],
    ['LTRIM', KEY, '-2', '-1'],
  ],
  set: [
    ['SADD', KEY, 'kept', VALUE],
    ['SREM', KEY, VALUE],
  ],
  'sorted set': [['ZINCRBY', KEY, '1', VALUE]],
  stream: [['XADD', KEY, 'MAXLEN', '2', '*', 'f', VALUE]],
  store: [
    ['SADD', KEY, VALUE],
    ['SUNIONSTORE', OTHER, KEY],
  ],
  renames: [
    ['SADD', KEY, VALUE],
    ['RENAME', KEY, OTHER],
    ['RENAME', OTHER, KEY],
  ],
};

test.each(Object.entries(LOOPS))('a block does not grow with repeated changes: %s', (_, loop) => {
  const requests = Array.from({ length: 200 }, () => loop).flat();
  expect(begin().transact(0, requests)).toBeLessThan(20 * VALUE.length);
});

test.each<[string, (item: string) => Request]>([
  ['HSET', (item) => [item, '1']],
  ['SADD', (item) => [item]],
  ['ZADD', (item) => ['1', item]],
  ['RPUSH', (item) => [item]],
  ['XADD', (item) => [item, '1']],
])('a long key does not multiply the size of a collection that %s has deferred', (name, itemOf) => {
  const { ask, transact } = begin();
  const bytesWith = (key: string): number => {
    const write = (at: number): Request => [
      ...(name === 'XADD' ? [name, key, '*'] : [name, key]),
      ...Array.from({ length: 150 }, (_, index) => itemOf(`${at}:${index}`.padEnd(100))).flat(),
    ];
    ask([['FLUSHALL'], ...Array.from({ length: 8 }, (_, at) => write(at))]);
    return transact(200_000, [write(8)]);
  };
  const [longKey, shortBytes] = [KEY.padEnd(60_000), bytesWith(KEY)];
  expect(shortBytes).toBeGreaterThan(8 * 150 * 100);
  expect(bytesWith(longKey)).toBeLessThan(1.5 * shortBytes + 3 * longKey.length);
});

test('a small change of a large collection is not replicated as the whole collection', () => {
  const { ask, transact } = begin();
  ask([['SADD', KEY, ...Array.from({ length: 1000 }, (_, at) => `${at}${VALUE}`)]]);
  const requests = [
    ['SADD', KEY, 'new'],
    ['RENAME', KEY, OTHER],
    ['SPOP', OTHER, '2'],
  ];
  expect(transact(10_000, requests)).toBeLessThan(10 * VALUE.length);
});

test('a deferred collection is copied and renamed with all its elements', () => {
  const { ask, transact } = begin();
  const members = Array.from({ length: 150 }, (_, at) => `${at}${VALUE}`);
  ask([['SADD', KEY, ...members]]);
  const requests = [
    ['SADD', KEY, 'new'],
    ['COPY', KEY, OTHER],
    ['RENAME', KEY, `${TAG}:c`],
  ];
  expect(transact(PIECE_BYTES / 2, requests)).toBeGreaterThan(2 * members.length * VALUE.length);
});

test('effects that add data do not pay for sending another key whole', () => {
  const { ask, transact } = begin();
  const values = Array.from({ length: 200 }, () => VALUE);
  ask([['RPUSH', KEY, ...values]]);
  const requests = [...Array.from({ length: 4 }, () => ['RPUSH', OTHER, ...values]), ['LPOP', KEY]];
  expect(transact(0, requests)).toBeLessThan(4.5 * values.length * VALUE.length);
});

test.each([
  ['SET', KEY, 'y'.repeat(2 * PIECE_BYTES)],
  ['RENAME', OTHER, KEY],
])('a replica frees the value that %s replaces before it applies later changes', (...request) => {
  const { ask, transact, replica } = begin();
  const push = (key: string): Request[] =>
    Array.from({ length: 30 }, () => ['RPUSH', key, ...Array.from({ length: 200 }, () => VALUE)]);
  ask([...push(KEY), ['RPUSH', OTHER, ...Array.from({ length: 30 }, () => VALUE)]]);
  const { engine } = replica();
  const reserveParts = engine.reserveParts.bind(engine);
  const used: number[] = [];
  engine.reserveParts = (domain, bytes) => {
    used.push(domain.bytes);
    return reserveParts(domain, bytes);
  };
  transact(0, [request, ...push(`${TAG}:c`)]);
  expect(Math.max(...used)).toBeLessThan(1.7 * 30 * 200 * VALUE.length);
});
