import { expect, test } from 'vitest';
import fc from 'fast-check';
import { checksumOf, RunningChecksum } from './checksum.ts';

const bytes = fc.uint8Array({ minLength: 1, maxLength: 300 });

test('the checksum does not depend on the offset in the buffer', () => {
  fc.assert(
    fc.property(bytes, fc.nat(40), fc.integer(), (content, offset, seed) => {
      const elsewhere = new Uint8Array(offset + content.length + 7).fill(0xaa);
      elsewhere.set(content, offset);
      const sum = checksumOf(content, 0, content.length, seed);
      expect(checksumOf(elsewhere, offset, offset + content.length, seed)).toBe(sum);
      expect(sum).toBe(sum >>> 0);
    }),
  );
});

test('a running checksum is the same however its bytes are divided', () => {
  const pieces = fc.array(fc.uint8Array({ maxLength: 100, size: 'max' }));
  fc.assert(
    fc.property(pieces, fc.integer(), (all, seed) => {
      const running = new RunningChecksum(seed);
      for (const piece of all)
        running.add(Buffer.concat([Buffer.of(7), piece]), 1, 1 + piece.length);
      const whole = Buffer.concat(all);
      expect(running.value).toBe(checksumOf(whole, 0, whole.length, seed));
    }),
  );
});

test('the checksum detects any single-byte change', () => {
  const altered = fc.tuple(bytes, fc.nat(), fc.integer({ min: 1, max: 255 }));
  fc.assert(
    fc.property(altered, fc.integer(), ([content, place, difference], seed) => {
      const sum = checksumOf(content, 0, content.length, seed);
      content[place % content.length] ^= difference;
      expect(checksumOf(content, 0, content.length, seed)).not.toBe(sum);
    }),
    { numRuns: 2000 },
  );
});

test('the checksum detects truncation, extension, reordering and a different seed', () => {
  const content = Uint8Array.from({ length: 200 }, (_, index) => (index % 50 === 0 ? 1 : 0));
  const sums = [
    checksumOf(content, 0, 200, 3),
    checksumOf(content, 0, 199, 3),
    checksumOf(content, 1, 200, 3),
    checksumOf(content, 0, 200, 4),
    checksumOf(content.toReversed(), 0, 200, 3),
    checksumOf(new Uint8Array(200), 0, 200, 3),
    checksumOf(new Uint8Array(232), 0, 232, 3),
  ];
  expect(new Set(sums).size).toBe(sums.length);
});
