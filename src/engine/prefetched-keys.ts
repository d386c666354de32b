/**
 * Looks up the keys of upcoming requests in a batch, so that their CPU cache misses overlap.
 *
 * Keys are identified by buffer position, not content, so call `forget` before overwriting the
 * buffer. They must be requested in about the order in which they were added. Results are valid
 * until any record is freed, which includes moving or resizing one.
 */
import type { Arena } from './arena.ts';
import type { Domain } from './domain.ts';
import type { KeyHash } from './hash.ts';
import { keyTag, type KeyBatch } from './key-search.ts';
import { KEY_LENGTH_MAX } from './record-sizes.ts';

/** Larger batches overlap more cache misses, as long as they fit in a core's cache. */
export const PREFETCHED_MAX = 64;
/** The request that fills a batch may have further keys. */
const CAPACITY = 2 * PREFETCHED_MAX;
const ONE_KEY_MIN = 16;
const ABSENT = -1;

export class PrefetchedKeys {
  readonly #arena: Arena;
  readonly #hash: KeyHash;
  #bytes: Uint8Array | undefined;
  #count = 0;
  readonly #lengths = new Int32Array(CAPACITY);
  readonly #hashes = new Int32Array(CAPACITY);
  readonly #domains: Domain[] = [];
  readonly #keys: KeyBatch = {
    starts: new Int32Array(CAPACITY),
    tags: new Int32Array(CAPACITY),
    records: new Int32Array(CAPACITY),
    left: new Int32Array(CAPACITY),
    candidates: new Int32Array(CAPACITY),
  };
  /** `Arena.freed` at the time of the lookup; -1 before it. */
  #freedBefore = -1;
  #areAbsent = false;
  /** The position of the last match, and whether the last requested key was in the batch. */
  #at = 0;
  #isPrefetched = false;

  constructor(arena: Arena, hash: KeyHash) {
    this.#arena = arena;
    this.#hash = hash;
  }

  /** Starts a new batch of keys located in `bytes`. */
  begin(bytes: Uint8Array): void {
    this.forget();
    this.#bytes = bytes;
  }

  get isFull(): boolean {
    return this.#count >= PREFETCHED_MAX;
  }

  /** Whether the batch has several keys, and all seem to be the same one. */
  get isOfOneKey(): boolean {
    const hashes = this.#hashes;
    for (let at = 1; at < this.#count; at++) if (hashes[at] !== hashes[0]) return false;
    return this.#count >= ONE_KEY_MIN;
  }

  /** Whether the keys at these offsets are next in the batch, and their records are known. */
  areNext(bytes: Uint8Array, first: number, second: number): boolean {
    if (bytes !== this.#bytes || this.#freedBefore !== this.#arena.freed) return false;
    const { starts } = this.#keys;
    const at = starts[this.#at] === first ? this.#at : this.#at + 1;
    return at + 1 < this.#count && starts[at] === first && starts[at + 1] === second;
  }

  /** Adds a key of the current buffer. Positions start at 0. */
  add(domain: Domain, start: number, length: number): void {
    if (this.#bytes === undefined || length > KEY_LENGTH_MAX || this.#count === CAPACITY) return;
    const at = this.#count;
    this.#hashes[at] = this.#hash.of(this.#bytes, start, length);
    this.#domains[at] = domain;
    this.#lengths[at] = length;
    this.#keys.starts[at] = start;
    this.#keys.tags[at] = keyTag(length, domain.number);
    this.#count++;
  }

  /** Discards the batch, so that its buffer may be overwritten. */
  forget(): void {
    this.#count = 0;
    this.#at = 0;
    this.#isPrefetched = false;
    this.#freedBefore = -1;
    this.#areAbsent = false;
    this.#bytes = undefined;
  }

  lookUp(): void {
    if (this.#bytes === undefined) return;
    this.#fetchHeads();
    this.#arena.seek(this.#bytes, this.#keys, this.#count);
    this.#freedBefore = this.#arena.freed;
  }

  /** For keys known to be absent and stored once each: prefetches only their buckets. */
  assumeAbsent(): void {
    this.#fetchHeads();
    this.#areAbsent = true;
  }

  #fetchHeads(): void {
    const count = this.#count;
    const domains = this.#domains;
    let end = 0;
    for (let start = 0; start < count; start = end) {
      const { index } = domains[start];
      while (end < count && domains[end].index === index) end++;
      index.headsOf(this.#hashes, start, end, this.#keys.records);
    }
  }

  /** The hash of a key, taken from the batch if possible. */
  hashOf(bytes: Uint8Array, start: number, length: number): number {
    if (bytes === this.#bytes) {
      const last = Math.min(this.#at + 1, this.#count - 1);
      for (let at = this.#at; at <= last; at++) {
        if (this.#keys.starts[at] !== start || this.#lengths[at] !== length) continue;
        this.#at = at;
        this.#isPrefetched = true;
        return this.#hashes[at];
      }
    }
    this.#isPrefetched = false;
    return this.#hash.of(bytes, start, length);
  }

  /** The record of the key at this position; 0 if a normal lookup is needed. */
  recordAt(place: number): number {
    return this.#freedBefore === this.#arena.freed ? this.#keys.records[place] : 0;
  }

  /** The record of the key last passed to `hashOf`; 0 if unknown, negative if absent. */
  recordIn(domain: Domain): number {
    if (!this.#isPrefetched || this.#domains[this.#at] !== domain) return 0;
    if (this.#freedBefore === this.#arena.freed) return this.#keys.records[this.#at];
    return this.#areAbsent ? ABSENT : 0;
  }
}
