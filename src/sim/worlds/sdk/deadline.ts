/**
 * Notices a call that goes on when its time is up, by the clock of the process that it is of. It
 * holds nothing against the client for what the process itself has slept through, or was paused for.
 */
import type { Timer, Timers } from '../../../base/runtime/index.ts';
import type { SimProcess } from '../../kernel/process.ts';

/** Timers may be this late, and what they begin may take as long again. */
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

  /** From now on the call has so long. */
  set(milliseconds: number): void {
    this.clear();
    const { heldUpUs } = this.#process;
    const check = (): void => {
      const lostMs = (this.#process.heldUpUs - heldUpUs) / 1000;
      if (lostMs > 0) this.set(Math.min(milliseconds, lostMs));
      else this.#onOverdue();
    };
    this.#timer = this.#timers.after(milliseconds + LATE_MS, () => {
      // A process that is slow has its timers come together.
      this.#timer = this.#timers.after(LATE_MS, check);
    });
  }

  /** It is over, or waits for somebody else than the cache. */
  clear(): void {
    this.#timer?.cancel();
  }
}
