/**
 * The top keys over sliding windows of a few seconds and of a minute. Pure.
 *
 * Time is cut into slices, and a finished slice keeps only its highest counters. A window ends now,
 * so its oldest slice is weighted by the part that is still inside it.
 */
import {
  addUses,
  KeyCounters,
  newCounter,
  type Counter,
  type Metric,
  type Uses,
} from './key-counters.ts';

const SLICE_MS = 5000;
/** The supported windows. */
export const RECENT_MS = SLICE_MS;
export const MINUTE_MS = 12 * SLICE_MS;
/** How many counters a finished slice keeps. */
const KEPT = 64;

export class RecentKeys<Key> {
  readonly #metric: Metric;
  readonly #now: KeyCounters<Key>;
  /** The finished slices, newest first. */
  #before: Array<ReadonlyArray<Counter<Key>>> = [];
  #sinceMs = -Infinity;

  constructor(metric: Metric, countersMax: number, random: () => number) {
    this.#metric = metric;
    this.#now = new KeyCounters(metric, countersMax, random);
  }

  add(nowMs: number, id: number, uses: Readonly<Uses>, keyOf: () => Key): void {
    this.#roll(nowMs);
    this.#now.add(id, uses, keyOf);
  }

  /** Whether nothing was used in the last minute. */
  isIdle(nowMs: number): boolean {
    this.#roll(nowMs);
    return this.#now.isEmpty && this.#before.every(({ length }) => length === 0);
  }

  /** An upper bound on any key's rate over the last `RECENT_MS`. */
  rateMax(nowMs: number): number {
    this.#roll(nowMs);
    const [last] = this.#before;
    const before = last?.[0]?.[this.#metric] ?? 0;
    return ((this.#now.highest + before) * 1000) / RECENT_MS;
  }

  /** Per-second rates over the last `windowMs`, highest first. */
  rates(nowMs: number, windowMs: number, count: number): Array<Counter<Key>> {
    this.#roll(nowMs);
    const slices = windowMs / SLICE_MS;
    const begun = Math.max(0, (nowMs - this.#sinceMs) / SLICE_MS);
    const sums = new Map<number, Counter<Key>>();
    const perSecond = 1000 / windowMs;
    addAll(sums, this.#now.top(KEPT), perSecond);
    for (const [index, counters] of this.#before.slice(0, slices).entries()) {
      addAll(sums, counters, index === slices - 1 ? perSecond * (1 - begun) : perSecond);
    }
    const metric = this.#metric;
    return [...sums.values()].sort((one, other) => other[metric] - one[metric]).slice(0, count);
  }

  /** Begins a new slice if the current one has ended. */
  #roll(nowMs: number): void {
    const slices = Math.floor((nowMs - this.#sinceMs) / SLICE_MS);
    if (slices < 1) return;
    if (slices > MINUTE_MS / SLICE_MS) {
      this.#before = [];
      this.#sinceMs = nowMs;
    } else {
      const nothing = Array.from({ length: slices - 1 }, () => []);
      this.#before.unshift(...nothing, this.#now.top(KEPT));
      this.#before.length = Math.min(this.#before.length, MINUTE_MS / SLICE_MS);
      this.#sinceMs += slices * SLICE_MS;
    }
    this.#now.clear();
  }
}

function addAll<Key>(
  sums: Map<number, Counter<Key>>,
  counters: ReadonlyArray<Counter<Key>>,
  times: number,
): void {
  for (const counter of counters) {
    const sum = sums.get(counter.id) ?? newCounter(counter.id, counter.key);
    addUses(sum, counter, times);
    sums.set(counter.id, sum);
  }
}
