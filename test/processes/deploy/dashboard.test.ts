/** The dashboard in deploy/ must work with the default scrape interval of Prometheus. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

/** The default interval is a minute. A rate needs two scrapes, and one may be late or fail. */
const RANGE_MINUTES_MIN = 3;

test('rate windows span at least two scrapes', () => {
  const file = join(import.meta.dirname, '../../../deploy/grafana/cachectl-dashboard.json');
  const ranges = readFileSync(file, 'utf8').match(/\[\w+\]/g) ?? [];
  expect(ranges.length).toBeGreaterThan(5);
  const isLong = (range: string) => Number(/^\[(\d+)m\]$/.exec(range)?.[1]) >= RANGE_MINUTES_MIN;
  expect(ranges.filter((range) => !isLong(range))).toEqual([]);
});
