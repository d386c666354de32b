/**
 * A logarithmic latency histogram from one microsecond up. It has 16 buckets for each octave, and
 * its results are accurate to one bucket.
 */
const BUCKETS_PER_OCTAVE = 16;
/** The resolution exported to Prometheus. */
const BOUNDS_PER_OCTAVE = 8;
const OCTAVES = 32;
/** As in Redis, octaves start at 1,024 ns. Shorter times count in the first bucket. */
const BASE_US = 1.024;
/** The percentiles that `INFO latencystats` gives for each command. */
export const LATENCY_PERCENTILES = [50, 99, 99.9] as const;

/** Shared by all empty histograms: most of a node's commands are never called. */
const NOTHING = new Float64Array(BUCKETS_PER_OCTAVE * OCTAVES);

const bucketOf = (durationUs: number): number =>
  Math.ceil(Math.log2(Math.max(durationUs, BASE_US) / BASE_US) * BUCKETS_PER_OCTAVE);

/** Shorter times use a table: a logarithm would be a noticeable part of the command. */
const SHORT_US = 64;
const SHORT_BUCKETS = Uint8Array.from({ length: SHORT_US }, (_, durationUs) =>
  bucketOf(durationUs),
);

export class LatencyHistogram {
  count = 0;
  #buckets = NOTHING;

  /** @param times the number of samples with this duration */
  add(durationUs: number, times = 1): void {
    const short = durationUs & (SHORT_US - 1);
    const bucket = short === durationUs ? SHORT_BUCKETS[short] : bucketOf(durationUs);
    if (this.#buckets === NOTHING) this.#buckets = new Float64Array(NOTHING.length);
    this.#buckets[Math.min(bucket, this.#buckets.length - 1)] += times;
    this.count += times;
  }

  reset(): void {
    this.count = 0;
    this.#buckets = NOTHING;
  }

  copy(): LatencyHistogram {
    return this.since(new LatencyHistogram());
  }

  /** The sum of both histograms, in which each sample of the other counts `weight` times. */
  with(other: LatencyHistogram, weight = 1): LatencyHistogram {
    const sum = new LatencyHistogram();
    sum.count = this.count + other.count * weight;
    if (sum.count > 0) {
      sum.#buckets = this.#buckets.map((count, bucket) => count + other.#buckets[bucket] * weight);
    }
    return sum;
  }

  /** The samples added since `earlier`, a copy of this histogram. */
  since(earlier: LatencyHistogram): LatencyHistogram {
    const rest = new LatencyHistogram();
    rest.count = this.count - earlier.count;
    if (rest.count > 0) {
      rest.#buckets = this.#buckets.map((count, bucket) => count - earlier.#buckets[bucket]);
    }
    return rest;
  }

  /** The quantile for a share from 0 to 1, interpolated within its bucket; 0 if empty. */
  quantileUs(share: number): number {
    const wanted = share * this.count;
    let seen = 0;
    for (const [bucket, count] of this.#buckets.entries()) {
      if (count > 0 && seen + count >= wanted) {
        const part = bucket === 0 ? 1 : (wanted - seen) / count;
        return BASE_US * 2 ** ((bucket - 1 + part) / BUCKETS_PER_OCTAVE);
      }
      seen += count;
    }
    return 0;
  }

  /** Cumulative counts over the first `octaves` octaves, in `BOUNDS_PER_OCTAVE` bounds each. */
  cumulative(octaves: number): Array<{ upToUs: number; count: number }> {
    const width = BUCKETS_PER_OCTAVE / BOUNDS_PER_OCTAVE;
    let count = 0;
    return Array.from({ length: octaves * BOUNDS_PER_OCTAVE + 1 }, (_, bound) => {
      const last = bound * width;
      for (let bucket = Math.max(0, last - width + 1); bucket <= last; bucket++) {
        count += this.#buckets[bucket];
      }
      return { upToUs: BASE_US * 2 ** (bound / BOUNDS_PER_OCTAVE), count };
    });
  }

  /** The upper bound and cumulative count of each non-empty octave. */
  octaves(): Array<{ upToUs: number; count: number }> {
    const octaves: Array<{ upToUs: number; count: number }> = [];
    let seen = 0;
    for (let octave = 0; octave < OCTAVES; octave++) {
      const last = octave * BUCKETS_PER_OCTAVE;
      const before = seen;
      const first = Math.max(0, last - BUCKETS_PER_OCTAVE + 1);
      for (let bucket = first; bucket <= last; bucket++) seen += this.#buckets[bucket];
      if (seen > before) {
        // Redis' labels: the upper end of its own bucket at that boundary.
        octaves.push({ upToUs: Math.floor(2 ** octave * 1.032), count: seen });
      }
    }
    return octaves;
  }
}
