import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Engine } from './index.ts';

const random = { uint32: () => 7, bytes: (count: number) => new Uint8Array(count) };

test('a growing string has bounded copying, and keeps its bytes and accounting', () => {
  const sizes = fc.record({
    step: fc.integer({ min: 1, max: 3000 }),
    keyLength: fc.integer({ min: 1, max: 40 }),
  });
  fc.assert(
    fc.property(sizes, ({ step, keyLength }) => {
      const engine = new Engine({ memoryBytes: 32 * 1024 * 1024, random });
      const { arena } = engine;
      const domain = engine.addDomain(0, 'lru');
      const key = new Uint8Array(keyLength).fill(1);
      const expected = new Uint8Array(step * 400);
      let [ref, copiedBytes] = [0, 0];
      for (let length = step; length <= expected.length; length += step) {
        const { freed } = arena;
        ref = engine.resize(domain, key, 0, keyLength, length);
        if (arena.freed > freed && length > 512) copiedBytes += length - step;
        expected[length - 1] = arena.octets(ref)[arena.valueStart(ref) + length - 1] = length | 1;
      }
      const start = arena.valueStart(ref);
      const value = arena.octets(ref).subarray(start, start + arena.valueLength(ref));
      expect(Buffer.compare(value, expected)).toBe(0);
      expect(copiedBytes).toBeLessThan(16 * expected.length);
      expect(domain.bytes).toBeLessThan((expected.length + 100) * 1.13);
      expect(domain.payloadBytes).toBe(keyLength + expected.length);
      engine.remove(domain, ref);
      expect([domain.bytes, domain.payloadBytes, arena.bytesLive]).toEqual([0, 0, 0]);
    }),
    { numRuns: 10 },
  );
});
