/** Sizes and contents for tests of buffers, whose behavior changes at and between powers of two. */

/** Each power of two from `min` to `max`, its two neighbors, and three sizes up to the next. */
export function sizeSweep(min: number, max: number): number[] {
  const sizes = new Set([min, max]);
  for (let power = 1; power <= max; power *= 2) {
    for (const size of [power - 1, power, power + 1, power * 1.2, power * 1.5, power * 1.9]) {
      if (size >= min && size <= max) sizes.add(Math.floor(size));
    }
  }
  return [...sizes].toSorted((a, b) => a - b);
}

/** Its length is prime, so that bytes shifted by a power of two differ. */
const PATTERN = Uint8Array.from({ length: 251 }, (_, at) => at);

/** `length` bytes of a pattern that reveals a misplaced or missing range. */
export function patternBytes(length: number): Buffer {
  return Buffer.alloc(length, PATTERN);
}
