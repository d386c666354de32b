/** On a node that is full of small keys, a large write evicts over several turns. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { NodeWorld } from '../../../test/harness/simulated/node.ts';
import { store } from '../../engine/test-support.ts';

const LENGTH = 4_300_000;
const SMALL = Buffer.alloc(2000);
const WORDS: Record<string, string> = {
  '@': 'x'.repeat(LENGTH),
  '#': `${LENGTH}`,
  '%': `${8 * LENGTH}`,
};
const wordsOf = (request: string): string[] => request.split(' ').map((it) => WORDS[it] ?? it);

/** Runs all requests but the last, and fills the node. */
function fullFor(text: string) {
  const world = new NodeWorld({ tickUs: 500 });
  const ask = world.mainClient.asker(2000);
  const { engine, databases } = world.cacheNode;
  const domain = databases.of({ namespace: undefined }).get(0) ?? assert.fail();
  const [request, ...setUp] = text.split(';').map(wordsOf).toReversed();
  for (const each of setUp) ask(...each);
  for (let at = 0; engine.allocator.isFreeFor(domain, 100_000); at++)
    store(engine, domain, `${at}`, SMALL);
  world.mainClient.replies.length = 0;
  return { world, engine, domain, request, ask };
}

test.each([
  ...['SET d @', 'SET d @ GET', 'SETEX d 99 @', 'SETNX d @', 'GETSET d @', 'MSET d @'],
  ...['APPEND d @', 'SETRANGE d # x', 'SETBIT d % 1', 'BITFIELD d SET u8 % 1'],
  ...['SET {d}s @;COPY {d}s d', 'SET {d}s @;BITOP NOT d {d}s'],
  ...['RPUSH d @', 'RPUSH d x;RPUSH d @', 'RPUSH d x;LSET d 0 @', 'RPUSH d x;LINSERT d BEFORE x @'],
  ...['HSET d f @', 'HSETNX d f @', 'SADD d @', 'ZADD d 1 @', 'XADD d * f @'],
])('%s', (text) => {
  const { world, engine, domain, request } = fullFor(text);
  world.request(...request);
  let evictedMax = 0;
  for (let left = 100_000; left > 0 && world.mainClient.replies.length === 0; left--) {
    const { evicted } = domain;
    world.simulation.queue.runNext();
    evictedMax = Math.max(evictedMax, domain.evicted - evicted);
  }
  expect(domain.evicted * SMALL.length).toBeGreaterThan(LENGTH * 0.8);
  expect(evictedMax).toBeLessThan(domain.evicted / 2);
  const ref = engine.find(domain, Buffer.from('d'), 0, 1);
  expect(engine.arena.recordBytes(ref)).toBeGreaterThan(LENGTH);
});

test.each([
  'SET d x;SETNX d @',
  'SET d @ XX',
  'RPUSH d x;APPEND d @',
  'LSET d 0 @',
  'RPUSH d x;LINSERT d BEFORE y @',
  'RPUSH d x;LINSERT d BEFORE @ y',
  'HSET d f x;HSETNX d f @',
  'XADD d NOMKSTREAM * f @',
  'XADD d 2-1 f x;XADD d 1-1 f @',
])('%s stores nothing, and evicts nothing', (text) => {
  const { domain, request, ask } = fullFor(text);
  ask(...request);
  expect(domain.evicted).toBe(0);
});
