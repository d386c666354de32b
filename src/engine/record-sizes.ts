/** Record size calculations and limits. */
import { HEADER_BYTES, KEY_LENGTH_MASK } from './key-search.ts';

export const KEY_LENGTH_MAX = 65_536;
export const VALUE_LENGTH_MAX = 512 * 1024 * 1024;
/** The domain number of records that are parts of a collection. */
export const PARTS_DOMAIN = 16_383;
/** The highest domain id. Some of the 14-bit domain numbers are reserved for flushes. */
export const DOMAIN_MAX = PARTS_DOMAIN - 65;

/** The value length in a record's word 3, without the queue bits. */
export const VALUE_LENGTH_MASK = 0x3fff_ffff;
/** Size of the header at the start of a collection's value. */
export const ROOT_BYTES = 20;
/** Offsets in that header: the flags, and the size of the parts in 8-byte units. */
export const FLAGS_AT = 2;
export const PART_UNITS_AT = 8;

/**
 * Added to the stored length of an over-allocated string. Its record size is rounded up to one of
 * eight steps per power of two, so that appending takes amortized constant time per byte.
 */
export const OVERALLOCATED = 0x2000_0001;

/** A keyless record is never over-allocated: a collection's part may really be that long. */
function isOverallocated(stored: number, lengthsOfKey: number): boolean {
  return stored >= OVERALLOCATED && (lengthsOfKey & KEY_LENGTH_MASK) !== 0;
}

/** @param lengths words 3 and 4 of a record */
export function valueLengthOf(lengths: number, lengthsOfKey: number): number {
  const stored = lengths & VALUE_LENGTH_MASK;
  return isOverallocated(stored, lengthsOfKey) ? stored - OVERALLOCATED : stored;
}

/** @param lengths words 3 and 4 of a record */
export function placeBytesOf(lengths: number, lengthsOfKey: number): number {
  const stored = lengths & VALUE_LENGTH_MASK;
  const bytes = HEADER_BYTES + stored + (lengthsOfKey & KEY_LENGTH_MASK);
  if (!isOverallocated(stored, lengthsOfKey)) return (bytes + 7) & ~7;
  const step = 1 << (28 - Math.clz32(bytes - OVERALLOCATED));
  return (bytes - OVERALLOCATED + step - 1) & -step;
}

/** The offset of a segment's first record. Segment 0 skips a unit, so that no ref is 0. */
export function segmentHead(segment: number): number {
  return segment === 0 ? 8 : 0;
}

export function grown(table: Int32Array, length: number): Int32Array<ArrayBuffer> {
  const larger = new Int32Array(length);
  larger.set(table);
  return larger;
}
