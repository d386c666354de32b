/**
 * The execution times of one command. Ordinary calls are sampled, and a sample stands for the calls
 * that were not timed. Others, such as large and long ones, are always timed and stand only for
 * themselves.
 */
import { LatencyHistogram } from './latency-histogram.ts';

/** One ordinary call in this many is timed: reading the clock takes 50 to 100 ns. A power of two. */
const CALLS_PER_SAMPLE = 64;

export interface Durations {
  readonly timings: LatencyHistogram;
  readonly totalUs: number;
}

export class CommandTimes {
  readonly #sampled = new LatencyHistogram();
  readonly #exact = new LatencyHistogram();
  #sampledUs = 0;
  #exactUs = 0;
  /** The count of `#exact` modulo `CALLS_PER_SAMPLE`, which every call reads. */
  #phase = 0;

  /** Whether to time the ordinary call that follows this many calls. */
  isSampleDue(calls: number): boolean {
    return (calls & (CALLS_PER_SAMPLE - 1)) === this.#phase;
  }

  add(durationUs: number, isSample: boolean): void {
    if (isSample) {
      this.#sampled.add(durationUs);
      this.#sampledUs += durationUs;
    } else {
      this.#exact.add(durationUs);
      this.#exactUs += durationUs;
      this.#phase = (this.#phase + 1) & (CALLS_PER_SAMPLE - 1);
    }
  }

  /** An estimate for all calls. */
  ofAll(calls: number): Durations {
    const { count } = this.#sampled;
    const weight = count === 0 ? 0 : Math.max(1, (calls - this.#exact.count) / count);
    return {
      timings: this.#exact.with(this.#sampled, weight),
      totalUs: this.#exactUs + this.#sampledUs * weight,
    };
  }

  /** A uniform sample of all calls, whose counts never decrease. They may be fractions. */
  uniformSample(): Durations {
    return {
      timings: this.#sampled.with(this.#exact, 1 / CALLS_PER_SAMPLE),
      totalUs: this.#sampledUs + this.#exactUs / CALLS_PER_SAMPLE,
    };
  }

  reset(): void {
    this.#sampled.reset();
    this.#exact.reset();
    this.#sampledUs = this.#exactUs = this.#phase = 0;
  }
}
