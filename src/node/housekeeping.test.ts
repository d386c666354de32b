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
