/**
 * Parts hold the elements of collections. They are keyless arena records, addressed by number.
 *
 * All references use the number, and one table maps it to the record. So the cleaner moves a part
 * by updating a single entry.
 *
 * A part reuses the record's three links: `older` is the part's number, `newer` the bytes in use,
 * and `next` the unused bytes before them (the gap). With spare capacity on both sides, a part can
 * change at either end without moving its contents. Sizes are rounded to a few classes, so the hole
 * left by a growing part is soon reused.
 */
import { copyBytes, invariant, moveBytes, viewOf, withView } from '../../base/runtime/index.ts';
import { Arena, STREAM_WRITES } from '../arena.ts';
import { HEADER_BYTES } from '../key-search.ts';
import { CHUNK_BYTES, CHUNK_WORDS } from '../policy/index.ts';
import { PARTS_DOMAIN } from '../record-sizes.ts';
import type { TableMemory } from '../table-memory.ts';

const CHUNK_SHIFT = Math.log2(CHUNK_WORDS);
const CHUNK_MASK = CHUNK_WORDS - 1;
/** Marks a free table entry. The other bits are the next free number. */
const FREE = 0x8000_0000;
const NO_BYTES = withView(new Uint8Array(0));

/** Offset of the `newer` link in a record. */
const USED_AT = 8;
const CACHE_LINE_BYTES = 64;

/** Sizes are rounded up in steps of 1/16 of their power of two, clamped to this range. */
const SIZE_STEP_MIN = 16;
const SIZE_STEP_MAX = 1024;
/** A shrinking part is reallocated once over a quarter, and more than this, is unused. */
const UNUSED_BYTES_KEPT = 64;

/** Copying more than this takes long. The cursors give such an element a part of its own. */
const HUGE_BYTES = 256 * 1024;
/** The gap that a huge part begins with, so that its head can grow by a field's expiry time. */
const HUGE_GAP_BYTES = 16;

/** A copy of a part's contents, in an array that may hold others. */
export interface SavedPart {
  readonly octets: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** Intercepts access to parts, for copy-on-write and for reading a snapshot. */
export interface PartWatcher {
  /** The contents to show in place of the part's current ones; undefined for no substitution. */
  seen(part: number): SavedPart | undefined;
  /** Called before the part is changed or freed. */
  changes?(part: number): void;
}

export class Parts {
  /** Called for each part that is read, changed or freed. See `snapshots.ts`. */
  watcher: PartWatcher | undefined;
  /** The selected part's bytes; valid until any part is allocated or resized. */
  octets: Uint8Array = NO_BYTES;
  view = viewOf(NO_BYTES);
  start = 0;
  end = 0;
  /** Bytes allocated minus bytes freed during the current edit. */
  balance = 0;
  /** Ensures space for a record of this size, without evicting. */
  readonly provide: (bytes: number) => void;
  readonly #onHugeEdit: (() => void) | undefined;
  readonly #arena: Arena;
  readonly #tables: TableMemory;
  readonly #chunks: Uint32Array[] = [];
  readonly #numbers: number[] = [];
  /** Head of the free list of numbers, or 0. No part has the number 0. */
  #free = 0;
  #count = 1;

  constructor(
    arena: Arena,
    tables: TableMemory,
    provide: (bytes: number) => void,
    onHugeEdit?: () => void,
  ) {
    this.#onHugeEdit = onHugeEdit;
    this.#arena = arena;
    this.#tables = tables;
    this.provide = provide;
  }

  /** Call before up to this many bytes of elements are copied or moved. */
  willCopy(bytes: number): void {
    if (bytes > HUGE_BYTES) this.#onHugeEdit?.();
  }

  /** Call before writing to a leaf without a `splice`. */
  willChange(part: number): void {
    if (this.watcher !== undefined) this.watcher.changes?.(part);
  }

  /**
   * Allocates a part of `length` uninitialized bytes.
   *
   * @param spare additional capacity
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

  /** Frees a part of a deleted collection, without changing `balance`. */
  drop(part: number): void {
    this.willChange(part);
    this.#arena.free(this.#refOf(part));
    this.#put(part, FREE | this.#free);
    this.#free = part;
  }

  /** Selects a part: sets `octets`, `view`, `start` and `end` to its used bytes. */
  select(part: number): void {
    if (this.watcher === undefined || !this.#selectSaved(part))
      this.#selectRecord(this.#refOf(part));
  }

  /**
   * Prefetches the start of a part. A search would miss on one cache line after another, because
   * each element determines where the next begins.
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
    arena.prefetchSink = sum;
  }

  #selectRecord(ref: number): void {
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

  /** Selects the watcher's version of the part; false if it has none. */
  #selectSaved(part: number): boolean {
    const earlier = this.watcher?.seen(part);
    if (earlier === undefined) return false;
    this.octets = earlier.octets;
    this.view = viewOf(earlier.octets);
    this.start = earlier.start;
    this.end = earlier.end;
    return true;
  }

  /** How many bytes the part uses. */
  used(part: number): number {
    const { watcher } = this;
    const earlier = watcher === undefined ? undefined : watcher.seen(part);
    return earlier !== undefined
      ? earlier.end - earlier.start
      : this.#arena.newer(this.#refOf(part));
  }

  /** A view of the part's current contents, ignoring the watcher. Valid until any part changes. */
  contentsOf(part: number): Uint8Array {
    const arena = this.#arena;
    const ref = this.#refOf(part);
    const start = arena.keyStart(ref) + arena.next(ref);
    return arena.octets(ref).subarray(start, start + arena.newer(ref));
  }

  /**
   * Replaces `removed` bytes at offset `at` with `added` bytes, which the caller writes, and
   * selects the part.
   *
   * @param spare capacity to allocate or keep for later additions
   */
  splice(part: number, at: number, removed: number, added: number, spare = 0): void {
    this.willChange(part);
    const arena = this.#arena;
    const ref = this.#refOf(part);
    const used = arena.newer(ref) | 0;
    const capacity = arena.valueLength(ref);
    const growth = added - removed;
    const length = used + growth;
    const unused = capacity - length - spare;
    if (
      length > capacity ||
      (growth < 0 && unused > UNUSED_BYTES_KEPT && unused > capacity >>> 2)
    ) {
      this.#reallocate(part, at, removed, added, spare);
      return;
    }
    const gap = arena.next(ref) | 0;
    const behind = used - at - removed;
    // Move the shorter side if it has space. Otherwise give all space to the growing end.
    let newGap = gap;
    if (at < behind && growth <= gap) newGap = gap - growth;
    else if (at === 0 && behind > 0) newGap = capacity - length;
    else if (gap + length > capacity) newGap = 0;
    const octets = arena.octets(ref);
    const from = arena.keyStart(ref) + gap;
    const shift = newGap - gap;
    this.willCopy((shift === 0 ? 0 : at) + added + (shift + growth === 0 ? 0 : behind));
    if (shift < 0 && at > 0) moveBytes(octets, from, from + shift, at);
    if (shift + growth !== 0 && behind > 0) {
      moveBytes(octets, from + at + removed, from + shift + at + added, behind);
    }
    if (shift > 0 && at > 0) moveBytes(octets, from, from + shift, at);
    arena.setNext(ref, newGap);
    arena.setNewer(ref, length);
    this.#selectRecord(ref);
  }

  /** The memory that the part takes more if it gains `added` bytes: 0, or the step to a larger size. */
  growthFor(part: number, added: number): number {
    const ref = this.#refOf(part);
    const length = this.#arena.newer(ref) + added;
    const capacity = this.#arena.valueLength(ref);
    return length > capacity ? capacityFor(length) - capacity : 0;
  }

  /** Releases the spare capacity of a part that will not grow. */
  trim(part: number): void {
    const arena = this.#arena;
    const ref = this.#refOf(part);
    if (capacityFor(arena.newer(ref)) < arena.valueLength(ref)) this.#reallocate(part, 0, 0, 0, 0);
  }

  /** Performs a `splice` by reallocating the part. */
  #reallocate(part: number, at: number, removed: number, added: number, spare: number): void {
    const arena = this.#arena;
    const used = arena.newer(this.#refOf(part));
    const rest = used - at - removed;
    const length = at + added + rest;
    const ref = this.#append(part, length, spare);
    if (at === 0 && added > removed && rest > 0)
      arena.setNext(ref, arena.valueLength(ref) - length);
    // The allocation may have moved the old record.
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
    this.#selectRecord(ref);
  }

  /** Moves bytes to another part at `toAt`, extending that part if it is too short. */
  move(from: number, fromAt: number, to: number, toAt: number, length: number): void {
    if (this.used(to) < toAt + length) this.splice(to, toAt, 0, length);
    this.select(from);
    const { octets, start } = this;
    this.select(to);
    copyBytes(octets, start + fromAt, this.octets, this.start + toAt, length);
    this.splice(from, fromAt, length, 0);
  }

  /** The cleaner has moved a part's record. */
  moved(from: number, to: number): void {
    const part = this.#arena.older(to);
    invariant(this.#refOf(part) === from, 'the part table points to another record');
    this.#put(part, to);
  }

  /** Resets the table after the arena was cleared. */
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
    const capacity = capacityFor(length + spare);
    const bytes = Arena.bytesFor(0, capacity);
    this.provide(bytes);
    const ref = arena.append(NO_BYTES, 0, 0, capacity, PARTS_DOMAIN, STREAM_WRITES);
    arena.setOlder(ref, part);
    arena.setNewer(ref, length);
    this.balance += bytes;
    if (length + spare > HUGE_BYTES) arena.setNext(ref, HUGE_GAP_BYTES);
    this.willCopy(length);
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

/** The capacity of the smallest size class that holds `length` bytes. */
function capacityFor(length: number): number {
  const bytes = length + HEADER_BYTES + (length > HUGE_BYTES ? HUGE_GAP_BYTES : 0);
  const sixteenth = 1 << (27 - Math.clz32(bytes));
  const step = Math.min(SIZE_STEP_MAX, Math.max(SIZE_STEP_MIN, sixteenth));
  return ((bytes + step - 1) & -step) - HEADER_BYTES;
}
