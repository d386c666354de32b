/**
 * Detects a call that outlasts its timeout, on the clock of its process. Time for which the process
 * was suspended or paused does not count.
 */
import type { Timer, Timers } from '../../../base/runtime/index.ts';
import type { SimProcess } from '../../kernel/process.ts';

/** The allowance for a late timer, and again for the work that it starts. */
const LATE_MS = 100;

export class Deadline {
  readonly #process: SimProcess;
  readonly #timers: Timers;
  readonly #onOverdue: () => void;
  #timer: Timer | undefined;

  constructor(process: SimProcess, timers: Timers, onOverdue: () => void) {
    this.#process = process;
    this.#timers = timers;
    this.#onOverdue = onOverdue;
  }

  /** Restarts the deadline, `milliseconds` from now. */
  set(milliseconds: number): void {
    this.clear();
    const { heldUpUs } = this.#process;
    const check = (): void => {
      const lostMs = (this.#process.heldUpUs - heldUpUs) / 1000;
      if (lostMs > 0) this.set(Math.min(milliseconds, lostMs));
      else this.#onOverdue();
    };
    this.#timer = this.#timers.after(milliseconds + LATE_MS, () => {
      // A second timer, because in a slow process overdue timers fire together.
      this.#timer = this.#timers.after(LATE_MS, check);
    });
  }

  /** Call when the call has ended, or waits for something other than the cache. */
  clear(): void {
    this.#timer?.cancel();
  }
}
