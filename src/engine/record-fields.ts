/** Reads and writes the fields of a record, given its ref. `arena.ts` provides the memory. */
import { copyBytes, invariant, viewOf } from '../base/runtime/index.ts';
import {
  COPY_MASK,
  gatherChains,
  type GatheredRecords,
  HEADER_BYTES,
  IS_LITTLE_ENDIAN,
  isKeyAt,
  KEY_LENGTH_MASK,
  keyTag,
  seekKeys,
  type KeyBatch,
} from './key-search.ts';
import { DeadlineIndex } from './deadline-index.ts';
import { Loans } from './loans.ts';
import {
  BELOW_ACCESS_MASK,
  COLLECTION,
  COPY,
  DEADLINE_HIGH_MASK,
  DEADLINE_NEAR_END,
  HOLE,
  MAY_EXPIRE_MASK,
} from './record-layout.ts';
import { PART_UNITS_AT, placeBytesOf, VALUE_LENGTH_MASK, valueLengthOf } from './record-sizes.ts';
import { lastFieldMs } from './timed-root.ts';

/** The initial length of the tables by segment. */
export const SEGMENTS_INITIAL = 64;

export abstract class RecordFields {
  /** Bytes of the replica records that are not freed. */
  bytesOfCopies = 0;
  /** The same for deleted ones that a snapshot keeps, and for the parts of one that is being copied. */
  bytesOfKeptCopies = 0;
  /** Sink for prefetch loads, so that the compiler does not eliminate them. */
  prefetchSink = 0;
  /** By segment: the distance of its only record's key from the header; usually 0. */
  keyGaps = new Int32Array(SEGMENTS_INITIAL);
  readonly deadlines: DeadlineIndex;
  readonly loans: Loans = new Loans(this);

  /** A ref is `segment << shift | units`, and `mask` selects the units. */
  protected readonly shift: number;
  protected readonly mask: number;
  protected wordsBySegment: Uint32Array[] = [];
  protected octetsBySegment: Uint8Array[] = [];
  /** By ref: the deadlines that do not fit in a header. */
  protected readonly farDeadlines = new Map<number, number>();

  constructor(segmentBytes: number) {
    this.shift = Math.log2(segmentBytes) - 3;
    invariant(IS_LITTLE_ENDIAN, 'the CPU is not little-endian');
    invariant(
      Number.isInteger(this.shift) && this.shift >= 9 && this.shift <= 21,
      'the segment size is not a power of two from 4 KiB to 16 MiB',
    );
    this.mask = (1 << this.shift) - 1; // V8 would store the result of `**` as a double.
    this.deadlines = new DeadlineIndex(this.shift);
  }

  isDead(ref: number): boolean {
    return this.wordsBySegment[ref >>> this.shift][(ref & this.mask) << 1] >= HOLE;
  }

  next(ref: number): number {
    return this.wordsBySegment[ref >>> this.shift][(ref & this.mask) << 1];
  }

  setNext(ref: number, next: number): void {
    this.wordsBySegment[ref >>> this.shift][(ref & this.mask) << 1] = next;
  }

  older(ref: number): number {
    return this.wordsBySegment[ref >>> this.shift][((ref & this.mask) << 1) + 1];
  }

  setOlder(ref: number, older: number): void {
    this.wordsBySegment[ref >>> this.shift][((ref & this.mask) << 1) + 1] = older;
  }

  newer(ref: number): number {
    return this.wordsBySegment[ref >>> this.shift][((ref & this.mask) << 1) + 2];
  }

  setNewer(ref: number, newer: number): void {
    this.wordsBySegment[ref >>> this.shift][((ref & this.mask) << 1) + 2] = newer;
  }

  /** Which of its policy's queues the record is in, 0 to 3. */
  queue(ref: number): number {
    return this.wordsBySegment[ref >>> this.shift][((ref & this.mask) << 1) + 3] >>> 30;
  }

  setQueue(ref: number, queue: number): void {
    const words = this.wordsBySegment[ref >>> this.shift];
    const word = ((ref & this.mask) << 1) + 3;
    words[word] = (words[word] & VALUE_LENGTH_MASK) | (queue << 30);
  }

  valueLength(ref: number): number {
    const words = this.wordsBySegment[ref >>> this.shift];
    const word = (ref & this.mask) << 1;
    return valueLengthOf(words[word + 3], words[word + 4]);
  }

  /** The new length must round to the same record size. */
  setValueLength(ref: number, length: number): void {
    const words = this.wordsBySegment[ref >>> this.shift];
    const word = ((ref & this.mask) << 1) + 3;
    words[word] = (words[word] & ~VALUE_LENGTH_MASK) | length;
  }

  /**
   * Overwrites the value in place, if the record size stays the same.
   *
   * @returns the previous value length, or -1 if a new record is needed
   */
  overwrite(ref: number, value: Uint8Array, start: number, length: number): number {
    const segment = ref >>> this.shift;
    const words = this.wordsBySegment[segment];
    const word = (ref & this.mask) << 1;
    if ((words[word + 6] & COLLECTION) !== 0) return -1;
    const lengthBefore = words[word + 3] & VALUE_LENGTH_MASK;
    const valueAt = HEADER_BYTES + (words[word + 4] & KEY_LENGTH_MASK);
    if ((valueAt + lengthBefore + 7) >>> 3 !== (valueAt + length + 7) >>> 3) return -1;
    if (length !== lengthBefore) this.setValueLength(ref, length);
    if (this.loans.areOut) this.loans.recall(ref);
    const to = (word << 2) + valueAt + this.keyGaps[segment];
    copyBytes(value, start, this.octetsBySegment[segment], to, length);
    return lengthBefore;
  }

  keyLength(ref: number): number {
    return this.wordsBySegment[ref >>> this.shift][((ref & this.mask) << 1) + 4] & KEY_LENGTH_MASK;
  }

  domain(ref: number): number {
    const word = this.wordsBySegment[ref >>> this.shift][((ref & this.mask) << 1) + 4];
    return (word & COPY_MASK) >>> 17;
  }

  isCopy(ref: number): boolean {
    return this.wordsBySegment[ref >>> this.shift][((ref & this.mask) << 1) + 4] >= COPY;
  }

  setCopy(ref: number, isCopy: boolean): void {
    const words = this.wordsBySegment[ref >>> this.shift];
    const word = ((ref & this.mask) << 1) + 4;
    if (words[word] >= COPY === isCopy) return;
    this.bytesOfCopies += isCopy ? this.recordBytes(ref) : -this.recordBytes(ref);
    words[word] = isCopy ? words[word] | COPY : words[word] & COPY_MASK;
  }

  /** Milliseconds since 1970 at which the record expires; 0: never. */
  deadline(ref: number): number {
    const words = this.wordsBySegment[ref >>> this.shift];
    const word = ((ref & this.mask) << 1) + 5;
    const high = words[word + 1] & DEADLINE_HIGH_MASK;
    if (high === DEADLINE_HIGH_MASK && words[word] === 0xffff_ffff) {
      return this.farDeadlines.get(ref) ?? 0;
    }
    return high * 0x1_0000_0000 + words[word];
  }

  hasDeadline(ref: number): boolean {
    const words = this.wordsBySegment[ref >>> this.shift];
    const word = ((ref & this.mask) << 1) + 5;
    return (words[word] | (words[word + 1] & DEADLINE_HIGH_MASK)) !== 0;
  }

  /** The deadline in seconds, rounded up; 0: never. */
  deadlineSeconds(ref: number): number {
    return Math.ceil(this.deadline(ref) / 1000);
  }

  /** Whether the key has expired, or is a hash whose fields have all expired. */
  isExpired(ref: number, nowMs: number): boolean {
    const words = this.wordsBySegment[ref >>> this.shift];
    const word = ((ref & this.mask) << 1) + 5;
    if ((words[word] | (words[word + 1] & MAY_EXPIRE_MASK)) === 0) return false;
    if (this.hasDeadline(ref) && this.deadline(ref) <= nowMs) return true;
    return (words[word + 1] & COLLECTION) !== 0 && lastFieldMs(this, ref) <= nowMs;
  }

  setDeadline(ref: number, deadline: number): void {
    const words = this.wordsBySegment[ref >>> this.shift];
    const word = ((ref & this.mask) << 1) + 5;
    if (this.farDeadlines.size > 0) this.farDeadlines.delete(ref);
    let near = deadline;
    if (deadline >= DEADLINE_NEAR_END) {
      this.farDeadlines.set(ref, deadline);
      near = DEADLINE_NEAR_END;
    }
    const high = Math.floor(near / 0x1_0000_0000);
    words[word] = near - high * 0x1_0000_0000;
    words[word + 1] = (words[word + 1] & ~DEADLINE_HIGH_MASK) | high;
    if (deadline !== 0) this.deadlines.lower(ref, deadline);
  }

  /** 21 bits reserved for the eviction policy. */
  accessBits(ref: number): number {
    return this.wordsBySegment[ref >>> this.shift][((ref & this.mask) << 1) + 6] >>> 11;
  }

  setAccessBits(ref: number, bits: number): void {
    const words = this.wordsBySegment[ref >>> this.shift];
    const word = ((ref & this.mask) << 1) + 6;
    words[word] = (words[word] & BELOW_ACCESS_MASK) | (bits << 11);
  }

  /** Looks up a batch of keys, given the head of each key's bucket. */
  seek(bytes: Uint8Array, keys: KeyBatch, count: number): void {
    this.prefetchSink = seekKeys(this.octetsBySegment, this.shift, bytes, keys, count);
  }

  /** Given bucket heads, appends the remaining records of their chains. */
  gather(records: GatheredRecords): void {
    gatherChains(this.wordsBySegment, this.shift, records);
  }

  isCollection(ref: number): boolean {
    const words = this.wordsBySegment[ref >>> this.shift];
    return (words[((ref & this.mask) << 1) + 6] & COLLECTION) !== 0;
  }

  /** Call on a new record, after its collection header has been written. */
  markCollection(ref: number): void {
    this.wordsBySegment[ref >>> this.shift][((ref & this.mask) << 1) + 6] |= COLLECTION;
  }

  /** Total size of a collection's parts, in bytes. */
  partBytes(ref: number): number {
    return viewOf(this.octets(ref)).getUint32(this.valueStart(ref) + PART_UNITS_AT, true) * 8;
  }

  /** The record's total size, including header, padding and parts. */
  recordBytes(ref: number): number {
    const words = this.wordsBySegment[ref >>> this.shift];
    const word = (ref & this.mask) << 1;
    const bytes = placeBytesOf(words[word + 3], words[word + 4]);
    return (words[word + 6] & COLLECTION) === 0 ? bytes : bytes + this.partBytes(ref);
  }

  /** The record's size in its segment: with header and padding, without parts. */
  placeBytes(ref: number): number {
    const words = this.wordsBySegment[ref >>> this.shift];
    const word = (ref & this.mask) << 1;
    return placeBytesOf(words[word + 3], words[word + 4]);
  }

  /** The array that holds the record's key and value; see `keyStart` and `valueStart`. */
  octets(ref: number): Uint8Array {
    return this.octetsBySegment[ref >>> this.shift];
  }

  keyStart(ref: number): number {
    return ((ref & this.mask) << 3) + HEADER_BYTES + this.keyGaps[ref >>> this.shift];
  }

  /** The caller may change the value, so this ends its loan. The value follows the key. */
  valueStart(ref: number): number {
    if (this.loans.areOut) this.loans.recall(ref);
    return this.keyStart(ref) + this.keyLength(ref);
  }

  /** Whether the record's key, in this domain, is `bytes[start, start + length)`. */
  hasKey(ref: number, bytes: Uint8Array, start: number, length: number, domain: number): boolean {
    const octets = this.octetsBySegment[ref >>> this.shift];
    return isKeyAt(octets, (ref & this.mask) << 3, keyTag(length, domain), bytes, start);
  }
}
