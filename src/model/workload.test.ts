import { expect, test } from 'vitest';
import { mergeWorkloads, type Workload } from './workload.ts';

const small: Workload = {
  ...{ tenant: 'shop', readsPerSecond: 90, writesPerSecond: 10, leaseShare: 0, collectionShare: 0 },
  ...{ valueBytes: 100, valueBytesDeviation: 0, ttlShare: 1, ttlMs: 1000, repeatChance: 0.01 },
};
const large: Workload = { ...small, valueBytes: 300, ttlMs: 100_000 };

test('two nodes have twice the rate and twice the keys of one', () => {
  const merged = mergeWorkloads([small, large], 'nodes');
  expect(merged).toMatchObject({ readsPerSecond: 180, writesPerSecond: 20, repeatChance: 0.005 });
  expect(merged).toMatchObject({ valueBytes: 200, valueBytesDeviation: 100 });
  expect(merged.ttlMs).toBeCloseTo(10_000);
});

test('two periods have the rate and the keys of one, and a field without samples is ignored', () => {
  const unsampled = { ...large, valueBytes: null, ttlShare: null, ttlMs: null, repeatChance: null };
  const merged = mergeWorkloads([small, unsampled], 'time');
  expect(merged).toEqual({ ...small, ttlMs: expect.closeTo(1000) });
});
