/** Memory use of collections, compared with strings of the same length. */
import { expect, test } from 'vitest';
import { NodeWorld } from '../../../../test/harness/simulated/node.ts';

const VALUE_BYTES = 2 * 1024 ** 2;

/** How many 1 KB strings are evicted for a value, stored as a string or in a collection. */
function evictedFor(...words: string[]): number {
  const world = new NodeWorld();
  const { engine } = world.cacheNode;
  const ask = (...request: string[]): void => {
    world.request(...request);
    world.run(1);
  };
  const [domain] = [...world.cacheNode.databases.default.values()];
  for (let at = 0; domain.evicted === 0; at++) ask('SET', `key:${at}`, 'x'.repeat(1000));
  const before = domain.evicted;
  ask(...words, 'x'.repeat(VALUE_BYTES));
  world.run(100);
  expect(engine.collections.store.journal.out.bytes.length).toBeLessThan(10_000);
  return domain.evicted - before;
}

test('a long element evicts about as many keys as a string of the same length @all', () => {
  const bytesAsString = evictedFor('SET', 'new');
  expect(bytesAsString).toBeGreaterThan(1500);
  expect(evictedFor('HSET', 'new', 'field')).toBeLessThan(bytesAsString * 1.25);
  expect(evictedFor('SADD', 'new')).toBeLessThan(bytesAsString * 1.25);
});
