/**
 * Parses numbers like C's `strtod`. Redis accepts any number of digits, so a long text is scanned
 * in place, and only the digits that can affect the result are decoded.
 */
import { latin1 } from './request.ts';

/** Character classes, as bits. */
export const ZEROS = 1;
export const SPACES = 2;
const DIGITS = 4;
const HEX_DIGITS = 8;
const CLASSES = Uint8Array.from({ length: 256 }, (_, byte) =>
  [/0/, /[ \t\n\v\f\r]/, /\d/, /[\da-f]/i].reduce(
    (bits, members, bit) => bits | (Number(members.test(String.fromCharCode(byte))) << bit),
    0,
  ),
);
/** The classes that two bytes have in common. */
let pairClasses: Uint8Array | undefined;

const [PLUS, MINUS, POINT, ZERO] = [0x2b, 0x2d, 0x2e, 0x30];
const [LOWER_E, LOWER_P, LOWER_X, TO_LOWER] = [0x65, 0x70, 0x78, 0x20];
const INFINITE = /^inf(?:inity)?$/i;
/** A number halfway between two doubles has at most 768 significant digits. */
const SIGNIFICANT_MAX = 800;
/** An exponent with more digits is out of range, whatever the length of the text. */
const EXPONENT_DIGITS_MAX = 12;
/** Doubles lie well between 2 to the negative and the positive power of this. */
const BINARY_EXPONENT_MAX = 1100;
const BITS_A_DIGIT = 4;
/** As hexadecimal digits, these hold the 53 bits of a double and the bit that rounds them. */
const SIGNIFICANT_HEX_MAX = 15;

/** The end of the run of characters of one class that begins at `start`. */
export function runEnd(bytes: Uint8Array, start: number, end: number, ofClass: number): number {
  let at = start;
  if (end - at > SIGNIFICANT_MAX) at = wordsEnd(bytes, at, end, ofClass);
  while (at < end && (CLASSES[bytes[at]] & ofClass) !== 0) at++;
  return at;
}

/** Like `runEnd`, in steps of eight bytes. It is four times as fast. */
function wordsEnd(bytes: Uint8Array, start: number, end: number, ofClass: number): number {
  const pairs = (pairClasses ??= new Uint8Array(0x1_0000).map(
    (_, pair) => CLASSES[pair & 0xff] & CLASSES[pair >> 8],
  ));
  const view = new DataView(bytes.buffer, bytes.byteOffset, end);
  let at = start;
  for (; at + 8 <= end; at += 8) {
    const one = view.getInt32(at, true);
    const other = view.getInt32(at + 4, true);
    const common = pairs[one & 0xffff] & pairs[one >>> 16] & pairs[other & 0xffff];
    if ((common & pairs[other >>> 16] & ofClass) === 0) break;
  }
  return at;
}

/** The position after an optional sign. */
export function afterSign(bytes: Uint8Array, at: number, end: number): number {
  return at < end && (bytes[at] === PLUS || bytes[at] === MINUS) ? at + 1 : at;
}

/**
 * Parses all of `bytes[start, end)`. Returns NaN if it is invalid.
 *
 * @param mustFit whether a number that overflows, or underflows to zero, is invalid
 */
export function parseDouble(
  bytes: Uint8Array,
  start: number,
  end: number,
  mustFit = false,
): number {
  const first = afterSign(bytes, start, end);
  const magnitude = magnitudeOf(bytes, first, end, mustFit);
  return first > start && bytes[start] === MINUS ? -magnitude : magnitude;
}

function magnitudeOf(bytes: Uint8Array, start: number, end: number, mustFit: boolean): number {
  const isHex =
    end - start > 2 && bytes[start] === ZERO && (bytes[start + 1] | TO_LOWER) === LOWER_X;
  const digits = isHex ? HEX_DIGITS : DIGITS;
  const whole = isHex ? start + 2 : start;
  let lead = runEnd(bytes, whole, end, ZEROS);
  const point = runEnd(bytes, lead, end, digits);
  const hasPoint = point < end && bytes[point] === POINT;
  if (hasPoint && lead === point) lead = runEnd(bytes, point + 1, end, ZEROS);
  const last = hasPoint ? runEnd(bytes, Math.max(lead, point + 1), end, digits) : point;
  if (last - whole === Number(hasPoint)) {
    const isInfinite = end - start <= 'infinity'.length && INFINITE.test(latin1(bytes, start, end));
    return isInfinite ? Infinity : NaN;
  }
  const exponent = last === end ? 0 : exponentOf(bytes, last, end, isHex ? LOWER_P : LOWER_E);
  if (Number.isNaN(exponent)) return NaN;
  if (lead === last) return 0;

  let value: number;
  if (isHex || end - start > SIGNIFICANT_MAX) {
    const most = isHex ? SIGNIFICANT_HEX_MAX : SIGNIFICANT_MAX;
    const kept = significantDigits(bytes, lead, point, last, most);
    const shift = point - lead + Number(lead > point) - kept.length;
    value = isHex
      ? timesPowerOfTwo(BigInt(`0x${kept}`), exponent + shift * BITS_A_DIGIT)
      : Number(`${kept}e${exponent + shift}`);
  } else {
    value = Number(latin1(bytes, start, end));
  }
  return mustFit && (value === 0 || value === Infinity) ? NaN : value;
}

/** Parses `letter`, a sign and digits. NaN if the text is anything else. */
function exponentOf(bytes: Uint8Array, start: number, end: number, letter: number): number {
  const first = afterSign(bytes, start + 1, end);
  if ((bytes[start] | TO_LOWER) !== letter || first === end) return NaN;
  const lead = runEnd(bytes, first, end, ZEROS);
  if (runEnd(bytes, lead, end, DIGITS) !== end) return NaN;
  const size = Number(latin1(bytes, lead, Math.min(end, lead + EXPONENT_DIGITS_MAX)));
  return bytes[start + 1] === MINUS ? -size : size;
}

/**
 * At least the first `most` digits of `bytes[lead, end)`, without the point. A final 1 stands for
 * omitted digits that are not all zero, so that the result rounds like the whole.
 */
function significantDigits(
  bytes: Uint8Array,
  lead: number,
  point: number,
  end: number,
  most: number,
): string {
  const cut = Math.min(end, lead + most + 1);
  let rest = runEnd(bytes, cut, end, ZEROS);
  if (rest === point) rest = runEnd(bytes, point + 1, end, ZEROS);
  return latin1(bytes, lead, cut).replace('.', '') + (rest < end ? '1' : '');
}

/** Rounds only once, also below the smallest normal number. */
function timesPowerOfTwo(mantissa: bigint, power: number): number {
  if (power >= 0) return Number(mantissa) * 2 ** power;
  if (power < -BINARY_EXPONENT_MAX - (SIGNIFICANT_HEX_MAX + 2) * BITS_A_DIGIT) return 0;
  return Number(`${mantissa * 5n ** BigInt(-power)}e${power}`);
}
