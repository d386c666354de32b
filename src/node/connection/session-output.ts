/**
 * Delivers a client's replies and pushed messages to its connection, in order.
 *
 *     written ── the batch ends ──▶ parked ── the turn ends ──▶ sent
 *        │                            │ the lease has expired
 *        │                            ▼
 *        └── other nodes are asked ──▶ kept ── all have answered, and the lease is held ──▶ sent
 *                                        └── one has not ──▶ the client is disconnected
 *
 * - A buffer has at most one owner: the current batch (`node.out`) or one client (kept). Parked
 *   output is in an array shared by all clients: see `outputs.ts`.
 * - A batch leaves `node.out` empty: its output is parked, kept or sent before the next begins.
 * - While replies are kept, none of the client's requests run, and pushes are appended to them.
 */
import { REPLIES, writeEncoded } from '../../base/resp/index.ts';
import { invariant, OutputBuffer, type Connection } from '../../base/runtime/index.ts';
import { FORWARDED_MAX, PACED, type ForwardedReplies } from './forwarded-replies.ts';
import type { Durability } from '../replication/durability.ts';
import type { NodeSettings } from '../settings.ts';
import { SessionTraffic, type TrafficHost } from './session-traffic.ts';
import { SessionWrites } from './session-writes.ts';
import type { LentValues } from './lent-values.ts';
import type { Outputs } from './outputs.ts';
import { ParkedOutput } from './parked-output.ts';
import { ReplyParts, type PartsHolder } from './reply-parts.ts';
import type { SharedMessages } from './shared-messages.ts';
import { StuckOutput } from './stuck-output.ts';
import type { HeldShard } from '../replication/index.ts';

/** The initial size of a buffer for messages that wait for a reply. */
const PUSHES_BYTES = 256;
/** Forwarded replies are sent once this much has arrived, even if more are pending. */
const READY_BYTES = 64 * 1024;
const FORWARDED_REQUEST_BYTES_MAX = 1024 * 1024;

export interface OutputHost extends TrafficHost {
  /** The reply buffer of the current batch. */
  readonly out: OutputBuffer;
  readonly outputs: Outputs;
  readonly settings: Pick<NodeSettings, 'inputBytesMax' | 'outputBytesMax' | 'outputBytesPaused'>;
  readonly turn: {
    park(output: SessionOutput): void;
    parkPushes(output: SessionOutput): void;
    pushed(bytes: number): void;
  };
  readonly clientMemory: {
    unreadBytes: number;
    checkUnread(): void;
  };
  /** Undefined: the node is standalone. */
  readonly cluster:
    | {
        readonly nowUs: number;
        readonly durability: Pick<Durability, 'areAcked' | 'await'>;
        maySendReplies(output: SessionOutput): boolean;
      }
    | undefined;
}

export abstract class SessionOutput extends SessionTraffic {
  /** Replaced only by a `LostConnection`. */
  connection: Connection;
  readonly #node: OutputHost;
  #closed = false;
  #hasLostReply = false;
  #unreadBytes = 0;
  readonly stuckOutput = new StuckOutput();
  /** Set when the client is being disconnected: no more requests run. */
  protected isDestroyed = false;
  /** Whether `CLIENT REPLY` suppresses the reply of the blocked command. */
  protected isLateReplyMuted = false;
  /**
   * Where replies are written now: `node.out` during this client's batch, or its own buffer while
   * they are kept. Otherwise undefined, and messages are parked.
   */
  #open: OutputBuffer | undefined;
  /** Empty unless `#open` is undefined. */
  readonly #parked: ParkedOutput;
  /** Pending replies from other nodes; undefined if there are none. */
  #forwarded: ForwardedReplies | undefined;
  /** The most of them in one batch, if its tenant has a bandwidth quota. */
  #pacedCount: number = PACED.first;
  #parts: ReplyParts | undefined;
  readonly noted = new SessionWrites();
  /** Messages that wait for the end of a reply which is sent in parts. */
  #betweenParts: OutputBuffer | undefined;
  /** Messages that arrived during its own batch. They follow the replies. */
  #ownPushes: OutputBuffer | undefined;
  /** What a command in steps holds for its reply. */
  #heldBytes = 0;
  /** Whether the connection may still be delaying replies with lent values. */
  #hasLent = false;
  /** See `holdMarker`. */
  #owesMarker = false;

  constructor(node: OutputHost, connection: Connection) {
    super(node);
    this.#node = node;
    this.connection = connection;
    this.#parked = new ParkedOutput(node.outputs);
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Whether a forwarded request will not be answered, so that no later one may be executed. */
  get hasLostReply(): boolean {
    return this.#hasLostReply;
  }

  /** Unread reply bytes as of the last `countUnread`. */
  get unreadBytes(): number {
    return this.#unreadBytes;
  }

  protected markClosed(): void {
    this.#closed = true;
    this.#parts?.drop();
    this.#forwarded?.abandon();
  }

  /** Called when kept replies have been sent, so that the client's next requests can run. */
  protected abstract repliesSent(): void;

  /** Whether replies wait for other nodes. A method: private accessors call V8's runtime. */
  protected hasKept(): boolean {
    return this.#open !== undefined && this.#open !== this.#node.out;
  }

  /** Whether a batch of this client is running. */
  protected isWriting(): boolean {
    return this.#open === this.#node.out;
  }

  #keptOutput(): OutputBuffer | undefined {
    return this.hasKept() ? this.#open : undefined;
  }

  /** Whether the batch must stop until other nodes have answered. */
  protected mustSettle(): boolean {
    const forwarded = this.#forwarded;
    if (forwarded === undefined) return false;
    const { isLast, count, requestBytes } = forwarded;
    const isPaced = this.namespace?.tenant.record.maxBandwidthBytes !== undefined;
    const countMax = isPaced ? this.#pacedCount : FORWARDED_MAX;
    return isLast || count >= countMax || requestBytes >= FORWARDED_REQUEST_BYTES_MAX;
  }

  /** Whether an earlier request of this batch was forwarded. */
  get isBehindOthers(): boolean {
    return this.#forwarded !== undefined;
  }

  /** Records that a command of this client has written to a shard, or relies on its writes. */
  noteWrite(held: HeldShard, ack = this.namespace?.tenant.record.ack ?? 'primary'): void {
    this.noted.note(held, this.#node.cluster?.nowUs ?? 0, ack);
  }

  /** Begins a batch. Its output follows the parked output. */
  protected beginWriting(): void {
    const { out } = this.#node;
    invariant(out.length === 0, 'the previous batch left output behind');
    if (this.#parked.bytes > 0) this.#parked.moveTo(out);
    if (this.#owesMarker) writeEncoded(out, REPLIES.ok);
    this.#owesMarker = false;
    this.#open = out;
  }

  /**
   * Leaves the batch's only reply, that to a proxy's marker, to the next batch. If it came alone, the
   * proxy would take the request behind it to have blocked: see `proxy/own-links.ts`.
   */
  holdMarker(): void {
    const { out } = this.#node;
    if (this.origin.kind !== 'proxy' || !this.isWriting() || this.#forwarded !== undefined) return;
    this.#owesMarker = Buffer.compare(out.view(), REPLIES.ok) === 0;
    if (this.#owesMarker) out.clear();
  }

  /** Ends a batch, and leaves `node.out` empty. */
  protected endWriting(): void {
    if (this.#hasLent) this.#flushLent();
    // A large batch may already have been moved to a kept buffer.
    if (this.hasKept()) return;
    this.writePushes();
    if (this.keepUnsettled()) return;
    this.#open = undefined;
    const { out, turn } = this.#node;
    if (out.length === 0) return;
    if (this.#parked.addReplies(out, this.connection)) turn.park(this);
    else this.flush();
  }

  /** Discards a failed batch's output, which must not reach the next client. */
  protected dropWriting(): void {
    this.#node.out.clear();
    this.#node.outputs.lent.drop();
    if (this.isWriting()) this.#open = undefined;
  }

  /** Keeps the output so far if it depends on other nodes; returns whether it did. */
  protected keepUnsettled(): boolean {
    if (this.#forwarded === undefined && !this.#mustAwaitReplicas()) return false;
    this.#keepWritten();
    return true;
  }

  #keepWritten(): void {
    const { out, outputs } = this.#node;
    this.#open = outputs.take();
    outputs.lent.moveTo(out, this.#open);
  }

  /**
   * Reserves the current request's place in the output for a reply from another node.
   *
   * @param begin gets a callback to call once, in a later turn, with the reply, or with undefined
   *   if the outcome is unknown
   */
  awaitReply(begin: (done: (reply: Uint8Array | undefined) => void) => void): void {
    const number = this.expectReply();
    begin((reply) => {
      if (reply === undefined) this.acked(false);
      else this.giveReply(number, reply, 0, reply.length);
    });
  }

  /**
   * Like `awaitReply`, but returns a number for `giveReply`.
   *
   * @param isLast whether the client's next requests wait for all replies so far
   * @param requestBytes the memory held until the reply
   */
  expectReply(isLast = false, requestBytes = 0): number {
    const { out, outputs } = this.#node;
    const forwarded = (this.#forwarded ??= outputs.takeForwarded());
    forwarded.isLast = isLast;
    forwarded.requestBytes += requestBytes;
    return forwarded.expect(out.length);
  }

  /** Delivers a reply, or a part of it, in a later turn than its `expectReply`. */
  giveReply(number: number, bytes: Uint8Array, start: number, end: number, isWhole = true): void {
    const forwarded = this.#forwarded;
    const kept = this.#keptOutput();
    // Another reply was lost, and the client was disconnected.
    if (forwarded === undefined || kept === undefined || this.#closed) return;
    forwarded.add(number, kept, bytes, start, end, isWhole);
    if (forwarded.areComplete) this.#settle(forwarded, kept);
    else if (forwarded.ready.length + forwarded.earlyBytes > READY_BYTES)
      this.#sendReady(forwarded);
  }

  /** Counts what is kept for one of its replies as unread output. */
  holdsParts(holder: PartsHolder, bytes: number): void {
    const parts = (this.#parts ??= new ReplyParts());
    parts.set(holder, bytes);
    if (bytes > 0 && parts.bytes > READY_BYTES) this.unreadGrew();
  }

  /** Gives up a reply. The client gets the earlier ones, and is then disconnected. */
  loseReply(number: number): void {
    const forwarded = this.#forwarded;
    const kept = this.#keptOutput();
    if (this.#closed || (forwarded === undefined && this.#hasLostReply)) return;
    this.#hasLostReply = true;
    if (forwarded === undefined || kept === undefined) {
      this.acked(false);
      return;
    }
    forwarded.cut(number);
    if (forwarded.areComplete) this.#settle(forwarded, kept);
  }

  #settle(forwarded: ForwardedReplies, kept: OutputBuffer): void {
    const { outputs } = this.#node;
    forwarded.finish(kept);
    this.#pacedCount = forwarded.pacedAfter(this.#pacedCount);
    this.#open = forwarded.ready;
    kept.clear();
    forwarded.ready = kept;
    forwarded.clear();
    this.#forwarded = undefined;
    outputs.recycleForwarded(forwarded);
    this.acked(true);
  }

  /** Sends the in-order part of long replies, unless it depends on unconfirmed writes. */
  #sendReady({ ready }: ForwardedReplies): void {
    if (!this.noted.needsReplicas && !this.noted.dependsOnShards) this.#send(ready);
    this.unreadGrew();
  }

  /** Whether replies must wait for replicas. If so, it requests their acknowledgement. */
  #mustAwaitReplicas(): boolean {
    const { cluster } = this.#node;
    if (!this.noted.needsReplicas) return false;
    const { writes, ack } = this.noted.takeUnacked();
    if (cluster === undefined || cluster.durability.areAcked(writes, ack)) return false;
    this.noted.awaitsAck = true;
    cluster.durability.await(writes, ack, (isAcked) => {
      this.noted.awaitsAck = false;
      this.acked(isAcked);
    });
    return true;
  }

  /** Whether replies must wait because the node may have been failed over while it was busy. */
  #isUnconfirmed(): boolean {
    return this.noted.dependsOnShards && this.#node.cluster?.maySendReplies(this) === false;
  }

  /** Sends the kept replies once they are confirmed. If that failed, disconnects the client. */
  acked(isAcked: boolean): void {
    const kept = this.#keptOutput();
    // A multi-turn command may have written more since.
    if (isAcked && (kept === undefined || this.#mustAwaitReplicas() || this.#isUnconfirmed()))
      return;
    if (!isAcked) this.#forwarded = undefined;
    if (kept !== undefined) {
      this.#open = undefined;
      if (isAcked) this.#send(this.#node.outputs.fitted(kept));
      else kept.clear();
      this.#node.outputs.recycle(kept);
    }
    this.countUnread();
    if (this.#closed) return;
    if (!isAcked) this.destroy();
    else if (!this.isDestroyed) this.repliesSent();
  }

  /** Sends the reply to a blocked or multi-turn command, after all earlier output. */
  respond(write: (out: OutputBuffer) => void): void {
    this.#writeLate((out) => {
      const before = out.length;
      write(out);
      if (this.isLateReplyMuted) out.length = before;
    });
  }

  #writeLate(write: (out: OutputBuffer) => void): void {
    const kept = this.#keptOutput();
    if (kept !== undefined) {
      write(kept);
      return;
    }
    this.beginWriting();
    write(this.#node.out);
    this.writePushes();
    // The command may have written, and need replicas.
    if (this.keepUnsettled()) return;
    this.#open = undefined;
    this.flush();
  }

  /** Begins a reply that is sent in parts. Pushes are queued until `endReply`. */
  beginReply(): void {
    this.#betweenParts ??= this.#ownPushes ?? new OutputBuffer(PUSHES_BYTES);
    this.#ownPushes = undefined;
  }

  endReply(dropsPushes = false): void {
    const pushes = dropsPushes ? undefined : this.#betweenParts;
    this.#betweenParts = undefined;
    this.countUnread();
    if (pushes === undefined || pushes.length === 0) return;
    this.#writeLate((out) => out.append(pushes.bytes, 0, pushes.length));
  }

  /**
   * Sends a push in order with the replies: a client must not get an invalidation before the stale
   * value that it invalidates.
   */
  push(write: (out: OutputBuffer) => void): void {
    // On a forwarding connection a push would be mistaken for a reply.
    if (this.#closed || this.origin.takesPushes === 'never') return;
    const node = this.#node;
    if (this.isWriting() && this.#betweenParts === undefined) {
      this.#ownPushes ??= new OutputBuffer(PUSHES_BYTES);
      write(this.#ownPushes);
      if (this.#ownPushes.length > node.settings.outputBytesMax) this.endSlow();
      return;
    }
    const waiting = this.#betweenParts ?? this.#keptOutput();
    if (waiting !== undefined) {
      write(waiting);
      this.unreadGrew();
      return;
    }
    const { message } = node.outputs;
    write(message);
    const { length } = message;
    if (!this.#parked.add(message)) this.#pushNow(message);
    this.#pushed(length);
  }

  /** Like `push`, for a message shared with other clients. */
  pushShared(message: SharedMessages): void {
    if ((this.#betweenParts ?? this.#open) !== undefined) {
      this.push((out) => message.appendTo(out));
    } else if (!this.#closed && this.origin.takesPushes !== 'never') {
      this.#parked.addShared(message);
      this.#pushed(message.bytes);
    }
  }

  /** Sends the parked output, then a message that did not fit in it. */
  #pushNow(message: OutputBuffer): void {
    this.sendParked();
    const kept = this.#keptOutput();
    if (kept === undefined) {
      this.#send(this.#node.outputs.fitted(message));
    } else {
      kept.append(message.bytes, 0, message.length);
      message.clear();
    }
  }

  /** Accounts for messages of `bytes` that were just parked. */
  #pushed(bytes: number): void {
    const { turn } = this.#node;
    if (this.#parked.bytes === bytes) turn.parkPushes(this);
    if (this.#parked.isFull) this.sendParked();
    else turn.pushed(bytes);
  }

  /** Appends the messages that arrived during the batch. Call it only between replies. */
  writePushes(): void {
    const pushes = this.#ownPushes;
    if (pushes === undefined) return;
    this.#ownPushes = undefined;
    this.#node.out.append(pushes.bytes, 0, pushes.length);
  }

  /** Sends the parked output, or keeps it if the lease is in doubt. */
  sendParked(): void {
    const parked = this.#parked;
    if (parked.bytes === 0) return;
    if (this.#isUnconfirmed()) {
      this.#open = this.#node.outputs.take();
      parked.moveTo(this.#open);
      return;
    }
    const { bytes } = parked;
    if (!this.#closed && parked.sendInPlace(this.connection)) {
      this.countSent(bytes);
      this.#checkQueued();
      return;
    }
    for (let part = parked.take(); part !== undefined; part = parked.take()) this.#send(part);
  }

  /** Sends the batch's output so far, or keeps it if the lease is in doubt. */
  protected flush(): void {
    const { out, outputs } = this.#node;
    if (this.#isUnconfirmed()) this.#keepWritten();
    else if (outputs.lent.bytes === 0) this.#send(outputs.fitted(out));
    else this.#send(out, outputs.lent);
  }

  #send(output: OutputBuffer, lent?: LentValues): void {
    if (this.#closed) {
      output.clear();
      lent?.drop();
      return;
    }
    this.countSent(output.length + (lent?.bytes ?? 0));
    if (lent === undefined) {
      this.connection.send(output);
    } else {
      this.connection.direct?.sendWith(output, lent.take());
      this.#hasLent = true;
      if (!this.isWriting()) this.#flushLent();
    }
    this.#checkQueued();
  }

  #flushLent(): void {
    this.#hasLent = false;
    this.connection.direct?.flush();
    this.#checkQueued();
  }

  #checkQueued(): void {
    const queuedBytes = this.connection.bytesQueued;
    if (queuedBytes === 0) return;
    const isClogged = queuedBytes > this.#node.settings.outputBytesPaused;
    if (isClogged && !this.stuckOutput.isStuck) this.connection.pause();
    this.unreadGrew();
  }

  /** Enforces the output limits after unread output has grown. */
  unreadGrew(): void {
    this.countUnread();
    if (this.#unreadBytes - this.#heldBytes > this.#node.settings.outputBytesMax) this.endSlow();
    else this.#node.clientMemory.checkUnread();
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Counts what a command in steps holds for its reply as unread output. */
  holdsOutput(bytes: number, isChecked = true): void {
    this.#heldBytes = bytes;
    this.countUnread();
    if (isChecked) this.#node.clientMemory.checkUnread();
  }

  /** Disconnects a client that reads too slowly. */
  protected abstract endSlow(): void;

  /** Updates the count of unread bytes. A disconnected client has none. */
  countUnread(): void {
    const isGone = this.#closed || this.isDestroyed;
    const { ready, earlyBytes = 0 } = this.#forwarded ?? {};
    const forwarded = (ready?.length ?? 0) + earlyBytes + (this.#parts?.bytes ?? 0);
    const kept = (this.#betweenParts?.length ?? 0) + (this.#keptOutput()?.length ?? 0);
    const bytes = isGone ? 0 : this.connection.bytesQueued + kept + forwarded + this.#heldBytes;
    this.#node.clientMemory.unreadBytes += bytes - this.#unreadBytes;
    this.#unreadBytes = bytes;
  }

  /** Closes at once. */
  destroy(): void {
    this.isDestroyed = true;
    this.countUnread();
    this.connection.destroy();
  }
}
