/** The least time between two polls of a path, which limits the console's load on a slow peer. */

const REST_FACTOR = 10;
const REST_MS_MAX = 10_000;

export class PollRest {
  #tookBeforeMs = 0;

  /**
   * The rest after a response. It takes two slow responses in a row: a single one usually means a
   * leader election, after which the page must not be stale.
   */
  after(tookMs: number): number {
    const sustainedMs = Math.min(tookMs, this.#tookBeforeMs);
    this.#tookBeforeMs = tookMs;
    return Math.min(REST_MS_MAX, REST_FACTOR * sustainedMs);
  }
}
