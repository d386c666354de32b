/**
 * Memory for partly received requests and partly sent replies, reused by whichever connection needs it next.
 * V8 keeps what is done with until a later collection: with values of 10 kB that would be thirty
 * megabytes, of a megabyte a hundred.
 */
import { withView } from './bytes.ts';

/** Arrays from here on are kept, as powers of two. */
const SHIFT_MIN = 12;
const SHIFT_MAX = 22;
export const POOLED_BYTES_MIN = 2 ** SHIFT_MIN;
export const POOLED_BYTES_MAX = 2 ** SHIFT_MAX;
/** How many of each size are kept, or more of small ones. */
const KEPT_MIN = 2;
const KEPT_BYTES = 256 * 1024;
/** Not on Node 20, where tests of services have a cache in memory. */
const CAN_FREE = 'transfer' in ArrayBuffer.prototype;

const spare: Array<Array<Uint8Array<ArrayBuffer>>> = [];

/**
 * An array of `lengthMin` to `lengthMax` bytes with arbitrary contents: a pooled one where a pooled
 * size is in that range, else one of `lengthMax`.
 */
export function takeBytes(lengthMin: number, lengthMax: number): Uint8Array<ArrayBuffer> {
  const shift = 31 - Math.clz32(lengthMax);
  const isPooled = shift >= SHIFT_MIN && shift <= SHIFT_MAX && 1 << shift >= lengthMin;
  if (!isPooled) return allocate(lengthMax);
  return spare[shift]?.pop() ?? allocate(1 << shift);
}

/** An array of `length` bytes or more: a pooled one, if there is such a size. */
export function takeAtLeast(length: number): Uint8Array<ArrayBuffer> {
  return takeBytes(length, length > POOLED_BYTES_MAX ? length : Math.max(0, 2 * length - 1));
}

/** Filling a long array with zeros would cost as much as the copy into it. */
function allocate(length: number): Uint8Array<ArrayBuffer> {
  if (length < 2 ** SHIFT_MIN) return withView(new Uint8Array(length));
  return withView(new Uint8Array(Buffer.allocUnsafeSlow(length).buffer));
}

/**
 * Nobody uses the array any more: one that is not kept is empty from now on. This frees its memory now. V8
 * would do so later, and collect all garbage twice a second while many clients send values of a megabyte.
 */
export function giveBytes(bytes: Uint8Array<ArrayBuffer>): void {
  const shift = 31 - Math.clz32(bytes.length);
  if (shift < SHIFT_MIN) return;
  const kept = shift > SHIFT_MAX || bytes.length !== 1 << shift ? undefined : (spare[shift] ??= []);
  if (kept !== undefined && kept.length < Math.max(KEPT_MIN, KEPT_BYTES >> shift)) kept.push(bytes);
  else if (CAN_FREE) bytes.buffer.transfer(0);
}
