/** A policy that is set during a lock decides what is evicted by others, and after the lock. */
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import {
  besideLargest,
  keysOf,
  MIB,
  roomy,
  update,
  VALUE,
} from '../../../../../test/harness/simulated/locked-memory.ts';
import { evalOf, spin, WORK, World } from '../../../../../test/harness/simulated/suspended-work.ts';

test.each([
  { policy: 'noeviction' },
  { policy: 'volatile-lru' },
  { policy: 'volatile-lru', maxMemoryBytes: 4 * MIB },
])('keys without a TTL do not pay for what others borrowed: %j', (settings) => {
  const { world, owner, writer } = besideLargest(false);
  for (const key of keysOf(60)) expect(world.ask(writer, ['SET', key, VALUE])).toBe('OK');
  update(world, 'slow', settings);
  expect(owner.replies).toEqual([]);
  world.untilEnd();
  world.cluster.run(2000);
  expect(world.ask(world.connect('slow'), ['EXISTS', ...keysOf(220)])).toBe('220');
  const { engine, cluster = assert.fail() } = world.node();
  expect(engine.allocator.isFreeFor(cluster.tenants.numbered(2) ?? assert.fail(), 0)).toBe(true);
  world.untilReplicated();
  world.expectReplicated();
});

test.each(['noeviction', 'volatile-lru'])(
  'a small namespace does not pay for a locked one that has just left %s',
  (policy) => {
    const world = new World(roomy, undefined, { slot: 15_891 });
    const { cluster } = world;
    update(world, 'slow', { policy });
    assert(cluster.call('namespace.create', { tenant: 'slow', name: 'small' })?.ok);
    cluster.run(300);
    const [large, small] = [world.connect('slow'), cluster.connect(world.primary)];
    expect(world.ask(small, ['AUTH', 'slow/small', 'any'])).toBe('OK');
    for (const key of keysOf(150)) world.ask(large, ['SET', key, VALUE]);
    for (const key of keysOf(10)) world.ask(small, ['SET', key, VALUE]);
    world.begin(WORK.script(5000), large);
    update(world, 'slow', { policy: 'lru', maxMemoryBytes: 8 * MIB });
    world.untilEnd();
    cluster.run(2000);
    expect(world.ask(small, ['EXISTS', ...keysOf(10)])).toBe('10');
    expect(Number(world.ask(large, ['EXISTS', ...keysOf(150)]))).toBeLessThan(80);
  },
);

test.each(['lru', 'noeviction'])('a script keeps its memory limit under %s', (policy) => {
  const world = new World(roomy);
  update(world, 'slow', { policy });
  const [owner, node] = [world.connect('slow'), world.node()];
  for (const key of keysOf(100)) world.ask(owner, ['SET', key, VALUE]);
  const script = `redis.call('SET', KEYS[1], 1) ${spin(1000)}
    for i = 1, 100 do redis.call('SETRANGE', '{t}new' .. i, ${VALUE.length}, 'x') end
    return redis.call('DBSIZE')`;
  world.begin([evalOf(script)], owner);
  node.settings.memoryBytes = 16 * MIB;
  node.settingsChanged();
  world.cluster.run(100);
  // Requests that begin afterwards have the lower one.
  expect(node.engine.memoryBytes).toBe(16 * MIB);
  world.untilEnd();
  expect(owner.replies).toEqual(['201']);
  expect(node.engine.memoryBytes).toBe(16 * MIB);
});
