/**
 * Redis' encodings for small collections: listpacks, intsets, and the older ziplists and zipmaps.
 * Each reader adds the entries as text; see `Unpack`.
 */
import { OutputBuffer, viewOf } from '../runtime/index.ts';
import type { Parts } from './parts.ts';
import { integerAt, type Span } from './rdb-reader.ts';

const END = 0xff;
/** Returned instead of the end of an entry. It is beyond the end of any list. */
export const DAMAGED = 2 ** 31 - 1;
/** Returned after the last entry. */
export const COMPLETE = -1;

/**
 * Adds entries until `into` is full. Returns `COMPLETE`, `DAMAGED`, or the offset to continue from.
 *
 * @param from an offset from the previous call; default: the first entry
 */
export type Unpack = (list: Span, into: Parts, from?: number) => number;

const endingAt = (at: number, end: number): number => (at + 1 === end ? COMPLETE : DAMAGED);

/** Adds a string, and returns where it ends. */
function addString({ bytes, end }: Span, start: number, length: number, into: Parts): number {
  if (!(start + length <= end)) return DAMAGED;
  into.add(bytes, start, start + length);
  return start + length;
}

function addInteger({ bytes, end }: Span, at: number, size: number, into: Parts): number {
  if (at + size > end) return DAMAGED;
  into.addInteger(size === 8 ? viewOf(bytes).getBigInt64(at, true) : integerAt(bytes, at, size));
  return at + size;
}

const LISTPACK_HEADER_BYTES = 6;
/** An entry's trailing length takes one byte, plus one for each threshold that it reaches. */
const BACK_LENGTHS = [128, 16_383, 2_097_151, 268_435_455];
/** The sizes of integers, by first byte from 0xf1 on. */
const LISTPACK_INTEGERS = [2, 3, 4, 8];

export function readListpack(list: Span, into: Parts, from?: number): number {
  const { bytes, start, end } = list;
  for (let at = from ?? start + LISTPACK_HEADER_BYTES; at < end;) {
    if (bytes[at] === END) return endingAt(at, end);
    if (into.isFull) return at;
    const length = addListpackEntry(list, at, into) - at;
    at += length + 1;
    for (let more = 0; length >= BACK_LENGTHS[more]; more++) at++;
  }
  return DAMAGED;
}

function addListpackEntry(list: Span, at: number, into: Parts): number {
  const { bytes, end } = list;
  const first = bytes[at];
  if (first < 0x80) {
    into.addInteger(first);
    return at + 1;
  }
  if (first < 0xc0) return addString(list, at + 1, first & 0x3f, into);
  if (first < 0xe0) {
    const value = ((first & 0x1f) << 8) | bytes[at + 1];
    into.addInteger(value >= 4096 ? value - 8192 : value);
    return at + 2;
  }
  if (first < 0xf0) return addString(list, at + 2, ((first & 0xf) << 8) | bytes[at + 1], into);
  if (first > 0xf4) return DAMAGED;
  if (first > 0xf0) return addInteger(list, at + 1, LISTPACK_INTEGERS[first - 0xf1], into);
  return at + 5 > end
    ? DAMAGED
    : addString(list, at + 5, viewOf(bytes).getUint32(at + 1, true), into);
}

/** In a listpack's header: the entries must be counted. */
const COUNT_UNKNOWN = 0xffff;
/** An entry's maximum overhead: its encoding and its back length. */
const ENTRY_BYTES_MAX = 14;

/** Writes one listpack after another, of strings and numbers of up to 64 bits. */
export class ListpackWriter {
  count = 0;
  readonly #out = new OutputBuffer(4096);

  begin(): void {
    this.count = 0;
    this.#out.length = LISTPACK_HEADER_BYTES;
  }

  integer(value: number | bigint): void {
    const out = this.#out;
    out.reserve(ENTRY_BYTES_MAX);
    const start = out.length;
    if (value >= 0 && value < 128) {
      out.bytes[out.length++] = Number(value);
    } else {
      out.bytes[start] = 0xf4;
      viewOf(out.bytes).setBigInt64(start + 1, BigInt(value), true);
      out.length += 9;
    }
    this.#endEntry(start);
  }

  string(bytes: Uint8Array, from: number, to: number): void {
    const out = this.#out;
    const length = to - from;
    out.reserve(ENTRY_BYTES_MAX + length);
    const start = out.length;
    if (length < 0x40) {
      out.bytes[out.length++] = 0x80 | length;
    } else if (length < 0x1000) {
      viewOf(out.bytes).setUint16(start, 0xe000 | length);
      out.length += 2;
    } else {
      out.bytes[start] = 0xf0;
      viewOf(out.bytes).setUint32(start + 1, length, true);
      out.length += 5;
    }
    out.append(bytes, from, to);
    this.#endEntry(start);
  }

  /** The listpack, valid until the next `begin`. */
  end(): Uint8Array {
    const out = this.#out;
    out.append(Uint8Array.of(END));
    viewOf(out.bytes).setUint32(0, out.length, true);
    viewOf(out.bytes).setUint16(4, Math.min(this.count, COUNT_UNKNOWN), true);
    return out.bytes.subarray(0, out.length);
  }

  /** Writes the back length: 7 bits per byte, highest first, top bit set on all but the first. */
  #endEntry(start: number): void {
    const out = this.#out;
    const length = out.length - start;
    let last = 0;
    while (last < BACK_LENGTHS.length && length >= BACK_LENGTHS[last]) last++;
    for (let at = last; at >= 0; at--) {
      const bits = (length >>> (7 * at)) & 0x7f;
      out.bytes[out.length++] = at === last ? bits : bits | 0x80;
    }
    this.count++;
  }
}

const ZIPLIST_HEADER_BYTES = 10;
const ZIPLIST_INTEGERS: Readonly<Record<number, number>> = {
  0xc0: 2,
  0xd0: 4,
  0xe0: 8,
  0xf0: 3,
  0xfe: 1,
};
/** A length byte with this value is followed by a four-byte length. */
const LONG = 254;

export function readZiplist(list: Span, into: Parts, from?: number): number {
  const { bytes, start, end } = list;
  for (let at = from ?? start + ZIPLIST_HEADER_BYTES; at < end;) {
    if (bytes[at] === END) return endingAt(at, end);
    if (into.isFull) return at;
    // Skip the length of the previous entry.
    at = addZiplistEntry(list, at + (bytes[at] === LONG ? 5 : 1), into);
  }
  return DAMAGED;
}

function addZiplistEntry(list: Span, at: number, into: Parts): number {
  const { bytes, end } = list;
  const first = bytes[at];
  if (first < 0x40) return addString(list, at + 1, first, into);
  if (first < 0x80) return addString(list, at + 2, ((first & 0x3f) << 8) | bytes[at + 1], into);
  if (first === 0x80) {
    return at + 5 > end ? DAMAGED : addString(list, at + 5, viewOf(bytes).getUint32(at + 1), into);
  }
  if (first > 0xf0 && first < 0xfe) {
    into.addInteger((first & 0xf) - 1);
    return at + 1;
  }
  return addInteger(list, at + 1, ZIPLIST_INTEGERS[first] ?? Infinity, into);
}

const INTSET_HEADER_BYTES = 8;

export function readIntset(list: Span, into: Parts, from?: number): number {
  const { bytes, start, end } = list;
  const first = start + INTSET_HEADER_BYTES;
  if (first > end) return DAMAGED;
  const size = viewOf(bytes).getUint32(start, true);
  const count = viewOf(bytes).getUint32(start + 4, true);
  if ((size !== 2 && size !== 4 && size !== 8) || end !== first + size * count) return DAMAGED;
  let at = from ?? first;
  while (at < end && !into.isFull) at = addInteger(list, at, size, into);
  return at < end ? at : COMPLETE;
}

export function readZipmap(list: Span, into: Parts, from?: number): number {
  const { bytes, start, end } = list;
  for (let at = from ?? start + 1; at < end;) {
    if (bytes[at] === END) return endingAt(at, end);
    if (into.isFull) return at;
    for (const isValue of [false, true]) {
      const isLong = bytes[at] === LONG;
      if (at + (isLong ? 5 : 1) >= end) return DAMAGED;
      const length = isLong ? viewOf(bytes).getUint32(at + 1, true) : bytes[at];
      at += isLong ? 5 : 1;
      // A byte before each value gives the number of unused bytes after it.
      const spare = isValue ? bytes[at++] : 0;
      at = addString(list, at, length, into) + spare;
    }
  }
  return DAMAGED;
}
