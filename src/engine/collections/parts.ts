/**
 * What the elements of collections lie in: records of the arena without a key, named by number.
 *
 * Whatever leads to a part names it by its number, and one table leads from there to the record. So
 * the cleaner moves a part by changing one entry, and nothing else needs repair.
 *
 * A part's record has its number in the place of the older link, and in that of the newer one how many
 * of its bytes are used: the rest is for what is added. Sizes are few, so that a part that grows leaves
 * a hole which the next one fills.
 */
import { copyBytes, invariant, withView } from '../../runtime/index.ts';
import { Arena, STREAM_WRITES } from '../arena.ts';
import { HEADER_BYTES } from '../key-search.ts';
import { CHUNK_BYTES, CHUNK_WORDS } from '../policy/index.ts';
import { PARTS_DOMAIN } from '../record-sizes.ts';
import type { TableMemory } from '../table-memory.ts';

const CHUNK_SHIFT = Math.log2(CHUNK_WORDS);
const CHUNK_MASK = CHUNK_WORDS - 1;
/** In the table: the number is free, and what follows is the next that is. */
const FREE = 0x8000_0000;
const NO_BYTES = new Uint8Array(0);

/** Sizes up to here are multiples of the first, above of a sixteenth, and never of more than the last. */
const SIZE_STEP_MIN = 16;
const SIZE_STEP_MAX = 1024;
/** A part that uses less is made smaller. */
const ROOM_USED_SHARE = 0.75;

/** Who has to know of parts before they change, or sees them as they were. */
export interface PartWatcher {
  /** What is to be seen in the place of what the part has now; undefined: just that. */
  seen(part: number): Uint8Array | undefined;
}

export class Parts {
  /** Told of each part that is looked at, changed or freed. See `snapshots.ts`. */
  watcher: PartWatcher | undefined;
  /** After `look`: where the part's bytes are, until any part is made or grows. */
  octets: Uint8Array = NO_BYTES;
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

  /** Makes a part that uses `length` bytes; they are anything at first. */
  make(length: number): number {
    const part = this.#takeNumber();
    this.#put(part, this.#append(part, length));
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

  /** Sets `octets`, `start` and `end` to the bytes that the part uses. */
  look(part: number): void {
    const { watcher } = this;
    const earlier = watcher === undefined ? undefined : watcher.seen(part);
    if (earlier !== undefined) {
      this.octets = earlier;
      this.start = 0;
      this.end = earlier.length;
      return;
    }
    const arena = this.#arena;
    const ref = this.#refOf(part);
    this.octets = arena.octets(ref);
    this.start = arena.keyStart(ref);
    this.end = this.start + arena.newer(ref);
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
    const start = arena.keyStart(ref);
    return withView(arena.octets(ref).slice(start, start + arena.newer(ref)));
  }

  /**
   * Puts `added` bytes in the place of `removed` ones, `at` so many from the part's start, and looks at
   * it. What the new ones are is the caller's to write.
   *
   * @param spare bytes to have room for beyond, where it takes another record: more are to come
   */
  splice(part: number, at: number, removed: number, added: number, spare = 0): void {
    if (this.watcher !== undefined) this.watcher.seen(part);
    const arena = this.#arena;
    const old = this.#refOf(part);
    const used = arena.newer(old);
    const length = used - removed + added;
    const room = arena.valueLength(old);
    // One that shrinks keeps its size for a while: it may grow again.
    if (length <= room && (length > room * ROOM_USED_SHARE || room <= SIZE_STEP_MIN)) {
      if (removed !== added && at + removed < used) {
        const start = arena.keyStart(old);
        const from = start + at + removed;
        arena.octets(old).copyWithin(start + at + added, from, start + used);
      }
      arena.setNewer(old, length);
      this.look(part);
      return;
    }
    this.#renew(part, at, removed, added, spare);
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
    const ref = this.#append(part, used - removed + added, spare);
    // To make room may have moved it.
    const from = this.#refOf(part);
    const fromStart = arena.keyStart(from);
    const start = arena.keyStart(ref);
    copyBytes(arena.octets(from), fromStart, arena.octets(ref), start, at);
    const rest = used - at - removed;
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
    this.look(part);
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

  #append(part: number, length: number, spare = 0): number {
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
  const sixteenth = 2 ** (27 - Math.clz32(bytes));
  const step = Math.min(SIZE_STEP_MAX, Math.max(SIZE_STEP_MIN, sixteenth));
  return Math.ceil(bytes / step) * step - HEADER_BYTES;
}
