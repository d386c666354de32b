/**
 * Calls that arrive while there is no leader, or a silent one. They are held briefly, because an
 * election ends sooner than a refused caller would retry or give up connecting to a lost leader.
 */
import { TIMING } from '../model/index.ts';
import type { Timers } from '../base/runtime/index.ts';

/** Calls beyond this limit are not held. */
const CALLS_MAX = 4096;
/** How long calls are held, counted from the first. Callers then try another peer. */
const HOLD_MS = TIMING.electionTimeoutMs;

export class HeldCalls {
  readonly #timers: Pick<Timers, 'after' | 'defer'>;
  #calls: Array<(isOver: boolean) => void> = [];
  #round = 0;

  constructor(timers: Pick<Timers, 'after' | 'defer'>) {
    this.#timers = timers;
  }

  get isEmpty(): boolean {
    return this.#calls.length === 0;
  }

  /** @param proceed called once, asynchronously; `isOver` if the call must not be held again */
  hold(proceed: (isOver: boolean) => void): void {
    if (this.#calls.length >= CALLS_MAX) {
      this.#timers.defer(() => proceed(true));
      return;
    }
    this.#calls.push(proceed);
    if (this.#calls.length > 1) return;
    this.#round++;
    const round = this.#round;
    this.#timers.after(HOLD_MS, () => {
      if (round === this.#round) this.#end(true);
    });
  }

  /** Resumes the held calls, because a leader is known or this peer has stopped. */
  release(): void {
    if (!this.isEmpty) this.#timers.defer(() => this.#end(false));
  }

  #end(isOver: boolean): void {
    this.#round++;
    for (const proceed of this.#calls.splice(0)) proceed(isOver);
  }
}
