/** A large write counts on evicting the keys of another shard, which its node hands over meanwhile. */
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
  // This is what the eviction sees if their shard is frozen after the tenth key.
  vi.spyOn(cluster.replication, 'mayEvict').mockImplementation(() => domain.evicted < evicted + 10);
  expect(world.ask(writer, ...requests)).toMatch(/^-?(EXECABORT.*)?OOM/);
  expect(world.ask(writer, ['EXISTS', ...KEYS])).toBe('0');
});
