/**
 * How an element of a hash or a set is packed:
 *
 *     tag u8 | name's length | hash i32, if the name is long | value's length | deadline f64, if any | name | value
 *
 * The tag tells most names apart without reading them. A long name has its hash, so it is hashed only once. Members
 * of sets have nothing of a value. If there is a deadline, the value's length is a long one and says so by a bit
 * that no length has.
 */
import { viewOf } from '../../runtime/index.ts';
import { lengthBytes, putLength, SHORT_MAX } from './lengths.ts';

/** What a long length takes. */
export const LONG_BYTES = 4;
export const HASH_BYTES = 4;
export const DEADLINE_BYTES = 8;
/** In the length of a value: a deadline follows. */
export const HAS_DEADLINE = 2 ** 30;
/** The first byte of such a length is at least this. */
const HAS_DEADLINE_MARK = 0xc0;
/** A tag depends on this many bytes at the end of a name. */
const TAGGED_BYTES_MAX = 64;
const GOLDEN_RATIO = 0x9e37_79b1 | 0;

/** What an element has before the length of its value. */
export function nameHeadBytes(nameLength: number): number {
  return nameLength <= SHORT_MAX ? 2 : 1 + LONG_BYTES + HASH_BYTES;
}

/**
 * @param hash used only for a long name
 * @returns where it ends
 */
export function putNameHead(
  octets: Uint8Array,
  at: number,
  tag: number,
  nameLength: number,
  hash: number,
): number {
  octets[at] = tag;
  const end = putLength(octets, at + 1, nameLength);
  if (nameLength <= SHORT_MAX) return end;
  viewOf(octets).setInt32(end, hash, true);
  return end + HASH_BYTES;
}

/** What the length of a value takes, with the deadline; 0: there is none. */
export function valueHeadBytes(valueLength: number, deadlineMs: number): number {
  return deadlineMs === 0 ? lengthBytes(valueLength) : LONG_BYTES + DEADLINE_BYTES;
}

export function putValueHead(
  octets: Uint8Array,
  at: number,
  valueLength: number,
  deadlineMs: number,
): void {
  putLength(octets, at, deadlineMs === 0 ? valueLength : valueLength + HAS_DEADLINE);
  if (deadlineMs !== 0) viewOf(octets).setFloat64(at + LONG_BYTES, deadlineMs, true);
}

/** The deadline behind the length of a value that begins there; 0: none. */
export function deadlineAt(octets: Uint8Array, at: number): number {
  return octets[at] < HAS_DEADLINE_MARK ? 0 : viewOf(octets).getFloat64(at + LONG_BYTES, true);
}

/** Needs no key, unlike the hash: names with equal tags cost at most a comparison with each name of one part. */
export function tagOf(bytes: Uint8Array, start: number, length: number): number {
  const view = viewOf(bytes);
  const end = (start + length) | 0;
  let at = (end - Math.min(length, TAGGED_BYTES_MAX)) | 0;
  let mixed = length | 0;
  for (; end - at >= 4; at = (at + 4) | 0) {
    mixed = Math.imul(mixed ^ view.getInt32(at, true), GOLDEN_RATIO);
  }
  for (; at < end; at++) mixed = Math.imul(mixed ^ bytes[at], GOLDEN_RATIO);
  return mixed >>> 24;
}
