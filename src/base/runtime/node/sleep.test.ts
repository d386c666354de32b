import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sleepCounter } from './sleep.ts';

test('counts only suspended time, to within two uptime ticks', () => {
  const step = fc.record({
    awakeUs: fc.integer({ min: 1000, max: 50_000 }),
    asleepUs: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 5_000_000 })),
  });
  fc.assert(
    fc.property(fc.nat(1e9), fc.array(step), (bootUs, steps) => {
      let nowUs = 0;
      let trueUs = 0;
      const uptime = (): number => Math.floor((bootUs + nowUs + trueUs) / 10_000) / 100;
      const sleptUs = sleepCounter(uptime, () => nowUs);
      let beforeUs = sleptUs(nowUs);
      for (const { awakeUs, asleepUs } of steps) {
        nowUs += awakeUs;
        trueUs += asleepUs;
        const seenUs = sleptUs(nowUs);
        expect(seenUs).toBeGreaterThanOrEqual(beforeUs);
        expect(Math.abs(seenUs - trueUs)).toBeLessThanOrEqual(trueUs === 0 ? 0 : 20_000);
        beforeUs = seenUs;
      }
    }),
  );
});

test('the uptime is read once per millisecond', () => {
  let nowUs = 0;
  let reads = 0;
  const uptime = (): number => {
    reads++;
    return nowUs / 1_000_000;
  };
  const sleptUs = sleepCounter(uptime, () => nowUs);
  for (; nowUs < 5000; nowUs++) sleptUs(nowUs);
  expect(reads).toBe(5);
});
