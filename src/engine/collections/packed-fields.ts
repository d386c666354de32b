/**
 * The packed format of a hash field or set member:
 *
 *     tag u8 | name length | hash i32 (long names) | value length | deadline f64 (if any) |
 *     name | value
 *
 * The tag rules out most names without reading them. A long name stores its hash, so it is hashed
 * only once. Set members have no value or value length. With a deadline, the value length uses the
 * long form and has `HAS_DEADLINE` set.
 */
import { viewOf } from '../../base/runtime/index.ts';
import { lengthBytes, putLength, SHORT_MAX } from './lengths.ts';

/** Size of a long length. */
export const LONG_BYTES = 4;
export const HASH_BYTES = 4;
export const DEADLINE_BYTES = 8;
/** Flag in the value length: an expiry time follows. */
export const HAS_DEADLINE = 2 ** 30;
/** The first byte of such a length is at least this. */
const HAS_DEADLINE_MARK = 0xc0;
/** A tag depends on this many bytes at the end of a name. */
const TAGGED_BYTES_MAX = 64;
const GOLDEN_RATIO = 0x9e37_79b1 | 0;

/** Size of an element's header before the value length. */
export function nameHeadBytes(nameLength: number): number {
  return nameLength <= SHORT_MAX ? 2 : 1 + LONG_BYTES + HASH_BYTES;
}

/**
 * @param hash used only for a long name
 * @returns the offset after the header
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

/** Size of the value length plus the expiry time, if `deadlineMs` is not 0. */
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

/** The expiry time after the value length at `at`; 0 for none. */
export function deadlineAt(octets: Uint8Array, at: number): number {
  return octets[at] < HAS_DEADLINE_MARK ? 0 : viewOf(octets).getFloat64(at + LONG_BYTES, true);
}

/** Unkeyed, unlike the hash: collisions cost at most one comparison per name in a part. */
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
