/**
 * Requests for one shard while nobody carries them out: it is on its way to another node, or its primary is
 * gone. They leave in the order in which they came, and each waits for a bounded time.
 */
import type { Link } from './link.ts';
import { giveError, type Request } from './request.ts';

/** For so long at most a request waits. A promotion takes about one second. */
export const HOLD_MS = 3000;
/** Ends what a client is told after that. */
export const HELD_IN_VAIN = `, for ${HOLD_MS} ms`;

/** What all shards together keep, and may. */
export class HoldBudget {
  static readonly requestsMax = 10_000;
  static readonly bytesMax = 64 * 1024 * 1024;
  requests = 0;
  bytes = 0;
  /** Requests that were answered with an error for want of a node. */
  failed = 0;

  /** Whether there is room for one more. */
  get isSpent(): boolean {
    return this.requests >= HoldBudget.requestsMax || this.bytes >= HoldBudget.bytesMax;
  }
}

export class HeldShard {
  readonly #budget: HoldBudget;
  readonly #sinceBusyUs: () => number;
  /** Sent in vain, in order: they come before the others. */
  readonly #sentBack: Request[] = [];
  readonly #others: Request[] = [];
  /** Since when nobody has served it. */
  readonly sinceUs: number;
  /** When it is tried again, unless there is a new map before. */
  againAtUs = 0;
  /** From where requests have come back: more may be on their way from there. */
  from: Link | undefined;
  /** Why it is held. */
  reason = '';

  /** @param sinceBusyUs how long ago the shard's primary was last inside a long script or transaction */
  constructor(budget: HoldBudget, sinceUs: number, sinceBusyUs: () => number) {
    this.#sinceBusyUs = sinceBusyUs;
    this.#budget = budget;
    this.sinceUs = sinceUs;
  }

  get isEmpty(): boolean {
    return this.#sentBack.length + this.#others.length === 0;
  }

  /** Why no more is to be kept; undefined: there is room, and hope. */
  refusal(nowUs: number): string | undefined {
    if (this.#isOverdue(this.sinceUs, nowUs)) return this.#trouble() + HELD_IN_VAIN;
    if (!this.#budget.isSpent) return undefined;
    const { requestsMax, bytesMax } = HoldBudget;
    const bound = `${requestsMax} requests or ${bytesMax / 1024 ** 2} MiB are queued, the most allowed`;
    return `${this.#trouble()}, and ${bound}`;
  }

  /** Keeps a request. One that has been on its way already is kept in any case. */
  add(request: Request, wasSent: boolean): void {
    const budget = this.#budget;
    budget.requests++;
    budget.bytes += request.bytes.length;
    (wasSent ? this.#sentBack : this.#others).push(request);
  }

  /** Answers those that have waited for long enough. */
  expire(nowUs: number, onFailed: () => void): void {
    for (const list of [this.#sentBack, this.#others]) {
      let overdue = 0;
      while (overdue < list.length && this.#isOverdue(list[overdue].sinceUs, nowUs)) overdue++;
      for (const request of list.splice(0, overdue)) {
        this.#leave(request);
        this.#budget.failed++;
        onFailed();
        giveError(request, this.#trouble() + HELD_IN_VAIN);
      }
    }
  }

  /** Takes all of them out, in order. */
  take(): readonly Request[] {
    const all = [...this.#sentBack.splice(0), ...this.#others.splice(0)];
    for (const request of all) this.#leave(request);
    return all;
  }

  #isOverdue(sinceUs: number, nowUs: number): boolean {
    return Math.min(nowUs - sinceUs, this.#sinceBusyUs()) > HOLD_MS * 1000;
  }

  /** What clients are told. */
  #trouble(): string {
    return `CLUSTERDOWN no node serves the shard of this key (${this.reason})`;
  }

  /** Answers all of them with an error. */
  refuseAll(): void {
    for (const request of this.take()) giveError(request, this.#trouble());
  }

  #leave({ bytes }: Request): void {
    this.#budget.requests--;
    this.#budget.bytes -= bytes.length;
  }
}
