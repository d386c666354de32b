import fc from 'fast-check';
import { expect, test } from 'vitest';
import { OutputBuffer } from './ports.ts';
import { GROWTH_STEP_BYTES, reserveInSteps } from './stepwise-growth.ts';

const CONTENT = Buffer.alloc(6_000_000, 'a pattern whose length is a prime: 53 bytes, no more.');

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
