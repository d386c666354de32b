/** On a node that is full of small keys, a large write evicts over several turns. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { store } from '../../engine/test-support.ts';

/** The write's length, and that of the values that fill the node. */
const SIZES = [
  { length: 4_300_000, small: 2000 },
  { length: 2_600_000, small: 300 },
];
const withSizes = (texts: string[]) =>
  SIZES.flatMap((sizes) => texts.map((text) => ({ text, ...sizes })));
type Case = ReturnType<typeof withSizes>[number];

/** Runs all requests but the last, and fills the node. */
function fullFor({ text, length, small }: Case) {
  const words: Record<string, string> = {
    '@': 'x'.repeat(length),
    '#': `${length}`,
    '%': `${8 * length}`,
  };
  const wordsOf = (request: string): string[] => request.split(' ').map((it) => words[it] ?? it);
  const value = Buffer.alloc(small);
  const world = new NodeWorld({ tickUs: 500 });
  const ask = world.mainClient.asker(2000);
  const { engine, databases } = world.cacheNode;
  const domain = databases.of({ namespace: undefined }).get(0) ?? assert.fail();
  const [request, ...setUp] = text.split(';').map(wordsOf).toReversed();
  for (const each of setUp) ask(...each);
  for (let at = 0; engine.allocator.isFreeFor(domain, 100_000); at++)
    store(engine, domain, `${at}`, value);
  world.mainClient.replies.length = 0;
  return { world, engine, domain, request, ask };
}

test.each(
  withSizes([
    ...['SET d @', 'SET d @ GET', 'SETEX d 99 @', 'SETNX d @', 'GETSET d @', 'MSET d @'],
    ...['APPEND d @', 'SETRANGE d # x', 'SETBIT d % 1', 'BITFIELD d SET u8 % 1'],
    ...['SET {d}s @;COPY {d}s d', 'SET {d}s @;BITOP NOT d {d}s'],
    ...[
      'RPUSH d @',
      'RPUSH d x;RPUSH d @',
      'RPUSH d x;LSET d 0 @',
      'RPUSH d x;LINSERT d BEFORE x @',
    ],
    ...['HSET d f @', 'HSETNX d f @', 'SADD d @', 'ZADD d 1 @', 'XADD d * f @'],
  ]),
)('$text of $length bytes', (each) => {
  const { length, small } = each;
  const { world, engine, domain, request } = fullFor(each);
  world.request(...request);
  let evictedMax = 0;
  for (let left = 100_000; left > 0 && world.mainClient.replies.length === 0; left--) {
    const { evicted } = domain;
    world.simulation.queue.runNext();
    evictedMax = Math.max(evictedMax, domain.evicted - evicted);
  }
  expect(domain.evicted * (small + 50)).toBeGreaterThan(length * 0.8);
  expect(evictedMax).toBeLessThan(domain.evicted / 2);
  const ref = engine.find(domain, Buffer.from('d'), 0, 1);
  expect(engine.arena.recordBytes(ref)).toBeGreaterThan(length);
});

test.each(
  withSizes([
    'SET d x;SETNX d @',
    'SET d @ XX',
    'GEOADD d XX 1 1 @',
    'RPUSHX d @',
    'ZADD d XX 1 @',
    'SET d x;MSETNX d @',
    'RPUSH d x;APPEND d @',
    'LSET d 0 @',
    'RPUSH d x;LINSERT d BEFORE y @',
    'RPUSH d x;LINSERT d BEFORE @ y',
    'HSET d f x;HSETNX d f @',
    'XADD d NOMKSTREAM * f @',
    'XADD d 2-1 f x;XADD d 1-1 f @',
  ]),
)('$text of $length bytes stores nothing, and evicts nothing', (each) => {
  const { domain, request, ask } = fullFor(each);
  ask(...request);
  expect(domain.evicted).toBe(0);
});

test.each(['SET d @', 'HSET d f @'])('%s evicts few large keys without a lock', (text) => {
  const { world, domain, request } = fullFor({ text, length: 1_300_000, small: 2000 });
  world.request(...request);
  for (let left = 100_000; left > 0 && world.mainClient.replies.length === 0; left--) {
    world.simulation.queue.runNext();
    expect(domain.isLocked).toBe(false);
  }
  expect(domain.evicted).toBeGreaterThan(500);
});

test.each(['alone', 'in a transaction'])(
  'a write %s relies on the few victims of a new volatile policy only once all are known',
  (way) => {
    const world = new NodeWorld({ tickUs: 500 });
    const ask = world.mainClient.asker(20_000);
    const { engine, databases, settings } = world.cacheNode;
    const domain = databases.of({ namespace: undefined }).get(0) ?? assert.fail();
    const piece = 'x'.repeat(500_000);
    for (let at = 0; at < 12; at++) ask('SET', `volatile:${at}`, piece, 'EX', '9000');
    for (let at = 0; engine.allocator.isFreeFor(domain, 100_000); at++)
      store(engine, domain, `${at}`, Buffer.alloc(8));
    const write = ['RPUSH', 'd', ...Array.from({ length: 9 }, () => piece)];
    if (way !== 'alone') for (const request of [['MULTI'], write]) ask(...request);
    world.mainClient.replies.length = 0;
    // Less than the migration takes.
    settings.scriptMsMax = settings.scriptHardMsMax = 700;
    engine.setPolicy(domain, 'volatile-lru');
    const change = domain.policy;
    world.request(...(way === 'alone' ? write : ['EXEC']));
    for (let left = 1e6; left > 0 && world.mainClient.replies.length === 0; left--) {
      world.simulation.queue.runNext();
      assert(domain.evicted === 0 || domain.policy !== change);
    }
    expect(world.mainClient.replies).toEqual(['9']);
    expect(domain.evicted).toBeGreaterThan(5);
  },
);
