/**
 * Stores records off the V8 heap, in fixed-size, append-only segments.
 *
 * A `ref` identifies a record by its position in 8-byte units across all segments. Refs are below
 * 2^31 so that they stay small integers, which limits an arena to 16 GiB. 0 is null. The layout
 * is in `record-layout.ts`, and `record-fields.ts` reads and writes it.
 *
 * A collection keeps its elements in separate, keyless records (`collections/parts.ts`).
 *
 * A freed record becomes a hole that the next record of exactly that size reuses, so workloads with
 * repeating sizes move nothing. The cleaner reclaims the other holes.
 *
 * Invariants: records are contiguous from a segment's start to its fill mark, so a segment can be
 * walked; a segment's live bytes are the sum of its unfreed records; a retiring segment has no hole
 * behind the cleaner's position.
 */
import { copyBytes, invariant, withView } from '../base/runtime/index.ts';
import { HEADER_BYTES } from './key-search.ts';
import { COPY, DEAD, HOLE } from './record-layout.ts';
import { grown, placeBytesOf, segmentHead } from './record-sizes.ts';
import type { Slabs, Span } from './slabs.ts';
import { RecordFields, SEGMENTS_INITIAL } from './record-fields.ts';

const UNITS_MAX = 2 ** 31;

/** The destination of a new record: client writes, or survivors moved by the cleaner. */
export const STREAM_WRITES = 0;
export const STREAM_SURVIVORS = 1;
export type Stream = typeof STREAM_WRITES | typeof STREAM_SURVIVORS;

const LARGE_SLOT = 2;
const NONE = -1;

export class Arena extends RecordFields {
  /** The size of the slabs' blocks; a large record has a segment of its own size. */
  readonly segmentBytes: number;
  readonly segmentsMax: number;
  /** Bytes of all segments, filled or not. */
  bytesReserved = 0;
  /** Bytes of all records that are not freed. */
  bytesLive = 0;
  /** Their number. */
  recordsLive = 0;
  /** Bytes of all records so far, freed or not. */
  bytesAllocated = 0;
  /** Count of freed records. A ref stays valid while this is unchanged. */
  freed = 0;
  /** By segment: bytes filled, bytes live. */
  filled = new Int32Array(SEGMENTS_INITIAL);
  live = new Int32Array(SEGMENTS_INITIAL);
  segmentCount = 0;

  readonly #slabs: Slabs;
  /** By segment: its memory. */
  #spans: Array<Span | undefined> = [];
  readonly #freeNumbers: number[] = [];
  readonly #open: [number, number, number] = [NONE, NONE, NONE];
  /** Free list heads, by size in 8-byte units; 0 if empty. */
  readonly #holes: Uint32Array;
  /** The segment being cleaned, whose holes must not be reused; or NONE. */
  #retiring = NONE;

  /** @param slabs provides the segments; its block size is a power of two from 4 KiB to 16 MiB */
  constructor(slabs: Slabs) {
    const segmentBytes = slabs.blockBytes;
    super(segmentBytes);
    this.segmentBytes = segmentBytes;
    this.#slabs = slabs;
    slabs.onMoved = (segment) => this.#mapSegment(segment);
    this.segmentsMax = UNITS_MAX >>> this.shift;
    this.#holes = new Uint32Array((segmentBytes >>> 5) + 1);
  }

  /** The size of a record with such a key and value, in bytes. */
  static bytesFor(keyLength: number, valueLength: number): number {
    return (HEADER_BYTES + keyLength + valueLength + 7) & ~7;
  }

  /** Whether a record of this size fits the stream's open segment. If not, call `openSegment`. */
  fits(bytes: number, stream: Stream): boolean {
    const segment = this.#open[this.#slotFor(bytes, stream)];
    return segment !== NONE && this.filled[segment] + bytes <= this.octetsBySegment[segment].length;
  }

  /**
   * The size of the segment that `openSegment` would add for this record. A large record's segment
   * never has the standard size, which is how the cleaner knows to skip it.
   */
  segmentBytesFor(recordBytes: number): number {
    if (!this.isLarge(recordBytes)) return this.segmentBytes;
    const bytes = this.#slabs.bytesFor(recordBytes + 8);
    return bytes === this.segmentBytes ? this.#slabs.bytesFor(bytes + 1) : bytes;
  }

  /**
   * Replaces the stream's open segment with one that fits `recordBytes`. An unused segment that was
   * opened for a large record is released.
   *
   * @returns false if all segment numbers are taken
   */
  openSegment(recordBytes: number, stream: Stream): boolean {
    const slot = this.#slotFor(recordBytes, stream);
    if (this.#freeNumbers.length === 0 && this.segmentCount === this.segmentsMax) return false;
    if (slot === LARGE_SLOT && this.#open[slot] !== NONE) this.#releaseSegment(this.#open[slot]);
    this.#open[slot] = this.#addSegment(this.segmentBytesFor(recordBytes));
    return true;
  }

  /** A larger record has a segment to itself: sharing would waste the ends of many. */
  get smallBytesMax(): number {
    return this.segmentBytes >>> 2;
  }

  isLarge(recordBytes: number): boolean {
    return recordBytes > this.smallBytesMax;
  }

  #slotFor(recordBytes: number, stream: Stream): number {
    return this.isLarge(recordBytes) ? LARGE_SLOT : stream;
  }

  #addSegment(bytes: number): number {
    const segment = this.#freeNumbers.pop() ?? this.segmentCount;
    invariant(segment < this.segmentsMax, 'the arena has no segment number left');
    if (segment === this.segmentCount) this.segmentCount++;
    if (segment === this.filled.length) {
      this.filled = grown(this.filled, segment * 2);
      this.live = grown(this.live, segment * 2);
      this.keyGaps = grown(this.keyGaps, segment * 2);
    }
    this.#spans[segment] = this.#slabs.take(bytes, segment);
    this.#mapSegment(segment);
    this.filled[segment] = segmentHead(segment);
    this.live[segment] = this.keyGaps[segment] = 0;
    this.deadlines.empty(segment);
    this.bytesReserved += bytes;
    return segment;
  }

  /** Creates the segment's typed array views. Called again whenever its span moves. */
  #mapSegment(segment: number): void {
    const span = this.#spans[segment];
    invariant(span !== undefined, 'the segment has no memory');
    const { buffer } = span.slab;
    this.wordsBySegment[segment] = new Uint32Array(buffer, span.offset, span.bytes >>> 2);
    this.octetsBySegment[segment] = withView(new Uint8Array(buffer, span.offset, span.bytes));
  }

  /** Whether a record of this size can take the place of a freed one. */
  hasHole(bytes: number): boolean {
    if (this.isLarge(bytes)) return false;
    const units = bytes >>> 3;
    let hole = this.#holes[units];
    while (hole !== 0 && hole >>> this.shift === this.#retiring) {
      this.#unlinkHole(hole);
      hole = this.#holes[units];
    }
    return hole !== 0;
  }

  /**
   * Allocates a record and writes its header and key. The caller writes the value.
   *
   * Requires space (`hasHole`, or `fits` after `openSegment`). The links and the expiry are 0.
   */
  append(
    keyBytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    valueLength: number,
    domain: number,
    stream: Stream,
  ): number {
    const ref = this.#allocate(placeBytesOf(valueLength, keyLength), stream);
    const words = this.wordsBySegment[ref >>> this.shift];
    const word = (ref & this.mask) << 1;
    words[word] = 0;
    words[word + 1] = 0;
    words[word + 2] = 0;
    words[word + 3] = valueLength;
    words[word + 4] = keyLength | (domain << 17);
    words[word + 5] = 0;
    words[word + 6] = 0;
    const octets = this.octetsBySegment[ref >>> this.shift];
    copyBytes(keyBytes, keyStart, octets, (word << 2) + HEADER_BYTES, keyLength);
    return ref;
  }

  /** Copies a record to a hole or to the survivor stream, which must have space for it. */
  copyRecord(ref: number): number {
    const bytes = this.placeBytes(ref);
    const copy = this.#allocate(bytes, STREAM_SURVIVORS);
    copyBytes(
      this.octetsBySegment[ref >>> this.shift],
      (ref & this.mask) << 3,
      this.octetsBySegment[copy >>> this.shift],
      (copy & this.mask) << 3,
      bytes,
    );
    const deadline = this.deadline(ref);
    if (deadline !== 0) this.setDeadline(copy, deadline);
    if (this.isCopy(copy)) this.bytesOfCopies += this.recordBytes(copy);
    return copy;
  }

  #allocate(bytes: number, stream: Stream): number {
    this.bytesLive += bytes;
    this.recordsLive++;
    if (stream === STREAM_WRITES) this.bytesAllocated += bytes;
    const slot = this.#slotFor(bytes, stream);
    if (this.hasHole(bytes)) {
      const hole = this.#holes[bytes >>> 3];
      this.#unlinkHole(hole);
      this.live[hole >>> this.shift] += bytes;
      return hole;
    }
    const segment = this.#open[slot];
    if (slot === LARGE_SLOT) this.#open[LARGE_SLOT] = NONE;
    const offset = this.filled[segment];
    this.filled[segment] = offset + bytes;
    this.live[segment] += bytes;
    const ref = (segment << this.shift) | (offset >>> 3);
    this.deadlines.appended(ref);
    return ref;
  }

  /** Removes a hole from its free list. */
  #unlinkHole(hole: number): void {
    const words = this.wordsBySegment[hole >>> this.shift];
    const word = (hole & this.mask) << 1;
    const previous = words[word + 1];
    const next = words[word + 2];
    words[word] = DEAD;
    if (previous === 0) this.#holes[this.placeBytes(hole) >>> 3] = next;
    else this.setNewer(previous, next);
    if (next !== 0) this.setOlder(next, previous);
  }

  /** Frees a record. Its space is reused by a later record or released with the segment. */
  free(ref: number): void {
    const segment = ref >>> this.shift;
    const bytes = this.placeBytes(ref);
    const words = this.wordsBySegment[segment];
    const word = (ref & this.mask) << 1;
    invariant(words[word] < HOLE, 'the record was already freed');
    if (this.loans.areOut) this.loans.recall(ref);
    this.freed++;
    if (this.farDeadlines.size > 0) this.farDeadlines.delete(ref);
    this.live[segment] -= bytes;
    this.bytesLive -= bytes;
    this.recordsLive--;
    if (words[word + 4] >= COPY) this.bytesOfCopies -= this.recordBytes(ref);
    words[word] = DEAD;
    if (this.isLarge(bytes)) {
      this.#releaseSegment(segment);
    } else if (segment !== this.#retiring) {
      const next = this.#holes[bytes >>> 3];
      words[word] = HOLE;
      words[word + 1] = 0;
      words[word + 2] = next;
      if (next !== 0) this.setOlder(next, ref);
      this.#holes[bytes >>> 3] = ref;
    }
  }

  /** Stops allocating in this segment, so that its live records can be moved out. */
  retire(segment: number): void {
    this.#retiring = segment;
  }

  /** Unlinks a freed record that the cleaner has reached in the retiring segment. */
  forgetHole(ref: number): void {
    if (this.wordsBySegment[ref >>> this.shift][(ref & this.mask) << 1] === HOLE)
      this.#unlinkHole(ref);
  }

  /** Releases the retired segment, which must hold no live record and no hole. */
  releaseRetired(): void {
    invariant(this.live[this.#retiring] === 0, 'the retired segment still has live records');
    this.#releaseSegment(this.#retiring);
    this.#retiring = NONE;
  }

  #releaseSegment(segment: number): void {
    this.bytesReserved -= this.octetsBySegment[segment].length;
    const span = this.#spans[segment];
    if (span !== undefined) this.#slabs.give(span);
    this.#spans[segment] = undefined;
    this.wordsBySegment[segment] = EMPTY_WORDS;
    this.octetsBySegment[segment] = EMPTY_OCTETS;
    this.filled[segment] = 0;
    this.deadlines.empty(segment);
    this.#freeNumbers.push(segment);
  }

  segmentOf(ref: number): number {
    return ref >>> this.shift;
  }

  /** Memory of the arena's own tables. */
  get tableBytes(): number {
    return this.filled.length * 12 + this.#holes.byteLength + this.deadlines.bytes;
  }

  /** Whether records are still being appended to this segment. */
  isOpen(segment: number): boolean {
    return this.#open.includes(segment);
  }

  /** The segment's size in bytes; 0 if it has been released. */
  segmentSize(segment: number): number {
    return this.octetsBySegment[segment].length;
  }

  /** The first record of a segment, live or dead; compare with `endOf` before use. */
  firstOf(segment: number): number {
    return (segment << this.shift) | (segmentHead(segment) >>> 3);
  }

  /** One past the last record of a segment, as a ref. */
  endOf(segment: number): number {
    return (segment << this.shift) + (this.filled[segment] >>> 3);
  }

  /** Drops all records and releases their memory, in O(segments). */
  clear(): void {
    this.loans.recallAll();
    this.freed++;
    this.bytesOfCopies = 0;
    this.#slabs.giveOwned();
    this.#spans = [];
    this.wordsBySegment = [];
    this.octetsBySegment = [];
    this.#freeNumbers.length = 0;
    this.#open.fill(NONE);
    this.#holes.fill(0);
    this.#retiring = NONE;
    this.farDeadlines.clear();
    this.deadlines.clear();
    this.filled.fill(0, 0, this.segmentCount);
    this.live.fill(0, 0, this.segmentCount);
    this.segmentCount = 0;
    this.bytesReserved = 0;
    this.bytesLive = this.recordsLive = 0;
  }
}

const EMPTY_WORDS = new Uint32Array(0);
const EMPTY_OCTETS = new Uint8Array(0);
