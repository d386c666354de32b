import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { EFFORT } from '../../../test/harness/effort.ts';
import { parseDouble } from './doubles.ts';

const RUNS = { numRuns: 500 * EFFORT };

/** Between digits, which must not be read. */
function parse(text: string, mustFit = false): number {
  const bytes = Buffer.from(`77${text}77`, 'latin1').subarray(1);
  return parseDouble(bytes, 1, bytes.length - 2, mustFit);
}

const run = fc.tuple(fc.constantFrom('0', '0', '1', '9', '50'), fc.nat(1200));
const digits = fc
  .array(
    fc.oneof(
      fc.stringMatching(/^\d{0,20}$/),
      run.map(([it, count]) => it.repeat(count)),
    ),
    { maxLength: 3 },
  )
  .map((parts) => parts.join(''));

test('a decimal number of any length is read as JavaScript reads it', () => {
  const exponent = fc.oneof(
    fc.constant(''),
    fc.integer({ min: -1500, max: 1500 }).map((it) => `e${it}`),
    digits.map((it) => `E-${it}`),
  );
  const sign = fc.constantFrom('', '+', '-');
  fc.assert(
    fc.property(sign, digits, fc.constantFrom('', '.'), digits, exponent, (...parts) => {
      const text = parts.join('');
      expect(parse(text)).toBe(text === '' ? NaN : Number(text));
    }),
    RUNS,
  );
});

test('a wrong character is found anywhere', () => {
  const wrong = fc.constantFrom('/', ':', ' ', '\0', '\xb1', 'g', '..');
  fc.assert(
    fc.property(fc.constantFrom('', '0x', '1.', '1e'), digits, wrong, digits, (...parts) => {
      expect(parse(parts.join(''))).toBeNaN();
    }),
    RUNS,
  );
});

test('a tie between two doubles goes to the even one, unless any later digit is set', () => {
  const normal = fc.tuple(
    fc.bigInt(2n ** 52n, 2n ** 53n - 2n),
    fc.integer({ min: -1074, max: -1 }),
  );
  const subnormal = fc.tuple(fc.bigInt(0n, 2n ** 52n), fc.constant(-1074));
  fc.assert(
    fc.property(
      fc.oneof(normal, subnormal),
      fc.nat(1000),
      fc.nat(2000),
      ([low, power], zeros, point) => {
        const valueOf = (mantissa: bigint): number =>
          Number(`${mantissa * 5n ** BigInt(-power)}e${power}`);
        for (const last of ['0', '1']) {
          const tail = '0'.repeat(zeros) + last;
          const pointed = (text: string): [string, number] => [
            `${text.slice(0, point)}.${text.slice(point)}`,
            text.slice(point).length - tail.length,
          ];
          const [decimal, places] = pointed(`${(2n * low + 1n) * 5n ** BigInt(1 - power)}${tail}`);
          const [hex, hexPlaces] = pointed(`${(2n * low + 1n).toString(16)}${tail}`);
          const expected = valueOf(last === '1' ? low + 1n : low + (low % 2n));
          expect(parse(`${decimal}e${power - 1 + places}`)).toBe(expected);
          expect(parse(`0x${hex}p${power - 1 + 4 * hexPlaces}`)).toBe(expected);
        }
      },
    ),
    RUNS,
  );
});

test.each([
  ['-Infinity', -Infinity, -Infinity],
  ['inf', Infinity, Infinity],
  ['1e309', Infinity, NaN],
  ['0x1p1024', Infinity, NaN],
  ['0x1.fffffffffffffp1023', Number.MAX_VALUE, Number.MAX_VALUE],
  ['1e-400', 0, NaN],
  ['0xep-5000', 0, NaN],
  ['-0x0p9999', -0, -0],
  ['0X.8', 0.5, 0.5],
  ['0x', NaN, NaN],
  ['0x.p1', NaN, NaN],
  ['nan', NaN, NaN],
])('%s is %d, and %d if it must fit', (text, value, fitting) => {
  expect([parse(text), parse(text, true)]).toEqual([value, fitting]);
});
