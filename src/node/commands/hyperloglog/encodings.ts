/**
 * A HyperLogLog as a string, in Redis's format.
 *
 * The header has `HYLL`, the encoding, three unused bytes, and the cached count as eight
 * little-endian bytes, whose top bit marks it stale. The dense encoding has six bits per register,
 * lowest first. The sparse encoding is a sequence of runs:
 *
 * - `00nnnnnn`: n + 1 empty registers
 * - `01nnnnnn nnnnnnnn`: n + 1 empty registers
 * - `1vvvvvnn`: n + 1 registers with the value v + 1
 */
import { mergePacked } from './kernels.ts';
import { REGISTERS } from './registers.ts';

export const HEADER_BYTES = 16;
export const DENSE_BYTES = HEADER_BYTES + (REGISTERS * 6) / 8;
export const ENCODING_AT = 4;
export const CACHE_AT = 8;
export const STALE_AT = 15;
export const STALE = 0x80;
export const DENSE = 0;
const SPARSE = 1;
const MAGIC = Buffer.from('HYLL');

export const VALUE_RUN = 0x80;
export const LONG_RUN = 0x40;

export const runBytes = (first: number): number => (first >> 6 === LONG_RUN >> 6 ? 2 : 1);
export const runValue = (first: number): number =>
  first < VALUE_RUN ? 0 : ((first >> 2) & 31) + 1;

/** The number of registers in the run at `at`. */
export function runLength(bytes: Uint8Array, at: number): number {
  const first = bytes[at];
  if (first >= VALUE_RUN) return (first & 3) + 1;
  return first < LONG_RUN ? first + 1 : ((first - LONG_RUN) << 8) + bytes[at + 1] + 1;
}

/** An empty HyperLogLog. */
export const EMPTY: Uint8Array = Buffer.concat([
  MAGIC,
  Buffer.of(SPARSE),
  Buffer.alloc(HEADER_BYTES - ENCODING_AT - 1),
  Buffer.of(0x7f, 0xff),
]);

/** Whether the header and the length are right. The runs of the sparse encoding are not checked. */
export function isHyperLogLog(bytes: Uint8Array, start: number, length: number): boolean {
  if (length < HEADER_BYTES) return false;
  for (let at = 0; at < MAGIC.length; at++) if (bytes[start + at] !== MAGIC[at]) return false;
  const encoding = bytes[start + ENCODING_AT];
  return encoding === SPARSE || (encoding === DENSE && length === DENSE_BYTES);
}

/** Returns undefined if the cached count is stale. */
export function cachedCount(bytes: Uint8Array, start: number): number | undefined {
  if (bytes[start + STALE_AT] >= STALE) return undefined;
  let count = 0;
  for (let at = STALE_AT; at >= CACHE_AT; at--) count = count * 256 + bytes[start + at];
  return Math.min(count, Number.MAX_SAFE_INTEGER);
}

export function cacheCount(bytes: Uint8Array, start: number, count: number): void {
  for (let at = CACHE_AT, rest = count; at <= STALE_AT; at++, rest = Math.floor(rest / 256)) {
    bytes[start + at] = rest % 256;
  }
}

/** Where a register of the dense encoding begins. It may reach into the next byte. */
export const denseOffset = (index: number): number => HEADER_BYTES + ((index * 6) >> 3);

function denseRegister(bytes: Uint8Array, start: number, index: number): number {
  const at = start + denseOffset(index);
  const shift = (index * 6) & 7;
  return ((shift > 2 ? bytes[at] | (bytes[at + 1] << 8) : bytes[at]) >> shift) & 63;
}

/** Returns whether the register was lower. */
export function raiseDense(bytes: Uint8Array, start: number, index: number, rank: number): boolean {
  const before = denseRegister(bytes, start, index);
  if (before >= rank) return false;
  const at = start + denseOffset(index);
  const flipped = (before ^ rank) << ((index * 6) & 7);
  bytes[at] ^= flipped;
  if (flipped > 0xff) bytes[at + 1] ^= flipped >> 8;
  return true;
}

/** Raises `registers`, one per byte, to those of a HyperLogLog. False if it is corrupt. */
export function mergeInto(
  registers: Uint8Array,
  bytes: Uint8Array,
  start: number,
  length: number,
): boolean {
  const end = start + length;
  let at = start + HEADER_BYTES;
  let index = 0;
  if (bytes[start + ENCODING_AT] === DENSE) {
    mergePacked(registers, bytes, at);
    return true;
  }
  for (; at < end && index < REGISTERS; at += runBytes(bytes[at])) {
    const value = runValue(bytes[at]);
    const next = index + runLength(bytes, at);
    for (; value > 0 && index < next; index++) {
      if (registers[index] < value) registers[index] = value;
    }
    index = next;
  }
  return at === end && index === REGISTERS;
}
