import { expect, test } from 'vitest';
import { sparkline } from './sparkline.ts';

/** The output of redis-server 7.0.15 for the same samples. */
const DRAWN_BY_REDIS = [' #  ', ' |_ ', 'o|| ', '|||_', '    ', '3210', 'ssss', ''].join('\n');

test('matches the output of Redis', () => {
  const samples = [20, 50, 30, 4].map((value, at) => ({ value, label: `${3 - at}s` }));
  expect(sparkline(samples)).toBe(DRAWN_BY_REDIS);
});

test('draws equal samples as a baseline, and wraps long series at 80 columns', () => {
  const samples = Array.from({ length: 100 }, () => ({ value: 7, label: '1m' }));
  const [first, second] = sparkline(samples).split('\n\n');
  expect(first.split('\n')[3]).toBe('_'.repeat(80));
  expect(second.split('\n').at(3)).toBe('_'.repeat(20));
});
