import { expect, test } from 'vitest';
import { sizeSweep } from '../../../test/harness/size-sweep.ts';
import { giveBytes, takeBytes } from './spare-bytes.ts';

test.each([4096, 64 * 1024, 1024 * 1024, 8 * 1024 * 1024])(
  'arrays of %i bytes are reused or freed immediately',
  (length) => {
    const taken = Array.from({ length: 100 }, () => takeBytes(length, length));
    for (const bytes of taken) giveBytes(bytes);
    const kept = taken.filter((bytes) => bytes.length === length);
    expect(kept.length * length).toBeLessThanOrEqual(2 * 1024 * 1024);
    const again = kept.map(() => takeBytes(length, length));
    expect(again.filter((bytes) => !kept.includes(bytes))).toHaveLength(0);
    expect(kept.length > 0).toBe(length <= 1024 * 1024);
    for (const bytes of again) giveBytes(bytes);
  },
);

test('an array is within the requested range, also between the powers of two', () => {
  for (const lengthMin of sizeSweep(1, 32 * 1024 * 1024)) {
    for (const lengthMax of [lengthMin, Math.ceil(lengthMin * 1.3), lengthMin * 2]) {
      const bytes = takeBytes(lengthMin, lengthMax);
      expect(bytes.length).toBeGreaterThanOrEqual(lengthMin);
      expect(bytes.length).toBeLessThanOrEqual(lengthMax);
      giveBytes(bytes);
    }
  }
});
