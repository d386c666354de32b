/**
 * The latency of GET and SET within the node, from reading a request to sending its reply. Unlike
 * the execution time, it includes waiting for other clients, a lease or replicas.
 *
 * One in every eight socket reads is timed, so a long event loop turn is represented in proportion
 * to the clients that it delays. A tenant's latency objective is checked against the same times.
 * Its history also includes its other operations, except blocking ones.
 */
import type { Clock } from '../../base/runtime/index.ts';
import type { TenantState } from '../tenants/tenant-state.ts';
import { LatencyHistogram } from '../stats/latency-histogram.ts';

/** One read is timed in each group of this many. */
const READS = 8;
/** The most timed reads that one blocked client keeps apart. */
const QUEUED_MAX = 128;

export class RequestTime {
  /** Replaced on reset. */
  timings = new LatencyHistogram();
  totalUs = 0;

  add(durationUs: number, requests: number): void {
    this.timings.add(durationUs, requests);
    this.totalUs += durationUs * requests;
  }
}

export class RequestTimes {
  readonly get = new RequestTime();
  readonly set = new RequestTime();
  readonly #clock: Clock;
  /** The state of a simple PRNG: a fixed pattern would miss some clients that take turns. */
  #state = 1;
  /** The index of the last timed read within its group. */
  #place = 0;
  #untilTimed = 1;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call after each socket read. Undefined: its requests are not timed. */
  read(before: TimedRead | undefined): TimedRead | undefined {
    if (before?.isUnsent === true) return before;
    if (--this.#untilTimed > 0) return undefined;
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) >>> 0;
    const place = Math.floor((this.#state / 2 ** 32) * READS);
    this.#untilTimed = READS - this.#place + place;
    this.#place = place;
    return new TimedRead(this, this.#clock);
  }

  reset(): void {
    for (const time of [this.get, this.set]) {
      time.timings = new LatencyHistogram();
      time.totalUs = 0;
    }
  }
}

interface TimedCommand {
  readonly fullName: string;
  readonly isOperation?: boolean;
  readonly isBlocking?: boolean;
}

/** The requests of one timed read. */
export class TimedRead {
  readonly #times: RequestTimes;
  readonly #clock: Clock;
  readonly #sinceUs: number;
  /** Requests whose reply is written but not sent yet. */
  #gets = 0;
  #sets = 0;
  #others = 0;

  constructor(times: RequestTimes, clock: Clock) {
    this.#times = times;
    this.#clock = clock;
    this.#sinceUs = clock.monotonicUs();
  }

  get isUnsent(): boolean {
    return this.#gets + this.#sets + this.#others > 0;
  }

  /** Counts a request that was executed, or refused after a wait. */
  replied({ fullName, isOperation, isBlocking }: TimedCommand): void {
    if (fullName === 'get') this.#gets++;
    else if (fullName === 'set') this.#sets++;
    else if (isOperation === true && isBlocking !== true) this.#others++;
  }

  /**
   * Call when the replies so far are sent.
   *
   * @param isForwarded whether they go to a proxy or another node, which also times them
   */
  answered(tenant?: Pick<TenantState, 'service' | 'recentLoad'>, isForwarded = false): void {
    if (!this.isUnsent) return;
    const durationUs = this.#clock.monotonicUs() - this.#sinceUs;
    if (this.#gets > 0) this.#times.get.add(durationUs, this.#gets);
    if (this.#sets > 0) this.#times.set.add(durationUs, this.#sets);
    tenant?.service?.took(durationUs, (this.#gets + this.#sets) * READS);
    if (!isForwarded) tenant?.recentLoad.took(durationUs, this.#gets + this.#sets + this.#others);
    this.#gets = this.#sets = this.#others = 0;
  }
}

/**
 * The timed reads among those that arrived behind a blocked request. Each is chosen and timed on its
 * own, so that a wait counts in proportion to the requests that it delays. A request belongs to the
 * read with its last byte.
 */
export class QueuedReads {
  /** Positions count from the first queued read. */
  readonly #timed: Array<{ readonly read: TimedRead; readonly start: number; end: number }> = [];
  #bytes = 0;

  add(read: TimedRead | undefined, bytes: number): void {
    const start = this.#bytes;
    this.#bytes += bytes;
    if (read === undefined) return;
    // Beyond the limit, a read keeps its weight but gets an earlier start.
    if (this.#timed.length === QUEUED_MAX) this.#timed[QUEUED_MAX - 1].end += bytes;
    else this.#timed.push({ read, start, end: this.#bytes });
  }

  /**
   * The timed read of the next request.
   *
   * @param bytesLeft the input that follows the request
   * @param before that of the previous request
   */
  next(bytesLeft: number, before: TimedRead | undefined): TimedRead | undefined {
    const end = this.#bytes - bytesLeft;
    if (end <= 0) return before;
    while (this.#timed.length > 0 && this.#timed[0].end < end) this.#timed.shift();
    const first = this.#timed.at(0);
    return first !== undefined && first.start < end ? first.read : undefined;
  }
}
