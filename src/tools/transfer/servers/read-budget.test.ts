import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ReadBudget } from './read-budget.ts';

const MIB = 1024 ** 2;

test('all requests complete, and only one that runs alone exceeds the limit', async () => {
  const sizes = fc.array(
    fc.nat(6 * MIB).map((bytes) => bytes + 1),
    { maxLength: 30 },
  );
  await fc.assert(
    fc.asyncProperty(fc.scheduler(), fc.nat(64 * MIB), sizes, async (scheduler, free, requests) => {
      const budget = new ReadBudget();
      const info = { maxmemory: `${100 * MIB}`, used_memory: `${100 * MIB - free}` };
      budget.observe([new Map(Object.entries(info))]);
      expect(budget.bytesMax).toBeLessThanOrEqual(Math.max(free, 64 * 1024));
      let inFlight = 0;
      const spending = requests.map((bytes) =>
        budget.spend(bytes, async () => {
          inFlight += bytes;
          expect(inFlight).toBeLessThanOrEqual(Math.max(bytes, budget.bytesMax));
          await scheduler.schedule(Promise.resolve());
          inFlight -= bytes;
        }),
      );
      await scheduler.waitFor(Promise.all(spending));
    }),
  );
});
