import { expect, test } from 'vitest';
import {
  LATENCY_BOUNDS_MS,
  nodeIdOfName,
  type Objective,
  type ServiceCounts,
} from '../../model/index.ts';
import { TenantBook } from './tenant-book.ts';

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

function bookOf(...objectives: Objective[]): TenantBook {
  const book = new TenantBook({ tenant: 'shop', createdAtMs: 1, objectives }, undefined);
  book.promise(objectives);
  return book;
}

/** By kind, in thousandths. */
const leftIn = (book: TenantBook): Record<string, number> =>
  Object.fromEntries(
    [...book.statuses(NONE)].map(([kind, { budgetLeft }]) => [kind, Math.round(1000 * budgetLeft)]),
  );

test('a budget goes on with another target, and begins anew where something else is counted', () => {
  const book = bookOf(AVAILABLE, FAST);
  const latencies = LATENCY_BOUNDS_MS.map((bound) => (bound === 5 ? 95 : bound === 10 ? 5 : 0));
  const taken = counts({ operations: 100, failed: 5, latencies: [...latencies, 0] });
  book.take(NODE, { bootId: 'a', counts: taken }, false);
  expect(leftIn(book)).toEqual({ availability: 500, latency: 500 });
  book.promise([{ ...AVAILABLE, target: 0.8 }, FAST]);
  expect(leftIn(book)).toEqual({ availability: 750, latency: 500 });
  book.promise([AVAILABLE, { ...FAST, thresholdMs: 10 }]);
  expect(leftIn(book)).toEqual({ availability: 500, latency: 1000 });
  // What is taken away has nothing left of it when it comes back.
  book.promise([FAST]);
  book.promise([AVAILABLE, FAST]);
  expect(leftIn(book)).toEqual({ availability: 1000, latency: 1000 });
});

test('refusals for want of a primary are failures, unless they are reckoned as lost already', () => {
  const refused = { bootId: 'a', counts: counts({ operations: 95, unserved: 5 }) };
  const one = bookOf(AVAILABLE);
  one.take(NODE, refused, false);
  expect(leftIn(one)).toEqual({ availability: 500 });
  const other = bookOf(AVAILABLE);
  other.take(NODE, refused, true);
  expect(leftIn(other)).toEqual({ availability: 1000 });
});

test('lost time costs as much as was done in it before, down to the last operation', () => {
  const book = bookOf(AVAILABLE);
  book.take(NODE, { bootId: 'a', counts: counts({ operations: 90 }) }, false);
  book.pass(9000);
  // Ten operations a second, in steps that are less than one each.
  for (let step = 0; step < 20; step++) book.lose(25);
  const [{ rings }] = book.record('shop', NONE).budgets;
  expect(rings[0]).toEqual({ newest: 0, all: [95], bad: [5] });
});

test('what was written down is taken up by the same objectives alone', () => {
  const book = bookOf(AVAILABLE);
  book.take(NODE, { bootId: 'a', counts: counts({ operations: 100, failed: 5 }) }, false);
  const record = book.record('shop', NONE);
  const again = (createdAtMs: number) => {
    const objectives = [AVAILABLE];
    const other = new TenantBook({ tenant: 'shop', createdAtMs, objectives }, record);
    other.promise(objectives);
    return leftIn(other);
  };
  expect([again(1), again(2)]).toEqual([{ availability: 500 }, { availability: 1000 }]);
  expect(book.isNewerThan(undefined)).toBe(true);
  expect(bookOf(AVAILABLE).isNewerThan(undefined)).toBe(false);
});
