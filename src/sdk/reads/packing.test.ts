import { deflateRawSync } from 'node:zlib';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { markedGraceMs, markOf } from './grace-mark.ts';
import { pack, unpack } from './packing.ts';

test('packing round-trips any bytes, tags and grace period', () => {
  fc.assert(
    fc.property(
      fc.uint8Array({ maxLength: 100 }),
      fc.dictionary(fc.string(), fc.string(), { maxKeys: 3, noNullPrototype: true }),
      fc.record({
        compressAbove: fc.constantFrom(0, 50, Infinity),
        graceMs: fc.oneof(fc.constant(0), fc.nat()),
        endsItself: fc.boolean(),
      }),
      (bytes, tags, settings) => {
        const packed = pack(bytes, tags, settings);
        const unpacked = unpack(packed);
        expect([...unpacked.bytes]).toEqual([...bytes]);
        expect(Object.entries(unpacked.tags)).toEqual(Object.entries(tags));
        const isMarked =
          settings.graceMs > 0 && (settings.endsItself || bytes.length > settings.compressAbove);
        expect(markedGraceMs(packed)).toBe(isMarked ? settings.graceMs : undefined);
      },
    ),
  );
  for (const torn of [[1], [1, 0, 0, 0, 0, 9], [1, 1, 0, 0, 0, 0, 5, 5]]) {
    expect(() => unpack(Uint8Array.from(torn))).toThrow();
  }
});

test('a value with a grace mark parses as the same JSON in other programs', () => {
  const settings = { compressAbove: Infinity, graceMs: 3_600_000, endsItself: true };
  const packed = pack('{"name":"Ada"}', {}, settings);
  expect(JSON.parse(Buffer.from(packed).toString())).toEqual({ name: 'Ada' });
  const text = pack('as it is', {}, { ...settings, endsItself: false });
  expect(Buffer.from(text).toString()).toBe('as it is');
});

test('trailing whitespace is not mistaken for a grace mark', () => {
  for (const space of [' ', '\t', '\r', '\n', '\r\n', '\n  ', '\t\n']) {
    expect(markedGraceMs(Buffer.from(`a text${space.repeat(40)}`))).toBeUndefined();
  }
  const marked = Buffer.concat([deflateRawSync('a'), markOf(1_000 * 365 * 86_400_000)]);
  expect(markedGraceMs(marked)).toBe(1_000 * 365 * 86_400_000);
});

test('a value that ends like a grace mark is not truncated', () => {
  const bytes = Buffer.concat([Buffer.from('copied from another key'), markOf(5)]);
  for (const graceMs of [0, 1000]) {
    const packed = pack(bytes, {}, { compressAbove: Infinity, graceMs, endsItself: false });
    expect(bytes.equals(unpack(packed).bytes)).toBe(true);
  }
});
