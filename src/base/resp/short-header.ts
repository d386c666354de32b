/**
 * Fast path for common headers such as `*3\r\n` or `$100\r\n`. It reads four bytes at a time,
 * because each array load costs a bounds check.
 */
import { CR, LF, ZERO } from './characters.ts';

/** As a little-endian number. */
export const LINE_END = CR | (LF << 8);
/** The header is incomplete, malformed or unusual. */
export const NO_HEADER = -1;

const SIZE_BITS = 4;
/** The type and eight digits would not fit beside the size. */
const LINE_BYTES_MAX = 8;

/**
 * @param type the first byte
 * @returns the argument for `numberOf` and `sizeOf`, or `NO_HEADER`
 */
export function shortHeaderAt(view: DataView, at: number, end: number, type: number): number {
  if (((end - at) | 0) < 6) return NO_HEADER;
  const word = view.getInt32(at, true);
  const first = ((word >>> 8) & 0xff) ^ ZERO;
  if ((word & 0xff) !== type || first > 9) return NO_HEADER;
  if (word >>> 16 === LINE_END) return (first << SIZE_BITS) | 4;
  const second = ((word >>> 16) & 0xff) ^ ZERO;
  if (first === 0 || second > 9) return NO_HEADER;
  const number = first * 10 + second;
  if (view.getUint16((at + 3) | 0, true) === LINE_END) return (number << SIZE_BITS) | 5;
  return withMoreDigits(view, at, end, number);
}

function withMoreDigits(view: DataView, at: number, end: number, firstTwo: number): number {
  let number = firstTwo;
  for (let size = 3; size <= LINE_BYTES_MAX && at + size + 2 <= end; size++) {
    const pair = view.getUint16(at + size, true);
    if (pair === LINE_END) return (number << SIZE_BITS) | (size + 2);
    const digit = (pair & 0xff) ^ ZERO;
    if (digit > 9) break;
    number = number * 10 + digit;
  }
  return NO_HEADER;
}

/** The length or count that a header declares; negative for `NO_HEADER`. */
export const numberOf = (header: number): number => header >> SIZE_BITS;
/** The header's own size, including the line end. */
export const sizeOf = (header: number): number => header & ((1 << SIZE_BITS) - 1);
