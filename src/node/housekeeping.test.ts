import { expect, test } from 'vitest';
import type { Runtime } from '../base/runtime/index.ts';
import { CALM_NETWORK, Simulation } from '../sim/index.ts';
import { CacheNode } from './node.ts';

const HOUR_US = 3_600_000_000;

/** The process is stopped for an hour between any two looks at the clock. */
function everStopped(runtime: Runtime): Runtime {
  const { clock } = runtime;
  let stoppedUs = 0;
  const monotonicUs = (): number => clock.monotonicUs() + (stoppedUs += HOUR_US);
  return { ...runtime, clock: { wallUs: () => clock.wallUs(), monotonicUs } };
}

test('a node frees what was flushed in time, though it was stopped for long meanwhile', () => {
  const simulation = new Simulation({ seed: 1, network: CALM_NETWORK });
  let node: CacheNode | undefined;
  const process = simulation.addProcess({
    name: 'node',
    zone: 'z1',
    clock: { offsetUs: 0, driftPpm: 0, wallUs: HOUR_US },
    timerLatenessUsMax: 0,
    decideDisk: () => ({ delayUs: 1 }),
    program: (runtime) => {
      const options = { listen: { host: 'node', port: 7400 }, settings: { memoryBytes: 2 ** 24 } };
      const facts = { pid: 1, residentBytes: 0, userCpuUs: 0, systemCpuUs: 0, version: '0' };
      node = new CacheNode(everStopped(runtime), options, () => facts);
      node.start(() => {});
    },
  });
  process.start();
  simulation.queue.runUntil(1000);
  if (node === undefined) throw new Error('the node has not started');
  const { engine } = node;
  const [kept, flushed] = [engine.addDomain(1, 'lru'), engine.addDomain(2, 'lru')];
  const value = Buffer.alloc(100, 'v');
  for (let number = 0; number < 20_000; number++) {
    const key = Buffer.from(`key:${number}`);
    const domain = number === 0 ? kept : flushed;
    engine.set(domain, key, 0, key.length, value, 0, value.length, 0);
  }
  engine.flush(flushed);
  expect(engine.arena.bytesLive).toBeGreaterThan(2_000_000);
  simulation.queue.runUntil(200_000_000);
  expect(engine.arena.bytesLive).toBe(kept.bytes);
});
