/**
 * Queues the requests for a shard that is being handed over, or lacks its primary or replicas. Each
 * client's requests are sent in their order, and each waits for a limited time.
 *
 * The queue needs no limit of its own: a client is not read while one of its requests is held.
 */
import { LEASE_TIMES } from '../model/index.ts';
import type { NodeParts, Session } from '../node/index.ts';
import type { UpstreamLink } from './link.ts';
import {
  clientsOf,
  giveUp,
  isAbandoned,
  READS,
  type ReplyReceiver,
  type Request,
} from './request.ts';

/** How long a request is held: three leases. A promotion takes about one. */
export function holdMsOf({ cluster }: Pick<NodeParts, 'cluster'>): number {
  return 3 * (cluster?.leaseMs ?? LEASE_TIMES.leaseMs);
}

const AGAIN_MS_MAX = 100;

/** The delay before the next attempt. It adds at most a quarter to the time waited so far. */
export const backoffMs = (leastMs: number, waitedUs: number): number =>
  Math.min(AGAIN_MS_MAX, Math.max(leastMs, Math.floor(waitedUs / 4000)));

const STORE_HOLD_MS = 45_000;

/**
 * The same for a connected client of a namespace with one shard and no eviction, such as a job
 * queue. It has no other shard to turn to, and RQ's workers exit if they are disconnected in a job.
 */
export function longHoldMsOf(namespace: Session['namespace']): number {
  const isStore =
    namespace?.record.slot !== undefined && namespace.tenant.record.policy === 'noeviction';
  return isStore ? STORE_HOLD_MS : 0;
}

/** A client that has given up must not have its write executed long afterwards. */
export const isConnected = ({
  closed,
  hasEnded,
}: Pick<ReplyReceiver, 'closed' | 'hasEnded'>): boolean => closed === false && hasEnded === false;

/** The totals of all shards of a proxy. */
export class HoldCounts {
  requests = 0;
  bytes = 0;
  /** Requests that no node has served in time. */
  failed = 0;
  /** Writes that a node may have executed, and whose reply did not arrive. */
  unanswered = 0;
  readonly holdMs: () => number;

  constructor(holdMs: () => number) {
    this.holdMs = holdMs;
  }
}

export class HeldShard {
  readonly #counts: HoldCounts;
  readonly sinceBusyUs: () => number;
  /** Requests that were sent and returned, in order. They precede the others. */
  readonly #sentBack: Request[] = [];
  readonly #others: Request[] = [];
  /** The size of its requests. */
  bytes = 0;
  /** The time of the next retry, unless a new map arrives first. */
  againAtUs = 0;
  /** The same for reads alone, which a primary that lacks replicas still serves. */
  readsAgainAtUs = Infinity;
  /** The link that returned requests, and may return more. */
  from: UpstreamLink | undefined;

  /**
   * @param sinceBusyUs how long ago the shard's primary last gave a busy notice. Earlier requests, which
   *   these must follow, may wait for its work, or for that of the node of `from`.
   */
  constructor(counts: HoldCounts, sinceBusyUs: () => number) {
    this.sinceBusyUs = sinceBusyUs;
    this.#counts = counts;
  }

  add(request: Request, wasSent: boolean): void {
    this.#counts.requests++;
    this.#counts.bytes += request.bytes.length;
    this.bytes += request.bytes.length;
    (wasSent ? this.#sentBack : this.#others).push(request);
  }

  /**
   * Gives up the requests that have timed out.
   *
   * @param longHoldMs see `longHoldMsOf`
   * @param onLate called at each tick for each request that has waited for three leases
   */
  expire(nowUs: number, longHoldMs: number, onLate: (request: Request) => void): void {
    const holdUs = this.#counts.holdMs() * 1000;
    if (this.sinceBusyUs() <= holdUs) return;
    const isLate = ({ sinceUs }: Request): boolean => nowUs - sinceUs > holdUs;
    const mayStay = ({ sinceUs, receiver }: Request): boolean =>
      nowUs - sinceUs <= longHoldMs * 1000 && clientsOf(receiver).some(isConnected);
    for (const list of [this.#sentBack, this.#others]) {
      if (!list.some(isLate)) continue;
      for (const request of list.splice(0)) {
        if (isLate(request)) onLate(request);
        if (!isLate(request) || mayStay(request)) {
          list.push(request);
          continue;
        }
        this.#leave(request);
        giveUp(request);
      }
    }
  }

  /**
   * Takes out the requests that are still wanted. Reads go first unless their client has an earlier
   * write: a node that lacks replicas returns a write and everything after it.
   */
  take(): readonly Request[] {
    const [first, later]: Request[][] = [[], []];
    const writers = new Set<ReplyReceiver>();
    for (const request of [...this.#sentBack.splice(0), ...this.#others.splice(0)]) {
      this.#leave(request);
      const clients = clientsOf(request.receiver);
      if (isAbandoned(request)) {
        giveUp(request);
      } else if (request.effect === READS && !clients.some((client) => writers.has(client))) {
        first.push(request);
      } else {
        for (const client of clients) writers.add(client);
        later.push(request);
      }
    }
    return [...first, ...later];
  }

  /** Takes out the requests of the clients that have no write here. */
  takeReads(): readonly Request[] {
    const writes = [...this.#sentBack, ...this.#others].filter(({ effect }) => effect !== READS);
    const writers = new Set(writes.flatMap(({ receiver }) => clientsOf(receiver)));
    const isFree = ({ effect, receiver }: Request): boolean =>
      effect === READS && !clientsOf(receiver).some((client) => writers.has(client));
    return this.takeOut(isFree);
  }

  /** Takes out the matching requests that are still wanted. */
  takeOut(matches: (request: Request) => boolean): readonly Request[] {
    const taken: Request[] = [];
    for (const list of [this.#sentBack, this.#others]) {
      for (const request of list.splice(0)) {
        if (!matches(request)) {
          list.push(request);
          continue;
        }
        this.#leave(request);
        if (isAbandoned(request)) giveUp(request);
        else taken.push(request);
      }
    }
    return taken;
  }

  #leave({ bytes }: Request): void {
    this.#counts.requests--;
    this.#counts.bytes -= bytes.length;
    this.bytes -= bytes.length;
  }
}
