/** A full primary extends a large string. A replica of 0.2.0 needs room for both of its records. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import { MIB, VALUE } from '../../../../../test/harness/simulated/locked-memory.ts';
import { evalOf, FIRST, World } from '../../../../../test/harness/simulated/suspended-work.ts';
import type { NodeOptions } from '../../../../node/index.ts';

const LENGTH = 5 * MIB;
const small = (options: NodeOptions): NodeOptions => ({
  ...options,
  settings: { ...options.settings, memoryBytes: 32 * MIB },
});
const WRITES = {
  APPEND: [['APPEND', FIRST, VALUE]],
  SETRANGE: [['SETRANGE', FIRST, `${LENGTH}`, VALUE]],
  SETBIT: [['SETBIT', FIRST, `${8 * (LENGTH + VALUE.length) - 1}`, '1']],
  BITFIELD: [['BITFIELD', FIRST, 'SET', 'u8', `#${LENGTH + VALUE.length - 1}`, '1']],
  'APPEND in MULTI': [['MULTI'], ['APPEND', FIRST, VALUE], ['EXEC']],
  'APPEND in a script': [evalOf(`redis.call('APPEND', KEYS[1], ('x'):rep(${VALUE.length}))`)],
};

/** Extends the string, and returns how many bytes that has evicted. All shards have `keyCount` keys. */
function evictedBy(
  requests: ReadonlyArray<readonly string[]>,
  version: number,
  keyCount: number,
  length = LENGTH,
): number {
  const world = new World(small);
  const writer = world.connect('slow');
  for (const tag of ['{t}', '{b}', '{c}']) {
    const client = world.connect('slow', world.cluster.nodeOf(tag));
    for (let at = 0; at < keyCount; at++) world.ask(client, ['SET', `${tag}${at}`, VALUE]);
  }
  world.ask(writer, ['SETRANGE', FIRST, `${length - 1}`, 'x']);
  world.untilReplicated();
  const { cluster = assert.fail() } = world.node();
  const domain = cluster.tenants.numbered(1) ?? assert.fail();
  const { evicted } = domain;
  cluster.featureVersion = version;
  world.ask(writer, ...requests);
  expect(world.ask(writer, ['STRLEN', FIRST])).toBe(`${length + VALUE.length}`);
  world.untilReplicated();
  world.expectReplicated();
  return (domain.evicted - evicted) * VALUE.length;
}

test.each(Object.entries(WRITES))('%s evicts for both only before version 4', (_, requests) => {
  expect(evictedBy(requests, 3, 160)).toBeGreaterThan(0.9 * LENGTH);
  expect(evictedBy(requests, 4, 160)).toBeLessThan(LENGTH / 4);
});

test('nothing is evicted for both if they cannot fit, or if the node has the memory', () => {
  expect(evictedBy(WRITES.APPEND, 3, 160, 9 * MIB)).toBeLessThan(2 * MIB);
  expect(evictedBy(WRITES.APPEND, 3, 70)).toBe(0);
});
