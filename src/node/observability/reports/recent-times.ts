/** Reports the request latency of the last 30 seconds, every 15 while there is traffic. Pure. */
import type { RequestTimesCall } from '../../../model/index.ts';
import { LatencyHistogram } from '../../stats/latency-histogram.ts';
import type { RequestTime, RequestTimes } from '../../connection/request-times.ts';

const PERIOD_US = 15_000_000;

type Report = Pick<RequestTimesCall, 'get' | 'set'>;

export class RecentTimes {
  readonly #get: RecentTime;
  readonly #set: RecentTime;
  #dueAtUs: number;
  #hasReported = false;

  constructor({ get, set }: RequestTimes, nowUs: number) {
    this.#get = new RecentTime(get);
    this.#set = new RecentTime(set);
    this.#dueAtUs = nowUs + PERIOD_US;
  }

  /** The report that is due now, if any. An empty one is sent only once. */
  due(nowUs: number): Report | undefined {
    if (nowUs < this.#dueAtUs) return undefined;
    this.#dueAtUs = nowUs + PERIOD_US;
    const reported = { get: this.#get.endPeriod(), set: this.#set.endPeriod() };
    const hasAny = reported.get !== null || reported.set !== null;
    const hasChanged = hasAny || this.#hasReported;
    this.#hasReported = hasAny;
    return hasChanged ? reported : undefined;
  }
}

class RecentTime {
  readonly #time: RequestTime;
  #timings: LatencyHistogram | undefined;
  /** The histogram when this period began, and when the one before did. */
  #then = new LatencyHistogram();
  #before = this.#then;

  constructor(time: RequestTime) {
    this.#time = time;
  }

  /** Gives the percentiles of this period and the one before. */
  endPeriod(): Report['get'] {
    const { timings } = this.#time;
    // A reset replaces the histogram.
    if (timings !== this.#timings) this.#then = this.#before = new LatencyHistogram();
    this.#timings = timings;
    const recent = timings.since(this.#before);
    this.#before = this.#then;
    this.#then = timings.copy();
    if (recent.count === 0) return null;
    const [p50Us, p99Us] = [0.5, 0.99].map((share) => Math.round(recent.quantileUs(share)));
    return { p50Us, p99Us };
  }
}
