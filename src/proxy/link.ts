/**
 * A connection to one node, shared by many clients of one database and protocol version.
 *
 * - It carries only stateless requests, except as described in `own-links.ts`.
 * - Replies are relayed undecoded, in request order. An unexpected or invalid reply closes the
 *   connection, so a reply never reaches the wrong client.
 * - A client that does not read never blocks it.
 * - An exception while delivering a reply disconnects only that client.
 * - It connects on demand. If it is lost, unanswered requests are returned to its owner.
 */
import { isDeepStrictEqual } from 'node:util';
import type { CachectlError } from '../model/index.ts';
import { CLOSING_NOTICE, isSentBack, latin1 } from '../node/index.ts';
import { encodeRequest, ReplySkimmer, SKIMMED_ERROR } from '../base/resp/index.ts';
import {
  invariant,
  OutputBuffer,
  type Address,
  type Connection,
  type ConnectionHandler,
  type Security,
} from '../base/runtime/index.ts';
import { Dialer } from '../sdk/nodes/index.ts';
import { logRequestError, type ProxyRuntime } from './request-errors.ts';
import {
  CHANGES,
  DISCARD_REPLY,
  giveUp,
  READS,
  type Effect,
  type ReplyReceiver,
  type Request,
} from './request.ts';
import type { Script } from './script-texts.ts';
import { SentRequests, type InFlight } from './sent-requests.ts';

/** The unanswered requests of a lost connection, in order. */
export interface LostRequests {
  /** These may have been executed. */
  readonly sent: readonly Request[];
  /** These were not. */
  readonly unsent: readonly Request[];
}

/** Where a connection goes. */
export interface Destination {
  readonly way: readonly [Address, Security];
  /** The commands that identify the proxy and select the database. */
  readonly greeting: ReadonlyArray<readonly string[]>;
  /**
   * The way and the first command as they are now. A node's TLS port is learned after its address,
   * and the proof of membership changes with the certificate and the feature version.
   */
  readonly current?: () => Approach;
  /**
   * How long ago the node was last too busy to answer: no timeout runs meanwhile.
   *
   * @param mayWait whether the request may be waiting for suspended work
   */
  readonly sinceBusyUs: (mayWait: boolean) => number;
  /** Receives the node's pushes. */
  readonly onPush?: (push: Uint8Array) => void;
}

interface Approach {
  readonly way: Destination['way'];
  readonly carry: readonly string[];
}

/** The owner of a link. */
export interface LinkOwner {
  readonly inFlight: InFlight;
  /** Whether each of its links serves one client at a time, so that there may be thousands. */
  readonly isDedicated?: boolean;
  /** The link has output to `flush`. */
  onWritten(link: UpstreamLink): void;
  /** The node returned a request unexecuted, with the error `refusal`. */
  onSentBack(link: UpstreamLink, request: Request, refusal: string): void;
  onLost(link: UpstreamLink, requests: LostRequests, reason: string): void;
}

const CONNECT_TIMEOUT_MS = 1000;
/** The connection is closed if a node with requests in flight is silent for this long. */
const SILENCE_US = 4_000_000;
/** Requests in flight per link, and the bytes it may always have despite the shared limit. */
const REQUESTS_MAX = 200_000;
const BYTES_FREE = 1024 * 1024;
/** Longer replies are passed on in parts. */
const PART_BYTES = 32 * 1024;
const ERROR_MARK = 0x2d;
const PUSH_MARK = 0x3e;

export class UpstreamLink implements ConnectionHandler {
  readonly #destination: Destination;
  #approach: Approach;
  readonly #runtime: ProxyRuntime;
  readonly #owner: LinkOwner;
  #dialer: Dialer;
  readonly #sent: SentRequests;
  readonly #onPush: ((push: Uint8Array) => void) | undefined;
  readonly sinceBusyUs: Destination['sinceBusyUs'];
  /** When the node last said that the connection waits for nothing. */
  #notWaitingAtUs = -Infinity;
  #skimmer = new ReplySkimmer({ reportsPushes: true });
  #connection: Connection | undefined;
  /** The start of an incomplete reply. */
  readonly #begun = OutputBuffer.borrowing(1024, 4096);
  /** Whether part of that reply has been relayed. */
  #isInParts = false;
  /** The first error for a queued command of the current transaction. */
  #refusal = '';
  #heardUs = 0;
  /** Scripts that were sent on this connection. */
  #scripts = new WeakSet<Script>();
  /** The node's id for this connection; undefined: not connected, or the node cannot detach it. */
  clientId: number | undefined;
  /** Replies since it connected. */
  replies = 0;
  /** Set once the node reads no further requests from it: it closes after the last reply. */
  #isDetached = false;
  /** When the node last said that it is still at work for the connection. */
  waitedAtUs = -Infinity;
  /** When it was last used. */
  usedUs = 0;
  #isFlushDue = false;

  constructor(runtime: ProxyRuntime, destination: Destination, owner: LinkOwner) {
    const { way, greeting, onPush, sinceBusyUs } = destination;
    this.#destination = destination;
    this.#approach = { way, carry: greeting[0] };
    this.#runtime = runtime;
    this.#owner = owner;
    this.#onPush = onPush;
    this.sinceBusyUs = sinceBusyUs;
    this.#sent = new SentRequests(owner.inFlight, owner.isDedicated);
    this.#dialer = this.#newDialer();
  }

  #newDialer(): Dialer {
    const runtime = this.#runtime;
    const { way, carry } = this.#approach;
    const [address, security] = way;
    const network: Pick<ProxyRuntime['network'], 'connect'> = {
      connect: (to, handler) => runtime.network.connect(to, handler, security),
    };
    const greeting = this.#destination.greeting.with(0, carry);
    const purpose = { role: 'primary', tracks: false, greeting } as const;
    return new Dialer({ ...runtime, network }, address, undefined, purpose, CONNECT_TIMEOUT_MS);
  }

  /** `host:port` */
  get name(): string {
    const [{ host, port }] = this.#approach.way;
    return `${host}:${port}`;
  }

  /** Whether its clients must wait, so that a slow node does not use up the shared limit. */
  get isFull(): boolean {
    const { count, bytes } = this.#sent;
    if (bytes < BYTES_FREE) return count >= REQUESTS_MAX;
    const { inFlight } = this.#owner;
    return count >= REQUESTS_MAX || inFlight.bytes >= inFlight.bytesMax;
  }

  get bytes(): number {
    return this.#sent.bytes;
  }

  get bytesBehind(): number {
    return this.#sent.bytesBehind;
  }

  get isIdle(): boolean {
    return this.#sent.count === 0;
  }

  /** Requests are written here, each followed by a call of `add`. */
  get out(): OutputBuffer {
    return this.#sent.out;
  }

  /** Registers the bytes just written as a request; see `RequestInfo`. */
  add(
    receiver: ReplyReceiver,
    number: number,
    shard: number,
    effect: Effect,
    replies: number,
    sinceUs: number,
  ): void {
    invariant(!this.#isDetached, 'a request was added to a detached connection');
    // Start the silence timeout now: `sinceUs` includes any time that the request was held.
    if (this.#sent.count === 0) this.#heardUs = this.#runtime.clock.monotonicUs();
    this.usedUs = sinceUs;
    this.#sent.add(receiver, number, shard, effect, replies, sinceUs);
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#owner.onWritten(this);
  }

  /** Sends a request that was written elsewhere. */
  submit({ bytes, receiver, number, shard, effect, replies, sinceUs }: Request): void {
    if (receiver.scripts !== undefined) this.load(receiver.scripts, shard, sinceUs);
    this.out.append(bytes);
    this.add(receiver, number, shard, effect, replies, sinceUs);
  }

  /** Sends the scripts that the node may not know. */
  load(scripts: readonly Script[], shard: number, nowUs: number): void {
    for (const script of scripts) {
      if (this.#scripts.has(script)) continue;
      this.#scripts.add(script);
      encodeRequest(this.out, ['SCRIPT', 'LOAD', script.text]);
      this.add(DISCARD_REPLY, 0, shard, READS, 1, nowUs);
    }
  }

  /** The taker of each request, in order. */
  waiting(): ReturnType<SentRequests['waiting']> {
    return this.#sent.waiting();
  }

  /** Whether a reply has begun to arrive. */
  get isReceiving(): boolean {
    return this.#isInParts || this.#begun.length > 0;
  }

  /**
   * Stops using the connection, after the node has read `requestsRead` requests and no more.
   *
   * @returns the unread requests, which the node never executes
   */
  detach(requestsRead: number): readonly Request[] {
    this.#isDetached = true;
    return this.#sent.takeAfter(requestsRead - this.replies);
  }

  /** Whether any request for the shard is in flight. */
  has(shard: number): boolean {
    return this.#sent.has(shard);
  }

  reassign(from: number, to: number): void {
    this.#sent.reassign(from, to);
  }

  flush(): void {
    this.#isFlushDue = false;
    if (this.#connection !== undefined) this.#sent.sendTo(this.#connection);
    else if (!this.#dialer.isDialing && this.#sent.count > 0) this.#dial();
  }

  /** Restarts the silence timeout. */
  noteAlive(): void {
    this.#heardUs = this.waitedAtUs = this.#runtime.clock.monotonicUs();
  }

  /** Until it is heard from again, the node's suspended work does not excuse its silence. */
  noteNotWaiting(): void {
    this.#notWaitingAtUs = this.#runtime.clock.monotonicUs();
  }

  /** To be called several times a second. */
  tick(nowUs: number): void {
    if (this.#connection === undefined || this.#sent.count === 0) return;
    const mayWait = this.#notWaitingAtUs <= this.#heardUs;
    const silentUs = Math.min(nowUs - this.#heardUs, this.sinceBusyUs(mayWait));
    if (silentUs > SILENCE_US) this.lose('stopped responding');
  }

  /**
   * Closes the connection and returns the unanswered requests to the owner.
   *
   * @param areUnread whether the node has said that it executes none of them
   */
  lose(reason: string, areUnread = false): void {
    const connection = this.#connection;
    this.#connection = undefined;
    this.#dialer.cancel();
    // Not `clear`: a taker may still be reading it.
    this.#begun.release();
    this.#scripts = new WeakSet();
    this.clientId = undefined;
    this.#refusal = '';
    const taken = this.#sent.takeAll();
    const requests = areUnread ? { sent: [], unsent: [...taken.sent, ...taken.unsent] } : taken;
    // Reset it, so that an abandoned write cannot execute after its client's next request.
    if (requests.sent.some(({ effect }) => effect === CHANGES)) connection?.reset();
    else connection?.destroy();
    const [first, ...others] = requests.sent;
    const hasBegun = this.#isInParts;
    this.#isInParts = false;
    if (hasBegun) giveUp(first);
    this.#owner.onLost(this, hasBegun ? { ...requests, sent: others } : requests, reason);
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    try {
      this.#read(bytes, start, end);
    } catch (error) {
      logRequestError(this.#runtime, error, `a reply of ${this.name}`);
      this.lose('sent a reply that could not be processed');
    }
    if (this.#isDetached && this.isIdle && this.#connection !== undefined) this.lose('is done');
  }

  #read(bytes: Uint8Array, start: number, end: number): void {
    this.#heardUs = this.#runtime.clock.monotonicUs();
    const skimmer = this.#skimmer;
    skimmer.push(bytes, start, end);
    let from = start;
    while (skimmer.next()) {
      const to = skimmer.position;
      if (skimmer.isPush) {
        this.#pushed(bytes, from, to);
        if (this.#connection === undefined) return;
        from = to;
        continue;
      }
      if (this.#sent.receiver === undefined) {
        this.lose('sent an unexpected reply');
        return;
      }
      this.replies++;
      if (this.#begun.length > 0 || this.#isInParts) this.#endBegun(bytes, from, to);
      else this.#replied(bytes, from, to);
      if (this.#connection === undefined) return;
      from = to;
    }
    if (skimmer.hasFailed) this.lose('sent an invalid reply');
    else if (from < end) this.#begin(bytes, from, end);
  }

  onDrain(): void {}

  onEnd(): void {
    this.lose('closed the connection');
  }

  onClose(): void {
    if (this.#connection !== undefined) this.lose('closed the connection');
  }

  #dial(): void {
    const approach = this.#destination.current?.() ?? this.#approach;
    if (!isDeepStrictEqual(approach, this.#approach)) {
      this.#approach = approach;
      this.#dialer = this.#newDialer();
    }
    const isBegun = this.#dialer.dial({
      onReady: (connection, replies) => {
        const [clientId] = replies;
        this.clientId = typeof clientId === 'number' ? clientId : undefined;
        this.replies = replies.length;
        this.#connection = connection;
        this.#skimmer = new ReplySkimmer({ reportsPushes: true });
        this.#heardUs = this.#runtime.clock.monotonicUs();
        connection.start(this);
        this.flush();
      },
      onFailed: (error) => this.lose(reasonOf(error)),
      isLate: () => this.sinceBusyUs(false) < CONNECT_TIMEOUT_MS * 1000,
    });
    if (!isBegun) this.lose(reasonOf(this.#dialer.lastError));
  }

  /** Delivers a reply, or a part of one, to its taker. */
  #give(
    receiver: ReplyReceiver | undefined,
    number: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    isWhole: boolean,
  ): void {
    try {
      receiver?.giveReply(number, bytes, start, end, isWhole);
    } catch (error) {
      logRequestError(this.#runtime, error, `a reply of ${this.name}`);
      receiver?.loseReply(number);
    }
  }

  /** Pushes are dropped if there is no handler. */
  #pushed(bytes: Uint8Array, start: number, end: number): void {
    this.#begun.append(bytes, start, end);
    const push = this.#begun.bytes.slice(0, this.#begun.length);
    this.#begun.clear();
    const isNotice =
      push.length === CLOSING_NOTICE.length && latin1(push, 0, push.length) === CLOSING_NOTICE;
    if (isNotice) this.lose('is stopping', true);
    else this.#onPush?.(push);
  }

  /** Handles a complete reply. */
  #replied(bytes: Uint8Array, start: number, end: number): void {
    const sent = this.#sent;
    const isError = this.#skimmer.kind === SKIMMED_ERROR;
    if (!sent.isAnswered()) {
      if (isError && this.#refusal === '') this.#refusal = this.#skimmer.errorText;
      return;
    }
    if (isError || this.#refusal !== '') {
      this.#refused(bytes, start, end);
      return;
    }
    const { receiver, number } = sent;
    sent.drop();
    this.#give(receiver, number, bytes, start, end, true);
  }

  #refused(bytes: Uint8Array, start: number, end: number): void {
    const sent = this.#sent;
    const refusal = this.#refusal || this.#skimmer.errorText;
    const isOfTransaction = this.#refusal !== '';
    this.#refusal = '';
    if (isSentBack(refusal)) {
      this.#owner.onSentBack(this, sent.take(), refusal);
      return;
    }
    const { receiver, number } = sent;
    sent.drop();
    if (isOfTransaction) {
      const message = `-EXECABORT Transaction discarded because of: ${refusal}\r\n`;
      const reply = Buffer.from(message, 'latin1');
      this.#give(receiver, number, reply, 0, reply.length, true);
    } else {
      this.#give(receiver, number, bytes, start, end, true);
    }
  }

  /** Buffers an incomplete reply, or relays it in parts if it is long. */
  #begin(bytes: Uint8Array, start: number, end: number): void {
    const begun = this.#begun;
    const { receiver, number } = this.#sent;
    if (this.#isInParts) {
      this.#give(receiver, number, bytes, start, end, false);
      return;
    }
    begun.append(bytes, start, end);
    const [mark] = begun.bytes;
    if (receiver === undefined && mark !== PUSH_MARK) {
      // It would be delivered for the next request.
      this.lose('started an unexpected reply');
      return;
    }
    const isLong = begun.length >= PART_BYTES && mark !== ERROR_MARK && mark !== PUSH_MARK;
    if (!isLong || receiver === undefined || this.#sent.repliesLeft > 1 || this.#refusal !== '')
      return;
    this.#isInParts = true;
    this.#give(receiver, number, begun.bytes, 0, begun.length, false);
    begun.clear();
  }

  #endBegun(bytes: Uint8Array, start: number, end: number): void {
    if (this.#isInParts) {
      this.#isInParts = false;
      this.#replied(bytes, start, end);
      return;
    }
    this.#begun.append(bytes, start, end);
    this.#replied(this.#begun.bytes, 0, this.#begun.length);
    this.#begun.clear();
  }
}

function reasonOf(error: CachectlError | undefined): string {
  return error?.message ?? 'cannot be reached';
}
