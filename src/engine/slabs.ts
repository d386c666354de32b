/**
 * Reserves an engine's address space when its limit is set, and allocates spans of any size from
 * it. Allocation thus involves neither V8 nor the kernel: a new `ArrayBuffer` would count towards
 * V8's next full collection, and a discarded one would stay until then.
 *
 * The kernel maps a page on first touch, so a reservation costs no memory. Freed spans keep their
 * pages and are reused before untouched memory, lowest slab first. An idle, empty slab is replaced
 * by an untouched one. `makeReady` prefaults pages ahead of demand.
 *
 * If free space is fragmented, spans that have an owner are compacted or moved out of the way, and `onMoved` notifies the
 * owner.
 *
 * Invariants: a slab's spans are sorted by offset and do not overlap; nothing beyond `touchedBytes`
 * has been written.
 */
import { freeNow, invariant, type Pages } from '../base/runtime/index.ts';

/**
 * Slab size in blocks, aiming for about 16 slabs per limit. Each reservation costs a V8 collection,
 * but memory can be returned only in whole slabs.
 */
const BLOCKS_MAX = 1024;
const BLOCKS_MIN = 64;
const SLABS_WANTED = 16;
/** Spans are aligned to this fraction of a block, or to a page if that is larger. */
const UNITS_PER_BLOCK = 64;
const PAGE_BYTES = 4096;
/** An empty slab is returned after this long. Sooner, it would often be needed again. */
const IDLE_MS = 10_000;
/** The owner of a pinned span. */
const PINNED = -1;

interface Slab {
  buffer: ArrayBuffer;
  /** Sorted by offset. */
  readonly spans: Span[];
  bytesHeld: number;
  /** No gap between spans is larger. */
  gapMax: number;
  touchedBytes: number;
  /** When the slab was first seen touched but empty; otherwise NaN. */
  idleSinceMs: number;
}

/** A range of uninitialized memory. */
export interface Span {
  readonly slab: { readonly buffer: ArrayBuffer };
  readonly bytes: number;
  readonly owner: number;
  /** Where it begins in its slab's buffer. */
  offset: number;
}

export class Slabs {
  /** The size of most spans, a power of two. */
  readonly blockBytes: number;
  /** Called with the owner of a span that was moved. */
  onMoved: (owner: number) => void = () => {};
  readonly #unitBytes: number;
  readonly #slabs: Slab[] = [];
  readonly #pages: Pages | undefined;
  #reservedBytes = 0;

  constructor(blockBytes: number, reservedBytes: number, pages?: Pages) {
    this.#pages = pages;
    this.blockBytes = blockBytes;
    this.#unitBytes = Math.max(PAGE_BYTES, blockBytes / UNITS_PER_BLOCK);
    this.reserve(reservedBytes);
  }

  /** Memory that may be resident: touched, and not returned to the kernel since. */
  get bytesTouched(): number {
    let bytes = 0;
    for (const slab of this.#slabs) bytes += slab.touchedBytes;
    return bytes;
  }

  /** Rounds a size up to the span alignment. */
  bytesFor(bytes: number): number {
    return Math.ceil(bytes / this.#unitBytes) * this.#unitBytes;
  }

  /**
   * Prefaults the pages that will be allocated next, until `aheadBytes` of free memory is mapped.
   *
   * @param pagesMax limit for this call
   * @returns the number of pages touched
   */
  makeReady(aheadBytes: number, pagesMax: number): number {
    let pages = 0;
    let missing = aheadBytes;
    for (const slab of this.#slabs) {
      missing -= slab.touchedBytes - slab.bytesHeld;
      if (missing <= 0 || pages === pagesMax) break;
      const from = slab.touchedBytes;
      const wanted = Math.min(slab.buffer.byteLength, from + missing);
      const to = Math.min(wanted, from + (pagesMax - pages) * PAGE_BYTES);
      this.#touch(slab, to);
      const octets = new Uint8Array(slab.buffer);
      for (let at = from; at < to; at += PAGE_BYTES) {
        octets[at] = 0;
        pages++;
      }
      missing -= to - from;
    }
    return pages;
  }

  /** Grows the reservation to `bytes`, or drops untouched slabs beyond that. */
  reserve(bytes: number): void {
    this.#reservedBytes = bytes;
    const wanted = Math.ceil(bytes / this.blockBytes) * this.blockBytes;
    let reserved = 0;
    for (const slab of this.#slabs) reserved += slab.buffer.byteLength;
    const blocks = Math.ceil(wanted / this.blockBytes / SLABS_WANTED);
    const size = Math.min(BLOCKS_MAX, Math.max(BLOCKS_MIN, blocks)) * this.blockBytes;
    while (reserved < wanted) reserved += this.#add(Math.min(size, wanted - reserved));
    for (;;) {
      const last = this.#slabs.at(-1);
      if (last === undefined || last.touchedBytes > 0) return;
      reserved -= last.buffer.byteLength;
      if (reserved < wanted) return;
      this.#slabs.pop();
    }
  }

  /**
   * Allocates a span, which the caller frees with `give`.
   *
   * @param owner passed to `onMoved` when the span moves; without one the span is pinned
   */
  take(bytes = this.blockBytes, owner = PINNED): Span {
    const size = this.bytesFor(bytes);
    const span =
      this.#place(size, owner) ??
      (this.#join(size) || this.#vacate(size) ? this.#place(size, owner) : undefined);
    if (span !== undefined) return span;
    // Usage is still above a lowered limit, or the span is larger than a slab.
    // A value that keeps growing would otherwise leave an empty slab of each size.
    for (const slab of this.#slabs) if (slab.spans.length === 0) this.#renew(slab);
    this.reserve(this.#reservedBytes);
    this.#add(Math.max(BLOCKS_MIN * this.blockBytes, size));
    return this.take(bytes, owner);
  }

  give(span: Span): void {
    const slab = this.#slabOf(span);
    const at = slab.spans.indexOf(span);
    invariant(at !== -1, 'the span was already freed');
    slab.spans.splice(at, 1);
    slab.bytesHeld -= span.bytes;
    slab.gapMax = Math.max(slab.gapMax, startOf(slab, at) - endOf(slab, at));
  }

  /** Frees all spans that are not pinned. */
  giveOwned(): void {
    for (const slab of this.#slabs) {
      const kept = slab.spans.filter(({ owner }) => owner === PINNED);
      slab.spans.length = 0;
      slab.spans.push(...kept);
      slab.bytesHeld = kept.reduce((sum, { bytes }) => sum + bytes, 0);
      slab.gapMax = slab.buffer.byteLength;
    }
  }

  /**
   * Returns the memory of at most one slab that has been empty for `idleMs`. The delay avoids
   * faulting the same pages in again.
   *
   * @returns whether a slab was returned
   */
  giveBackIdle(nowMs: number, idleMs = IDLE_MS): boolean {
    for (const slab of this.#slabs) {
      if (slab.spans.length > 0 || slab.touchedBytes === 0) {
        slab.idleSinceMs = NaN;
        continue;
      }
      if (Number.isNaN(slab.idleSinceMs)) slab.idleSinceMs = nowMs;
      if (nowMs - slab.idleSinceMs < idleMs) continue;
      this.#renew(slab);
      return true;
    }
    return false;
  }

  /** Replaces the memory of an empty slab by untouched memory. */
  #renew(slab: Slab): void {
    if (slab.touchedBytes === 0) return;
    const { buffer } = slab;
    slab.buffer = new ArrayBuffer(buffer.byteLength);
    slab.touchedBytes = 0;
    slab.idleSinceMs = NaN;
    freeNow(buffer);
  }

  /** Call before a slab is written up to `to`. */
  #touch(slab: Slab, to: number): void {
    if (to <= slab.touchedBytes) return;
    this.#pages?.filled(slab.buffer, slab.touchedBytes);
    slab.touchedBytes = to;
  }

  #slabOf({ slab }: Span): Slab {
    const found = this.#slabs.find((each) => each === slab);
    invariant(found !== undefined, 'the span is in no slab');
    return found;
  }

  /** First-fit allocation; undefined if no gap is large enough. */
  #place(bytes: number, owner: number): Span | undefined {
    for (const slab of this.#slabs) {
      if (slab.gapMax < bytes) continue;
      let gapMax = 0;
      for (let at = 0; at <= slab.spans.length; at++) {
        const offset = endOf(slab, at);
        const gap = startOf(slab, at) - offset;
        gapMax = Math.max(gapMax, gap);
        if (gap < bytes) continue;
        const span: Span = { slab, bytes, owner, offset };
        slab.spans.splice(at, 0, span);
        slab.bytesHeld += bytes;
        this.#touch(slab, offset + bytes);
        slab.idleSinceMs = NaN;
        return span;
      }
      slab.gapMax = gapMax;
    }
    return undefined;
  }

  /** Merges gaps into one of at least `bytes`, moving as few bytes as possible. */
  #join(bytes: number): boolean {
    let least = Infinity;
    let best: { slab: Slab; from: number; to: number } | undefined;
    for (const slab of this.#slabs) {
      if (slab.buffer.byteLength - slab.bytesHeld < bytes) continue;
      let from = 0;
      let free = 0;
      let moved = 0;
      const gap = (at: number): number => startOf(slab, at) - endOf(slab, at);
      for (let to = 0; to <= slab.spans.length; to++) {
        free += gap(to);
        while (from < to && free - gap(from) >= bytes) {
          free -= gap(from);
          moved -= slab.spans[from++].bytes;
        }
        if (free >= bytes && moved < least) {
          least = moved;
          best = { slab, from, to };
        }
        if (to === slab.spans.length) break;
        if (slab.spans[to].owner === PINNED) {
          from = to + 1;
          free = 0;
          moved = 0;
        } else {
          moved += slab.spans[to].bytes;
        }
      }
    }
    if (best === undefined) return false;
    this.#slide(best.slab, best.from, best.to);
    return true;
  }

  /** Moves spans `[from, to)` down, merging their gaps into one after them. */
  #slide(slab: Slab, from: number, to: number): void {
    const octets = new Uint8Array(slab.buffer);
    for (let at = from; at < to; at++) {
      const span = slab.spans[at];
      const offset = endOf(slab, at);
      octets.copyWithin(offset, span.offset, span.offset + span.bytes);
      span.offset = offset;
      this.onMoved(span.owner);
    }
    slab.gapMax = Math.max(slab.gapMax, startOf(slab, to) - endOf(slab, to));
  }

  /** Opens a gap of `bytes` if the free memory is spread over the slabs, moving as few bytes as possible. */
  #vacate(bytes: number): boolean {
    let [least, freeBytes] = [Infinity, 0];
    let best: { slab: Slab; from: number; to: number } | undefined;
    for (const slab of this.#slabs) {
      freeBytes += slab.buffer.byteLength - slab.bytesHeld;
      for (let [from, to, moved] = [0, 0, 0]; to < slab.spans.length;) {
        const span = slab.spans[to++];
        moved += span.bytes;
        // A span that is nearly as large would have the same trouble.
        if (span.owner === PINNED || 2 * span.bytes > bytes) [from, moved] = [to, 0];
        for (; startOf(slab, to) - endOf(slab, from) >= bytes; moved -= slab.spans[from++].bytes)
          if (moved < least) [least, best] = [moved, { slab, from, to }];
      }
    }
    if (best === undefined || freeBytes < bytes) return false;
    this.#moveAway(best.slab, best.from, best.to);
    return true;
  }

  /** Moves spans `[from, to)` to other gaps than those next to them. */
  #moveAway(slab: Slab, from: number, to: number): void {
    const offset = endOf(slab, from);
    const blocker: Span = { slab, offset, bytes: startOf(slab, to) - offset, owner: PINNED };
    const spans = slab.spans.splice(from, to - from, blocker);
    slab.bytesHeld += blocker.bytes - spans.reduce((sum, { bytes }) => sum + bytes, 0);
    for (const span of spans) {
      const target = this.take(span.bytes, span.owner);
      const octets = new Uint8Array(slab.buffer, span.offset, span.bytes);
      new Uint8Array(target.slab.buffer).set(octets, target.offset);
      const others = this.#slabOf(target).spans;
      others[others.indexOf(target)] = Object.assign(span, target);
      this.onMoved(span.owner);
    }
    this.give(blocker);
  }

  #add(bytes: number): number {
    this.#slabs.push({
      buffer: new ArrayBuffer(bytes),
      spans: [],
      bytesHeld: 0,
      gapMax: bytes,
      touchedBytes: 0,
      idleSinceMs: NaN,
    });
    return bytes;
  }
}

/** The start of the gap before span `at`. */
function endOf({ spans }: Slab, at: number): number {
  return at === 0 ? 0 : spans[at - 1].offset + spans[at - 1].bytes;
}

/** The end of the gap before span `at`. */
function startOf({ spans, buffer }: Slab, at: number): number {
  return at < spans.length ? spans[at].offset : buffer.byteLength;
}
