import fc from 'fast-check';
import { expect, test } from 'vitest';
import { countOnes, skipBytes } from './bit-scans.ts';

const ranges = fc
  .record({
    bytes: fc.uint8Array({ minLength: 8, maxLength: 2000, size: 'max' }),
    offset: fc.nat(7),
    cuts: fc.tuple(fc.nat(20), fc.nat(20)),
  })
  .map(({ bytes: all, offset, cuts }) => {
    const bytes = all.subarray(offset);
    const start = Math.min(cuts[0], bytes.length);
    return { bytes, start, end: Math.max(start, bytes.length - cuts[1]) };
  });

test('counts the set bits of any range, however it is aligned', () => {
  fc.assert(
    fc.property(ranges, fc.boolean(), ({ bytes, start, end }, isFull) => {
      if (isFull) bytes.fill(0xff);
      const digits = Array.from(bytes.subarray(start, end), (byte) => byte.toString(2)).join('');
      expect(countOnes(bytes, start, end)).toBe(digits.replaceAll('0', '').length);
    }),
  );
});

test('skips a run of empty or full bytes up to the first other one', () => {
  fc.assert(
    fc.property(ranges, fc.constantFrom(0, 0xff), fc.nat(2000), (range, byte, run) => {
      const { bytes, start, end } = range;
      bytes.fill(byte, 0, run);
      const other = bytes.subarray(start, end).findIndex((each) => each !== byte);
      expect(skipBytes(bytes, start, end, byte)).toBe(other === -1 ? end : start + other);
    }),
  );
});

test.each([0, 0xff])('finds the first byte other than %i at the edges of long blocks', (byte) => {
  for (let edge = 4096; edge < 40_000; edge += 4096) {
    for (let at = edge; at < edge + 6; at++) {
      const bytes = new Uint8Array(60_000).fill(byte);
      expect(skipBytes(bytes, 3, at, byte)).toBe(at);
      expect(skipBytes(bytes.fill(1, at, at + 1), 3, bytes.length, byte)).toBe(at);
      expect(skipBytes(bytes.fill(1, at), at, bytes.length, byte)).toBe(at);
    }
  }
});
