/**
 * Runs background jobs in bounded turns. The jobs share each turn's budget, and the first job
 * rotates so that none starves.
 */

/** Cost of finding and removing a record. Work is measured in bytes of records scanned. */
export const WORK_BYTES_PER_RECORD = 128;

/** Budget per turn: under a millisecond of work with a cold CPU cache. */
export const TURN_BYTES = 64 * 1024;

export interface HousekeepingJob {
  /** Does up to about this much work and returns the work done, which is less if it finished. */
  run(budgetBytes: number): number;
  /** Whether there is work that should not wait. */
  readonly isBehind: boolean;
}

/**
 * `done`: nothing is left to do now. `more`: what is left may wait some milliseconds. `behind`:
 * records take up memory that should be free by now.
 */
export type HousekeepingState = 'done' | 'more' | 'behind';

export class Housekeeping {
  readonly #jobs: readonly HousekeepingJob[];
  #first = 0;

  constructor(jobs: readonly HousekeepingJob[]) {
    this.#jobs = jobs;
  }

  run(budgetBytes: number): HousekeepingState {
    const jobs = this.#jobs;
    this.#first = (this.#first + 1) % jobs.length;
    let left = budgetBytes;
    for (let turn = 0; turn < jobs.length && left > 0; turn++) {
      left -= jobs[(this.#first + turn) % jobs.length].run(left);
    }
    if (jobs.some((job) => job.isBehind)) return 'behind';
    return left > 0 ? 'done' : 'more';
  }
}
