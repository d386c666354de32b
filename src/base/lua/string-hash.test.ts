import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Sandbox } from './sandbox.ts';

const limits = { memoryBytesMax: 64 * 1024 * 1024, onProgress: () => {} };
const { lua } = new Sandbox(limits, () => ({}));

function hashOf(bytes: Uint8Array): number {
  lua.top = 0;
  lua.pushBytes(bytes);
  return lua.heap.hashOf(lua.objectOf(-1));
}

test('a short string has the hash that it has in Redis', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 128, size: 'max' }), (bytes) => {
      const mix = (hash: number, byte: number): number =>
        hash ^ ((hash << 5) + (hash >>> 2) + byte);
      expect(hashOf(bytes)).toBe(bytes.reduceRight(mix, bytes.length));
    }),
  );
});

test('strings that differ only in an ID spread over the buckets, wherever it is', () => {
  const [COUNT, DIGITS] = [1024, 4];
  const length = fc.oneof(
    fc.integer({ min: DIGITS, max: 300 }),
    fc.integer({ min: 300, max: 5000 }),
  );
  fc.assert(
    fc.property(length, fc.nat(), (bytes, place) => {
      const text = Buffer.alloc(bytes, 'x');
      const buckets = new Uint16Array(COUNT);
      for (let id = 0; id < COUNT; id++) {
        text.write(`${id}`.padStart(DIGITS, '0'), place % (bytes - DIGITS + 1));
        buckets[hashOf(text) & (COUNT - 1)]++;
      }
      expect(Math.max(...buckets)).toBeLessThan(16);
    }),
  );
});
