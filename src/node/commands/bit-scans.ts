/** Counting and finding bits in long ranges of bytes. */
import { copyBytes, viewOf } from '../../base/runtime/index.ts';
import { bitKernels, BLOCK_BYTES } from './bit-kernels.ts';

/** Shorter ranges are not worth copying into the kernel's memory. */
const KERNEL_BYTES_MIN = 64;
const COMPARED_BYTES = 8 * 1024;

/** The number of set bits in a 32-bit integer. */
export function onesIn(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x5555_5555)) | 0;
  const nibbles = (pairs & 0x3333_3333) + ((pairs >>> 2) & 0x3333_3333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
}

/** The number of set bits in `bytes[start, end)`. */
export function countOnes(bytes: Uint8Array, start: number, end: number): number {
  let count = 0;
  let at = start;
  while (end - at >= KERNEL_BYTES_MIN) {
    const kernels = bitKernels();
    const length = Math.min(BLOCK_BYTES, end - at) & -8;
    copyBytes(bytes, at, kernels.bytes, 0, length);
    count += kernels.count(length);
    at += length;
  }
  while (at < end) count += onesIn(bytes[at++]);
  return count;
}

/** The first position in `bytes[start, end)` that is not `byte`, which is 0 or 0xff; else `end`. */
export function skipBytes(bytes: Uint8Array, start: number, end: number, byte: number): number {
  const view = viewOf(bytes);
  const word = byte === 0 ? 0n : -1n;
  let at = start | 0;
  // A range that equals itself shifted by one byte has one value throughout.
  while (at + COMPARED_BYTES < end && bytes[at] === byte) {
    const next = at + COMPARED_BYTES;
    if (Buffer.compare(bytes.subarray(at, next), bytes.subarray(at + 1, next + 1)) !== 0) break;
    at = next;
  }
  while (
    at + 16 <= end &&
    view.getBigInt64(at, true) === word &&
    view.getBigInt64(at + 8, true) === word
  ) {
    at = (at + 16) | 0;
  }
  while (at < end && bytes[at] === byte) at++;
  return at;
}
