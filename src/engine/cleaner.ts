/**
 * Compacts the arena: incrementally moves the live records out of the emptiest segment, then
 * releases that segment.
 */
import type { Arena } from './arena.ts';
import type { HousekeepingJob } from './housekeeping.ts';
import { SegmentWalk } from './segment-walk.ts';

/** Segments below this live share are cleaned even without memory pressure. */
const IDLE_CLEAN_LIVE_SHARE = 0.5;
/** Extra bytes cleaned per write, to stay ahead of the minimum pace. */
const PACE_EXTRA_BYTES = 256;

export class Cleaner {
  readonly #arena: Arena;
  readonly #walk: SegmentWalk;
  readonly #relocate: (ref: number) => void;
  readonly #forgetHole: (ref: number) => void;

  /** @param relocate moves one live record to the survivors' stream, and frees the old one */
  constructor(arena: Arena, relocate: (ref: number) => void) {
    this.#arena = arena;
    this.#walk = new SegmentWalk(arena);
    this.#relocate = relocate;
    this.#forgetHole = (ref) => arena.forgetHole(ref);
  }

  stop(): void {
    this.#walk.stop();
  }

  /** Cleans enough to reclaim the `bytes` that are being written. */
  cleanAtPaceOf(bytes: number): void {
    if (!this.#begin(1)) return;
    const size = this.#arena.segmentSize(this.#walk.segment);
    const dead = Math.max(this.#walk.deadAtBegin, size / 64);
    this.#step(Math.ceil((bytes * size) / dead) + PACE_EXTRA_BYTES);
  }

  /** Scans `budgetBytes` of the segment being cleaned, or starts on the emptiest one. */
  clean(budgetBytes: number): void {
    if (this.#begin(1)) this.#step(budgetBytes);
  }

  /** Cleaning as a background job. Without memory pressure it picks only mostly dead segments. */
  inTurns(isShort: () => boolean): HousekeepingJob {
    const run = (budgetBytes: number): number =>
      this.#begin(isShort() ? 1 : IDLE_CLEAN_LIVE_SHARE) ? this.#step(budgetBytes) : 0;
    return { run, isBehind: false };
  }

  #begin(shareMax: number): boolean {
    if (!this.#walk.idle) return true;
    const segment = this.#emptiestSegment(shareMax);
    if (segment === -1) return false;
    this.#arena.retire(segment);
    this.#walk.begin(segment);
    return true;
  }

  #step(budgetBytes: number): number {
    const passed = this.#walk.step(budgetBytes, this.#relocate, this.#forgetHole);
    if (this.#walk.finished) this.#arena.releaseRetired();
    return passed;
  }

  /** The closed segment with the smallest live share below `shareMax`; -1 if there is none. */
  #emptiestSegment(shareMax: number): number {
    const arena = this.#arena;
    let emptiest = -1;
    let shareLeast = shareMax;
    for (let segment = 0; segment < arena.segmentCount; segment++) {
      const size = arena.segmentSize(segment);
      // A large record's segment is released when that record is freed.
      if (size !== arena.segmentBytes || arena.isOpen(segment)) continue;
      const share = arena.live[segment] / size;
      if (share < shareLeast) {
        shareLeast = share;
        emptiest = segment;
      }
    }
    return emptiest;
  }
}
