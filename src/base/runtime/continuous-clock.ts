/**
 * A monotonic clock that also counts the time for which the machine was suspended.
 *
 * During a suspend the monotonic clock stops (on Linux, as Node exposes it) while the wall clock
 * continues, so this clock follows whichever has advanced more. Use it for time-limited guarantees,
 * such as holding a lease. Use the monotonic clock for timeouts on peers, since a suspended machine
 * could not have heard from them.
 *
 * - It never goes back, and never runs slower than the monotonic clock.
 * - A forward step of the wall clock looks like a suspend, so it jumps too. That is safe: a lease
 *   only ends early. A backward step has no effect.
 * - If both clocks stop, so does this one: the machine cannot detect it.
 */
import type { Clock, Runtime } from './ports.ts';

/** A smaller lag is measurement error: the wall clock has 1 ms resolution and is read first. */
const SET_BACK_US = 5000;

export class ContinuousClock implements Clock {
  readonly #clock: Clock;
  /** Its lead over the monotonic clock. */
  #aheadUs = 0;
  /** Its offset from the wall clock, since that last stepped back. */
  #fromWallUs: number;
  /** The last reading, and the wall clock's at that moment. */
  #nowUs: number;
  #wallUs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#wallUs = clock.wallUs();
    this.#nowUs = clock.monotonicUs();
    this.#fromWallUs = this.#nowUs - this.#wallUs;
  }

  wallUs(): number {
    return this.#clock.wallUs();
  }

  monotonicUs(): number {
    // Wall clock first: a pause between the two reads can then only end a lease earlier.
    return this.#read(this.#clock.wallUs());
  }

  /**
   * The time for a fresh wall clock reading, with its 1 ms resolution. For the hot path: the
   * monotonic clock is read only when the wall clock has changed.
   */
  at(wallUs: number): number {
    return wallUs === this.#wallUs ? this.#nowUs : this.#read(wallUs);
  }

  #read(wallUs: number): number {
    const monotonicUs = this.#clock.monotonicUs();
    const byWallUs = wallUs + this.#fromWallUs;
    const nowUs = monotonicUs + this.#aheadUs;
    this.#wallUs = wallUs;
    if (byWallUs > nowUs) {
      this.#aheadUs = byWallUs - monotonicUs;
      this.#nowUs = byWallUs;
      return byWallUs;
    }
    if (byWallUs < nowUs - SET_BACK_US) this.#fromWallUs = nowUs - wallUs;
    this.#nowUs = nowUs;
    return nowUs;
  }
}

/** The same runtime with a `ContinuousClock`, for a program that gives time-limited guarantees. */
export function withContinuousClock(
  runtime: Runtime,
): Runtime & { readonly clock: ContinuousClock } {
  return { ...runtime, clock: new ContinuousClock(runtime.clock) };
}
