import { expect, test } from 'vitest';
import { PRIORITY_WEIGHTS } from '../../model/index.ts';
import { PriorityDebt } from './priority-debt.ts';

/** How long a low-priority tenant must wait after it has delayed a high one by these spans. */
function waitMsAfter(spans: number, spanUs: number): number {
  const debt = new PriorityDebt({ weight: PRIORITY_WEIGHTS.low, servedAtUs: 0 });
  const endUs = spans * spanUs;
  const delayed = { weight: PRIORITY_WEIGHTS.high, servedAtUs: endUs };
  for (let span = 1; span <= spans; span++) debt.add(delayed, spanUs, span * spanUs);
  return debt.waitMs(endUs);
}

test('slices that could not wait leave a bounded debt, and one long stall is repaid in full', () => {
  expect(waitMsAfter(2000, 2000)).toBe(waitMsAfter(200, 2000));
  expect(waitMsAfter(2000, 2000)).toBeGreaterThan(4000);
  expect(waitMsAfter(1, 1_000_000)).toBeGreaterThan(45_000);
});
