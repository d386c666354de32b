/**
 * Leaves turns of the event loop to the garbage collector while work runs in slices.
 *
 * V8 marks about 64 KB in each turn, and collects no young objects meanwhile. With a slice in each turn,
 * marking takes seconds, and its final pause copies megabytes of objects that were stored in that time.
 * V8 does not report that it is marking, but a turn without work is then slow.
 */

/** Deferred work that takes this long, and defers more, is a slice. */
const SLICE_US_MIN = 1000;
/** An empty turn takes less, and a step of marking more. */
const STEP_US_MIN = 80;
/** The longest that the next slice, and the clients behind it, wait. */
const YIELDED_US_MAX = 4000;

export class CollectorTurns {
  /** When the latest turn began or its work ended; undefined if no work was left. */
  #lastUs: number | undefined;
  #yieldsUntilUs = 0;

  /** @param nowUs undefined if the work has deferred no more */
  ran(nowUs: number | undefined): void {
    const isSlice = nowUs !== undefined && nowUs - (this.#lastUs ?? nowUs) >= SLICE_US_MIN;
    this.#yieldsUntilUs = isSlice ? nowUs + YIELDED_US_MAX : 0;
    this.#lastUs = nowUs;
  }

  /** Whether the deferred work should skip this turn. */
  takes(monotonicUs: () => number): boolean {
    const lastUs = this.#lastUs;
    if (lastUs === undefined) return false;
    const nowUs = (this.#lastUs = monotonicUs());
    return nowUs < this.#yieldsUntilUs && nowUs - lastUs >= STEP_US_MIN;
  }
}
