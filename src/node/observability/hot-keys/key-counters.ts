/**
 * Finds the top keys of a stream with a fixed number of counters. Pure.
 *
 * The counters are set-associative. A key without one replaces the lowest of its set with a
 * probability that grows with its weight relative to that counter, and starts at its expected
 * count. So the many keys that are used once do not displace the frequent ones.
 *
 * Source: R. Ben Basat, G. Einziger, R. Friedman, Y. Kassner, "Randomized admission policy for
 * efficient top-k and frequency estimation", INFOCOM 2017.
 */
export interface Uses {
  operations: number;
  /** The read-only operations among them. */
  reads: number;
  /** Bytes of requests and replies. */
  bytes: number;
  /** Their execution time, if measured. */
  microseconds: number;
}

export type Metric = 'operations' | 'bytes' | 'microseconds';

export interface Counter<Key> extends Uses {
  /** A hash that identifies the key. */
  id: number;
  key: Key;
}

/** Counters in a set: few, so that one short scan finds the key or the lowest. */
const WAYS = 16;
const NO_KEY = -1;

export class KeyCounters<Key> {
  readonly #metric: Metric;
  /** A number in [0, 1). */
  readonly #random: () => number;
  readonly #sets: number;
  /** For each counter: its key's id, and its value of the metric. */
  readonly #ids: Int32Array;
  readonly #ranks: Float64Array;
  readonly #counters: Array<Counter<Key> | undefined>;
  /** The sorted counters, cached until one changes: callers ask several times in a row. */
  #ranked: ReadonlyArray<Counter<Key>> | undefined;

  /** @param countersMax is rounded up to 16 times a power of 2 */
  constructor(metric: Metric, countersMax: number, random: () => number) {
    this.#metric = metric;
    this.#random = random;
    this.#sets = 1 << Math.max(0, Math.ceil(Math.log2(countersMax / WAYS)));
    this.#ids = new Int32Array(this.#sets * WAYS).fill(NO_KEY);
    this.#ranks = new Float64Array(this.#ids.length);
    this.#counters = Array.from({ length: this.#ids.length }, () => undefined);
  }

  /**
   * @param id a well-distributed hash from 0 to 2^31 - 1
   * @param keyOf called if the key gets a counter
   */
  add(id: number, uses: Readonly<Uses>, keyOf: () => Key): void {
    this.#ranked = undefined;
    const weight = uses[this.#metric];
    const start = (id & (this.#sets - 1)) * WAYS;
    const ids = this.#ids;
    const ranks = this.#ranks;
    let lowest = start;
    for (let place = start; place < start + WAYS; place++) {
      if (ids[place] === id) {
        ranks[place] += weight;
        const known = this.#counters[place];
        if (known !== undefined) addUses(known, uses, 1);
        return;
      }
      if (ranks[place] < ranks[lowest]) lowest = place;
    }
    if (weight <= 0) return;
    const times = (ranks[lowest] + weight) / weight;
    if (times > 1 && this.#random() * times >= 1) return;
    ids[lowest] = id;
    ranks[lowest] += weight;
    // Reused, because a new one would live long enough for the garbage collector to copy it.
    const key = keyOf();
    const counter = (this.#counters[lowest] ??= newCounter(id, key));
    counter.id = id;
    counter.key = key;
    counter.operations = counter.reads = counter.bytes = counter.microseconds = 0;
    addUses(counter, uses, times);
  }

  get isEmpty(): boolean {
    return this.#counters.every((counter) => counter === undefined);
  }

  /** The highest value of the metric. Cheaper than sorting. */
  get highest(): number {
    let highest = 0;
    for (const rank of this.#ranks) highest = Math.max(highest, rank);
    return highest;
  }

  /** The highest first. `add` changes them, unless `clear` is called before. */
  top(count: number): Array<Counter<Key>> {
    const metric = this.#metric;
    this.#ranked ??= this.#counters
      .filter((counter) => counter !== undefined)
      .sort((one, other) => other[metric] - one[metric]);
    return this.#ranked.slice(0, count);
  }

  clear(): void {
    this.#ranked = undefined;
    this.#ids.fill(NO_KEY);
    this.#ranks.fill(0);
    this.#counters.fill(undefined);
  }
}

export function newCounter<Key>(id: number, key: Key): Counter<Key> {
  return { id, key, operations: 0, reads: 0, bytes: 0, microseconds: 0 };
}

export function addUses(sum: Uses, uses: Readonly<Uses>, times: number): void {
  sum.operations += uses.operations * times;
  sum.reads += uses.reads * times;
  sum.bytes += uses.bytes * times;
  sum.microseconds += uses.microseconds * times;
}
