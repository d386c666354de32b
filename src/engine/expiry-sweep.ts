/**
 * Active expiry: removes expired records from the arena pages that `DeadlineIndex` reports as due.
 * Runs during housekeeping, and before a write that needs memory.
 */
import type { Arena } from './arena.ts';
import { WORK_BYTES_PER_RECORD, type HousekeepingJob } from './housekeeping.ts';

/** Cost of skipping a record, of which only the header is read. */
const WORK_BYTES_PER_SKIP = 8;
/** Limit per write: a few tenths of a millisecond if all their TTLs have been extended. */
const PAGES_A_WRITE = 64;
/** When a page with an expired record of a locked domain is due again, at the latest. */
export const LOCKED_RETRY_MS = 100;

export class ExpirySweep implements HousekeepingJob {
  nowMs = 0;
  /** While set, records are removed only to free memory for a write. */
  isPaused = false;
  readonly #arena: Arena;
  readonly #expire: (ref: number) => boolean;

  /** @param expire removes one record; false if its domain is locked */
  constructor(arena: Arena, expire: (ref: number) => boolean) {
    this.#arena = arena;
    this.#expire = expire;
  }

  get isBehind(): boolean {
    return !this.isPaused && this.#arena.deadlines.earliestMs <= this.nowMs;
  }

  run(budgetBytes: number): number {
    let passed = 0;
    if (this.isPaused) return passed;
    while (passed < budgetBytes) {
      const page = this.#arena.deadlines.pageDue(this.nowMs);
      if (page === -1) break;
      passed += this.#sweep(page);
    }
    return passed;
  }

  /**
   * Tries to free `bytes` for a write, sweeping at most `PAGES_A_WRITE` pages.
   *
   * @returns whether anything was freed
   */
  reclaim(nowMs: number, bytes: number): boolean {
    const arena = this.#arena;
    if (arena.deadlines.earliestMs > nowMs) return false;
    this.nowMs = nowMs;
    const liveBefore = arena.bytesLive;
    const liveMax = liveBefore - Math.max(1, bytes);
    for (let pages = 0; pages < PAGES_A_WRITE && arena.bytesLive > liveMax; pages++) {
      const page = arena.deadlines.pageDue(nowMs);
      if (page === -1) break;
      this.#sweep(page);
    }
    return arena.bytesLive < liveBefore;
  }

  /** Removes a page's expired records and returns the work done. */
  #sweep(page: number): number {
    const arena = this.#arena;
    const { nowMs } = this;
    let work = WORK_BYTES_PER_RECORD;
    let earliestMs = Infinity;
    const first = arena.deadlines.firstOf(page);
    const end = Math.min(arena.deadlines.endOf(page), arena.endOf(arena.segmentOf(first)));
    for (let ref = first; ref < end;) {
      const next = ref + (arena.placeBytes(ref) >>> 3);
      work += WORK_BYTES_PER_SKIP;
      const deadline = arena.isDead(ref) ? 0 : arena.deadline(ref);
      if (deadline > nowMs) {
        if (deadline < earliestMs) earliestMs = deadline;
      } else if (deadline !== 0) {
        if (!this.#expire(ref)) {
          earliestMs = Math.min(earliestMs, nowMs + LOCKED_RETRY_MS);
          arena.deadlines.postpone(page);
        }
        work += WORK_BYTES_PER_RECORD;
      }
      ref = next;
    }
    arena.deadlines.setEarliest(page, earliestMs);
    return work;
  }
}
