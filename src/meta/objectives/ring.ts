/**
 * A sliding window of bucketed sums: the current bucket plus a number of complete ones. So a sum
 * covers at least its span, and at most one bucket more.
 */
import type { RingRecord } from '../../model/index.ts';

export interface Sum {
  readonly all: number;
  /** How many of them were bad. */
  readonly bad: number;
}

export class Ring {
  readonly #bucketMs: number;
  /** Indexed by bucket number, modulo the length. */
  readonly #all: Float64Array;
  readonly #bad: Float64Array;
  #newest = 0;

  constructor(bucketMs: number, buckets: number, record?: RingRecord) {
    this.#bucketMs = bucketMs;
    this.#all = new Float64Array(buckets + 1);
    this.#bad = new Float64Array(buckets + 1);
    if (record === undefined) return;
    this.#newest = record.newest;
    const length = Math.min(record.all.length, this.#all.length, this.#newest + 1);
    for (let back = 0; back < length; back++) {
      const at = this.#placeOf(this.#newest - back);
      this.#all[at] = record.all[back];
      this.#bad[at] = record.bad[back];
    }
  }

  /** @param elapsedMs must never decrease */
  add(elapsedMs: number, { all, bad }: Sum): void {
    this.#moveTo(elapsedMs);
    const at = this.#placeOf(this.#newest);
    this.#all[at] += all;
    this.#bad[at] += bad;
  }

  /** The sum of the current bucket and `buckets` earlier ones. */
  sum(elapsedMs: number, buckets = this.#all.length - 1): Sum {
    this.#moveTo(elapsedMs);
    let all = 0;
    let bad = 0;
    for (let back = 0; back <= Math.min(buckets, this.#newest); back++) {
      const at = this.#placeOf(this.#newest - back);
      all += this.#all[at];
      bad += this.#bad[at];
    }
    return { all, bad };
  }

  /** The time that all buckets cover. */
  spanMs(elapsedMs: number): number {
    const beforeMs = (this.#all.length - 1) * this.#bucketMs;
    return Math.min(elapsedMs, beforeMs + (elapsedMs % this.#bucketMs));
  }

  /** The stored form, without the oldest buckets if they are empty. */
  record(): RingRecord {
    const all: number[] = [];
    const bad: number[] = [];
    for (let back = 0; back < Math.min(this.#all.length, this.#newest + 1); back++) {
      const at = this.#placeOf(this.#newest - back);
      all.push(this.#all[at]);
      bad.push(this.#bad[at]);
    }
    const length = all.findLastIndex((sum) => sum > 0) + 1;
    return { newest: this.#newest, all: all.slice(0, length), bad: bad.slice(0, length) };
  }

  #moveTo(elapsedMs: number): void {
    const newest = Math.floor(elapsedMs / this.#bucketMs);
    const first = Math.max(this.#newest + 1, newest - this.#all.length + 1);
    for (let bucket = first; bucket <= newest; bucket++) {
      const at = this.#placeOf(bucket);
      this.#all[at] = this.#bad[at] = 0;
    }
    this.#newest = Math.max(this.#newest, newest);
  }

  #placeOf(bucket: number): number {
    return bucket % this.#all.length;
  }
}
