import fc from 'fast-check';
import { expect, test } from 'vitest';
import { compareBytes, copyBytes, haveSameBytes, moveBytes, withView } from './bytes.ts';

/** Few distinct byte values, so that ranges are often equal. */
const someBytes = fc.uint8Array({ minLength: 320, maxLength: 400, max: 1 });
const range = fc.record({ at: fc.nat(20), to: fc.nat(20), count: fc.nat(300) });
const views = fc.constantFrom<readonly [boolean, boolean]>(
  [true, true],
  [true, false],
  [false, true],
  [false, false],
);

/** In the middle of a larger buffer, as records are. */
function placed(bytes: Uint8Array, isViewed: boolean): Uint8Array {
  const copy = new Uint8Array(new ArrayBuffer(bytes.length + 5), 5);
  copy.set(bytes);
  return isViewed ? withView(copy) : copy;
}

test('copies exactly the given range, with or without attached views', () => {
  fc.assert(
    fc.property(fc.uint8Array({ minLength: 320 }), range, views, (given, { at, to, count }, is) => {
      const source = placed(given, is[0]);
      const target = placed(new Uint8Array(400).fill(7), is[1]);
      copyBytes(source, at, target, to, count);
      const expected = Buffer.alloc(400, 7);
      expected.set(given.subarray(at, at + count), to);
      expect(Buffer.from(target)).toEqual(expected);
    }),
  );
});

test('moves bytes within an array as copyWithin does', () => {
  fc.assert(
    fc.property(fc.uint8Array({ minLength: 320 }), range, (given, { at, to, count }) => {
      const bytes = placed(given, true);
      moveBytes(bytes, at, to, count);
      expect([...bytes]).toEqual([...given.slice().copyWithin(to, at, at + count)]);
    }),
  );
});

test('compares as a loop over bytes does', () => {
  fc.assert(
    fc.property(
      someBytes,
      range,
      views,
      fc.nat(399),
      (given, { at, to, count }, is, differentAt) => {
        const a = placed(given, is[0]);
        const b = placed(new Uint8Array(400), is[1]);
        b.set(given.subarray(at, at + count), to);
        b[differentAt] ^= 1;
        const isInside = differentAt >= to && differentAt < to + count;
        expect(haveSameBytes(a, at, b, to, count)).toBe(!isInside);
      },
    ),
  );
});

test('compares long ranges, and nothing around them', () => {
  for (const count of [2047, 2048, 2049, 10_000]) {
    for (const differentAt of [-1, 0, count >> 1, count - 1, count]) {
      const [a, b] = [placed(new Uint8Array(count + 9), true), new Uint8Array(count + 9)];
      b[7 + differentAt] = 1;
      expect(haveSameBytes(a, 3, b, 7, count)).toBe(differentAt < 0 || differentAt === count);
    }
  }
});

test('orders ranges as Buffer.compare does', () => {
  fc.assert(
    fc.property(
      someBytes,
      range,
      fc.nat(300),
      fc.nat(319),
      views,
      (given, where, length, changed, is) => {
        const { at, count } = where;
        const other = given.with(changed, 255);
        const expected = Buffer.compare(
          given.subarray(at, at + count),
          other.subarray(at, at + length),
        );
        const order = compareBytes(
          placed(given, is[0]),
          at,
          count,
          placed(other, is[1]),
          at,
          length,
        );
        expect(Math.sign(order)).toBe(expected);
      },
    ),
  );
});
