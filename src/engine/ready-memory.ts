/** Prefaults memory during housekeeping, so that requests do not pay for page faults. */
import type { HousekeepingJob } from './housekeeping.ts';
import type { Slabs } from './slabs.ts';

/** Cost of touching a page, which takes up to 13 µs. */
const WORK_BYTES_PER_PAGE = 512;

export class ReadyMemory implements HousekeepingJob {
  readonly isBehind = false;
  /** Bytes to keep prefaulted beyond current usage; 0 disables prefaulting. */
  aheadBytes = 0;
  readonly #slabs: Slabs;
  readonly #unusedBytes: () => number;

  /** @param unusedBytes memory left below the limit, which caps prefaulting */
  constructor(slabs: Slabs, unusedBytes: () => number) {
    this.#slabs = slabs;
    this.#unusedBytes = unusedBytes;
  }

  run(budgetBytes: number): number {
    if (this.aheadBytes === 0) return 0;
    const pagesMax = Math.ceil(budgetBytes / WORK_BYTES_PER_PAGE);
    const aheadBytes = Math.min(this.aheadBytes, this.#unusedBytes());
    return this.#slabs.makeReady(aheadBytes, pagesMax) * WORK_BYTES_PER_PAGE;
  }
}
