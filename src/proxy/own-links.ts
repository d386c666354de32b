/**
 * Connections to nodes that a client has for itself, as long as the node keeps something for it: keys that
 * it watches, or a request that may wait there. A connection is free for others once nothing is left of that.
 *
 * Whoever watches keys may always be told that its transaction has failed. So it is where the node is lost, or
 * the shard has gone elsewhere, and `WATCH` itself never fails.
 */
import type { MapNode } from '../cluster/index.ts';
import { CARRY_AGAIN, type Call, type Session } from '../node/index.ts';
import { REPLIES, writeNullArray } from '../resp/index.ts';
import { invariant, OutputBuffer } from '../runtime/index.ts';
import { ERRORS } from './errors.ts';
import { HOLD_MS } from './held-shard.ts';
import { Link, type Destination, type LinkOwner, type LostRequests } from './link.ts';
import { isError } from './joined-reply.ts';
import { livingAmong, type NodeLinksHost } from './node-links.ts';
import {
  bytesOf,
  CHANGES,
  encoded,
  give,
  giveError,
  NOBODY,
  whenWhole,
  type ReplyTaker,
  type Request,
} from './request.ts';
import type { UnderWay } from './sent-requests.ts';

const SPARE_MAX = 64;
/** A request that a node has kept for so long was blocked there. */
const BLOCKED_MS = 100;
/** A node replies to a command that it does not block within this time of its reply to `MARKER`. */
const REPLY_MS = 2;
/** Has no effect, and needs no rights. Its reply shows that the node has read what follows it. */
const MARKER = encoded([CARRY_AGAIN, '0']);
/** How soon it is looked again who serves a slot. */
const AGAIN_MS = 20;

export interface OwnLinksHost extends NodeLinksHost {
  destinationOf(node: MapNode, session: Session): Destination;
  /** Undefined: nobody serves the slot at the moment. */
  primaryOf(slot: number): MapNode | undefined;
}

/** What is known of a connection. */
interface Kind {
  readonly key: string;
  readonly node: MapNode;
}

/** The connection of a client that watches keys. */
export interface OwnLink {
  /** Undefined: it is still looked for. */
  link: Link | undefined;
  /** The slot of the keys that are watched. */
  readonly slot: number;
  /** Whether the node may have forgotten what it kept. */
  isLost: boolean;
  /** Whom the client was logged in as. */
  readonly login: Pick<Session, 'namespace' | 'user'>;
  /** The greeting that the connection has had last. */
  greeting: string;
}

/** Whose a request is, and what follows on each end that it may come to. */
interface Errand {
  readonly taker: ReplyTaker;
  readonly number: number;
  /** The whole reply has come; `isRefused`: it is an error. */
  onAnswered?(isRefused: boolean): void;
  /** The node has not carried it out. */
  onRefused(bytes: Uint8Array): void;
  /** Nobody knows. */
  onLost(words: string): void;
}

/** A request that may block at the node, or a transaction that leaves state at its connection. */
export interface LongRequest {
  readonly session: Session;
  readonly slot: number;
  readonly request: Uint8Array;
  /** How many requests of the protocol it consists of. */
  readonly replies: number;
  readonly isRead: boolean;
  readonly mayBlock: boolean;
  readonly taker: ReplyTaker;
  readonly number: number;
}

/** Somebody who waits for a slot to be served. */
interface Waiting {
  readonly session: Session;
  readonly slot: number;
  readonly untilUs: number;
  readonly giveUp: (words: string) => void;
}

class OwnReply implements ReplyTaker {
  readonly errand: Errand;
  #isInParts = false;

  constructor(errand: Errand) {
    this.errand = errand;
  }

  giveReply(_: number, bytes: Uint8Array, start: number, end: number, isWhole: boolean): void {
    const { taker, number } = this.errand;
    if (isWhole) this.errand.onAnswered?.(!this.#isInParts && isError(bytes.subarray(start, end)));
    this.#isInParts = true;
    taker.giveReply(number, bytes, start, end, isWhole);
  }

  loseReply(): void {
    this.errand.taker.loseReply();
  }
}

export class OwnLinks implements LinkOwner {
  readonly #host: OwnLinksHost;
  readonly #bySession = new Map<Session, OwnLink>();
  /** Those that are free, by whom they greet and as what. */
  readonly #spare = new Map<string, Link[]>();
  readonly #kinds = new Map<Link, Kind>();
  /** Connections that clients have until one reply has come. */
  readonly #once = new Map<Session, Link>();
  #isClosed = false;

  constructor(host: OwnLinksHost) {
    this.#host = host;
  }

  get underWay(): UnderWay {
    return this.#host.underWay;
  }

  /** How many clients wait for the reply to a command that may block. */
  get blockedClients(): number {
    return this.#once.size;
  }

  /** Keys that were watched under another login are watched no more. */
  of(session: Session): OwnLink | undefined {
    const own = this.#bySession.get(session);
    if (own === undefined) return undefined;
    if (own.login.namespace === session.namespace && own.login.user === session.user) return own;
    this.unwatch(session);
    return undefined;
  }

  /** Has the client's keys watched, which are in this slot, by a connection that it has from now on. */
  watch(session: Session, slot: number, call: Call, taker: ReplyTaker, number: number): void {
    const login = { namespace: session.namespace, user: session.user };
    const own = this.of(session) ?? { link: undefined, slot, isLost: false, login, greeting: '' };
    this.#bySession.set(session, own);
    const onLost = (): void => {
      own.isLost = true;
      give({ taker, number }, REPLIES.ok);
    };
    const errand: Errand = { taker, number, onRefused: onLost, onLost };
    const bytes = bytesOf(call);
    if (own.link !== undefined) {
      this.#sendWatching(session, own, bytes, errand);
      return;
    }
    this.#whenServed({ session, slot, untilUs: this.#patienceUs(), giveUp: onLost }, (node) => {
      own.link = this.#linkTo(node, session);
      own.greeting = this.#kinds.get(own.link)?.key ?? '';
      this.#send(own.link, bytes, errand);
    });
  }

  /**
   * Sends a request that may take long: the client has a connection for it until the reply. What only reads is
   * asked again where nobody knows what became of it.
   */
  askOnce(long: LongRequest): void {
    const { session, slot, taker, number } = long;
    const giveUp = (words: string): void => giveError({ taker, number }, words);
    this.#askOnce({ session, slot, untilUs: this.#patienceUs(), giveUp }, long);
  }

  #askOnce(waiting: Waiting, long: LongRequest): void {
    const { session, giveUp } = waiting;
    const { request, replies, isRead, mayBlock, taker, number } = long;
    this.#whenServed(waiting, (node) => {
      const sinceUs = this.#nowUs();
      const link = this.#linkTo(node, session);
      this.#once.set(session, link);
      if (mayBlock) this.#leaveWhenEnded(session, link, isRead);
      const askAgain = (): void => {
        this.#once.delete(session);
        // Who has waited there has had no trouble until now.
        const wasThere = this.#nowUs() - sinceUs > BLOCKED_MS * 1000;
        const untilUs = wasThere ? this.#patienceUs() : waiting.untilUs;
        const again = { ...waiting, untilUs };
        this.#later(again, () => this.#askOnce(again, long));
      };
      this.#send(
        link,
        request,
        {
          taker,
          number,
          onAnswered: () => {
            session.whenEnded = undefined;
            if (this.#once.delete(session)) this.#release(link, mayBlock);
          },
          onRefused: askAgain,
          onLost: isRead ? askAgain : giveUp,
        },
        replies,
      );
    });
  }

  /** The client watches nothing any more. */
  unwatch(session: Session): void {
    const own = this.#bySession.get(session);
    this.#bySession.delete(session);
    if (own?.link === undefined || own.isLost) return;
    const { link } = own;
    const onAnswered = (isRefused: boolean): void =>
      this.#release(link, !isRefused && this.#isAsOpened(own));
    const errand = { taker: NOBODY, number: 0, onAnswered, onRefused() {}, onLost() {} };
    this.#send(link, encoded(['UNWATCH']), errand);
  }

  /** Sends the transaction of a client that watches keys; then the connection is free. */
  exec({ session, request, replies, taker, number }: LongRequest, isStateless: boolean): void {
    const own = this.#bySession.get(session);
    invariant(own?.link !== undefined, 'a client that watches keys has a connection');
    const { link } = own;
    this.#bySession.delete(session);
    const errand: Errand = {
      taker,
      number,
      onAnswered: (isRefused) =>
        this.#release(link, !isRefused && isStateless && this.#isAsOpened(own)),
      // The keys that it watches may have changed.
      onRefused: () => {
        const out = new OutputBuffer(16);
        writeNullArray(out, session.version);
        give({ taker, number }, out.view());
      },
      onLost: (words) => giveError({ taker, number }, words),
    };
    this.#sendWatching(session, own, request, errand, replies);
  }

  #isAsOpened({ link, greeting }: OwnLink): boolean {
    return link !== undefined && this.#kinds.get(link)?.key === greeting;
  }

  /**
   * A client that has closed its side must not be given an element later. It still gets one that is there at
   * once, so it is disconnected only when the node is known to have blocked it.
   */
  #leaveWhenEnded(session: Session, link: Link, isRead: boolean): void {
    const { timers } = this.#host.runtime;
    let readAtUs: number | undefined;
    const leave = (): void => {
      if (this.#once.get(session) === link && !link.isReceiving) session.leave();
    };
    const leaveIfBlocked = (): void => {
      if (readAtUs === undefined) return;
      // A read takes nothing away, and may run in steps.
      const leftMs = (isRead ? BLOCKED_MS : REPLY_MS) - (this.#nowUs() - readAtUs) / 1000;
      if (leftMs > 0) timers.after(leftMs, leave);
      else leave();
    };
    session.whenEnded = leaveIfBlocked;
    const onRead = (): void => {
      readAtUs = this.#nowUs();
      if (session.hasEnded) leaveIfBlocked();
    };
    link.out.append(MARKER);
    link.add({ ...NOBODY, giveReply: onRead }, 0, 0, CHANGES, 1, this.#nowUs());
  }

  /** The client is gone: what waits for it at the node is given up. */
  forget(session: Session): void {
    const once = this.#once.get(session);
    this.#once.delete(session);
    once?.lose('is no longer used');
    const own = this.#bySession.get(session);
    this.#bySession.delete(session);
    own?.link?.lose('is no longer used');
  }

  /** Nodes that have gone answer nothing more, even where their connections stand. */
  mapChanged(nodes: ReadonlyMap<unknown, MapNode>): void {
    const living = livingAmong(nodes);
    for (const [link, { node }] of [...this.#kinds]) {
      if (!living.has(node.bootId)) link.lose('has left the cluster');
    }
  }

  /** Closes those that nobody uses: to be called now and then. */
  tidy(): void {
    const spare = [...this.#spare.values()].flat();
    this.#spare.clear();
    for (const link of spare) link.lose('is no longer used');
  }

  close(): void {
    this.#isClosed = true;
    for (const session of [...this.#bySession.keys(), ...this.#once.keys()]) this.forget(session);
    this.tidy();
  }

  onWritten(link: Link): void {
    this.#host.onWritten(link);
  }

  /** The shard is elsewhere. What follows by this connection would come back, too, so it is nobody's. */
  onSentBack(link: Link, { taker, bytes }: Request): void {
    link.lose('no longer serves the shard');
    errandOf(taker)?.onRefused(bytes);
  }

  onLost(link: Link, { sent, unsent }: LostRequests, reason: string): void {
    for (const own of this.#bySession.values()) if (own.link === link) own.isLost = true;
    this.#kinds.delete(link);
    for (const list of this.#spare.values()) {
      const at = list.indexOf(link);
      if (at >= 0) list.splice(at, 1);
    }
    for (const { taker } of sent) {
      const words = `CLUSTERDOWN ${link.name}: ${reason}: outcome unknown, the command may have been executed`;
      errandOf(taker)?.onLost(words);
    }
    for (const { taker, bytes } of unsent) errandOf(taker)?.onRefused(bytes);
  }

  #send(link: Link, bytes: Uint8Array, errand: Errand, replies = 1): void {
    const nowUs = this.#nowUs();
    link.load(errand.taker.scripts ?? [], 0, nowUs);
    link.out.append(bytes);
    link.add(new OwnReply(errand), 0, 0, CHANGES, replies, nowUs);
  }

  /** Sends on a watching connection, after telling the node of a `SELECT` or `HELLO` since `WATCH`. */
  #sendWatching(
    session: Session,
    own: OwnLink,
    bytes: Uint8Array,
    errand: Errand,
    replies = 1,
  ): void {
    const { link } = own;
    const node = link && this.#kinds.get(link)?.node;
    if (link === undefined || node === undefined) {
      errand.onRefused(bytes);
      return;
    }
    const { greeting } = this.#host.destinationOf(node, session);
    if (greeting.join(' ') === own.greeting) {
      this.#send(link, bytes, errand, replies);
      return;
    }
    const onRefused = (): void => errand.onRefused(bytes);
    const taker = whenWhole(errand.taker, (reply) => {
      if (isError(reply)) {
        link.lose('rejected the database');
        onRefused();
        return;
      }
      own.greeting = greeting.join(' ');
      this.#send(link, bytes, errand, replies);
    });
    this.#send(link, encoded(greeting[0]), { taker, number: 0, onRefused, onLost: onRefused });
  }

  #whenServed(waiting: Waiting, send: (node: MapNode) => void): void {
    const node = this.#host.primaryOf(waiting.slot);
    if (node !== undefined) send(node);
    else this.#later(waiting, () => this.#whenServed(waiting, send));
  }

  #later({ session, untilUs, giveUp }: Waiting, goOn: () => void): void {
    // A proxy that has stood still tries once more.
    const isOver = this.#nowUs() >= untilUs;
    this.#host.runtime.timers.after(AGAIN_MS, () => {
      if (session.closed || this.#isClosed) return;
      if (isOver) giveUp(ERRORS.down);
      else goOn();
    });
  }

  /** Until when requests for keys would wait that come now. */
  #patienceUs(): number {
    return this.#nowUs() + HOLD_MS * 1000;
  }

  #linkTo(node: MapNode, session: Session): Link {
    const destination = this.#host.destinationOf(node, session);
    const key = destination.greeting.join(' ');
    const link = this.#spare.get(key)?.pop() ?? new Link(this.#host.runtime, destination, this);
    this.#kinds.set(link, { key, node });
    return link;
  }

  /** @param isClean whether it is certain that the node keeps nothing of its last client */
  #release(link: Link, isClean: boolean): void {
    const { key } = this.#kinds.get(link) ?? {};
    // It was lost meanwhile.
    if (key === undefined) return;
    const list = this.#spare.get(key) ?? [];
    this.#spare.set(key, list);
    if (isClean && list.length < SPARE_MAX) list.push(link);
    else link.lose('is no longer used');
  }

  #nowUs(): number {
    return this.#host.runtime.clock.monotonicUs();
  }
}

function errandOf(taker: ReplyTaker): Errand | undefined {
  return taker instanceof OwnReply ? taker.errand : undefined;
}
