import { expect, test } from 'vitest';
import { parseDurationMs } from '../../model/index.ts';
import { Budget, isBurning, WINDOWS_MS } from './budget.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 1440 * MINUTE_MS;

/** Burn rates by window; 0 in all others. */
function burns(periodDays: number, rates: Readonly<Record<string, number>>): boolean {
  const known = new Map(Object.entries(rates).map(([name, rate]) => [parseDurationMs(name), rate]));
  const all = WINDOWS_MS.map((windowMs) => ({ windowMs, rate: known.get(windowMs) ?? 0 }));
  return isBurning({ periodMs: periodDays * DAY_MS }, all);
}

test.each([
  // As in Google's workbook, for 30 days.
  [30, { '5m': 14.4, '1h': 14.4 }, true],
  [30, { '5m': 14.3, '1h': 99 }, false],
  [30, { '5m': 99, '1h': 14.3 }, false],
  [30, { '30m': 6, '6h': 6 }, true],
  [30, { '30m': 5.9, '6h': 99 }, false],
  [30, { '6h': 1, '3d': 1 }, true],
  [30, { '6h': 0.9, '3d': 99 }, false],
  // A short period has lower thresholds, but a burn rate below 1 never alerts.
  [7, { '5m': 3.4, '1h': 3.4 }, true],
  [7, { '5m': 3.3, '1h': 3.3 }, false],
  [1, { '5m': 1, '1h': 1 }, true],
  [1, { '5m': 0.9, '1h': 0.9 }, false],
])('for %i days, %j is an alert: %s', (days, rates, isAlert) => {
  expect(burns(days, rates)).toBe(isAlert);
});

test('the request rate is averaged over the last minutes, or over less at the start', () => {
  const budget = new Budget();
  expect(budget.perMs(0)).toBe(0);
  budget.spend(5000, { all: 10_000, bad: 0 });
  expect(budget.perMs(10_000)).toBe(1);
  for (let atMs = 11_000; atMs <= 30 * MINUTE_MS; atMs += 1000) {
    budget.spend(atMs, { all: 3000, bad: 0 });
  }
  expect(budget.perMs(30 * MINUTE_MS + 999)).toBeCloseTo(3, 1);
});

test('a budget covers its period, at a granularity of one day', () => {
  const budget = new Budget();
  const objective = { target: 0.9, periodMs: 7 * DAY_MS };
  budget.spend(0, { all: 1000, bad: 50 });
  expect(budget.left(objective, 7 * DAY_MS)).toBeCloseTo(0.5);
  budget.spend(7 * DAY_MS, { all: 1000, bad: 0 });
  expect(budget.left(objective, 8 * DAY_MS - 1)).toBeCloseTo(0.75);
  expect(budget.left(objective, 8 * DAY_MS)).toBe(1);
  // A longer period has the older days, too.
  expect(budget.left({ ...objective, periodMs: 30 * DAY_MS }, 8 * DAY_MS)).toBeCloseTo(0.75);
});
