/**
 * The keys that come next, as far as they are known: they are looked up all at once, so that the CPU
 * waits for their records together and not one after another.
 *
 * A key is known by where it lies, not by what it is: whoever lets bytes be overwritten forgets
 * what was foreseen in them first. It is asked in about the order in which it was told. What was
 * found counts until any record is freed: a record that moves, or changes its size, is freed, too.
 */
import type { Arena } from './arena.ts';
import type { Domain } from './domain.ts';
import type { KeyHash } from './hash.ts';
import { keyTag, type SoughtKeys } from './key-search.ts';
import { KEY_LENGTH_MAX } from './record-sizes.ts';

/** Each step of a look-up waits once for all: the more the better, while a core's cache holds them. */
export const FORESEEN_MAX = 64;
const ABSENT = -1;

export class ForeseenKeys {
  readonly #arena: Arena;
  readonly #hash: KeyHash;
  #bytes: Uint8Array | undefined;
  #count = 0;
  readonly #lengths = new Int32Array(FORESEEN_MAX);
  readonly #hashes = new Int32Array(FORESEEN_MAX);
  readonly #domains: Domain[] = [];
  readonly #keys: SoughtKeys = {
    starts: new Int32Array(FORESEEN_MAX),
    tags: new Int32Array(FORESEEN_MAX),
    records: new Int32Array(FORESEEN_MAX),
    left: new Int32Array(FORESEEN_MAX),
    candidates: new Int32Array(FORESEEN_MAX),
  };
  /** As `Arena.freed` was when they were looked up; -1: they were not. */
  #freedBefore = -1;
  #areAbsent = false;
  /** The key that was asked for last, and whether it was among them. */
  #at = 0;
  #isForeseen = false;

  constructor(arena: Arena, hash: KeyHash) {
    this.#arena = arena;
    this.#hash = hash;
  }

  /** Forgets all, and takes keys in these bytes. */
  begin(bytes: Uint8Array): void {
    this.forget();
    this.#bytes = bytes;
  }

  /** Adds one to those in the bytes that it began with; at most `FORESEEN_MAX`. The first's place is 0. */
  add(domain: Domain, start: number, length: number): void {
    if (this.#bytes === undefined || length > KEY_LENGTH_MAX) return;
    const at = this.#count;
    this.#hashes[at] = this.#hash.of(this.#bytes, start, length);
    this.#domains[at] = domain;
    this.#lengths[at] = length;
    this.#keys.starts[at] = start;
    this.#keys.tags[at] = keyTag(length, domain.number);
    this.#count++;
  }

  /** The bytes that it knows keys in may change from now on. */
  forget(): void {
    this.#count = 0;
    this.#at = 0;
    this.#isForeseen = false;
    this.#freedBefore = -1;
    this.#areAbsent = false;
    this.#bytes = undefined;
  }

  /** Looks them up, all at a time. */
  lookUp(): void {
    if (this.#bytes === undefined) return;
    this.#fetchHeads();
    this.#arena.seek(this.#bytes, this.#keys, this.#count);
    this.#freedBefore = this.#arena.freed;
  }

  /** For keys that are known to be absent, and are each stored once: only their buckets are fetched. */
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

  /** The hash of a key, foreseen or not. */
  hashOf(bytes: Uint8Array, start: number, length: number): number {
    if (bytes === this.#bytes) {
      const last = Math.min(this.#at + 1, this.#count - 1);
      for (let at = this.#at; at <= last; at++) {
        if (this.#keys.starts[at] !== start || this.#lengths[at] !== length) continue;
        this.#at = at;
        this.#isForeseen = true;
        return this.#hashes[at];
      }
    }
    this.#isForeseen = false;
    return this.#hash.of(bytes, start, length);
  }

  /** The record of the key that was added at this place; 0 where that is to be looked up. */
  recordAt(place: number): number {
    return this.#freedBefore === this.#arena.freed ? this.#keys.records[place] : 0;
  }

  /** The record of the key whose hash was asked for last; 0: to be looked up; negative: absent. */
  recordIn(domain: Domain): number {
    if (!this.#isForeseen || this.#domains[this.#at] !== domain) return 0;
    if (this.#freedBefore === this.#arena.freed) return this.#keys.records[this.#at];
    return this.#areAbsent ? ABSENT : 0;
  }
}
