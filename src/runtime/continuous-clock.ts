/**
 * A monotonic clock that also counts the time in which the machine slept.
 *
 * The machine's own monotonic clock stands still meanwhile (on Linux; what Node offers), and the
 * wall clock runs on. So this one follows whichever has run further. Whoever has promised others
 * something for a time, such as the holder of a lease, goes by it. Whoever only waits for others
 * does well with the monotonic clock: a machine that slept has not listened either.
 *
 * - It never goes back, and is never behind the monotonic clock by rate.
 * - Where the wall clock is set forward, it leaps by as much: that cannot be told from sleep, and a
 *   promise that ends too soon does no harm. Where it is set back, nothing happens.
 * - Where both clocks stood still, it did, too: nothing in the machine can tell.
 */
import type { Clock, Runtime } from './ports.ts';

/** Less than this is how the wall clock is read: in whole milliseconds, and a moment before. */
const SET_BACK_US = 5000;

export class ContinuousClock implements Clock {
  readonly #clock: Clock;
  /** What it has run further than the monotonic clock. */
  #aheadUs = 0;
  /** From the wall clock's time to its own, since the wall clock was last set back. */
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
    // The wall clock first: a pause between the two ends a promise sooner, if anything.
    return this.#read(this.#clock.wallUs());
  }

  /**
   * The time where the wall clock has just been read: to the millisecond, as that is. For the hot
   * path, since the monotonic clock is read only once for each reading of the wall clock.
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

/** The same runtime for a program that makes promises for a time. */
export function withContinuousClock(
  runtime: Runtime,
): Runtime & { readonly clock: ContinuousClock } {
  return { ...runtime, clock: new ContinuousClock(runtime.clock) };
}
