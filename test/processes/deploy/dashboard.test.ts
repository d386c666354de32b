/** The dashboard of deploy/, for a Prometheus that nobody has told how often to look. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

/** It looks once a minute, and a rate takes two looks: one of them may come late, or fail. */
const RANGE_MINUTES_MIN = 3;

test('rates are over a time in which Prometheus has looked at least twice', () => {
  const file = join(import.meta.dirname, '../../../deploy/grafana/cachectl-dashboard.json');
  const ranges = readFileSync(file, 'utf8').match(/\[\w+\]/g) ?? [];
  expect(ranges.length).toBeGreaterThan(5);
  const isLong = (range: string) => Number(/^\[(\d+)m\]$/.exec(range)?.[1]) >= RANGE_MINUTES_MIN;
  expect(ranges.filter((range) => !isLong(range))).toEqual([]);
});
