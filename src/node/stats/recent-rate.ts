/** The rate of a counter over about the last second. Pure. */
import type { ShardId } from '../../model/index.ts';

const SAMPLES = 4;
/** The shortest interval that a rate is computed over. */
const ELAPSED_US_MIN = 250_000;

export class RecentRate {
  readonly #counts = new Float64Array(SAMPLES);
  readonly #timesUs = new Float64Array(SAMPLES);
  #next = 0;
  #perSecond = 0;

  get perSecond(): number {
    return this.#perSecond;
  }

  /** Restarts from the counter's current value. */
  restart(count: number, nowUs: number): void {
    this.#counts.fill(count);
    this.#timesUs.fill(nowUs);
    this.#next = SAMPLES;
    this.#perSecond = 0;
  }

  /** To be called about four times a second, with the cumulative count. */
  sample(count: number, nowUs: number): void {
    const at = this.#next % SAMPLES;
    const elapsedUs = Math.max(ELAPSED_US_MIN, nowUs - this.#timesUs[at]);
    if (this.#next >= SAMPLES) {
      this.#perSecond = Math.round(((count - this.#counts[at]) * 1e6) / elapsedUs);
    }
    this.#counts[at] = count;
    this.#timesUs[at] = nowUs;
    this.#next++;
  }
}

/** One for each shard. */
export class RecentRates {
  readonly #rates: RecentRate[] = [];

  /** @returns the rate per second */
  sample(shard: ShardId, count: number, nowUs: number): number {
    const rate = (this.#rates[shard] ??= new RecentRate());
    rate.sample(count, nowUs);
    return rate.perSecond;
  }
}
