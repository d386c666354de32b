/**
 * Stream entry ids: milliseconds and a sequence number, 8 bytes each, big-endian, so that ids
 * compare bytewise. They are read without a `DataView`, which costs more to create than an id.
 */

export const ID_BYTES = 16;
/** Offset of the sequence number. */
export const NUMBER_AT = 8;
const WORD_BYTES = 4;
const WORDS = 2 ** 32;

/** Returns the id 0-0, which no entry has. */
export function newId(): Uint8Array {
  return new Uint8Array(ID_BYTES);
}

export function copyId(from: Uint8Array, fromAt: number, to: Uint8Array, toAt = 0): void {
  for (let at = 0; at < ID_BYTES; at++) to[toAt + at] = from[fromAt + at];
}

/** A copy of the id at `at`. */
export function idAt(bytes: Uint8Array, at: number): Uint8Array {
  const id = newId();
  copyId(bytes, at, id);
  return id;
}

function wordAt(bytes: Uint8Array, at: number): number {
  return ((bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3]) >>> 0;
}

function putWord(bytes: Uint8Array, at: number, word: number): void {
  bytes[at] = word >>> 24;
  bytes[at + 1] = word >>> 16;
  bytes[at + 2] = word >>> 8;
  bytes[at + 3] = word;
}

/** Negative if `one` is lower, positive if higher, 0 if equal. */
export function compareIds(
  one: Uint8Array,
  oneStart: number,
  other: Uint8Array,
  otherStart: number,
): number {
  for (let at = 0; at < ID_BYTES; at++) {
    const difference = one[oneStart + at] - other[otherStart + at];
    if (difference !== 0) return difference;
  }
  return 0;
}

/** Increments an id in place. On overflow it wraps and returns false. */
export function increment(id: Uint8Array): boolean {
  for (let at = ID_BYTES - 1; at >= 0; at--) {
    id[at]++;
    if (id[at] !== 0) return true;
  }
  return false;
}

/** Decrements an id in place. On underflow it wraps and returns false. */
export function decrement(id: Uint8Array): boolean {
  for (let at = ID_BYTES - 1; at >= 0; at--) {
    id[at]--;
    if (id[at] !== 0xff) return true;
  }
  return false;
}

/** Half of an id as a number, rounded beyond 2^53. */
export function halfAt(bytes: Uint8Array, at: number): number {
  return wordAt(bytes, at) * WORDS + wordAt(bytes, at + WORD_BYTES);
}

/** Writes half of an id, which is a safe integer. */
export function putHalf(id: Uint8Array, at: number, value: number): void {
  putWord(id, at, Math.floor(value / WORDS));
  putWord(id, at + WORD_BYTES, value);
}

/** The difference between two id halves; exact up to 2^53. */
export function distance(
  one: Uint8Array,
  oneAt: number,
  other: Uint8Array,
  otherAt: number,
): number {
  const high = wordAt(one, oneAt) - wordAt(other, otherAt);
  return high * WORDS + wordAt(one, oneAt + WORD_BYTES) - wordAt(other, otherAt + WORD_BYTES);
}

/** Writes an id half plus `more`, which is below 2^32. */
export function putSum(
  to: Uint8Array,
  toAt: number,
  from: Uint8Array,
  fromAt: number,
  more: number,
): void {
  const low = wordAt(from, fromAt + WORD_BYTES) + more;
  putWord(to, toAt, wordAt(from, fromAt) + (low >= WORDS ? 1 : 0));
  putWord(to, toAt + WORD_BYTES, low);
}
