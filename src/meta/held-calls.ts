/**
 * Calls that arrive while there is no leader, or a silent one. They are held briefly, because an
 * election ends sooner than a refused caller would retry or give up connecting to a lost leader.
 */
import { TIMING } from '../cluster/index.ts';
import type { Timers } from '../runtime/index.ts';

/** Beyond, they are sent away at once. */
const CALLS_MAX = 4096;
/** How long calls are held, from the first on. Then callers look elsewhere. */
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

  /** @param goOn called once, later: `isOver` where the call is to be held no longer */
  hold(goOn: (isOver: boolean) => void): void {
    if (this.#calls.length >= CALLS_MAX) {
      this.#timers.defer(() => goOn(true));
      return;
    }
    this.#calls.push(goOn);
    if (this.#calls.length > 1) return;
    this.#round++;
    const round = this.#round;
    this.#timers.after(HOLD_MS, () => {
      if (round === this.#round) this.#end(true);
    });
  }

  /** It is known by now who leads, or that nobody will. */
  release(): void {
    if (!this.isEmpty) this.#timers.defer(() => this.#end(false));
  }

  #end(isOver: boolean): void {
    this.#round++;
    for (const goOn of this.#calls.splice(0)) goOn(isOver);
  }
}
