/**
 * The keys that are used most in a stream of uses, with as many counters as given, however many keys
 * there are. Pure.
 *
 * A key has its counter in one of many small sets. One without a counter takes over the lowest of its
 * set by chance, and the more likely, the more its use weighs beside that. It then begins with what it
 * has had so far on average. So the many keys that are used once do not push out those that are used
 * often.
 *
 * Source: R. Ben Basat, G. Einziger, R. Friedman, Y. Kassner, "Randomized admission policy for
 * efficient top-k and frequency estimation", INFOCOM 2017.
 */
export interface Uses {
  operations: number;
  /** Those of them that only read. */
  reads: number;
  /** Bytes of requests and replies. */
  bytes: number;
  /** What they took, where that is measured. */
  microseconds: number;
}

export type Metric = 'operations' | 'bytes' | 'microseconds';

export interface Counter<Key> extends Uses {
  /** The same for each use of a key, and another for another key. */
  readonly id: number;
  readonly key: Key;
}

/** Counters among which a key has its own, so that one look at a few bytes finds it or the lowest. */
const WAYS = 16;
const NOBODY = -1;

export class KeyCounters<Key> {
  readonly #metric: Metric;
  /** A number in [0, 1). */
  readonly #random: () => number;
  readonly #sets: number;
  /** By place: whose counter it is, and what it ranks by. */
  readonly #ids: Int32Array;
  readonly #ranks: Float64Array;
  readonly #counters: Array<Counter<Key> | undefined>;
  /** All counters, the highest first, until one changes: several ask for them in a row. */
  #ranked: ReadonlyArray<Counter<Key>> | undefined;

  /** @param countersMax is rounded up to 16 times a power of 2 */
  constructor(metric: Metric, countersMax: number, random: () => number) {
    this.#metric = metric;
    this.#random = random;
    this.#sets = 1 << Math.max(0, Math.ceil(Math.log2(countersMax / WAYS)));
    this.#ids = new Int32Array(this.#sets * WAYS).fill(NOBODY);
    this.#ranks = new Float64Array(this.#ids.length);
    this.#counters = Array.from({ length: this.#ids.length }, () => undefined);
  }

  /**
   * @param id from 0 to 2^31 - 1, and as good as random
   * @param keyOf called where the key gets a counter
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
    const counter = newCounter(id, keyOf());
    addUses(counter, uses, times);
    this.#counters[lowest] = counter;
  }

  get isEmpty(): boolean {
    return this.#counters.every((counter) => counter === undefined);
  }

  /** What the highest ranks by. Quicker than to rank all. */
  get highest(): number {
    let highest = 0;
    for (const rank of this.#ranks) highest = Math.max(highest, rank);
    return highest;
  }

  /** The highest first. */
  top(count: number): Array<Counter<Key>> {
    const metric = this.#metric;
    this.#ranked ??= this.#counters
      .filter((counter) => counter !== undefined)
      .sort((one, other) => other[metric] - one[metric]);
    return this.#ranked.slice(0, count);
  }

  clear(): void {
    this.#ranked = undefined;
    this.#ids.fill(NOBODY);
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
