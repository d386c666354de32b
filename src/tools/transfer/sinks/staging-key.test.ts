import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { slotOfKey } from '../../../model/index.ts';
import { stagingKeyOf } from './staging-key.ts';

const byte = fc.oneof(fc.constantFrom(0x7b, 0x7d), fc.nat(255));
const keys = fc.array(byte, { maxLength: 12 }).map((bytes) => Buffer.from(bytes));

test('a staging key extends its key and has the same slot, with any braces', () => {
  fc.assert(
    fc.property(keys, (key) => {
      const staging = stagingKeyOf(key);
      expect(staging.subarray(0, key.length)).toEqual(key);
      expect(staging.toString('latin1', key.length)).toMatch(/^:partial:[a-z2-7]{4}$/);
      expect(slotOfKey(staging, 0, staging.length)).toBe(slotOfKey(key, 0, key.length));
    }),
    { numRuns: 2000 },
  );
});
