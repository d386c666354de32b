/** A bounded history of the last minutes, as columns for the plots. */
import type { Answers } from './api.ts';

const SAMPLES_MAX = 300;

type Usage = Answers['v1/usage'];
type Sample = Answers['v1/history']['samples'][number];
type Value = number | null;

export interface Columns {
  /** Unix time in seconds. */
  readonly at: readonly number[];
  readonly opsPerSecond: readonly Value[];
  /** Null if there were no reads. */
  readonly hitPercent: readonly Value[];
  /** The lag of the replica that is furthest behind. */
  readonly lagMs: readonly Value[];
  /** The lowest percentage of calls within a latency objective; null if no tenant has one. */
  readonly inTimePercent: readonly Value[];
  readonly evictedPerSecond: readonly Value[];
  /** Memory in use on all nodes. */
  readonly usedBytes: readonly Value[];
}

/** Converts the samples that the peers have stored. */
export function columnsOf(samples: readonly Sample[], spanMs: number): Columns {
  return {
    at: samples.map(({ atMs }) => atMs / 1000),
    opsPerSecond: samples.map(({ opsPerSecond }) => opsPerSecond),
    hitPercent: samples.map(({ hits, misses }) => percentOf(hits, misses)),
    lagMs: samples.map(({ lagMs }) => lagMs),
    inTimePercent: samples.map(() => null),
    evictedPerSecond: samples.map(({ evicted }) => (evicted * 1000) / spanMs),
    usedBytes: samples.map(({ usedBytes }) => usedBytes),
  };
}

const percentOf = (hits: number, misses: number): Value =>
  hits + misses === 0 ? null : (100 * hits) / (hits + misses);

/** Values that are not part of the usage response. */
interface Others {
  readonly lagMs?: number | undefined;
  readonly inTimePercent?: number | undefined;
}

/** The peers' sampling interval. */
const KEPT_EVERY_MS = 5000;

export class History {
  #before: Usage | undefined;
  #beforeMs = 0;
  #isPreceded = false;
  /** Replaced, never mutated, when a sample is added. */
  columns: Columns = columnsOf([], KEPT_EVERY_MS);

  /** Prepends the peers' samples from before the page was opened. Only the first call counts. */
  precede(samples: readonly Sample[]): void {
    if (this.#isPreceded) return;
    this.#isPreceded = true;
    const {
      at: [first = Infinity],
    } = this.columns;
    const older = columnsOf(
      samples.filter(({ atMs }) => atMs < first * 1000),
      KEPT_EVERY_MS,
    );
    const { columns } = this;
    this.columns = {
      at: [...older.at, ...columns.at],
      opsPerSecond: [...older.opsPerSecond, ...columns.opsPerSecond],
      hitPercent: [...older.hitPercent, ...columns.hitPercent],
      lagMs: [...older.lagMs, ...columns.lagMs],
      inTimePercent: [...older.inTimePercent, ...columns.inTimePercent],
      evictedPerSecond: [...older.evictedPerSecond, ...columns.evictedPerSecond],
      usedBytes: [...older.usedBytes, ...columns.usedBytes],
    };
  }

  add(atMs: number, usage: Usage, { lagMs, inTimePercent }: Others): void {
    const opsPerSecond = usage.nodes.reduce(
      (sum, node) => sum + (node.isAlive ? (node.clientOpsPerSecond ?? node.opsPerSecond) : 0),
      0,
    );
    const grown = this.#before === undefined ? undefined : grownSince(this.#before, usage);
    const seconds = (atMs - this.#beforeMs) / 1000;
    this.#before = usage;
    this.#beforeMs = atMs;
    const hits = grown === undefined ? null : percentOf(grown.hits, grown.misses);
    const evicted = grown === undefined || seconds <= 0 ? null : grown.evicted / seconds;
    const used = usage.nodes.reduce((sum, node) => sum + node.usedBytes, 0);
    this.#push(atMs, [opsPerSecond, hits, lagMs ?? null, inTimePercent ?? null, evicted, used]);
  }

  /** Records a gap, at which the plotted lines break. */
  pause(atMs: number): void {
    if (this.#before === undefined) return;
    this.#before = undefined;
    this.#push(atMs, [null, null, null, null, null, null]);
  }

  #push(
    atMs: number,
    values: readonly [
      ops: Value,
      hits: Value,
      lag: Value,
      inTime: Value,
      evicted: Value,
      used: Value,
    ],
  ): void {
    const { at, opsPerSecond, hitPercent, lagMs, inTimePercent, evictedPerSecond } = this.columns;
    const end = <T>(column: readonly T[], value: T) => [...column.slice(1 - SAMPLES_MAX), value];
    this.columns = {
      at: end(at, atMs / 1000),
      opsPerSecond: end(opsPerSecond, values[0]),
      hitPercent: end(hitPercent, values[1]),
      lagMs: end(lagMs, values[2]),
      inTimePercent: end(inTimePercent, values[3]),
      evictedPerSecond: end(evictedPerSecond, values[4]),
      usedBytes: end(this.columns.usedBytes, values[5]),
    };
  }
}

const COUNTED = ['hits', 'misses', 'evicted'] as const;

/** The growth of the counters. A node that is new, or has restarted and reset them, is skipped. */
function grownSince(before: Usage, now: Usage): Record<(typeof COUNTED)[number], number> {
  const old = new Map(before.nodes.map((node) => [node.name, node]));
  const grown = { hits: 0, misses: 0, evicted: 0 };
  for (const node of now.nodes) {
    const then = old.get(node.name);
    if (then === undefined || COUNTED.some((name) => node[name] < then[name])) continue;
    for (const name of COUNTED) grown[name] += node[name] - then[name];
  }
  return grown;
}
