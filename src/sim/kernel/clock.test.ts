import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SimClock } from './clock.ts';
import { EventQueue } from './event-queue.ts';

test('sleep and drift changes never set the clock behind a time read in a long callback', () => {
  const step = fc.record({
    afterUs: fc.nat(300_000),
    kind: fc.constantFrom('work', 'sleep', 'wake', 'drift'),
    workUs: fc.nat(1_000_000),
    driftPpm: fc.integer({ min: -10_000, max: 10_000 }),
    wallRuns: fc.boolean(),
  });
  fc.assert(
    fc.property(fc.array(step, { size: 'medium' }), (steps) => {
      const queue = new EventQueue();
      const clock = new SimClock(queue, { offsetUs: 0, driftPpm: 0, wallUs: 0 });
      let isAsleep = false;
      let busyUntilUs = 0;
      let reportedUs = 0;
      for (const { afterUs, kind, workUs, driftPpm, wallRuns } of steps) {
        queue.runUntil(queue.nowUs + afterUs);
        if (kind === 'drift') clock.setDrift(driftPpm);
        if (kind === 'sleep' && !isAsleep) clock.stop(wallRuns);
        if (kind === 'wake') clock.proceed();
        if (kind === 'sleep' || kind === 'wake') isAsleep = kind === 'sleep';
        if (kind !== 'work' || isAsleep || queue.nowUs < busyUntilUs) continue;
        expect(clock.monotonicUs()).toBeGreaterThanOrEqual(reportedUs);
        clock.aheadUs = workUs;
        reportedUs = clock.monotonicUs();
        busyUntilUs = queue.nowUs + clock.endWork();
      }
    }),
  );
});
