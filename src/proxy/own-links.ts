/**
 * Dedicated connections, which a client holds while the node keeps state for it: watched keys, or a
 * request that may block. A connection is reused once that state is gone.
 *
 * A watching client must always expect its transaction to abort. So a lost node or a moved shard
 * aborts the transaction, and `WATCH` itself never fails.
 */
import type { MapNode } from '../model/index.ts';
import { CARRY_AGAIN, latin1, type Call, type Session } from '../node/index.ts';
import { REPLIES, writeNullArray } from '../base/resp/index.ts';
import { invariant, OutputBuffer } from '../base/runtime/index.ts';
import { isConnected, longHoldMsOf, type HoldCounts } from './held-shard.ts';
import { UpstreamLink, type Destination, type LinkOwner, type LostRequests } from './link.ts';
import { isError } from './joined-reply.ts';
import { livingAmong, type NodeLinksHost } from './node-links.ts';
import {
  bytesOf,
  CHANGES,
  encoded,
  give,
  giveUp,
  DISCARD_REPLY,
  whenWhole,
  type ReplyReceiver,
  type Request,
} from './request.ts';
import type { InFlight } from './sent-requests.ts';

/** Idle connections that are kept even with fewer clients. */
const SPARE_MIN = 64;
/** A request that stayed at a node this long is assumed to have blocked there. */
export const BLOCKED_MS = 100;
/** A node replies to a command that it does not block within this time of its reply to `MARKER`. */
const REPLY_MS = 2;
const LONG_PIPELINE_BYTES = 64 * 1024;
/** Has no effect, and needs no rights. Its reply shows that the node has read what follows it. */
const MARKER = encoded([CARRY_AGAIN, '0']);
/** The reply to a blocking command that was cancelled. */
const UNBLOCKED = '-UNBLOCKED client unblocked via CLIENT UNBLOCK';
/** The delay before a slot's primary is looked up again. */
const AGAIN_MS = 20;
const LATE_AGAIN_MS = 100;
/** For a request that did not block. Its own reply may be why the node closes the connection. */
const RESTARTS_MAX = 3;

export interface OwnLinksHost extends NodeLinksHost {
  destinationOf(node: MapNode, session: Session): Destination;
  /** Undefined while the slot is unserved. */
  primaryOf(slot: number): MapNode | undefined;
  readonly counts: HoldCounts;
  clientCount(): number;
  /** The client's request has waited for its shard for three leases. */
  onLate(session: Session): void;
}

/** A connection's node, and the greeting that is its pool key. */
interface Kind {
  readonly key: string;
  readonly node: MapNode;
}

/** The connection of a client that watches keys. */
export interface OwnLink {
  /** Undefined while waiting for a primary. */
  link: UpstreamLink | undefined;
  /** The slot of the keys that are watched. */
  readonly slot: number;
  /** Whether the node may have lost the watches. */
  isLost: boolean;
  /** The client's login at `WATCH`. */
  readonly login: Pick<Session, 'namespace' | 'user'>;
  /** The connection's latest greeting. */
  greeting: string;
}

/** A request's taker, and a callback for each outcome. */
interface RequestInfo {
  readonly receiver: ReplyReceiver;
  readonly number: number;
  /** The whole reply has come; `isRefused`: it is an error. */
  onAnswered?(isRefused: boolean): void;
  /** Whether the proxy may have cancelled it. */
  mayBeCancelled?(): boolean;
  /** The node did not execute it. */
  onRefused(bytes: Uint8Array): void;
  /** The outcome is unknown. */
  onLost(): void;
}

/** A request that may block at the node, or a transaction that leaves state at its connection. */
export interface LongRequest {
  readonly session: Session;
  readonly slot: number;
  readonly request: Uint8Array;
  /** Replaces `request` each time that it is sent, to pass on the rest of its timeout. */
  readonly requestNow?: () => Uint8Array;
  /** How many requests of the protocol it consists of. */
  readonly replies: number;
  readonly isRead: boolean;
  readonly mayBlock: boolean;
  readonly receiver: ReplyReceiver;
  readonly number: number;
}

/** A client that waits for a slot to be served. */
interface Waiting {
  readonly session: Session;
  readonly slot: number;
  readonly untilUs: number;
  /** How often that deadline has been renewed. */
  readonly restarts?: number;
  readonly onTimeout: () => void;
}

class OwnReply implements ReplyReceiver {
  readonly info: RequestInfo;
  #isInParts = false;

  constructor(info: RequestInfo) {
    this.info = info;
  }

  giveReply(_: number, bytes: Uint8Array, start: number, end: number, isWhole: boolean): void {
    const { receiver, number } = this.info;
    const isRefused = isWhole && !this.#isInParts && isError(bytes.subarray(start, end));
    if (isWhole) this.info.onAnswered?.(isRefused);
    this.#isInParts = true;
    const mayBeCancelled = isRefused && this.info.mayBeCancelled?.() === true;
    if (mayBeCancelled && latin1(bytes, start, end).startsWith(UNBLOCKED)) this.loseReply();
    else receiver.giveReply(number, bytes, start, end, isWhole);
  }

  loseReply(): void {
    giveUp(this.info);
  }
}

export class OwnLinks implements LinkOwner {
  readonly isDedicated = true;
  readonly #host: OwnLinksHost;
  readonly #bySession = new Map<Session, OwnLink>();
  /** Idle connections, by greeting. */
  readonly #spare = new Map<string, UpstreamLink[]>();
  /** The same connections, each with whether it was already idle at the last `tidy`. */
  readonly #idle = new Map<UpstreamLink, boolean>();
  readonly #kinds = new Map<UpstreamLink, Kind>();
  /** Connections that clients hold for a single request. */
  readonly #once = new Map<Session, UpstreamLink>();
  /** When the node had read the request on such a connection. */
  readonly #readAtUs = new WeakMap<UpstreamLink, number>();
  /** The deadline that each client has last missed. */
  readonly #lateAtUs = new WeakMap<Session, number>();
  #isCancelling = false;
  #isClosed = false;

  constructor(host: OwnLinksHost) {
    this.#host = host;
  }

  get inFlight(): InFlight {
    return this.#host.inFlight;
  }

  /** How many clients wait for the reply to a command that may block. */
  get blockedClients(): number {
    return this.#once.size;
  }

  /** Whether the node has read the client's blocking command, and has not answered it at once. */
  isBlocked(session: Session): boolean {
    const link = this.#once.get(session);
    if (link === undefined || link.isReceiving) return false;
    return this.#nowUs() - (this.#readAtUs.get(link) ?? Infinity) >= REPLY_MS * 1000;
  }

  /** The client's watching connection. Watches from another login are dropped. */
  of(session: Session): OwnLink | undefined {
    const own = this.#bySession.get(session);
    if (own === undefined) return undefined;
    if (own.login.namespace === session.namespace && own.login.user === session.user) return own;
    this.unwatch(session);
    return undefined;
  }

  /** Watches keys of this slot, on a connection that the client then keeps. */
  watch(session: Session, slot: number, call: Call, receiver: ReplyReceiver, number: number): void {
    const login = { namespace: session.namespace, user: session.user };
    const own = this.of(session) ?? { link: undefined, slot, isLost: false, login, greeting: '' };
    this.#bySession.set(session, own);
    const onLost = (): void => {
      own.isLost = true;
      give({ receiver, number }, REPLIES.ok);
    };
    const info: RequestInfo = { receiver, number, onRefused: onLost, onLost };
    const bytes = bytesOf(call);
    if (own.link !== undefined) {
      this.#sendWatching(session, own, bytes, info);
      return;
    }
    this.#whenServed({ session, slot, untilUs: this.#waitLimitUs(), onTimeout: onLost }, (node) => {
      own.link = this.#linkTo(node, session);
      own.greeting = this.#kinds.get(own.link)?.key ?? '';
      this.#send(own.link, bytes, info);
    });
  }

  /**
   * Sends a possibly slow request on a connection that the client holds until the reply. If the
   * outcome is unknown, only a read is retried.
   */
  askOnce(long: LongRequest): void {
    const { session, slot } = long;
    const onTimeout = (): void => giveUp(long);
    this.#askOnce({ session, slot, untilUs: this.#waitLimitUs(), onTimeout }, long);
  }

  #askOnce(waiting: Waiting, long: LongRequest): void {
    const { session } = waiting;
    const { request, replies, isRead, mayBlock, receiver, number } = long;
    const send = (node: MapNode): void => {
      const sinceUs = this.#nowUs();
      const link = this.#linkTo(node, session);
      this.#once.set(session, link);
      if (mayBlock) this.#leaveWhenEnded(session, link, isRead);
      const wasBlocked = (): boolean =>
        mayBlock && this.#nowUs() - (this.#readAtUs.get(link) ?? Infinity) > BLOCKED_MS * 1000;
      const askAgain = (): void => {
        this.#once.delete(session);
        // Time spent at the node does not count toward the timeout. Connecting does.
        const wasThere = link.replies > 0 && this.#nowUs() - sinceUs > BLOCKED_MS * 1000;
        const { restarts = 0 } = waiting;
        const again =
          wasThere && (restarts < RESTARTS_MAX || wasBlocked())
            ? { ...waiting, untilUs: this.#waitLimitUs(), restarts: restarts + 1 }
            : waiting;
        this.#later(again, () => this.#askOnce(again, long));
      };
      const onLost = (): void => {
        this.#once.delete(session);
        this.#loseOutcome(long);
      };
      this.#send(
        link,
        long.requestNow?.() ?? request,
        {
          receiver,
          number,
          onAnswered: () => {
            session.proxy.whenEnded = undefined;
            if (this.#once.delete(session)) this.#release(link, mayBlock);
          },
          mayBeCancelled: () => this.#isCancelling,
          onRefused: askAgain,
          onLost: isRead ? askAgain : onLost,
        },
        replies,
      );
    };
    const isCancelled = mayBlock && this.#isCancelling;
    const node = this.#host.primaryOf(waiting.slot);
    if (isCancelled) this.#host.runtime.timers.defer(() => giveUp(long));
    else if (node === undefined) this.#later(waiting, () => this.#askOnce(waiting, long));
    else send(node);
  }

  /**
   * From now on no blocking command is sent. The node decides between the cancellation of one and an
   * element for it, so its reply is still awaited.
   *
   * @returns the connections with such a command, for `CLIENT UNBLOCK`
   */
  cancelBlocking(): Array<{ readonly node: MapNode; readonly clientId: number }> {
    this.#isCancelling = true;
    return [...this.#once.values()].flatMap((link) => {
      const { clientId } = link;
      const node = this.#kinds.get(link)?.node;
      const isRead = this.#readAtUs.has(link);
      return node === undefined || clientId === undefined || !isRead ? [] : { node, clientId };
    });
  }

  /** Ends the client's watches. */
  unwatch(session: Session): void {
    const own = this.#bySession.get(session);
    this.#bySession.delete(session);
    if (own?.link === undefined || own.isLost) return;
    const { link } = own;
    const onAnswered = (isRefused: boolean): void =>
      this.#release(link, !isRefused && this.#isAsOpened(own));
    const info = { receiver: DISCARD_REPLY, number: 0, onAnswered, onRefused() {}, onLost() {} };
    this.#send(link, encoded(['UNWATCH']), info);
  }

  /** Sends the transaction of a client that watches keys; then the connection is free. */
  exec(long: LongRequest, isStateless: boolean): void {
    const { session, request, replies, receiver, number } = long;
    const own = this.#bySession.get(session);
    invariant(own?.link !== undefined, 'a watching client has no connection');
    const { link } = own;
    this.#bySession.delete(session);
    const info: RequestInfo = {
      receiver,
      number,
      onAnswered: (isRefused) =>
        this.#release(link, !isRefused && isStateless && this.#isAsOpened(own)),
      // The keys that it watches may have changed.
      onRefused: () => {
        const out = new OutputBuffer(16);
        writeNullArray(out, session.version);
        give({ receiver, number }, out.view());
      },
      onLost: () => this.#loseOutcome(long),
    };
    this.#sendWatching(session, own, request, info, replies);
  }

  #loseOutcome(long: LongRequest): void {
    if (!long.session.closed) this.#host.counts.unanswered++;
    giveUp(long);
  }

  #isAsOpened({ link, greeting }: OwnLink): boolean {
    return link !== undefined && this.#kinds.get(link)?.key === greeting;
  }

  /**
   * A client that has closed its side must not be given an element later. It still gets one that is
   * there at once, so it is disconnected only when the node is known to have blocked it.
   */
  #leaveWhenEnded(session: Session, link: UpstreamLink, isRead: boolean): void {
    const { timers } = this.#host.runtime;
    let readAtUs: number | undefined;
    this.#readAtUs.delete(link);
    const leave = (): void => {
      // The client's next request may have the same connection.
      const isCurrent =
        session.proxy.whenEnded === leaveIfBlocked && this.#once.get(session) === link;
      if (isCurrent && !link.isReceiving) session.leave();
    };
    const leaveIfBlocked = (): void => {
      if (readAtUs === undefined) return;
      // A read consumes nothing, and may run in steps. A client with a long pipeline probably still reads.
      const isPatient = isRead || session.reader.bytesCarried > LONG_PIPELINE_BYTES;
      const leftMs = (isPatient ? BLOCKED_MS : REPLY_MS) - (this.#nowUs() - readAtUs) / 1000;
      if (leftMs > 0) timers.after(leftMs, leave);
      else leave();
    };
    session.proxy.whenEnded = leaveIfBlocked;
    const onRead = (): void => {
      readAtUs = this.#nowUs();
      this.#readAtUs.set(link, readAtUs);
      // Never at once, however late it is: the command's reply may be next in the same input.
      if (session.hasEnded || session.isClosing) timers.defer(leaveIfBlocked);
    };
    link.out.append(MARKER);
    link.add({ ...DISCARD_REPLY, giveReply: onRead }, 0, 0, CHANGES, 1, this.#nowUs());
  }

  /** Closes a disconnected client's connections, which cancels its state at the node. */
  forget(session: Session): void {
    const once = this.#once.get(session);
    this.#once.delete(session);
    once?.lose('is no longer used');
    const own = this.#bySession.get(session);
    this.#bySession.delete(session);
    own?.link?.lose('is no longer used');
  }

  /** Closes the links to nodes that are gone, whose connections may still appear open. */
  mapChanged(nodes: ReadonlyMap<unknown, MapNode>): void {
    const living = livingAmong(nodes);
    for (const [link, { node }] of [...this.#kinds]) {
      if (!living.has(node.bootId)) link.lose('has left the cluster');
    }
  }

  /** Closes the connections that have been idle since the last call. To be called periodically. */
  tidy(): void {
    for (const [link, wasIdle] of this.#idle) {
      if (wasIdle) link.lose('is no longer used');
      else this.#idle.set(link, true);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const session of [...this.#bySession.keys(), ...this.#once.keys()]) this.forget(session);
    for (const link of this.#idle.keys()) link.lose('is no longer used');
  }

  onWritten(link: UpstreamLink): void {
    this.#host.onWritten(link);
  }

  /** The shard has moved. Later requests would be returned too, so the link is closed. */
  onSentBack(link: UpstreamLink, { receiver, bytes }: Request): void {
    link.lose('no longer serves the shard');
    infoOf(receiver)?.onRefused(bytes);
  }

  onLost(link: UpstreamLink, { sent, unsent }: LostRequests): void {
    for (const own of this.#bySession.values()) if (own.link === link) own.isLost = true;
    const { key = '' } = this.#kinds.get(link) ?? {};
    this.#kinds.delete(link);
    const list = this.#spare.get(key) ?? [];
    if (this.#idle.delete(link)) list.splice(list.indexOf(link), 1);
    if (list.length === 0) this.#spare.delete(key);
    for (const { receiver } of sent) infoOf(receiver)?.onLost();
    for (const { receiver, bytes } of unsent) infoOf(receiver)?.onRefused(bytes);
  }

  #send(link: UpstreamLink, bytes: Uint8Array, info: RequestInfo, replies = 1): void {
    const nowUs = this.#nowUs();
    link.load(info.receiver.scripts ?? [], 0, nowUs);
    link.out.append(bytes);
    link.add(new OwnReply(info), 0, 0, CHANGES, replies, nowUs);
  }

  /**
   * Sends on a watching connection, after telling the node of a `SELECT` or `HELLO` since `WATCH`.
   */
  #sendWatching(
    session: Session,
    own: OwnLink,
    bytes: Uint8Array,
    info: RequestInfo,
    replies = 1,
  ): void {
    const { link } = own;
    const node = link && this.#kinds.get(link)?.node;
    if (link === undefined || node === undefined) {
      info.onRefused(bytes);
      return;
    }
    const { greeting } = this.#host.destinationOf(node, session);
    if (greeting.join(' ') === own.greeting) {
      this.#send(link, bytes, info, replies);
      return;
    }
    const onRefused = (): void => info.onRefused(bytes);
    const receiver = whenWhole(info.receiver, (reply) => {
      if (isError(reply)) {
        link.lose('rejected the database');
        onRefused();
        return;
      }
      own.greeting = greeting.join(' ');
      this.#send(link, bytes, info, replies);
    });
    this.#send(link, encoded(greeting[0]), { receiver, number: 0, onRefused, onLost: onRefused });
  }

  #whenServed(waiting: Waiting, send: (node: MapNode) => void): void {
    const node = this.#host.primaryOf(waiting.slot);
    if (node !== undefined) send(node);
    else this.#later(waiting, () => this.#whenServed(waiting, send));
  }

  #later({ session, untilUs, onTimeout }: Waiting, proceed: () => void): void {
    // Check before the delay, so that a stalled proxy retries once more.
    const lateMs = (this.#nowUs() - untilUs) / 1000;
    const longMs = isConnected(session) ? longHoldMsOf(session.namespace) : 0;
    const isOver = lateMs >= Math.max(0, longMs - this.#host.counts.holdMs());
    if (lateMs >= 0 && this.#lateAtUs.get(session) !== untilUs) {
      this.#lateAtUs.set(session, untilUs);
      this.#host.onLate(session);
    }
    this.#host.runtime.timers.after(lateMs < 0 ? AGAIN_MS : LATE_AGAIN_MS, () => {
      if (session.closed || this.#isClosed) return;
      if (isOver) onTimeout();
      else proceed();
    });
  }

  /** The deadline of a keyed request that arrives now. */
  #waitLimitUs(): number {
    return this.#nowUs() + this.#host.counts.holdMs() * 1000;
  }

  #linkTo(node: MapNode, session: Session): UpstreamLink {
    const destination = this.#host.destinationOf(node, session);
    const key = destination.greeting.join(' ');
    const link =
      this.#spare.get(key)?.pop() ?? new UpstreamLink(this.#host.runtime, destination, this);
    this.#idle.delete(link);
    this.#kinds.set(link, { key, node });
    return link;
  }

  /** @param isClean whether the node certainly has no state left from its last client */
  #release(link: UpstreamLink, isClean: boolean): void {
    const { key } = this.#kinds.get(link) ?? {};
    // It was lost meanwhile.
    if (key === undefined) return;
    // There is room for one for each client, so that all of them can poll at the same moment.
    if (!isClean || this.#idle.size >= SPARE_MIN + this.#host.clientCount()) {
      link.lose('is no longer used');
      return;
    }
    const list = this.#spare.get(key) ?? [];
    list.push(link);
    this.#spare.set(key, list);
    this.#idle.set(link, false);
  }

  #nowUs(): number {
    return this.#host.runtime.clock.monotonicUs();
  }
}

function infoOf(receiver: ReplyReceiver): RequestInfo | undefined {
  return receiver instanceof OwnReply ? receiver.info : undefined;
}
