import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Parts } from './parts.ts';
import { integerAt } from './rdb-reader.ts';

test('an integer is added as its decimal text', () => {
  const power = fc.tuple(fc.nat(15), fc.integer({ min: -1, max: 1 })).map(([n, d]) => 10 ** n + d);
  const integer = fc.oneof(fc.integer(), fc.maxSafeInteger(), power, fc.constant(2 ** 31));
  fc.assert(
    fc.property(fc.array(integer, { size: 'medium' }), (integers) => {
      const parts = new Parts();
      for (const value of integers) parts.addInteger(value);
      expect(parts.toBuffers().map(String)).toEqual(integers.map(String));
    }),
  );
});

test('little-endian integers are read as Buffer reads them', () => {
  const bytes = fc.uint8Array({ minLength: 8, maxLength: 8 });
  fc.assert(
    fc.property(bytes, fc.nat(4), fc.integer({ min: 1, max: 4 }), (array, at, size) => {
      expect(integerAt(array, at, size)).toBe(Buffer.from(array).readIntLE(at, size));
    }),
  );
});
