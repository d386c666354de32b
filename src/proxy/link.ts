/**
 * A connection to one node, for requests of many clients in one database and one version of the protocol.
 *
 * - Only what leaves nothing behind at the connection may go by it, or what is said in `own-links.ts`.
 * - Replies are passed on as the bytes they are, to whoever is next. One that nobody has asked for, or that
 *   is none, ends the connection: nothing is ever given to the one after.
 * - A client that does not read never holds it up.
 * - Whoever cannot take a reply is let go, and nobody else.
 * - It connects when there is something to send. What it cannot get an answer to goes back to its owner.
 */
import type { CachectlError } from '../cluster/index.ts';
import { isSentBack } from '../node/index.ts';
import { encodeRequest, ReplySkimmer, SKIMMED_ERROR } from '../resp/index.ts';
import {
  invariant,
  OutputBuffer,
  type Address,
  type Connection,
  type ConnectionHandler,
  type Security,
} from '../runtime/index.ts';
import { Dialer } from '../sdk/nodes/index.ts';
import { outlive, type ProxyRuntime } from './outlive.ts';
import { CHANGES, NOBODY, READS, type Effect, type ReplyTaker, type Request } from './request.ts';
import type { Script } from './script-texts.ts';
import { SentRequests, type UnderWay } from './sent-requests.ts';

/** What could not be answered when a connection was lost, in order. */
export interface LostRequests {
  /** They may have been carried out. */
  readonly sent: readonly Request[];
  /** They were not. */
  readonly unsent: readonly Request[];
}

/** Where a connection goes. */
export interface Destination {
  readonly way: readonly [Address, Security];
  /** What makes it one of this proxy, in one database. */
  readonly greeting: ReadonlyArray<readonly string[]>;
  /** How long ago the node was last inside a long script or transaction: no timeout runs during one. */
  readonly sinceBusyUs: () => number;
  /** Told of what the node says unasked. */
  readonly onPush?: (push: Uint8Array) => void;
}

/** Who has the connection. */
export interface LinkOwner {
  readonly underWay: UnderWay;
  /** There is something to be sent by `flush`. */
  onWritten(link: Link): void;
  /** The node does not carry a request out at the moment; `refusal` is its error. */
  onSentBack(link: Link, request: Request, refusal: string): void;
  onLost(link: Link, requests: LostRequests, reason: string): void;
}

const CONNECT_TIMEOUT_MS = 1000;
/** A node that has something to answer and is silent for so long is given up. */
const SILENCE_US = 4_000_000;
/** What may be on its way by one connection, and what it may have of all that is. */
const REQUESTS_MAX = 200_000;
const BYTES_FREE = 1024 * 1024;
/** Longer replies are passed on in parts. */
const PART_BYTES = 32 * 1024;
const ERROR_MARK = 0x2d;
const PUSH_MARK = 0x3e;

export class Link implements ConnectionHandler {
  /** `host:port` */
  readonly name: string;
  readonly #security: Security;
  readonly #runtime: ProxyRuntime;
  readonly #owner: LinkOwner;
  readonly #dialer: Dialer;
  readonly #sent: SentRequests;
  readonly #onPush: ((push: Uint8Array) => void) | undefined;
  readonly #sinceBusyUs: () => number;
  #skimmer = new ReplySkimmer({ reportsPushes: true });
  #connection: Connection | undefined;
  /** The beginning of a reply whose end has not come. */
  readonly #begun = OutputBuffer.borrowing(1024, 4096);
  /** Whether a part of it was passed on. */
  #isInParts = false;
  /** Why a transaction is not carried out, as the reply to one of its requests has said. */
  #refusal = '';
  #heardUs = 0;
  /** Scripts that the node has been sent by this connection. */
  #scripts = new WeakSet<Script>();
  /** The node's id for this connection; undefined: not connected, or the node cannot detach it. */
  clientId: number | undefined;
  /** Replies since it connected. */
  replies = 0;
  /** Set once the node reads no further requests from it: it closes after the last reply. */
  #isDetached = false;
  /** When it was last used. */
  usedUs = 0;
  #isFlushDue = false;

  constructor(runtime: ProxyRuntime, destination: Destination, owner: LinkOwner) {
    const { way, greeting, onPush, sinceBusyUs } = destination;
    const [address, security] = way;
    this.name = `${address.host}:${address.port}`;
    this.#security = security;
    this.#runtime = runtime;
    this.#owner = owner;
    this.#onPush = onPush;
    this.#sinceBusyUs = sinceBusyUs;
    this.#sent = new SentRequests(owner.underWay);
    const network: Pick<ProxyRuntime['network'], 'connect'> = {
      connect: (to, handler) => runtime.network.connect(to, handler, security),
    };
    const purpose = { role: 'primary', tracks: false, greeting } as const;
    this.#dialer = new Dialer(
      { ...runtime, network },
      address,
      undefined,
      purpose,
      CONNECT_TIMEOUT_MS,
    );
  }

  /** Whether it may take no more: its node is behind, and the others are to have room. */
  get isFull(): boolean {
    const { count, bytes } = this.#sent;
    if (bytes < BYTES_FREE) return count >= REQUESTS_MAX;
    const { underWay } = this.#owner;
    return count >= REQUESTS_MAX || underWay.bytes >= underWay.bytesMax;
  }

  /** Whether it is unused and outdated: the TLS port of a node is learnt after its address. */
  isReplacedBy({ way: [{ host, port }, security] }: Destination): boolean {
    const isSame = this.name === `${host}:${port}` && this.#security === security;
    return !isSame && this.#connection === undefined && this.isIdle;
  }

  get isIdle(): boolean {
    return this.#sent.count === 0;
  }

  /** Requests are written here; `add` is to follow on each. */
  get out(): OutputBuffer {
    return this.#sent.out;
  }

  /** What has been written is a request; see `Errand`. */
  add(
    taker: ReplyTaker,
    number: number,
    shard: number,
    effect: Effect,
    replies: number,
    sinceUs: number,
  ): void {
    invariant(!this.#isDetached, 'a detached connection takes no requests');
    // A request that was held is older than its wait for this node.
    if (this.#sent.count === 0) this.#heardUs = this.#runtime.clock.monotonicUs();
    this.usedUs = sinceUs;
    this.#sent.add(taker, number, shard, effect, replies, sinceUs);
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#owner.onWritten(this);
  }

  /** Sends a request that was written elsewhere. */
  submit({ bytes, taker, number, shard, effect, replies, sinceUs }: Request): void {
    if (taker.scripts !== undefined) this.load(taker.scripts, shard, sinceUs);
    this.out.append(bytes);
    this.add(taker, number, shard, effect, replies, sinceUs);
  }

  /** Sends the scripts that the node may not know. */
  load(scripts: readonly Script[], shard: number, nowUs: number): void {
    for (const script of scripts) {
      if (this.#scripts.has(script)) continue;
      this.#scripts.add(script);
      encodeRequest(this.out, ['SCRIPT', 'LOAD', script.text]);
      this.add(NOBODY, 0, shard, READS, 1, nowUs);
    }
  }

  /** Who waits for each request, in order. */
  waiting(): ReturnType<SentRequests['waiting']> {
    return this.#sent.waiting();
  }

  /** Whether a reply has begun to arrive. */
  get isReceiving(): boolean {
    return this.#isInParts || this.#begun.length > 0;
  }

  /**
   * The node has read so many requests, and will read no more.
   *
   * @returns the others, which it never executes
   */
  detach(requestsRead: number): readonly Request[] {
    this.#isDetached = true;
    return this.#sent.takeAfter(requestsRead - this.replies);
  }

  /** Whether any request of a shard is on its way. */
  has(shard: number): boolean {
    return this.#sent.has(shard);
  }

  flush(): void {
    this.#isFlushDue = false;
    if (this.#connection !== undefined) this.#sent.sendTo(this.#connection);
    else if (!this.#dialer.isDialing && this.#sent.count > 0) this.#dial();
  }

  /** To be called some times a second. */
  look(nowUs: number): void {
    if (this.#connection === undefined || this.#sent.count === 0) return;
    const silentUs = Math.min(nowUs - this.#heardUs, this.#sinceBusyUs());
    if (silentUs > SILENCE_US) this.lose('stopped responding');
  }

  /** Ends the connection; what is under way goes back to the owner. */
  lose(reason: string): void {
    const connection = this.#connection;
    this.#connection = undefined;
    this.#dialer.cancel();
    // Not `clear`: a taker may still be reading it.
    this.#begun.release();
    this.#scripts = new WeakSet();
    this.clientId = undefined;
    this.#refusal = '';
    const requests = this.#sent.takeAll();
    // What is given up must not be carried out after what its client sends next.
    if (requests.sent.some(({ effect }) => effect === CHANGES)) connection?.reset();
    else connection?.destroy();
    const [first, ...others] = requests.sent;
    const hasBegun = this.#isInParts;
    this.#isInParts = false;
    if (hasBegun) first.taker.loseReply();
    this.#owner.onLost(this, hasBegun ? { ...requests, sent: others } : requests, reason);
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    try {
      this.#read(bytes, start, end);
    } catch (error) {
      outlive(this.#runtime, error, `a reply of ${this.name}`);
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
        from = to;
        continue;
      }
      if (this.#sent.taker === undefined) {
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
      isLate: () => this.#sinceBusyUs() < CONNECT_TIMEOUT_MS * 1000,
    });
    if (!isBegun) this.lose(reasonOf(this.#dialer.lastError));
  }

  /** Gives a reply, or a part of one, to whoever has asked. */
  #give(
    taker: ReplyTaker | undefined,
    number: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    isWhole: boolean,
  ): void {
    try {
      taker?.giveReply(number, bytes, start, end, isWhole);
    } catch (error) {
      outlive(this.#runtime, error, `a reply of ${this.name}`);
      taker?.loseReply();
    }
  }

  /** Without anybody to tell, what a node says unasked is passed over. */
  #pushed(bytes: Uint8Array, start: number, end: number): void {
    this.#begun.append(bytes, start, end);
    const push = this.#begun.bytes.slice(0, this.#begun.length);
    this.#begun.clear();
    this.#onPush?.(push);
  }

  /** A reply has come whole. */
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
    const { taker, number } = sent;
    sent.drop();
    this.#give(taker, number, bytes, start, end, true);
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
    const { taker, number } = sent;
    sent.drop();
    if (isOfTransaction) {
      const words = `-EXECABORT Transaction discarded because of: ${refusal}\r\n`;
      const reply = Buffer.from(words, 'latin1');
      this.#give(taker, number, reply, 0, reply.length, true);
    } else {
      this.#give(taker, number, bytes, start, end, true);
    }
  }

  /** Keeps the beginning of a reply, or passes it on where it is long. */
  #begin(bytes: Uint8Array, start: number, end: number): void {
    const begun = this.#begun;
    const { taker, number } = this.#sent;
    if (this.#isInParts) {
      this.#give(taker, number, bytes, start, end, false);
      return;
    }
    begun.append(bytes, start, end);
    const [mark] = begun.bytes;
    if (taker === undefined && mark !== PUSH_MARK) {
      // Whoever asks next would get it.
      this.lose('started an unexpected reply');
      return;
    }
    const isLong = begun.length >= PART_BYTES && mark !== ERROR_MARK && mark !== PUSH_MARK;
    if (!isLong || taker === undefined || this.#sent.repliesLeft > 1 || this.#refusal !== '')
      return;
    this.#isInParts = true;
    this.#give(taker, number, begun.bytes, 0, begun.length, false);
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
