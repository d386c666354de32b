/**
 * A page of tracked keys, packed into one chunk of the engine's memory.
 *
 *     word 0   the key's hash
 *     word 1   the next entry of the same chain (16 bits) | size of the set of readers (16)
 *     word 2   the key's length (16 bits) | its scope (16); 0: the entry is deleted
 *     then     the readers, see `reader-set.ts`, and the key's bytes
 *
 * The heads of the hash chains come first. `compact` reclaims the space of deleted entries.
 */
import { CHUNK_WORDS } from '../../engine/index.ts';
import { haveSameBytes, withView } from '../../base/runtime/index.ts';
import { addTo, readersIn, removeFrom, wordsOf, type Addition } from './reader-set.ts';

const CHAINS = 128;
/** Chains use the top bits of a hash, since pages use the low ones. */
const CHAIN_SHIFT = 32 - Math.log2(CHAINS);
const HEADER_WORDS = 3;
const HALF = 0xffff;
export const PAGE_WORDS = CHUNK_WORDS - CHAINS;

/** A scratch copy of a page that is being rewritten. */
const moved = new Uint32Array(CHUNK_WORDS);

export class TrackingPage {
  /** The engine's id of its chunk. */
  readonly chunk: number;
  /** How many low bits of the hash all its keys share. */
  depth: number;
  wordsLive = 0;
  readonly #words: Uint32Array;
  readonly #octets: Uint8Array;
  #end = CHAINS;

  constructor(chunk: number, words: Uint32Array, depth: number) {
    this.chunk = chunk;
    this.depth = depth;
    this.#words = words;
    this.#octets = withView(new Uint8Array(words.buffer, words.byteOffset, words.byteLength));
    this.#words.fill(0, 0, CHAINS);
  }

  static wordsFor(keyLength: number, size: number): number {
    return HEADER_WORDS + wordsOf(size) + ((keyLength + 3) >>> 2);
  }

  /** The entry of this key, or 0. */
  find(hash: number, scope: number, bytes: Uint8Array, start: number, length: number): number {
    const words = this.#words;
    let at = words[hash >>> CHAIN_SHIFT];
    while (at !== 0) {
      const isIt =
        words[at] === hash >>> 0 &&
        words[at + 2] === ((scope << 16) | length) >>> 0 &&
        haveSameBytes(this.#octets, this.#keyStart(at), bytes, start, length);
      if (isIt) return at;
      at = words[at + 1] & HALF;
    }
    return 0;
  }

  hasMemoryFor(words: number): boolean {
    return this.#end + words <= CHUNK_WORDS;
  }

  /** Adds a new key without readers. It must fit. */
  append(hash: number, scope: number, key: Uint8Array, size: number): number {
    const words = this.#words;
    const at = this.#end;
    const end = at + TrackingPage.wordsFor(key.length, size);
    words.fill(0, at, end);
    words[at] = hash;
    words[at + 1] = size << 16;
    words[at + 2] = (scope << 16) | key.length;
    this.#octets.set(key, this.#keyStart(at));
    this.#link(at, end);
    return at;
  }

  remove(at: number): void {
    const words = this.#words;
    const next = words[at + 1] & HALF;
    const chain = words[at] >>> CHAIN_SHIFT;
    let before = words[chain];
    if (before === at) {
      words[chain] = next;
    } else {
      while ((words[before + 1] & HALF) !== at) before = words[before + 1] & HALF;
      words[before + 1] = (words[before + 1] & ~HALF) | next;
    }
    this.wordsLive -= wordsAt(words, at);
    words[at + 2] &= HALF;
  }

  addReader(at: number, reader: number): Addition {
    return addTo(this.#words, at + HEADER_WORDS, this.#words[at + 1] >>> 16, reader);
  }

  removeReader(at: number, reader: number): void {
    removeFrom(this.#words, at + HEADER_WORDS, this.#words[at + 1] >>> 16, reader);
  }

  readersOf(at: number, enough = Infinity): number[] {
    return readersIn(this.#words, at + HEADER_WORDS, this.#words[at + 1] >>> 16, enough);
  }

  scopeOf(at: number): number {
    return this.#words[at + 2] >>> 16;
  }

  keyOf(at: number): Uint8Array {
    const start = this.#keyStart(at);
    return this.#octets.slice(start, start + (this.#words[at + 2] & HALF));
  }

  /** The next entry in insertion order, or 0 at the end. Pass 0 for the first. */
  after(at: number): number {
    const words = this.#words;
    let next = at === 0 ? CHAINS : at + wordsAt(words, at);
    while (next < this.#end && words[next + 2] >>> 16 === 0) next += wordsAt(words, next);
    return next < this.#end ? next : 0;
  }

  /** Reclaims the space of deleted entries. */
  compact(): void {
    this.#share(this);
  }

  /** Moves the keys whose hash has bit `depth - 1` set to the other page, which must be empty. */
  split(other: TrackingPage): void {
    this.#share(other);
  }

  /** Takes all keys of another page. They must fit. */
  join(other: TrackingPage): void {
    this.compact();
    for (let at = other.after(0); at !== 0; at = other.after(at)) this.#take(other.#words, at);
  }

  #share(other: TrackingPage): void {
    const bit = 1 << (this.depth - 1);
    const end = this.#end;
    moved.set(this.#words);
    this.#words.fill(0, 0, CHAINS);
    this.#end = CHAINS;
    this.wordsLive = 0;
    for (let at = CHAINS; at < end; at += wordsAt(moved, at)) {
      if (moved[at + 2] >>> 16 === 0) continue;
      if ((moved[at] & bit) === 0) this.#take(moved, at);
      else other.#take(moved, at);
    }
  }

  #take(from: Uint32Array, at: number): void {
    const to = this.#end;
    const count = wordsAt(from, at);
    for (let i = 0; i < count; i++) this.#words[to + i] = from[at + i];
    this.#link(to, to + count);
  }

  #link(at: number, end: number): void {
    const words = this.#words;
    const chain = words[at] >>> CHAIN_SHIFT;
    words[at + 1] = (words[at + 1] & ~HALF) | words[chain];
    words[chain] = at;
    this.#end = end;
    this.wordsLive += end - at;
  }

  #keyStart(at: number): number {
    return (at + HEADER_WORDS + wordsOf(this.#words[at + 1] >>> 16)) << 2;
  }
}

function wordsAt(words: Uint32Array, at: number): number {
  return TrackingPage.wordsFor(words[at + 2] & HALF, words[at + 1] >>> 16);
}
