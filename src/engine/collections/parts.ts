/**
 * What the elements of collections lie in: records of the arena without a key, named by number.
 *
 * Whatever leads to a part names it by its number, and one table leads from there to the record. So
 * the cleaner moves a part by changing one entry, and nothing else needs repair.
 *
 * A part's record uses the three links for its own purposes: the older link has the part's number, the newer
 * link the number of bytes in use, and the bucket link the number of unused bytes before them (the gap). With
 * room on both sides, a part changes at either end without moving its contents. Sizes are few, so that a part
 * that grows leaves a hole which the next one fills.
 */
import { copyBytes, invariant, moveBytes, viewOf, withView } from '../../runtime/index.ts';
import { Arena, STREAM_WRITES } from '../arena.ts';
import { HEADER_BYTES } from '../key-search.ts';
import { CHUNK_BYTES, CHUNK_WORDS } from '../policy/index.ts';
import { PARTS_DOMAIN } from '../record-sizes.ts';
import type { TableMemory } from '../table-memory.ts';

const CHUNK_SHIFT = Math.log2(CHUNK_WORDS);
const CHUNK_MASK = CHUNK_WORDS - 1;
/** In the table: the number is free, and what follows is the next that is. */
const FREE = 0x8000_0000;
const NO_BYTES = withView(new Uint8Array(0));

/** Where the newer link is in a record. */
const USED_AT = 8;
const CACHE_LINE_BYTES = 64;

/** Sizes up to here are multiples of the first, above of a sixteenth, and never of more than the last. */
const SIZE_STEP_MIN = 16;
const SIZE_STEP_MAX = 1024;
/** A part that shrinks is reallocated once a quarter of its room is unused, and more than this. */
const UNUSED_BYTES_KEPT = 64;

/** Who has to know of parts before they change, or sees them as they were. */
export interface PartWatcher {
  /** What is to be seen in the place of what the part has now; undefined: just that. */
  seen(part: number): Uint8Array | undefined;
}

export class Parts {
  /** Told of each part that is looked at, changed or freed. See `snapshots.ts`. */
  watcher: PartWatcher | undefined;
  /** After `look`: where the part's bytes are, until any part is made or changes its length. */
  octets: Uint8Array = NO_BYTES;
  view = viewOf(NO_BYTES);
  start = 0;
  end = 0;
  /** What was made less what was freed since the collection being edited was opened, in bytes. */
  balance = 0;
  /** Sees to it that a record of this size can be made, and evicts nothing. */
  readonly provide: (bytes: number) => void;
  readonly #arena: Arena;
  readonly #tables: TableMemory;
  readonly #chunks: Uint32Array[] = [];
  readonly #numbers: number[] = [];
  /** The number that was freed last; 0: none. 0 names no part. */
  #free = 0;
  #count = 1;

  constructor(arena: Arena, tables: TableMemory, provide: (bytes: number) => void) {
    this.#arena = arena;
    this.#tables = tables;
    this.provide = provide;
  }

  /**
   * Makes a part that uses `length` bytes; they are anything at first.
   *
   * @param spare bytes to have room for beyond
   */
  make(length: number, spare = 0): number {
    const part = this.#takeNumber();
    this.#put(part, this.#append(part, length, spare));
    return part;
  }

  free(part: number): void {
    this.balance -= this.#arena.placeBytes(this.#refOf(part));
    this.drop(part);
  }

  /** Frees a part of a collection that is gone. */
  drop(part: number): void {
    if (this.watcher !== undefined) this.watcher.seen(part);
    this.#arena.free(this.#refOf(part));
    this.#put(part, FREE | this.#free);
    this.#free = part;
  }

  /** Sets `octets`, `view`, `start` and `end` to the bytes that the part uses. */
  look(part: number): void {
    if (this.watcher === undefined || !this.#lookEarlier(part)) this.#lookAt(this.#refOf(part));
  }

  /**
   * Fetches the start of a part from memory at once. A search would wait for one cache line after another,
   * because each element says where the next begins.
   */
  prefetch(part: number, bytes: number): void {
    // In a snapshot the part may have been freed.
    if (this.watcher !== undefined) return;
    const arena = this.#arena;
    const ref = this.#refOf(part);
    const octets = arena.octets(ref);
    const record = (arena.keyStart(ref) - HEADER_BYTES) | 0;
    const end = Math.min(record + bytes, octets.length) | 0;
    let sum = 0;
    for (let at = record; at < end; at = (at + CACHE_LINE_BYTES) | 0) sum ^= octets[at];
    arena.warmth = sum;
  }

  #lookAt(ref: number): void {
    const arena = this.#arena;
    const octets = arena.octets(ref);
    const view = viewOf(octets);
    const record = (arena.keyStart(ref) - HEADER_BYTES) | 0;
    const start = (record + HEADER_BYTES + view.getInt32(record, true)) | 0;
    this.octets = octets;
    this.view = view;
    this.start = start;
    this.end = (start + view.getInt32(record + USED_AT, true)) | 0;
  }

  /** Looks at what the watcher shows in the part's place; false if it shows the part itself. */
  #lookEarlier(part: number): boolean {
    const earlier = this.watcher?.seen(part);
    if (earlier === undefined) return false;
    this.octets = earlier;
    this.view = viewOf(earlier);
    this.start = 0;
    this.end = earlier.length;
    return true;
  }

  /** How many bytes the part uses. */
  used(part: number): number {
    const { watcher } = this;
    const earlier = watcher === undefined ? undefined : watcher.seen(part);
    return earlier !== undefined ? earlier.length : this.#arena.newer(this.#refOf(part));
  }

  /** What is in the part now. */
  copyOf(part: number): Uint8Array {
    const arena = this.#arena;
    const ref = this.#refOf(part);
    const start = arena.keyStart(ref) + arena.next(ref);
    return withView(arena.octets(ref).slice(start, start + arena.newer(ref)));
  }

  /**
   * Puts `added` bytes in the place of `removed` ones, `at` so many from the part's start, and looks at
   * it. What the new ones are is the caller's to write.
   *
   * @param spare bytes that are expected to be added later: it gets, or keeps, room for them
   */
  splice(part: number, at: number, removed: number, added: number, spare = 0): void {
    if (this.watcher !== undefined) this.watcher.seen(part);
    const arena = this.#arena;
    const ref = this.#refOf(part);
    const used = arena.newer(ref) | 0;
    const room = arena.valueLength(ref);
    const growth = added - removed;
    const length = used + growth;
    const unused = room - length - spare;
    if (length > room || (growth < 0 && unused > UNUSED_BYTES_KEPT && unused > room >>> 2)) {
      this.#renew(part, at, removed, added, spare);
      return;
    }
    const gap = arena.next(ref) | 0;
    const behind = used - at - removed;
    // The shorter side moves if it has room. Otherwise all room goes to the end that grows.
    let newGap = gap;
    if (at < behind && growth <= gap) newGap = gap - growth;
    else if (at === 0 && behind > 0) newGap = room - length;
    else if (gap + length > room) newGap = 0;
    const octets = arena.octets(ref);
    const from = arena.keyStart(ref) + gap;
    const shift = newGap - gap;
    if (shift < 0 && at > 0) moveBytes(octets, from, from + shift, at);
    if (shift + growth !== 0 && behind > 0) {
      moveBytes(octets, from + at + removed, from + shift + at + added, behind);
    }
    if (shift > 0 && at > 0) moveBytes(octets, from, from + shift, at);
    arena.setNext(ref, newGap);
    arena.setNewer(ref, length);
    this.#lookAt(ref);
  }

  /** Takes from a part the room that it does not need: it is not going to grow. */
  trim(part: number): void {
    const arena = this.#arena;
    const ref = this.#refOf(part);
    if (roomFor(arena.newer(ref)) < arena.valueLength(ref)) this.#renew(part, 0, 0, 0, 0);
  }

  /** Does what `splice` says in a new record. */
  #renew(part: number, at: number, removed: number, added: number, spare: number): void {
    const arena = this.#arena;
    const used = arena.newer(this.#refOf(part));
    const rest = used - at - removed;
    const length = at + added + rest;
    const ref = this.#append(part, length, spare);
    if (at === 0 && added > removed && rest > 0)
      arena.setNext(ref, arena.valueLength(ref) - length);
    // To make room may have moved it.
    const from = this.#refOf(part);
    const fromStart = arena.keyStart(from) + arena.next(from);
    const start = arena.keyStart(ref) + arena.next(ref);
    copyBytes(arena.octets(from), fromStart, arena.octets(ref), start, at);
    copyBytes(
      arena.octets(from),
      fromStart + at + removed,
      arena.octets(ref),
      start + at + added,
      rest,
    );
    this.balance -= arena.placeBytes(from);
    arena.free(from);
    this.#put(part, ref);
    this.#lookAt(ref);
  }

  /** Moves bytes from one part into another, where they are put in before what is there. */
  move(from: number, fromAt: number, to: number, toAt: number, length: number): void {
    if (this.used(to) < toAt + length) this.splice(to, toAt, 0, length);
    this.look(from);
    const { octets, start } = this;
    this.look(to);
    copyBytes(octets, start + fromAt, this.octets, this.start + toAt, length);
    this.splice(from, fromAt, length, 0);
  }

  /** The cleaner has moved a part's record. */
  moved(from: number, to: number): void {
    const part = this.#arena.older(to);
    invariant(this.#refOf(part) === from, 'a part is where its number leads to');
    this.#put(part, to);
  }

  /** All records are gone at once. */
  clear(): void {
    for (const number of this.#numbers) this.#tables.give(number);
    this.#tables.bytesOfOthers -= this.#numbers.length * CHUNK_BYTES;
    this.#numbers.length = 0;
    this.#chunks.length = 0;
    this.#free = 0;
    this.#count = 1;
  }

  #append(part: number, length: number, spare: number): number {
    const arena = this.#arena;
    const room = roomFor(length + spare);
    const bytes = Arena.bytesFor(0, room);
    this.provide(bytes);
    const ref = arena.append(NO_BYTES, 0, 0, room, PARTS_DOMAIN, STREAM_WRITES);
    arena.setOlder(ref, part);
    arena.setNewer(ref, length);
    this.balance += bytes;
    return ref;
  }

  #refOf(part: number): number {
    return this.#chunks[part >>> CHUNK_SHIFT][part & CHUNK_MASK] | 0;
  }

  #put(part: number, entry: number): void {
    this.#chunks[part >>> CHUNK_SHIFT][part & CHUNK_MASK] = entry;
  }

  #takeNumber(): number {
    const free = this.#free;
    if (free !== 0) {
      this.#free = this.#refOf(free) & ~FREE;
      return free;
    }
    const part = this.#count++;
    if (part >>> CHUNK_SHIFT === this.#chunks.length) {
      const number = this.#tables.take();
      this.#tables.bytesOfOthers += CHUNK_BYTES;
      this.#numbers.push(number);
      this.#chunks.push(this.#tables.words(number));
    }
    return part;
  }
}

/** The room for so many bytes: what a record of one of the few sizes holds. */
function roomFor(length: number): number {
  const bytes = length + HEADER_BYTES;
  const sixteenth = 1 << (27 - Math.clz32(bytes));
  const step = Math.min(SIZE_STEP_MAX, Math.max(SIZE_STEP_MIN, sixteenth));
  return ((bytes + step - 1) & -step) - HEADER_BYTES;
}
