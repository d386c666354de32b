import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import type { Runtime } from '../base/runtime/index.ts';
import { SimWorld, nodeOptions } from '../../test/harness/simulated/world.ts';

const HOUR_US = 3_600_000_000;

/** Simulates a one-hour process pause between any two clock reads. */
function everStopped(runtime: Runtime): Runtime {
  const { clock } = runtime;
  let stoppedUs = 0;
  const monotonicUs = (): number => clock.monotonicUs() + (stoppedUs += HOUR_US);
  return { ...runtime, clock: { wallUs: () => clock.wallUs(), monotonicUs } };
}

test('a node eventually frees flushed keys, despite long process pauses', () => {
  const world = new SimWorld({ wallUs: HOUR_US });
  const { engine } = world.spawn('node', (runtime) =>
    world.runNode('node', everStopped(runtime), nodeOptions('node')),
  );
  world.run(1);
  const [kept, flushed] = [engine.addDomain(1, 'lru'), engine.addDomain(2, 'lru')];
  const value = Buffer.alloc(100, 'v');
  for (let number = 0; number < 20_000; number++) {
    const key = Buffer.from(`key:${number}`);
    const domain = number === 0 ? kept : flushed;
    engine.set(domain, key, 0, key.length, value, 0, value.length, 0);
  }
  engine.flush(flushed);
  expect(engine.arena.bytesLive).toBeGreaterThan(2_000_000);
  world.run(200_000);
  expect(engine.arena.bytesLive).toBe(kept.bytes);
});

/** A standalone node that has been idle for a while, with one client. */
function idleNode() {
  const world = new SimWorld();
  world.addMember('node', 'standalone');
  world.run(10);
  const client = world.connect('node');
  world.run(2050);
  return { world, client, node: world.cacheNodes.get('node') ?? assert.fail() };
}

test('an idle node wakes once a second', () => {
  const { world } = idleNode();
  const before = world.simulation.steps;
  world.run(10_000);
  expect(world.simulation.steps - before).toBe(10);
});

test.each([50, 700, 1500, 2900])('an idle node expires a key on time, after %i ms', (ttlMs) => {
  const { world, client, node } = idleNode();
  client.send(['SET', 'key', 'value', 'PX', String(ttlMs)]);
  world.run(ttlMs - 1);
  expect(node.defaultDomain.items).toBe(1);
  world.run(110);
  expect(node.defaultDomain.items).toBe(0);
});

test.each([0, 300, 600, 900])('a new client of an idle node gets its whole timeout, %i', (ms) => {
  const { world, node } = idleNode();
  world.connect('node', ['CONFIG', 'SET', 'timeout', '1']);
  world.until(() => node.stats.disconnectedIdle === 2);
  world.run(2000 + ms);
  world.connect('node');
  world.run(990);
  expect(node.sessions.size).toBe(1);
  world.run(300);
  expect(node.sessions.size).toBe(0);
});
