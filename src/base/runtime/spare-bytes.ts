/**
 * A pool of arrays for partly received requests and partly sent replies, shared by all connections.
 * Without it, V8 holds dead arrays until a later collection: 30 MB with 10 kB values, and 100 MB
 * with 1 MB values.
 */
import { withView } from './bytes.ts';

/** Pooled sizes are the powers of two in this range. */
const SHIFT_MIN = 12;
const SHIFT_MAX = 22;
export const POOLED_BYTES_MIN = 2 ** SHIFT_MIN;
export const POOLED_BYTES_MAX = 2 ** SHIFT_MAX;
/** Each size keeps at least `KEPT_MIN` arrays, or as many as fit in `KEPT_BYTES`. */
const KEPT_MIN = 2;
const KEPT_BYTES = 512 * 1024;
/** Missing on Node 20, where a service's tests may run an in-memory cache. */
const CAN_FREE = 'transfer' in ArrayBuffer.prototype;

const spare: Array<Array<Uint8Array<ArrayBuffer>>> = [];

/**
 * Returns an uninitialized array of `lengthMin` to `lengthMax` bytes: a pooled one if a pooled size
 * is in that range, else one of `lengthMax`.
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
 * Returns an array that is no longer used. If the pool does not keep it, it is detached, which
 * frees its memory now. Left to V8, 1 MB values from many clients cause two full collections a
 * second.
 */
export function giveBytes(bytes: Uint8Array<ArrayBuffer>): void {
  const shift = 31 - Math.clz32(bytes.length);
  if (shift < SHIFT_MIN) return;
  const kept = shift > SHIFT_MAX || bytes.length !== 1 << shift ? undefined : (spare[shift] ??= []);
  if (kept !== undefined && kept.length < Math.max(KEPT_MIN, KEPT_BYTES >> shift)) kept.push(bytes);
  else freeNow(bytes.buffer);
}

/** Detaches a buffer that is no longer used. */
export function freeNow(buffer: ArrayBuffer): void {
  if (CAN_FREE) buffer.transferToFixedLength(0);
}
