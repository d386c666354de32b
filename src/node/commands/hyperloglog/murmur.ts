/** MurmurHash64A (Austin Appleby, public domain), on 32-bit halves so that it allocates nothing. */

const FACTOR_HIGH = 0xc6a4a793 | 0;
const FACTOR_LOW = 0x5bd1e995;
/** A shift of 47 bits moves the upper half into the lower by this much. */
const SHIFT = 47 - 32;

/** The upper half of `(high, low)` times the factor, modulo 2^64. */
function productHigh(high: number, low: number): number {
  const [low0, low1] = [low & 0xffff, low >>> 16];
  const middle = low1 * (FACTOR_LOW & 0xffff) + ((low0 * (FACTOR_LOW & 0xffff)) >>> 16);
  const carry = low0 * (FACTOR_LOW >>> 16) + (middle & 0xffff);
  const ofLows = low1 * (FACTOR_LOW >>> 16) + (middle >>> 16) + (carry >>> 16);
  return (ofLows + Math.imul(high, FACTOR_LOW) + Math.imul(low, FACTOR_HIGH)) | 0;
}

/** Up to four bytes, little-endian. */
function wordAt(bytes: Uint8Array, start: number, end: number): number {
  let word = 0;
  for (let at = Math.min(end, start + 4) - 1; at >= start; at--) word = (word << 8) | bytes[at];
  return word;
}

/** Writes the hash of `bytes[start, end)` to `hash`: the lower half first. */
export function murmur64(
  bytes: Uint8Array,
  start: number,
  end: number,
  seed: number,
  hash: Int32Array,
): void {
  let high = productHigh(0, end - start);
  let low = Math.imul(end - start, FACTOR_LOW) ^ seed;
  for (let at = start; at < end; at += 8) {
    let blockLow = wordAt(bytes, at, end);
    let blockHigh = wordAt(bytes, at + 4, end);
    if (at + 8 <= end) {
      blockHigh = productHigh(blockHigh, blockLow);
      blockLow = Math.imul(blockLow, FACTOR_LOW) ^ (blockHigh >>> SHIFT);
      blockHigh = productHigh(blockHigh, blockLow);
      blockLow = Math.imul(blockLow, FACTOR_LOW);
    }
    high = productHigh(high ^ blockHigh, low ^ blockLow);
    low = Math.imul(low ^ blockLow, FACTOR_LOW);
  }
  low ^= high >>> SHIFT;
  high = productHigh(high, low);
  hash[0] = Math.imul(low, FACTOR_LOW) ^ (high >>> SHIFT);
  hash[1] = high;
}
