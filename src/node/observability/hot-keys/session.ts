/**
 * A `HOTKEYS START` measurement, separate from the always-on one. It totals every operation, and
 * samples their keys. Pure.
 */
import type { ProcessFacts } from '../../process-facts.ts';
import { KeyCounters, type Counter, type Uses } from './key-counters.ts';

export interface SessionOptions {
  readonly measuresCpu: boolean;
  readonly measuresNet: boolean;
  /** The number of keys to show. */
  readonly count: number;
  /** 0: until it is stopped. */
  readonly durationMs: number;
  /** The keys of one in this many operations are counted. */
  readonly ratio: number;
  /** Undefined: all. */
  readonly slots: ReadonlySet<number> | undefined;
}

/** Counters for each key shown. More make the ranking more accurate. */
const COUNTERS_PER_KEY = 10;

/** The process's CPU time since it started. */
type CpuTimes = Pick<ProcessFacts, 'userCpuUs' | 'systemCpuUs'>;

type Sum = Pick<Uses, 'bytes' | 'microseconds'>;

const nothing = (): Sum => ({ bytes: 0, microseconds: 0 });

export class HotKeySession {
  readonly options: SessionOptions;
  readonly startedAtMs: number;
  readonly cpuBefore: CpuTimes;
  /** Totals of all operations on keys, of those in the selected slots, and of those sampled. */
  readonly all = nothing();
  readonly selected = nothing();
  readonly sampled = nothing();
  readonly #byCpu: KeyCounters<Uint8Array>;
  readonly #byNet: KeyCounters<Uint8Array>;
  readonly #random: () => number;
  #stoppedAtMs: number | undefined;

  constructor(
    options: SessionOptions,
    startedAtMs: number,
    cpuBefore: CpuTimes,
    random: () => number,
  ) {
    this.options = options;
    this.startedAtMs = startedAtMs;
    this.cpuBefore = cpuBefore;
    this.#random = random;
    this.#byCpu = new KeyCounters('microseconds', options.count * COUNTERS_PER_KEY, random);
    this.#byNet = new KeyCounters('bytes', options.count * COUNTERS_PER_KEY, random);
  }

  isActive(nowMs: number): boolean {
    const { durationMs } = this.options;
    const isOver = durationMs > 0 && nowMs >= this.startedAtMs + durationMs;
    return this.#stoppedAtMs === undefined && !isOver;
  }

  stop(nowMs: number): void {
    this.#stoppedAtMs = nowMs;
  }

  /** How long it has run, or ran. */
  lastedMs(nowMs: number): number {
    const { durationMs } = this.options;
    const lastedMs = (this.#stoppedAtMs ?? nowMs) - this.startedAtMs;
    return durationMs === 0 ? lastedMs : Math.min(lastedMs, durationMs);
  }

  /** Counts an operation, and returns whether its keys should be passed to `addKey`. */
  takes(slot: number, uses: Sum): boolean {
    addSum(this.all, uses);
    const { slots, ratio } = this.options;
    if (slots !== undefined && !slots.has(slot)) return false;
    addSum(this.selected, uses);
    if (ratio > 1 && this.#random() * ratio >= 1) return false;
    addSum(this.sampled, uses);
    return true;
  }

  addKey(id: number, uses: Readonly<Uses>, nameOf: () => Uint8Array): void {
    const { measuresCpu, measuresNet } = this.options;
    if (measuresCpu) this.#byCpu.add(id, uses, nameOf);
    if (measuresNet) this.#byNet.add(id, uses, nameOf);
  }

  /** The top keys by time or bytes, scaled up by the sampling ratio. */
  top(metric: 'microseconds' | 'bytes'): Array<readonly [Uint8Array, number]> {
    const counters = metric === 'microseconds' ? this.#byCpu : this.#byNet;
    const scaled = (counter: Counter<Uint8Array>): number =>
      Math.round(counter[metric] * this.options.ratio);
    return counters
      .top(this.options.count)
      .map((counter) => [counter.key, scaled(counter)] as const)
      .filter(([, uses]) => uses > 0);
  }
}

function addSum(sum: Sum, { bytes, microseconds }: Sum): void {
  sum.bytes += bytes;
  sum.microseconds += microseconds;
}
