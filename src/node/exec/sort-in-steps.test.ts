import fc from 'fast-check';
import { expect, test } from 'vitest';
import { placesInOrder } from './sort-in-steps.ts';
import { atOnce } from './work.ts';

test('returns the first indices of a stable sort', () => {
  const lists = fc.array(fc.nat(50), { maxLength: 300, size: 'max' });
  fc.assert(
    fc.property(lists, fc.option(fc.nat(320), { nil: undefined }), (values, wanted) => {
      const compare = (one: number, other: number): number => values[one] - values[other];
      const expected = [...values.keys()].toSorted(compare).slice(0, wanted);
      expect([...atOnce(placesInOrder(values.length, compare, wanted))]).toEqual(expected);
    }),
    { numRuns: 300 },
  );
});
