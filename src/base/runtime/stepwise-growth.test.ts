import fc from 'fast-check';
import { expect, test } from 'vitest';
import { OutputBuffer } from './ports.ts';
import { GROWTH_STEP_BYTES, reserveInSteps } from './stepwise-growth.ts';

const CONTENT = Buffer.alloc(6_000_000, 'a pattern whose length is a prime: 53 bytes, no more.');

test('a buffer never copies more than half of its limit', () => {
  fc.assert(
    fc.property(
      fc.array(fc.integer({ min: 1, max: 30_000_000 })),
      fc.boolean(),
      (counts, hasSteps) => {
        const out = Object.assign(new OutputBuffer(64), { bytesMax: 40_000_000 });
        for (const count of counts.filter((it) => it < out.bytesMax)) {
          if (out.length + count > out.bytesMax) break;
          if (out.length + count > out.bytes.length)
            expect(out.length).toBeLessThanOrEqual(20_000_000);
          if (hasSteps) Array.from(reserveInSteps(out, count));
          else out.reserve(count);
          out.length += count;
        }
      },
    ),
    { numRuns: 30 },
  );
});

test('growing keeps the content, takes a step for each piece, and may overlap another growth', () => {
  const sizes = fc.record({
    length: fc.nat(CONTENT.length),
    counts: fc.array(fc.nat(5_000_000), { minLength: 1, maxLength: 2 }),
    isBorrowing: fc.boolean(),
  });
  fc.assert(
    fc.property(sizes, ({ length, counts, isBorrowing }) => {
      const out = isBorrowing ? OutputBuffer.borrowing(64) : new OutputBuffer(64);
      out.append(CONTENT, 0, length);
      const [first, ...others] = counts.map((count) => reserveInSteps(out, count));
      const isCopied = length > GROWTH_STEP_BYTES && length + counts[0] > out.bytes.length;
      let steps = first.next().done === true ? 0 : 1;
      for (const other of others) Array.from(other);
      steps += Array.from(first).length;
      expect(steps).toBe(isCopied ? Math.ceil(length / GROWTH_STEP_BYTES) : 0);
      expect(out.bytes.length).toBeGreaterThanOrEqual(length + counts[0]);
      expect(CONTENT.subarray(0, length).equals(out.view())).toBe(true);
    }),
    { numRuns: 30 },
  );
});
