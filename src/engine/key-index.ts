/**
 * Key -> record, by linear hashing: as many buckets as keys, each the head of a chain that runs
 * through the records themselves.
 *
 * The table grows and shrinks by one bucket at a time, so no call ever rehashes more than one
 * chain. It costs 4 bytes a key, and up to 16 after removals.
 * Source: W. Litwin, "Linear hashing", VLDB 1980.
 *
 * Invariants: bucket b holds the records whose hash h has `bucketOf(h) === b`; all buckets below
 * `#count` exist, none above.
 */
import { invariant, type Random } from '../base/runtime/index.ts';
import type { Arena } from './arena.ts';
import type { KeyHash } from './hash.ts';
import { GatheredRecords } from './key-search.ts';
import { CHUNK_WORDS, type ChunkSource } from './policy/index.ts';

const CHUNK_BUCKETS = CHUNK_WORDS;
const CHUNK_SHIFT = Math.log2(CHUNK_BUCKETS);
const CHUNK_MASK = CHUNK_BUCKETS - 1;
const BUCKETS_MIN = 16;
/** A large table grows by this many buckets at a time, so that their loads overlap. */
const GROWN_TOGETHER = 64;
const SMALL_BUCKETS = 4096;
const BUCKETS_A_KEY_MAX = 4;

export class KeyIndex {
  readonly #arena: Arena;
  readonly #hash: KeyHash;
  readonly #memory: ChunkSource;
  #chunks: Uint32Array[] = [new Uint32Array(BUCKETS_MIN)];
  /** Chunk numbers. The first chunk has none until it reaches full size. */
  readonly #numbers: number[] = [];
  #count = BUCKETS_MIN;
  /** The largest 2^n - 1 such that all buckets up to it exist. */
  #maskLow = BUCKETS_MIN - 1;
  keys = 0;
  /** Records of the buckets that are split next. */
  readonly #split = new GatheredRecords();

  constructor(arena: Arena, hash: KeyHash, memory: ChunkSource) {
    this.#arena = arena;
    this.#hash = hash;
    this.#memory = memory;
  }

  /** Memory held by the table itself. */
  get bytes(): number {
    return this.#chunks.length === 1
      ? this.#chunks[0].byteLength
      : this.#chunks.length * CHUNK_BUCKETS * 4;
  }

  /** The record of this key, or 0. */
  find(hash: number, bytes: Uint8Array, start: number, length: number, domain: number): number {
    const arena = this.#arena;
    let ref = this.#head(this.#bucketOf(hash));
    while (ref !== 0 && !arena.hasKey(ref, bytes, start, length, domain)) ref = arena.next(ref);
    return ref;
  }

  /**
   * Writes the bucket heads of hashes `[start, end)` to `heads`. A tight loop keeps more loads in
   * flight: with a million keys it takes half the time of one call per key.
   */
  headsOf(hashes: Int32Array, start: number, end: number, heads: Int32Array): void {
    const maskLow = this.#maskLow;
    const maskHigh = (maskLow << 1) | 1;
    const count = this.#count;
    const chunks = this.#chunks;
    for (let i = start; i < end; i++) {
      const high = hashes[i] & maskHigh;
      heads[i] = high < count ? high : high & maskLow;
    }
    for (let i = start; i < end; i++) {
      const bucket = heads[i];
      heads[i] = chunks[bucket >>> CHUNK_SHIFT][bucket & CHUNK_MASK];
    }
  }

  /** Adds a record whose key is not there yet. */
  insert(hash: number, ref: number): void {
    const bucket = this.#bucketOf(hash);
    this.#arena.setNext(ref, this.#head(bucket));
    this.#setHead(bucket, ref);
    this.keys++;
    if (this.keys > this.#count) this.#grow(this.#count < SMALL_BUCKETS ? 1 : GROWN_TOGETHER);
  }

  /** Adds the buckets for keys that are about to be inserted, so that none is hashed again. */
  expect(keys: number): void {
    while (this.#count < keys) this.#addBucket();
  }

  remove(hash: number, ref: number): void {
    this.#unlink(hash, ref, this.#arena.next(ref));
    this.keys--;
    this.trim(BUCKETS_A_KEY_MAX);
  }

  /** Removes spare buckets, such as those for expected keys that never came. */
  trim(bucketsMax = this.#count): void {
    const count = Math.max(BUCKETS_MIN, this.keys * BUCKETS_A_KEY_MAX, this.#count - bucketsMax);
    while (this.#count > count) this.#shrink();
  }

  /** Puts `to` in the place of `from`. */
  replace(hash: number, from: number, to: number): void {
    this.#arena.setNext(to, this.#arena.next(from));
    this.#unlink(hash, from, to);
  }

  clear(): void {
    for (const number of this.#numbers) this.#memory.give(number);
    this.#numbers.length = 0;
    this.#chunks = [new Uint32Array(BUCKETS_MIN)];
    this.#count = BUCKETS_MIN;
    this.#maskLow = BUCKETS_MIN - 1;
    this.keys = 0;
  }

  /** Redirects the link that points to `ref` to `successor`. */
  #unlink(hash: number, ref: number, successor: number): void {
    const arena = this.#arena;
    const bucket = this.#bucketOf(hash);
    let at = this.#head(bucket);
    if (at === ref) {
      this.#setHead(bucket, successor);
      return;
    }
    while (at !== 0) {
      const next = arena.next(at);
      if (next === ref) {
        arena.setNext(at, successor);
        return;
      }
      at = next;
    }
    invariant(false, 'the record is missing from its bucket');
  }

  /**
   * Visits the records of one bucket and returns the next cursor; 0 after the last bucket.
   *
   * Cursors run through the hashes in reversed bit order. A bucket is an interval in that order,
   * and resizing splits or merges adjacent intervals. In a merged interval, the part before the
   * cursor is skipped. So a full scan visits each key that was present throughout exactly once.
   */
  scan(cursor: number, visit: (ref: number) => void): number {
    const arena = this.#arena;
    const bucket = this.#bucketOf(reverseBits(cursor));
    const intervalStart = reverseBits(bucket) >>> 0;
    let ref = this.#head(bucket);
    while (ref !== 0) {
      const next = arena.next(ref);
      if (intervalStart === cursor || this.orderOf(ref) >= cursor) visit(ref);
      ref = next;
    }
    return this.#cursorAfter(bucket);
  }

  /**
   * Like `scan`, but for many buckets at a time, so that their loads overlap.
   *
   * @param records receives the records, unordered
   * @param bucketsMax at least 1; yields about as many records
   */
  gather(cursor: number, records: GatheredRecords, bucketsMax: number): number {
    records.count = 0;
    records.reserve(bucketsMax);
    let at = cursor;
    let bucket = this.#bucketOf(reverseBits(at));
    if (reverseBits(bucket) >>> 0 !== at) {
      // The cursor is inside a merged bucket: take only the records from the cursor on.
      return this.scan(at, (ref) => {
        records.reserve(1);
        records.refs[records.count++] = ref;
      });
    }
    const { refs } = records;
    for (let buckets = 0; buckets < bucketsMax; buckets++) {
      const head = this.#head(bucket);
      refs[records.count] = head;
      if (head !== 0) records.count++;
      at = this.#cursorAfter(bucket);
      if (at === 0) break;
      bucket = this.#bucketOf(reverseBits(at));
    }
    this.#arena.gather(records);
    return at;
  }

  #cursorAfter(bucket: number): number {
    const bits = this.#bitsOf(bucket);
    // Shift instead of `**`, whose libm call took longer than all the rest.
    return bits === 0 ? 0 : ((reverseBits(bucket) >>> 0) + (0x8000_0000 >>> (bits - 1))) >>> 0;
  }

  /** A scan has visited the record if this is below its cursor. */
  orderOf(ref: number): number {
    return orderOfHash(this.#hash.ofRecord(this.#arena, ref));
  }

  /** A record of a random bucket, or 0 where that bucket is empty. */
  sample(random: Random): number {
    const arena = this.#arena;
    const head = this.#head(this.#bucketOf(random.uint32()));
    let length = 0;
    for (let ref = head; ref !== 0; ref = arena.next(ref)) length++;
    if (length === 0) return 0;
    let ref = head;
    for (let skip = random.uint32() % length; skip > 0; skip--) ref = arena.next(ref);
    return ref;
  }

  /** How many low bits of a hash decide that it belongs to this bucket. */
  #bitsOf(bucket: number): number {
    const low = 32 - Math.clz32(this.#maskLow);
    const split = bucket > this.#maskLow || bucket + this.#maskLow + 1 < this.#count;
    return split ? low + 1 : low;
  }

  #bucketOf(hash: number): number {
    const high = hash & ((this.#maskLow << 1) | 1);
    return high < this.#count ? high : hash & this.#maskLow;
  }

  #head(bucket: number): number {
    return this.#chunks[bucket >>> CHUNK_SHIFT][bucket & CHUNK_MASK];
  }

  #setHead(bucket: number, ref: number): void {
    this.#chunks[bucket >>> CHUNK_SHIFT][bucket & CHUNK_MASK] = ref;
  }

  /** Adds buckets. Their buddies follow each other, so their records can be fetched together. */
  #grow(buckets: number): void {
    const buddy = this.#count - this.#maskLow - 1;
    const records = this.#split;
    records.count = 0;
    for (let i = 0; i < buckets; i++) {
      const head = this.#head(buddy + i);
      records.refs[records.count] = head;
      if (head !== 0) records.count++;
    }
    this.#arena.gather(records);
    for (let i = 0; i < buckets; i++) this.#addBucket();
  }

  /** Adds a bucket by splitting its buddy's chain. */
  #addBucket(): void {
    const bucket = this.#count;
    this.#ensureBucket(bucket);
    const bit = this.#maskLow + 1;
    const buddy = bucket - bit;
    let stay = 0;
    let move = 0;
    const arena = this.#arena;
    let ref = this.#head(buddy);
    while (ref !== 0) {
      const next = arena.next(ref);
      const hash = this.#hash.ofRecord(arena, ref);
      if ((hash & bit) === 0) {
        arena.setNext(ref, stay);
        stay = ref;
      } else {
        arena.setNext(ref, move);
        move = ref;
      }
      ref = next;
    }
    this.#setHead(buddy, stay);
    this.#setHead(bucket, move);
    this.#count++;
    if (this.#count === (this.#maskLow + 1) * 2) this.#maskLow = this.#count - 1;
  }

  /** Removes the last bucket and merges its chain into its buddy's. */
  #shrink(): void {
    if (this.#count === this.#maskLow + 1) this.#maskLow >>>= 1;
    const bucket = this.#count - 1;
    const buddy = bucket - (this.#maskLow + 1);
    const arena = this.#arena;
    const head = this.#head(bucket);
    if (head !== 0) {
      let last = head;
      for (let next = arena.next(last); next !== 0; next = arena.next(last)) last = next;
      arena.setNext(last, this.#head(buddy));
      this.#setHead(buddy, head);
      this.#setHead(bucket, 0);
    }
    this.#count--;
    if ((this.#count & CHUNK_MASK) === 0 && this.#chunks.length > 1) this.#removeChunk();
  }

  #ensureBucket(bucket: number): void {
    const first = this.#chunks[0];
    if (bucket < CHUNK_BUCKETS) {
      if (bucket < first.length) return;
      const length = first.length * 2;
      const larger = length === CHUNK_BUCKETS ? this.#addChunk() : new Uint32Array(length);
      larger.set(first);
      this.#chunks[0] = larger;
    } else if ((bucket & CHUNK_MASK) === 0) {
      this.#chunks.push(this.#addChunk());
    }
  }

  #addChunk(): Uint32Array {
    const number = this.#memory.take();
    this.#numbers.push(number);
    return this.#memory.words(number).fill(0);
  }

  #removeChunk(): void {
    this.#chunks.pop();
    const number = this.#numbers.pop();
    invariant(number !== undefined, 'a full-size chunk has no number');
    this.#memory.give(number);
  }
}

/** The position of a hash in `KeyIndex.scan` order, comparable with a cursor. */
export function orderOfHash(hash: number): number {
  return reverseBits(hash) >>> 0;
}

function reverseBits(value: number): number {
  let bits = value;
  bits = ((bits >>> 1) & 0x5555_5555) | ((bits & 0x5555_5555) << 1);
  bits = ((bits >>> 2) & 0x3333_3333) | ((bits & 0x3333_3333) << 2);
  bits = ((bits >>> 4) & 0x0f0f_0f0f) | ((bits & 0x0f0f_0f0f) << 4);
  bits = ((bits >>> 8) & 0x00ff_00ff) | ((bits & 0x00ff_00ff) << 8);
  return (bits >>> 16) | (bits << 16);
}
