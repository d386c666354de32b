/**
 * Encodes a value's grace period, for all readers, in trailing whitespace. JSON allows that, so
 * other programs can still read the value.
 *
 * Each character holds two bits, least significant first: 24 characters for the grace in
 * milliseconds, then four for a checksum, so that other text is unlikely to match.
 */
const CHARACTERS = Buffer.from(' \t\r\n');
const DIGITS = 24;
const SUM_DIGITS = 4;
export const GRACE_MARK_BYTES = DIGITS + SUM_DIGITS;

export function markOf(graceMs: number): Uint8Array {
  const digits = digitsOf(graceMs, DIGITS);
  return Uint8Array.from([...digits, ...digitsOf(sumOf(digits), SUM_DIGITS)], (digit) => {
    return CHARACTERS[digit];
  });
}

/** Undefined if the value has no mark. */
export function markedGraceMs(stored: Uint8Array): number | undefined {
  const start = stored.length - GRACE_MARK_BYTES;
  // Fast path: this runs on every read, and most values end with another byte.
  if (start < 0 || !CHARACTERS.includes(stored[stored.length - 1])) return undefined;
  const all = Array.from(stored.subarray(start), (byte) => CHARACTERS.indexOf(byte));
  if (all.includes(-1)) return undefined;
  const digits = all.slice(0, DIGITS);
  return numberOf(all.slice(DIGITS)) === sumOf(digits) ? numberOf(digits) : undefined;
}

function digitsOf(number: number, length: number): number[] {
  return Array.from({ length }, (_, place) => Math.floor(number / 4 ** place) % 4);
}

function numberOf(digits: readonly number[]): number {
  return digits.reduce((sum, digit, place) => sum + digit * 4 ** place, 0);
}

/** Nonzero for a run of spaces. */
function sumOf(digits: readonly number[]): number {
  return digits.reduce((sum, digit, place) => sum + digit * (place + 1), 0xa5) % 4 ** SUM_DIGITS;
}
