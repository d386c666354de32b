/** Parses integer arguments by Redis' rules. */
import { parseSmallInteger } from '../small-integer.ts';

export const INT32_MIN = -(2 ** 31);
export const INT32_MAX = 2 ** 31 - 1;
export const INT64_MIN = -(2n ** 63n);
export const INT64_MAX = 2n ** 63n - 1n;

/** The maximum length of a 64-bit integer in decimal form. */
export const INT64_DIGITS_MAX = 20;

/** `bytes[start, end)` as a 64-bit integer in canonical decimal form, or undefined. */
export function parseInt64(bytes: Uint8Array, start: number, end: number): bigint | undefined {
  const small = parseSmallInteger(bytes, start, end);
  if (!Number.isNaN(small)) return BigInt(small);
  if (end - start > INT64_DIGITS_MAX) return undefined;
  const text = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('latin1');
  if (!/^-?[1-9][0-9]*$/.test(text)) return undefined;
  const value = BigInt(text);
  return value >= INT64_MIN && value <= INT64_MAX ? value : undefined;
}

/**
 * Parses `bytes[start, end)` as a 64-bit integer, rounded to a double beyond 2^53; NaN if it is
 * invalid. For offsets, counts and times, where such a size is out of range anyway.
 */
export function parseInteger(bytes: Uint8Array, start: number, end: number): number {
  const small = parseSmallInteger(bytes, start, end);
  if (!Number.isNaN(small)) return small;
  const large = parseInt64(bytes, start, end);
  return large === undefined ? NaN : Number(large);
}
