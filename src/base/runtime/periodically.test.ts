import { expect, test } from 'vitest';
import { periodically } from './periodically.ts';

function delayAt(wallMs: number, periodMs: number): number {
  let delayMs = NaN;
  const timers = {
    sharesMoments: true,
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

test.each([0, 1, 249])('a wall clock that stands still at %i ms keeps the period', (wallMs) => {
  const pending: Array<() => void> = [];
  let nowMs = 0;
  const timers = {
    sharesMoments: true,
    after(ms: number, callback: () => void) {
      nowMs += ms;
      pending.push(callback);
      return { cancel() {} };
    },
    defer() {},
  };
  const clock = { monotonicUs: () => nowMs * 1000, wallUs: () => wallMs * 1000 };
  const calledAtMs: number[] = [];
  periodically({ clock, timers }, 250, () => calledAtMs.push(nowMs));
  for (const callback of pending) callback();
  expect(calledAtMs).toEqual([250]);
});
