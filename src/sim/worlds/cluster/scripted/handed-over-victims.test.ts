/** A large write loses the keys that it counts on evicting, because their shard is frozen meanwhile. */
import assert from 'node:assert/strict';
import { expect, test, vi } from 'vitest';
import {
  keysOf,
  roomy,
  update,
  VALUE,
} from '../../../../../test/harness/simulated/locked-memory.ts';
import { World } from '../../../../../test/harness/simulated/suspended-work.ts';

const KEYS = keysOf(160).map((key) => `${key}new`);
const WRITES = {
  MULTI: [['MULTI'], ...KEYS.map((key) => ['SET', key, VALUE]), ['EXEC']],
  MSET: [['MSET', ...KEYS.flatMap((key) => [key, VALUE])]],
  SET: [['SET', KEYS[0], VALUE.repeat(160)]],
};

test.each(Object.entries(WRITES))('%s is refused whole', (_, requests) => {
  const world = new World(roomy, undefined, { slot: 15_891 });
  update(world, 'slow', { policy: 'volatile-lru', maxMemoryBytes: 24_000_000 });
  const writer = world.connect('slow');
  for (const key of keysOf(320)) world.ask(writer, ['SET', key, VALUE, 'EX', '9000']);
  const { cluster = assert.fail() } = world.node();
  const domain = cluster.tenants.numbered(1) ?? assert.fail();
  const { evicted } = domain;
  assert(evicted > 0);
  const held = cluster.replication.held(world.cluster.shardOf(KEYS[0]).id) ?? assert.fail();
  // Their shard is frozen after the tenth key.
  const frozen = vi
    .spyOn(held, 'isFrozen', 'get')
    .mockImplementation(() => domain.evicted >= evicted + 10);
  expect(world.ask(writer, ...requests)).toMatch(/^-?(EXECABORT.*)?OOM/);
  frozen.mockRestore();
  expect(world.ask(writer, ['EXISTS', ...KEYS])).toBe('0');
});

test('a write that becomes the heaviest tenant while it evicts another is not refused', () => {
  const world = new World(roomy);
  update(world, 'slow', { policy: 'noeviction' });
  const [writer, other] = [world.connect('slow'), world.connect('other')];
  for (const key of keysOf(640)) world.ask(other, ['SET', key, VALUE]);
  const capacity = Number(world.ask(other, ['EXISTS', ...keysOf(640)]));
  expect(capacity).toBeLessThan(640);
  for (const key of keysOf(Math.round(0.44 * capacity))) world.ask(writer, ['SET', key, VALUE]);
  const pairs = keysOf(Math.round(0.42 * capacity)).flatMap((key) => [`${key}new`, VALUE]);
  expect(world.ask(writer, ['MSET', ...pairs])).toBe('OK');
});
