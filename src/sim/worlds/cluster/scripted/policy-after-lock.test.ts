/** What is evicted after a lock follows the policy that was set during it. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import {
  besideLargest,
  keysOf,
  MIB,
  update,
  VALUE,
} from '../../../../../test/harness/simulated/locked-memory.ts';

test.each([
  { policy: 'noeviction' },
  { policy: 'volatile-lru' },
  { policy: 'volatile-lru', maxMemoryBytes: 4 * MIB },
])('keys without a TTL do not pay for what others borrowed: %j', (settings) => {
  const { world, owner, writer } = besideLargest(false);
  update(world, 'slow', settings);
  for (const key of keysOf(60)) expect(world.ask(writer, ['SET', key, VALUE])).toBe('OK');
  expect(owner.replies).toEqual([]);
  world.untilEnd();
  world.cluster.run(2000);
  expect(world.ask(world.connect('slow'), ['EXISTS', ...keysOf(220)])).toBe('220');
  const { engine, cluster = assert.fail() } = world.node();
  expect(engine.allocator.isFreeFor(cluster.tenants.numbered(2) ?? assert.fail(), 0)).toBe(true);
  world.untilReplicated();
  world.expectReplicated();
});
