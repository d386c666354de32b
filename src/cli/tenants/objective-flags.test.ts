import { expect, test } from 'vitest';
import { asRevision } from '../../model/index.ts';
import type { ObjectiveView } from '../../meta/admin/index.ts';
import { objectivesAfter } from './objective-flags.ts';

const DAY_MS = 86_400_000;
const shown = (
  objective: Pick<ObjectiveView, 'kind' | 'target' | 'thresholdMs'>,
): ObjectiveView => ({
  tenant: 'shop',
  periodMs: 30 * DAY_MS,
  budgetLeft: 1,
  burnRates: [],
  isAlerting: false,
  revision: asRevision(5),
  ...objective,
});
const AVAILABLE = shown({ kind: 'availability', target: 0.999 });
const FAST = shown({ kind: 'latency', target: 0.99, thresholdMs: 5 });

test('objectives that are not specified stay unchanged', () => {
  const old = { kind: 'availability', target: 0.999, periodMs: 30 * DAY_MS };
  expect(objectivesAfter([AVAILABLE, FAST], { latency: 0.9, period: 7 * DAY_MS })).toEqual([
    old,
    { kind: 'latency', target: 0.9, thresholdMs: 5, periodMs: 7 * DAY_MS },
  ]);
  expect(objectivesAfter([AVAILABLE, FAST], { latency: null, 'hit-rate': 0.9 })).toEqual([
    old,
    { kind: 'hit-rate', target: 0.9 },
  ]);
  expect(objectivesAfter([AVAILABLE], { availability: null })).toEqual([]);
});

test('a period alone applies to all objectives, and a threshold alone to latency', () => {
  const changed = objectivesAfter([AVAILABLE, FAST], { period: DAY_MS });
  expect(changed.map(({ periodMs }) => periodMs)).toEqual([DAY_MS, DAY_MS]);
  expect(objectivesAfter([FAST], { within: '10ms' })).toMatchObject([
    { target: 0.99, thresholdMs: 10 },
  ]);
});

test('empty or incomplete flags are rejected', () => {
  expect(() => objectivesAfter([AVAILABLE], {})).toThrow('nothing to set');
  expect(() => objectivesAfter([AVAILABLE], { latency: 0.9 })).toThrow(
    '--latency requires --within',
  );
  expect(() => objectivesAfter([AVAILABLE], { within: '5ms' })).toThrow(
    '--within requires --latency',
  );
});
