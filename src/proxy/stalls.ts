/**
 * Keeps one slow command from stalling the other clients of a shared connection.
 *
 * A node executes a large command in steps and serves other connections meanwhile, but it reads
 * nothing more from the command's own. When a connection makes no progress, the proxy sends
 * `CARRY.DETACH` on a spare one. If the node is in such a command, or in one that waits for another
 * namespace, it stops reading the stalled connection for good and says how many requests it has read.
 * The rest were not executed, and are sent again:
 *
 * - those of other clients at once, on the spare connection, which replaces the stalled one;
 * - those of the slow command's client after its reply, so that each client's order is kept.
 *
 * A node that answers `OK` is still receiving a request, or waits for replicas or this namespace's lock.
 * The connection stays in use, and does not count as silent.
 */
import { REPLIES } from '../base/resp/index.ts';
import { CARRY_DETACH } from '../node/index.ts';
import { integerIn, isError } from './joined-reply.ts';
import type { UpstreamLink } from './link.ts';
import {
  clientsOf,
  encoded,
  isAbandoned,
  NO_SHARD,
  DISCARD_REPLY,
  READS,
  whenWhole,
  type ReplyReceiver,
  type Request,
} from './request.ts';

/**
 * A stall that delays other clients is reported after this time, and again whenever it has doubled.
 */
const STALL_US = 40_000;
/** The same if it delays no other client. A detached connection has no silence timeout. */
const STALL_ALONE_US = 1_000_000;
/** Reports are at most this far apart, so that a slow node has several before the silence timeout. */
const BETWEEN_US_MAX = 1_000_000;

/** Detaching copies the requests behind the slow one, so a long queue first waits as long as that takes. */
const MOVED_BYTES_A_US = 128;

export interface StallsHost {
  /** A new connection to the same node. */
  newLink(bootId: string): UpstreamLink | undefined;
  /** `successor` takes the place of the stalled connection. */
  replace(bootId: string, successor: UpstreamLink): void;
  /** Sends a request again that was not executed. */
  resend(request: Request): void;
  /** Takes out the requests that the link has returned, and that match. */
  takeReturned(link: UpstreamLink, matches: (request: Request) => boolean): readonly Request[];
}

interface Progress {
  readonly clientId: number;
  readonly replies: number;
  readonly sinceUs: number;
  /** For how long it had stalled when the node was last asked. */
  askedAfterUs: number;
}

interface Detached {
  readonly bootId: string;
  /** The unread requests that must wait for its last reply. */
  readonly later: Request[];
  /** Their clients, by shard. */
  readonly clients: Map<number, Set<ReplyReceiver>>;
  /** Returned requests that some of those must follow. Sent sooner, they could be overtaken at a new primary. */
  readonly earlier: Request[];
}

export class Stalls {
  readonly #host: StallsHost;
  readonly #progress = new WeakMap<UpstreamLink, Progress>();
  /** By the node's boot id. */
  readonly #spares = new Map<string, UpstreamLink>();
  readonly #detached = new Map<UpstreamLink, Detached>();

  constructor(host: StallsHost) {
    this.#host = host;
  }

  get isWaiting(): boolean {
    return this.#detached.size > 0;
  }

  /** @param links the connections in use, by the node's boot id */
  tick(links: ReadonlyMap<string, UpstreamLink>, nowUs: number): void {
    for (const [bootId, link] of links) {
      if (this.#isDue(link, nowUs)) this.#ask(bootId, link, nowUs);
    }
    for (const link of [...this.#detached.keys()]) {
      // A client that has lost a later reply still gets the earlier ones.
      const isOver = (request: Pick<Request, 'receiver' | 'effect'>): boolean =>
        isAbandoned(request) && clientsOf(request.receiver).every(({ closed }) => closed);
      if ([...link.waiting()].every(isOver)) link.lose('has no more clients');
    }
  }

  /** A connection has ended; returns the requests that waited for that. */
  ended(link: UpstreamLink): readonly Request[] {
    const { earlier = [], later = [] } = this.#detached.get(link) ?? {};
    this.#detached.delete(link);
    return [...earlier, ...later];
  }

  /** Whether it keeps a request that the link has returned, until `ended`. */
  keeps(link: UpstreamLink, request: Request): boolean {
    const detached = this.#detached.get(link);
    const isKept = detached !== undefined && isFollowed(detached, request);
    if (isKept) detached.earlier.push(request);
    return isKept;
  }

  /** Whether a detached connection has a request for the shard, or one waits for its end. */
  has(shard: number): boolean {
    return [...this.#detached].some(([link, { clients }]) => clients.has(shard) || link.has(shard));
  }

  /** Moves those requests to another queue. */
  reassign(from: number, to: number): void {
    for (const [link, { later, earlier, clients }] of this.#detached) {
      link.reassign(from, to);
      for (const list of [later, earlier])
        for (const [at, it] of list.entries())
          if (it.shard === from) list[at] = { ...it, shard: to };
      const ofShard = clients.get(from);
      if (ofShard !== undefined) clients.set(to, ofShard);
      clients.delete(from);
    }
  }

  /** Closes the connections to all nodes but these. */
  keepNodes(living: ReadonlySet<string>, reason: string): void {
    for (const [bootId, spare] of [...this.#spares]) {
      if (living.has(bootId)) continue;
      this.#spares.delete(bootId);
      spare.lose(reason);
    }
    for (const [link, { bootId }] of [...this.#detached]) {
      if (!living.has(bootId)) link.lose(reason);
    }
  }

  #isDue(link: UpstreamLink, nowUs: number): boolean {
    const { clientId, replies } = link;
    if (clientId === undefined || link.isIdle) return false;
    const progress = this.#progress.get(link);
    if (progress?.clientId !== clientId || progress.replies !== replies) {
      this.#progress.set(link, { clientId, replies, sinceUs: nowUs, askedAfterUs: 0 });
      return false;
    }
    const stalledUs = nowUs - progress.sinceUs;
    const { askedAfterUs } = progress;
    const dueUs = askedAfterUs + Math.min(askedAfterUs, BETWEEN_US_MAX);
    if (stalledUs < Math.max(STALL_US, dueUs)) return false;
    const isWorthIt = (): boolean =>
      stalledUs * MOVED_BYTES_A_US >= link.bytesBehind && harmsOthers(link);
    if (stalledUs < STALL_ALONE_US && !isWorthIt()) return false;
    progress.askedAfterUs = stalledUs;
    return true;
  }

  #ask(bootId: string, link: UpstreamLink, nowUs: number): void {
    const spare = this.#spares.get(bootId) ?? this.#host.newLink(bootId);
    if (spare === undefined) return;
    this.#spares.set(bootId, spare);
    const { clientId } = link;
    const receiver = whenWhole(DISCARD_REPLY, (reply) => {
      const count = integerIn(reply);
      const isCurrent = link.clientId === clientId && this.#spares.get(bootId) === spare;
      if (!isCurrent || isError(reply)) return;
      if (count !== undefined) this.#detach(bootId, link, spare, count);
      else if (Buffer.compare(reply, REPLIES.ok) === 0) link.noteAlive();
      else link.noteNotWaiting();
    });
    const bytes = encoded([CARRY_DETACH, String(clientId)]);
    spare.submit({
      bytes,
      receiver,
      number: 0,
      shard: NO_SHARD,
      effect: READS,
      replies: 1,
      sinceUs: nowUs,
    });
  }

  #detach(bootId: string, link: UpstreamLink, spare: UpstreamLink, requestsRead: number): void {
    const unread = link.detach(requestsRead);
    const detached: Detached = { bootId, later: [], clients: new Map(), earlier: [] };
    this.#spares.delete(bootId);
    this.#detached.set(link, detached);
    this.#host.replace(bootId, spare);
    const waiting = new Set([...link.waiting()].flatMap(({ receiver }) => clientsOf(receiver)));
    for (const request of unread) {
      const clients = clientsOf(request.receiver);
      if (!clients.some((client) => waiting.has(client))) {
        this.#host.resend(request);
        continue;
      }
      // A coalesced read blocks all of its clients.
      const ofShard = detached.clients.get(request.shard) ?? new Set();
      detached.clients.set(request.shard, ofShard);
      for (const client of clients) {
        waiting.add(client);
        ofShard.add(client);
      }
      detached.later.push(request);
    }
    for (const request of this.#host.takeReturned(link, (it) => isFollowed(detached, it)))
      detached.earlier.push(request);
    if (link.isIdle) link.lose('is done');
  }
}

const isFollowed = ({ clients }: Detached, { shard, receiver }: Request): boolean =>
  clientsOf(receiver).some((client) => clients.get(shard)?.has(client));

/** Whether several clients wait for it, or the node works for one that has disconnected. */
function harmsOthers(link: UpstreamLink): boolean {
  let first: ReplyReceiver | undefined;
  for (const { receiver } of link.waiting()) {
    for (const client of clientsOf(receiver)) {
      first ??= client;
      if (client !== first || client.closed === true) return true;
    }
  }
  return false;
}
