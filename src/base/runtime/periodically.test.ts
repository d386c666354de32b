import { expect, test } from 'vitest';
import { periodically } from './periodically.ts';

function delayAt(wallMs: number, periodMs: number): number {
  let delayMs = NaN;
  const timers = {
    after(ms: number) {
      delayMs = ms;
      return { cancel() {} };
    },
    defer() {},
  };
  const clock = { monotonicUs: () => 0, wallUs: () => wallMs * 1000 };
  periodically({ clock, timers }, periodMs, () => {});
  return delayMs;
}

test.each([125, 250, 1000])(
  'work with a period of %i ms is never late, and shares moments',
  (periodMs) => {
    for (let wallMs = 1.7e12; wallMs < 1.7e12 + 2 * periodMs; wallMs++) {
      const delayMs = delayAt(wallMs, periodMs);
      expect([delayMs > 0, delayMs <= periodMs, (wallMs + delayMs) % 125]).toEqual([true, true, 0]);
    }
  },
);
