/**
 * The CRC-64 of `DUMP` payloads and RDB files, as in Redis: polynomial 0xad93d23594c935a9,
 * reflected. The check value of "123456789" is e9c6d914c4b8d9ca.
 */
import { cachedView, viewOf } from '../runtime/index.ts';

const POLYNOMIAL_REFLECTED = 0x95ac_9329_ac4b_c9b5n;

/** Slicing-by-8 tables, split into 32-bit halves: 256 entries per number of following bytes. */
const LOW = new Int32Array(8 * 256);
const HIGH = new Int32Array(8 * 256);
for (let byte = 0; byte < 256; byte++) {
  let rest = BigInt(byte);
  for (let bit = 0; bit < 8; bit++) {
    rest = (rest & 1n) === 1n ? (rest >> 1n) ^ POLYNOMIAL_REFLECTED : rest >> 1n;
  }
  LOW[byte] = Number(BigInt.asIntN(32, rest));
  HIGH[byte] = Number(BigInt.asIntN(32, rest >> 32n));
}
for (let at = 256; at < LOW.length; at++) {
  const [low, high] = [LOW[at - 256], HIGH[at - 256]];
  LOW[at] = ((low >>> 8) | (high << 24)) ^ LOW[low & 0xff];
  HIGH[at] = (high >>> 8) ^ HIGH[low & 0xff];
}

/** The contribution of four bytes. The last byte's table starts at `first`. */
function sumOf(table: Int32Array, word: number, first: number): number {
  return (
    table[first + 768 + (word & 0xff)] ^
    table[first + 512 + ((word >>> 8) & 0xff)] ^
    table[first + 256 + ((word >>> 16) & 0xff)] ^
    table[first + (word >>> 24)]
  );
}

/** The low and the high half of the running checksum. */
const sum = new Int32Array(2);
/** Converts between the halves and a big integer. */
const whole = new DataView(new ArrayBuffer(8));

function add(view: DataView, start: number, end: number): void {
  let low = sum[0];
  let high = sum[1];
  let at = start;
  for (; at + 8 <= end; at += 8) {
    const first = low ^ view.getInt32(at, true);
    const second = high ^ view.getInt32(at + 4, true);
    low = sumOf(LOW, first, 1024) ^ sumOf(LOW, second, 0);
    high = sumOf(HIGH, first, 1024) ^ sumOf(HIGH, second, 0);
  }
  for (; at < end; at++) {
    const index = (low ^ view.getUint8(at)) & 0xff;
    low = ((low >>> 8) | (high << 24)) ^ LOW[index];
    high = (high >>> 8) ^ HIGH[index];
  }
  sum[0] = low;
  sum[1] = high;
}

/**
 * The checksum of `bytes[start, end)`.
 *
 * @param before the checksum of the preceding bytes
 */
export function crc64(bytes: Uint8Array, start: number, end: number, before = 0n): bigint {
  whole.setBigUint64(0, before, true);
  sum[0] = whole.getInt32(0, true);
  sum[1] = whole.getInt32(4, true);
  add(cachedView(bytes) ?? new DataView(bytes.buffer, bytes.byteOffset, bytes.length), start, end);
  whole.setInt32(0, sum[0], true);
  whole.setInt32(4, sum[1], true);
  return whole.getBigUint64(0, true);
}

/** Whether the eight bytes after `bytes[start, end)` are its checksum. */
export function hasCrc64(bytes: Uint8Array, start: number, end: number): boolean {
  const view = viewOf(bytes);
  sum[0] = sum[1] = 0;
  add(view, start, end);
  return view.getInt32(end, true) === sum[0] && view.getInt32(end + 4, true) === sum[1];
}

/** Stores the checksum of `bytes[start, end)` in the next eight bytes, without allocating. */
export function putCrc64(bytes: Uint8Array, start: number, end: number): void {
  const view = viewOf(bytes);
  sum[0] = sum[1] = 0;
  add(view, start, end);
  view.setInt32(end, sum[0], true);
  view.setInt32(end + 4, sum[1], true);
}
