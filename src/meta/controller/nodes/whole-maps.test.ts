import { expect, test } from 'vitest';
import { WholeMaps } from './whole-maps.ts';

test('stalled nodes delay others only briefly, and have one full map in flight each', () => {
  const maps = new WholeMaps();
  let nowUs = 0;
  const isBegun = (node: { readonly unsentBytes: number }): boolean => {
    nowUs += 10_000;
    return maps.begin(node, 1000, nowUs);
  };
  const silent = Array.from({ length: 40 }, () => ({ unsentBytes: 1000 }));
  expect(silent.filter(isBegun)).toHaveLength(32);
  expect(isBegun({ unsentBytes: 0 })).toBe(false);
  nowUs += 1_000_000;
  expect(isBegun({ unsentBytes: 0 })).toBe(true);
  expect(isBegun(silent[0])).toBe(false);
  silent[0].unsentBytes = 0;
  expect(isBegun(silent[0])).toBe(true);
});
