import fc from 'fast-check';
import { expect, test } from 'vitest';
import { dayOf } from './usage-record.ts';

test('dayOf returns the UTC calendar date', () => {
  const DAYS = fc.integer({ min: 0, max: 80_000 });
  fc.assert(
    fc.property(DAYS, fc.integer({ min: 0, max: 86_399_999 }), (day, ms) => {
      const atMs = day * 86_400_000 + ms;
      expect(dayOf(atMs)).toBe(new Date(atMs).toISOString().slice(0, 10));
    }),
  );
});
