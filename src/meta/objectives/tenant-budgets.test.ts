import { expect, test } from 'vitest';
import {
  LATENCY_BOUNDS_MS,
  nodeIdOfName,
  type Objective,
  type ServiceCounts,
} from '../../model/index.ts';
import { TenantBudgets } from './tenant-budgets.ts';

const DAY_MS = 86_400_000;
const NODE = nodeIdOfName('n1');
const AVAILABLE: Objective = { kind: 'availability', target: 0.9, periodMs: DAY_MS };
const FAST: Objective = { kind: 'latency', target: 0.9, thresholdMs: 5, periodMs: DAY_MS };
const NONE = new Set<never>();

const counts = (some: Partial<ServiceCounts>): ServiceCounts => ({
  operations: 0,
  failed: 0,
  unserved: 0,
  hits: 0,
  misses: 0,
  latencies: [...LATENCY_BOUNDS_MS, Infinity].map(() => 0),
  ...some,
});

function bookOf(...objectives: Objective[]): TenantBudgets {
  const budgets = new TenantBudgets({ tenant: 'shop', createdAtMs: 1, objectives }, undefined);
  budgets.promise(objectives);
  return budgets;
}

/** The remaining budget by kind, in thousandths. */
const leftIn = (budgets: TenantBudgets): Record<string, number> =>
  Object.fromEntries(
    [...budgets.statuses(NONE)].map(([kind, { budgetLeft }]) => [
      kind,
      Math.round(1000 * budgetLeft),
    ]),
  );

test('a budget survives a new target, and resets with a new latency threshold', () => {
  const budgets = bookOf(AVAILABLE, FAST);
  const latencies = LATENCY_BOUNDS_MS.map((bound) => (bound === 5 ? 95 : bound === 10 ? 5 : 0));
  const taken = counts({ operations: 100, failed: 5, latencies: [...latencies, 0] });
  budgets.take(NODE, { bootId: 'a', counts: taken }, false);
  expect(leftIn(budgets)).toEqual({ availability: 500, latency: 500 });
  budgets.promise([{ ...AVAILABLE, target: 0.8 }, FAST]);
  expect(leftIn(budgets)).toEqual({ availability: 750, latency: 500 });
  budgets.promise([AVAILABLE, { ...FAST, thresholdMs: 10 }]);
  expect(leftIn(budgets)).toEqual({ availability: 500, latency: 1000 });
  // An objective that is removed and added again starts with a full budget.
  budgets.promise([FAST]);
  budgets.promise([AVAILABLE, FAST]);
  expect(leftIn(budgets)).toEqual({ availability: 1000, latency: 1000 });
});

test('requests refused for lack of a primary are failures, unless counted as downtime', () => {
  const refused = { bootId: 'a', counts: counts({ operations: 95, unserved: 5 }) };
  const one = bookOf(AVAILABLE);
  one.take(NODE, refused, false);
  expect(leftIn(one)).toEqual({ availability: 500 });
  const other = bookOf(AVAILABLE);
  other.take(NODE, refused, true);
  expect(leftIn(other)).toEqual({ availability: 1000 });
});

test('downtime is charged at the earlier request rate, without rounding loss', () => {
  const budgets = bookOf(AVAILABLE);
  budgets.take(NODE, { bootId: 'a', counts: counts({ operations: 90 }) }, false);
  budgets.pass(9000);
  // Ten operations a second, in steps of less than one operation.
  for (let step = 0; step < 20; step++) budgets.lose(25);
  const [{ rings }] = budgets.record('shop', NONE).budgets;
  expect(rings[0]).toEqual({ newest: 0, all: [95], bad: [5] });
});

test('stored budgets are restored only for objectives with the same creation time', () => {
  const budgets = bookOf(AVAILABLE);
  budgets.take(NODE, { bootId: 'a', counts: counts({ operations: 100, failed: 5 }) }, false);
  const record = budgets.record('shop', NONE);
  const again = (createdAtMs: number) => {
    const objectives = [AVAILABLE];
    const other = new TenantBudgets({ tenant: 'shop', createdAtMs, objectives }, record);
    other.promise(objectives);
    return leftIn(other);
  };
  expect([again(1), again(2)]).toEqual([{ availability: 500 }, { availability: 1000 }]);
  expect(budgets.isNewerThan(undefined)).toBe(true);
  expect(bookOf(AVAILABLE).isNewerThan(undefined)).toBe(false);
});
