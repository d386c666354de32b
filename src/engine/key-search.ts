/**
 * Key lookup in an arena's segments, singly or in batches.
 *
 * A batch loads all bucket heads first, then the next record of each unresolved chain, and so on.
 * Loads for different keys are independent, so a tight loop overlaps their cache misses. With a
 * million keys this takes less than half the time of sequential lookups.
 */
import { haveSameBytes, viewOf } from '../base/runtime/index.ts';

export const IS_LITTLE_ENDIAN = new Uint8Array(Uint32Array.of(1).buffer)[0] === 1;
/** Size of the record header; see `Arena`. */
export const HEADER_BYTES = 28;
export const KEY_LENGTH_MASK = 0x1_ffff;
/** Masks out the copy flag of a record's word 4. */
export const COPY_MASK = 0x7fff_ffff;

/** A batch of keys to look up, as parallel arrays. */
export interface KeyBatch {
  /** Offset of each key. */
  readonly starts: Int32Array;
  /** See `keyTag`. */
  readonly tags: Int32Array;
  /** In: the head of each key's bucket. Out: the key's record, or 0. */
  readonly records: Int32Array;
  /** Indexes of the unresolved keys, and the record to compare next for each. */
  readonly left: Int32Array;
  readonly candidates: Int32Array;
}

/** Key length and domain, packed as in a record's word 4. */
export const keyTag = (length: number, domain: number): number => length | (domain << 17);

/**
 * Looks up the first `count` keys, given the head of each key's bucket.
 *
 * @param shift shift from a ref to its segment number
 * @returns a meaningless value, which the caller must store so that the loads are not eliminated
 */
export function seekKeys(
  segments: readonly Uint8Array[],
  shift: number,
  bytes: Uint8Array,
  keys: KeyBatch,
  count: number,
): number {
  const { left, records, candidates } = keys;
  for (let i = 0; i < count; i++) left[i] = i;
  let prefetchSink = peek(segments, shift, records, count);
  let leftCount = compare(segments, shift, bytes, keys, count);
  while (leftCount > 0) {
    prefetchSink ^= peek(segments, shift, candidates, leftCount);
    leftCount = compare(segments, shift, bytes, keys, leftCount);
  }
  return prefetchSink;
}

/** Records that were gathered: the first `count` of `refs`. */
export class GatheredRecords {
  refs = new Int32Array(256);
  count = 0;

  /** Ensures capacity for `more` refs. */
  reserve(more: number): void {
    if (this.count + more <= this.refs.length) return;
    const larger = new Int32Array(2 * (this.count + more));
    larger.set(this.refs);
    this.refs = larger;
  }
}

/** Given bucket heads, appends the remaining records of their chains. */
export function gatherChains(
  segments: readonly Uint32Array[],
  shift: number,
  records: GatheredRecords,
): void {
  const mask = (1 << shift) - 1;
  let from = 0;
  while (from < records.count) {
    const to = records.count;
    records.reserve(to - from);
    const { refs } = records;
    let count = to;
    for (let i = from; i < to; i++) {
      const ref = refs[i];
      const next = segments[ref >>> shift][(ref & mask) << 1];
      refs[count] = next;
      // Branch-free: a misprediction would discard the loads in flight.
      count += -next >>> 31;
    }
    records.count = count;
    from = to;
  }
}

/** Prefetches short records by reading a byte of each cache line that they may span. */
function peek(
  segments: readonly Uint8Array[],
  shift: number,
  refs: Int32Array,
  count: number,
): number {
  const mask = (1 << shift) - 1;
  let sum = 0;
  for (let i = 0; i < count; i++) {
    const ref = refs[i];
    if (ref === 0) continue;
    const octets = segments[ref >>> shift];
    const at = (ref & mask) << 3;
    const last = octets.length - 1;
    sum ^= octets[at] ^ octets[Math.min(at + 64, last)] ^ octets[Math.min(at + 128, last)];
  }
  return sum;
}

/** Advances each mismatched key to the next record of its chain, and returns their count. */
function compare(
  segments: readonly Uint8Array[],
  shift: number,
  bytes: Uint8Array,
  keys: KeyBatch,
  count: number,
): number {
  const { starts, tags, records, left, candidates } = keys;
  const mask = (1 << shift) - 1;
  let leftCount = 0;
  for (let i = 0; i < count; i++) {
    const key = left[i];
    const ref = records[key];
    if (ref === 0) continue;
    const octets = segments[ref >>> shift];
    const at = (ref & mask) << 3;
    if (isKeyAt(octets, at, tags[key], bytes, starts[key])) continue;
    const next = viewOf(octets).getInt32(at, true);
    records[key] = next;
    candidates[leftCount] = next;
    left[leftCount] = key;
    leftCount++;
  }
  return leftCount;
}

/** Whether the record there has this key. */
export function isKeyAt(
  octets: Uint8Array,
  at: number,
  tag: number,
  bytes: Uint8Array,
  start: number,
): boolean {
  if ((viewOf(octets).getInt32((at + 16) | 0, true) & COPY_MASK) !== tag) return false;
  return haveSameBytes(bytes, start, octets, (at + HEADER_BYTES) | 0, tag & KEY_LENGTH_MASK);
}
