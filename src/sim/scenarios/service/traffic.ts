/** Generates the calls of one process: a function of the seed and of each call's index. */
import { parseDurationMs } from '../../../model/quantities.ts';
import type { ServiceCall, Traffic } from '../../worlds/sdk/index.ts';
import type { Stream } from '../../kernel/keyed-random.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import type { Group } from './schema.ts';

const PPM = 1_000_000;

export type TrafficShape = Pick<
  Group,
  'rate' | 'processes' | 'keys' | 'keySize' | 'pick' | 'skew' | 'reads' | 'writing' | 'size'
>;

export interface GroupTrafficOptions {
  readonly simulation: Pick<Simulation, 'stream'>;
  readonly name: string;
  readonly group: TrafficShape;
  /** The index of the process in its group, from 0. */
  readonly process: number;
  readonly lastsMs: number;
  /** When the traffic began, in microseconds since the start of the run. */
  readonly beganUs: () => number;
}

export const keyOf = (
  group: string,
  number: number,
  { keySize = 0 }: Pick<Group, 'keySize'> = {},
): string => `${group}:${number}`.padEnd(keySize, '.');

/** The rate schedule: each rate with its start time. */
export function ratesOf({
  rate,
}: Pick<Group, 'rate'>): Array<{ fromMs: number; perSecond: number }> {
  if (typeof rate === 'number') return [{ fromMs: 0, perSecond: rate }];
  return Object.entries(rate).map(([time, perSecond]) => ({
    fromMs: time === '0' ? 0 : (parseDurationMs(time) ?? 0),
    perSecond,
  }));
}

export class GroupTraffic implements Traffic {
  readonly #options: GroupTrafficOptions;
  readonly #stream: Stream;
  readonly #rates: ReadonlyArray<{ readonly fromMs: number; readonly perSecond: number }>;
  /** Cumulative Zipf weights of the keys. Empty for a uniform distribution. */
  readonly #weights: readonly number[];
  #calls = 0;

  constructor(options: GroupTrafficOptions) {
    const { simulation, name, group, lastsMs } = options;
    this.#options = options;
    this.#stream = simulation.stream(`traffic: ${name}`);
    this.#rates = [...ratesOf(group), { fromMs: lastsMs, perSecond: 0 }];
    const { skew = group.pick === 'zipf' ? 1 : 0 } = group;
    const length = skew === 0 ? 0 : group.keys;
    let sum = 0;
    this.#weights = Array.from({ length }, (_, i) => (sum += 1 / (i + 1) ** skew));
  }

  nextCall(atUs: number): { readonly afterUs: number; readonly call: ServiceCall } | undefined {
    const beganUs = this.#options.beganUs();
    const nowMs = (atUs - beganUs) / 1000;
    this.#calls += 1;
    const nextMs = this.#nextMs(nowMs);
    if (nextMs === undefined) return undefined;
    return { afterUs: Math.round((nextMs - nowMs) * 1000), call: this.draw() };
  }

  /** Generates the next call, without a start time. */
  draw(): ServiceCall {
    const draws = this.#stream.sequence(this.#options.process, (this.#calls += 1));
    const { name, group } = this.#options;
    const isRead = draws.below(PPM) < group.reads * PPM;
    const key = keyOf(name, this.#pick(draws.below(PPM) / PPM), group);
    const bytes = draws.between(group.size.from, group.size.to);
    return { kind: isRead ? 'read' : group.writing, key, bytes };
  }

  /**
   * The time of the next call. Intervals are jittered, so that processes do not run in lockstep.
   */
  #nextMs(nowMs: number): number | undefined {
    const { group, process } = this.#options;
    const drawn = 0.5 + this.#stream.below(PPM, process, this.#calls, 1) / PPM;
    let fromMs = nowMs;
    for (const [i, { perSecond }] of this.#rates.entries()) {
      const untilMs = this.#rates.at(i + 1)?.fromMs;
      if (untilMs === undefined) return undefined;
      if (untilMs <= fromMs) continue;
      const atMs = fromMs + (1000 * group.processes * drawn) / perSecond;
      if (atMs < untilMs) return atMs;
      fromMs = untilMs;
    }
    return undefined;
  }

  #pick(drawn: number): number {
    const { keys } = this.#options.group;
    if (this.#weights.length === 0) return Math.floor(drawn * keys);
    const wanted = drawn * (this.#weights.at(-1) ?? 0);
    let [low, high] = [0, keys - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#weights[middle] <= wanted) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
