/** A node's health measures, sent with heartbeats. Rollout gates compare them between nodes. */
import type { HeartbeatCall } from '../../../model/index.ts';
import { LatencyHistogram } from '../../stats/latency-histogram.ts';
import type { RequestTimes } from '../../connection/request-times.ts';
import type { NodeStats } from '../../stats/stats.ts';

const PERIOD_US = 1_000_000;
/** Routing, authentication and quota errors, which no node setting causes. */
const EXPECTED = [
  'MOVED',
  'ASK',
  'TRYAGAIN',
  'CLUSTERDOWN',
  'QUOTA',
  'GUARD',
  'OVERLOADED',
  'NOSCRIPT',
  'NOAUTH',
];

export interface MeasuredNode {
  readonly stats: Pick<
    NodeStats,
    'commands' | 'errors' | 'evicted' | 'connectionsBeyondMax' | 'errorsByCode'
  >;
  readonly requestTimes: Pick<RequestTimes, 'get' | 'set'>;
}

export class OwnMeasures {
  readonly #node: MeasuredNode;
  #before = new LatencyHistogram();
  #timings: readonly LatencyHistogram[] = [];
  #dueAtUs = 0;
  #p99Us: number | null = null;

  constructor(node: MeasuredNode) {
    this.#node = node;
  }

  /** Counts since the start or `CONFIG RESETSTAT`, and the p99 of the last full second. */
  next(nowUs: number): NonNullable<HeartbeatCall['measures']> {
    if (nowUs >= this.#dueAtUs) {
      this.#dueAtUs = nowUs + PERIOD_US;
      this.#p99Us = this.#endPeriod();
    }
    const { commands, errors, evicted, connectionsBeyondMax, errorsByCode } = this.#node.stats;
    const expected = EXPECTED.reduce((sum, code) => sum + (errorsByCode.get(code) ?? 0), 0);
    return {
      operations: commands,
      errors: Math.max(0, errors - expected) + connectionsBeyondMax,
      evicted,
      p99Us: this.#p99Us,
    };
  }

  #endPeriod(): number | null {
    const { get, set } = this.#node.requestTimes;
    const timings = [get.timings, set.timings];
    const all = timings[0].with(timings[1]);
    // A reset replaces the histograms.
    const isReset = timings.some((one, at) => one !== this.#timings.at(at));
    const recent = isReset ? all : all.since(this.#before);
    this.#timings = timings;
    this.#before = all;
    return recent.count === 0 ? null : Math.round(recent.quantileUs(0.99));
  }
}
