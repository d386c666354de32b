const MINUS = 0x2d;
const ZERO = 0x30;
const EXACT_DIGITS_MAX = 15;

/**
 * Parses `bytes[start, end)` as a canonical decimal integer: no plus sign, leading zero or space.
 * NaN if it is invalid or has more than 15 digits; `parseInt64` handles those.
 */
export function parseSmallInteger(bytes: Uint8Array, start: number, end: number): number {
  let at = start;
  const negative = at < end && bytes[at] === MINUS;
  if (negative) at++;
  const digits = end - at;
  if (digits === 0 || digits > EXACT_DIGITS_MAX) return NaN;
  if (bytes[at] === ZERO && (digits > 1 || negative)) return NaN;
  let value = 0;
  for (; at < end; at++) {
    const digit = bytes[at] - ZERO;
    if (digit < 0 || digit > 9) return NaN;
    value = value * 10 + digit;
  }
  return negative ? -value : value;
}
