import { expect, test } from 'vitest';
import { adviceFor, hitRateAt, mergeCurves, withinQuota } from './hit-curve.ts';
import type { ReportedCurve } from './wire.ts';

const GIB = 1024 ** 3;

function reported(readsPerSecond: number, ...hitRates: number[]): ReportedCurve {
  const factors = [0.25, 0.5, 1, 2, 4];
  return {
    tenant: 'shop',
    readsPerSecond,
    capacityBytes: 2 * GIB,
    points: hitRates.map((hitRate, at) => ({ factor: factors[at], hitRate })),
    policies: [{ policy: 'lru', hitRate: 0.5 }],
  };
}

test('merging weights nodes by read rate, and more memory never lowers the hit rate', () => {
  const curve = mergeCurves([
    reported(300, 0.4, 0.6, 0.8, 0.79, 0.9),
    reported(100, 0, 0.2, 0.4, 0.4, 0.5),
  ]);
  expect(curve?.capacityBytes).toBe(4 * GIB);
  expect(curve?.points.map(({ memoryBytes }) => memoryBytes / GIB)).toEqual([1, 2, 4, 8, 16]);
  const rates = curve?.points.map(({ hitRate }) => Number(hitRate.toFixed(3)));
  expect(rates).toEqual([0.3, 0.5, 0.7, 0.7, 0.8]);
  expect(mergeCurves([reported(0, 1)])).toBeUndefined();
});

test('the hit rate is interpolated logarithmically between two sizes', () => {
  const curve = mergeCurves([reported(1, 0.1, 0.2, 0.4, 0.5, 0.6)]) ?? { points: [] };
  expect(hitRateAt(curve, Math.SQRT2 * GIB)).toBeCloseTo(0.3);
  expect(hitRateAt(curve, 2 * GIB)).toBeCloseTo(0.4);
  expect(hitRateAt(curve, 100 * GIB)).toBeCloseTo(0.6);
  expect(hitRateAt(curve, 1)).toBeCloseTo(0.1);
});

test('a tenant that barely needs its memory is advised to give most of it back', () => {
  const curve = mergeCurves([reported(1, 0.899, 0.9, 0.9, 0.9, 0.9)]);
  expect(curve && adviceFor(curve)).toEqual([
    { kind: 'give-back', bytes: 1.5 * GIB, points: -0.1 },
  ]);
});

test('a tenant with many misses is shown the gain from more memory or another policy', () => {
  const curve = mergeCurves([reported(1, 0.1, 0.2, 0.4, 0.55, 0.6)]);
  expect(curve && adviceFor(curve)).toEqual([
    { kind: 'grow', bytes: 2 * GIB, points: 15 },
    { kind: 'policy', bytes: 0, policy: 'lru', points: 10 },
  ]);
});

test("a tenant's capacity is its quota, even if its nodes' limits sum to more", () => {
  const node = reported(1, 0.9, 0.9, 0.9, 0.9, 0.9);
  const merged = mergeCurves([node, node, node]);
  const curve = merged && withinQuota(merged, 2 * GIB);
  expect(curve?.capacityBytes).toBe(2 * GIB);
  expect(curve?.points.map(({ memoryBytes }) => memoryBytes / GIB)).toEqual([1.5, 2, 12, 24]);
  expect(curve && adviceFor(curve)).toEqual([{ kind: 'give-back', bytes: 0.5 * GIB, points: 0 }]);
});

test('the hit rate at the quota is the measured one, whatever the estimates', () => {
  const node = reported(1, 0.3, 0.9, 0.7, 0.7, 0.7);
  const merged = mergeCurves([node, node, node]);
  expect(merged && hitRateAt(withinQuota(merged, 2 * GIB), 2 * GIB)).toBeCloseTo(0.7);
});

test('there is no advice while most reads have no estimate', () => {
  const known = reported(1, 0.1, 0.2, 0.4, 0.55, 0.6);
  const curve = mergeCurves([known, { ...known, points: [known.points[2]], policies: [] }]);
  expect([curve?.isPartial, curve && adviceFor(curve)]).toEqual([true, []]);
});

test('a tenant that uses little is advised to release most of its quota, if it has one', () => {
  const points = [0.96, 2, 4].map((factor) => ({ memoryBytes: factor * GIB, hitRate: 0.9 }));
  const curve = { capacityBytes: GIB, readsPerSecond: 1, points, policies: [] };
  expect(adviceFor(curve, { usedBytes: 8000, maxMemoryBytes: GIB })).toEqual([
    { kind: 'give-back', bytes: GIB - 1024 ** 2, points: 0 },
  ]);
  expect(adviceFor(curve, { usedBytes: 8000 })).toEqual([]);
});
