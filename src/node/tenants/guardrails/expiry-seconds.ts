/**
 * Counts how many keys expire in each second, and finds less crowded seconds. Pure.
 *
 * Keys that are deleted or overwritten early are still counted. So expiries are spread a little
 * more than necessary, and never too little.
 */

/** The size of the table, about an hour. Later seconds share entries with earlier ones. */
const SECONDS = 4096;
/** Candidate seconds tried for each key. */
const TRIES = 8;
/** The largest share of its TTL that a key may lose. */
const EARLIER_MAX = 0.5;

export class ExpirySeconds {
  /** Allocated at the first key: of thousands of namespaces, many have none. */
  #counts = new Uint32Array();
  /** The second that each entry currently counts. */
  #seconds = new Uint32Array();
  readonly #perSecond: number;
  readonly #random: () => number;

  /** @param random an integer in [0, 2^32) */
  constructor(perSecond: number, random: () => number) {
    this.#perSecond = perSecond;
    this.#random = random;
  }

  /** Whether the second of this expiry time has reached the limit. */
  isFull(deadlineMs: number): boolean {
    return this.#countOf(Math.floor(deadlineMs / 1000)) >= this.#perSecond;
  }

  add(deadlineMs: number): void {
    const second = Math.floor(deadlineMs / 1000);
    if (this.#counts.length === 0) {
      this.#counts = new Uint32Array(SECONDS);
      this.#seconds = new Uint32Array(SECONDS);
    }
    const place = second % SECONDS;
    if (this.#seconds[place] !== second) {
      this.#seconds[place] = second;
      this.#counts[place] = 0;
    }
    this.#counts[place]++;
  }

  /** The least crowded of a few random earlier seconds, keeping the milliseconds. */
  earlier(deadlineMs: number, nowMs: number): number {
    const span = Math.floor(((deadlineMs - nowMs) * EARLIER_MAX) / 1000);
    let best = deadlineMs;
    let bestCount = this.#countOf(Math.floor(deadlineMs / 1000));
    for (let tries = 0; tries < TRIES && span > 0; tries++) {
      const candidate = deadlineMs - 1000 * (1 + (this.#random() % span));
      const count = this.#countOf(Math.floor(candidate / 1000));
      if (count >= bestCount) continue;
      best = candidate;
      bestCount = count;
      if (count === 0) break;
    }
    return best;
  }

  #countOf(second: number): number {
    const place = second % SECONDS;
    return this.#seconds[place] === second ? this.#counts[place] : 0;
  }
}
