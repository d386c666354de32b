/**
 * Locates expired records. Stores the earliest expiry time of each arena page, under a tree of
 * minima with a fan-out of 64. A due page is found in a few steps at any size, and the index costs
 * 10 bytes per 16 KiB of records.
 *
 * Invariant: each entry is a lower bound for everything below it. A page's entry may be too early,
 * because records are deleted and TTLs extended. The sweep corrects it when it comes due.
 */
import { invariant } from '../base/runtime/index.ts';

/** A page is 16 KiB (2^11 units of 8 bytes), or one segment if that is smaller. */
const PAGE_SHIFT = 11;
const FAN_SHIFT = 6;
const FAN = 1 << FAN_SHIFT;
const PAGES_INITIAL = 64;
/** No record begins in the page. */
const NONE = 0xffff;

export class DeadlineIndex {
  /** Shift from a ref to its page number. */
  readonly #shift: number;
  readonly #pagesPerSegment: number;
  /** The pages first, the root last. */
  #levels = levelsFor(PAGES_INITIAL);
  /** The index for hash field expiry, created on first use. */
  fields: DeadlineIndex | undefined;
  readonly #segmentShift: number;
  /** By page: where its first record begins, in 8-byte units. */
  #first = new Uint16Array(PAGES_INITIAL).fill(NONE);
  /** Pages with expired records of a locked domain, the oldest first. */
  readonly #postponed = new Set<number>();

  /** @param segmentShift shift from a ref to its segment number */
  constructor(segmentShift: number) {
    this.#segmentShift = segmentShift;
    this.#shift = Math.min(segmentShift, PAGE_SHIFT);
    this.#pagesPerSegment = 1 << (segmentShift - this.#shift);
  }

  /** A lower bound on all expiry times; Infinity if there are none. */
  get earliestMs(): number {
    return this.#levels[this.#levels.length - 1][0];
  }

  /** Memory held, in bytes. */
  get bytes(): number {
    let bytes = this.#first.byteLength + (this.fields?.bytes ?? 0);
    for (const level of this.#levels) bytes += level.byteLength;
    return bytes;
  }

  /** Registers a record's expiry time. */
  lower(ref: number, deadlineMs: number): void {
    let at = ref >>> this.#shift;
    for (const level of this.#levels) {
      if (level[at] <= deadlineMs) return;
      level[at] = deadlineMs;
      at >>>= FAN_SHIFT;
    }
  }

  /** Registers the earliest field expiry of a hash. */
  lowerFields(ref: number, deadlineMs: number): void {
    if (deadlineMs === Infinity) return;
    this.fields ??= new DeadlineIndex(this.#segmentShift);
    while (this.fields.#first.length < this.#first.length) this.fields.#grow();
    this.fields.lower(ref, deadlineMs);
  }

  /** Sets a page's exact earliest expiry, after a scan of all its records. */
  setEarliest(page: number, deadlineMs: number): void {
    this.#levels[0][page] = deadlineMs;
    this.#fitAbove(page);
  }

  /** Notes that a page's entry is later than a record that could not be removed. */
  postpone(page: number): void {
    this.#postponed.add(page);
  }

  /** Makes some of those pages due again. Returns whether there were any. */
  resume(nowMs: number, count: number): boolean {
    const { size } = this.#postponed;
    for (const page of this.#postponed) {
      if (size - this.#postponed.size === count) break;
      this.#postponed.delete(page);
      // Its segment may have been released.
      if (this.#levels[0][page] < Infinity) this.lower(page * 2 ** this.#shift, nowMs);
    }
    return size > 0;
  }

  /** A page that may hold a record whose deadline has passed, or -1. */
  pageDue(nowMs: number): number {
    if (this.earliestMs > nowMs) return -1;
    let at = 0;
    for (let depth = this.#levels.length - 2; depth >= 0; depth--) {
      const level = this.#levels[depth];
      at <<= FAN_SHIFT;
      while (level[at] > nowMs) at++;
    }
    return at;
  }

  /** Call after appending a record to a segment. */
  appended(ref: number): void {
    const page = ref >>> this.#shift;
    if (this.#first[page] === NONE) this.#first[page] = ref - (page << this.#shift);
  }

  /** The first record that begins in the page, live or dead; or its end. */
  firstOf(page: number): number {
    const unit = this.#first[page];
    return unit === NONE ? this.endOf(page) : (page << this.#shift) + unit;
  }

  /** One past the page's last unit, as a ref. */
  endOf(page: number): number {
    return (page + 1) * 2 ** this.#shift;
  }

  /** Resets the pages of a segment that is new or released. */
  empty(segment: number): void {
    const from = segment * this.#pagesPerSegment;
    const to = from + this.#pagesPerSegment;
    while (to > this.#first.length) this.#grow();
    this.#first.fill(NONE, from, to);
    this.#levels[0].fill(Infinity, from, to);
    for (let page = from; page < to; page += FAN) this.#fitAbove(page);
    this.fields?.empty(segment);
  }

  clear(): void {
    this.#levels = levelsFor(PAGES_INITIAL);
    this.#first = new Uint16Array(PAGES_INITIAL).fill(NONE);
    this.fields = undefined;
    this.#postponed.clear();
  }

  #fitAbove(page: number): void {
    let at = page;
    for (let depth = 1; depth < this.#levels.length; depth++) {
      const below = this.#levels[depth - 1];
      at >>>= FAN_SHIFT;
      let least = Infinity;
      const end = Math.min(below.length, (at + 1) << FAN_SHIFT);
      for (let child = at << FAN_SHIFT; child < end; child++) {
        if (below[child] < least) least = below[child];
      }
      if (this.#levels[depth][at] === least) return;
      this.#levels[depth][at] = least;
    }
  }

  #grow(): void {
    const [pages] = this.#levels;
    const first = new Uint16Array(pages.length * 2).fill(NONE);
    first.set(this.#first);
    this.#first = first;
    this.#levels = levelsFor(first.length);
    this.#levels[0].set(pages);
    for (let page = 0; page < pages.length; page += FAN) this.#fitAbove(page);
    invariant(this.#levels[0].length === first.length, 'the page tables differ in length');
  }
}

function levelsFor(pages: number): Float64Array[] {
  const levels = [new Float64Array(pages).fill(Infinity)];
  for (let length = pages; length > 1;) {
    length = Math.ceil(length / FAN);
    levels.push(new Float64Array(length).fill(Infinity));
  }
  return levels;
}
