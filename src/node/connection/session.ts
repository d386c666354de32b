/**
 * One client's connection: reads its requests and executes them in order. Its output is handled in
 * `session-output.ts`, its identity and modes are in `session-state.ts`, and the state of a blocked
 * request is in `client-block.ts`.
 *
 * Requests are parsed in place. While a client has more than `outputBytesPaused` of unread replies,
 * its next requests are neither read nor executed, unless it is stuck: see `stuck-output.ts`.
 */
import { INCOMPLETE, OVERSIZED, REQUEST, writeError } from '../../base/resp/index.ts';
import { CARRY_AGAIN } from '../routing/proxied.ts';
import type {
  Connection,
  ConnectionHandler,
  InputSpace,
  OutputBuffer,
  SystemError,
} from '../../base/runtime/index.ts';
import type { RequestArguments } from '../request/request.ts';
import { tooSmallSettingOf } from '../settings.ts';
import {
  BRIEF_REASONS,
  bytesOfWait,
  type Block,
  type Blocked,
  type BlockReason,
  type Retry,
  unadmittedBytesOf,
} from './blocked-clients.ts';
import { ClientBlock } from './client-block.ts';
import { InputAccount } from './input-account.ts';
import { LostConnection, outlivesConnection } from './lost-connection.ts';
import { Pipeline } from './pipeline.ts';
import type { SessionHost } from './session-host.ts';
import { SessionState } from './session-state.ts';
import { hasReadEnough, isShortOfInput, mayReadAhead, readsFarAhead } from './stuck-output.ts';

/** Replies are sent once this much has accumulated, and at the end of the turn. */
const SEND_BYTES = 256 * 1024;

/** Long requests that are read in a row, each straight into the buffer of the one before. */
const DIRECT_READS_MAX = 8;

export class Session extends SessionState implements ConnectionHandler {
  readonly pipeline = new Pipeline();
  readonly input: InputAccount;
  /** The command of its latest request. Unlike `lastCommand`, it may be waiting, and is never a part. */
  lastRequest = 'NULL';
  readonly #node: SessionHost;
  readonly #block: ClientBlock<Session>;
  #lastCommand = 'NULL';
  /** Closes once the replies so far are sent. */
  #isClosing = false;
  /** Whether no further reply can reach the client, so that no blocked request may run. */
  #hasHungUp = false;
  /** Whether it has yielded, and continues in a later turn. */
  #hasYielded = false;
  #hasEnded = false;
  /** Unlike `pipeline`, it also counts the requests that are too large. */
  #requestsRead = 0;
  #isDetached = false;
  /** Whether buffered requests wait for its output to drain. */
  #awaitsDrain = false;
  /** Whether its input waits for the end of the turn; see `Turn`. */
  #isGathered = false;

  constructor(node: SessionHost, id: number, connection: Connection, isToReplica: boolean) {
    super(node, id, connection, isToReplica);
    this.#node = node;
    this.#block = new ClientBlock<Session>(node, this);
    this.input = new InputAccount(node);
  }

  get lastCommand(): string {
    return this.#lastCommand;
  }

  /** Undefined unless it is blocked. */
  get blocked(): Blocked | undefined {
    return this.#block.current;
  }

  /** Set while a request that was blocked is executed again. */
  get retry(): Retry | undefined {
    return this.#block.retry;
  }

  /** Set for the rest of a batch whose first request has timed out blocking for this reason. */
  get overdue(): BlockReason | undefined {
    return this.#block.overdue;
  }

  /** Whether the client has half-closed while requests or replies are still pending. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Whether it is a proxy's, and its further requests are dropped: see `detach`. */
  get isDetached(): boolean {
    return this.#isDetached;
  }

  /** Whether it closes once the replies so far are sent. */
  get isClosing(): boolean {
    return this.#isClosing;
  }

  /** Executes no further request. Unlike `close`, it leaves the closing to the end of a batch. */
  closeAfterReply(): void {
    this.#isClosing = true;
  }

  noteCommand(fullName: string): void {
    this.#lastCommand = fullName;
  }

  /** Applies `CLIENT REPLY OFF` and `SKIP` to the reply that begins at this offset. */
  muteReply(replyStart: number): void {
    if (!this.passReply()) return;
    this.#node.out.length = replyStart;
    // The confirmations of a subscription precede later replies.
    this.writePushes();
  }

  /** Discards the queued commands and the watched keys. */
  override endTransaction(): void {
    super.endTransaction();
    if (this.watched !== undefined) this.#node.watches.end(this);
  }

  inputSpace(): InputSpace | undefined {
    return this.#isGathered || this.#isWaiting() ? undefined : this.#node.turn.inputSpace();
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    if (this.#isDetached) return;
    this.input.received(end - start);
    const { turn } = this.#node;
    if (this.#isGathered) turn.executeGathered();
    // After an exception, the reader still holds the rest of that input.
    if (this.isDestroyed) return;
    const isWaiting = this.#isWaiting();
    if (!isWaiting) this.timeRead(this.#node.requestTimes);
    else this.timeQueuedRead(this.#node.requestTimes, end - start, this.blocked !== undefined);
    if (!isWaiting && turn.gather(this, bytes, start, end)) this.#isGathered = true;
    else this.#take(bytes, start, end);
    if (this.reader.bytesCarried > 0) this.#readMore();
  }

  #readMore(): void {
    const { direct } = this.connection;
    if (direct === undefined || this.#isGathered) return;
    for (let reads = 0; reads < DIRECT_READS_MAX && !this.closed && !this.#isWaiting(); reads++) {
      const bytes = this.reader.readMore(direct);
      if (bytes === 0) break;
      this.input.received(bytes);
      this.#continue();
    }
    if (this.reader.endReading() && !this.closed) this.#finishInput();
  }

  /** Whether the reply may have `LentValues`: only that of the request that was just read. */
  mayBorrow({ starts }: Pick<RequestArguments, 'starts'>): boolean {
    const isPlain = this.replyMode === 'on' && !this.isBehindOthers;
    return starts === this.reader.request.starts && isPlain && this.connection.direct !== undefined;
  }

  /** Executes the input that `Turn` has gathered for it. */
  takeGathered(bytes: Uint8Array, start: number, end: number): void {
    this.#isGathered = false;
    if (!this.closed) this.#take(bytes, start, end);
  }

  #take(bytes: Uint8Array, start: number, end: number): void {
    this.pipeline.inputCame(this.reader.hasUnfinished, this.#isWaiting());
    try {
      this.reader.push(bytes, start, end);
      if (!this.#isWaiting()) this.#run();
      this.#finishInput();
    } catch (error) {
      this.#fail(error);
      return;
    }
    const isAhead = this.#isWaiting() || this.#awaitsDrain;
    if (!isAhead || !hasReadEnough(this, this.#node) || readsFarAhead(this, this.#node)) return;
    const hasRoom = !this.#isWaiting() || mayReadAhead(this.reader, this.#node);
    if (!this.stuckOutput.isStuck || !hasRoom) this.connection.pause();
  }

  /** Lets a stuck client finish sending. Call it periodically. */
  readAhead(): void {
    if (this.#isClosing || this.#hasEnded || this.isDestroyed) return;
    if (mayReadAhead(this.reader, this.#node)) this.connection.resume();
    else this.#proceed();
  }

  onDrain(): void {
    if (this.closed) return;
    this.stuckOutput.isStuck = false;
    this.countUnread();
    this.#proceed();
    this.#endIfDone();
  }

  #proceed(): void {
    if (readsFarAhead(this, this.#node)) this.connection.resume();
    if (this.blocked !== undefined) this.#node.longReads.drained(this);
    else if (!this.#isWaiting()) this.#continue();
  }

  onEnd(): void {
    if (this.#isGathered) this.#node.turn.executeGathered();
    // A client that has left must not take the element that it was waiting for. As in Redis, its
    // paused request is dropped too: it may have timed out, and sent that again.
    const isPaused = this.blocked?.reason === 'pause' && !this.hasKept();
    if (this.blocked?.reason === 'key' || isPaused) this.leave();
    else this.proxy.whenEnded?.();
    if (this.closed) return;
    const reason = this.blocked?.reason;
    const willContinue = this.#hasYielded || (reason !== undefined && BRIEF_REASONS.has(reason));
    this.#hasEnded = willContinue || this.hasKept() || (this.#awaitsDrain && reason === undefined);
    this.#node.suspensions.departed.add(this);
    if (this.#hasEnded) return;
    if (this.connection instanceof LostConnection) return this.leave();
    // A half-closed client still gets its pending replies, and nothing more.
    this.sendParked();
    if (this.#isWaiting() || this.connection.bytesQueued > 0) this.#isClosing = true;
    else this.#hangUp();
  }

  /** Finishes the request in progress and executes no other. Returns how many were read. */
  detach(): number {
    this.#isDetached = true;
    // Keep reading, to detect when the proxy closes the connection.
    this.connection.resume();
    return this.#requestsRead;
  }

  /** Closes the session at once, so that nothing more is delivered to it. */
  leave(): void {
    this.sendParked();
    this.connection.close();
    this.onClose(undefined);
  }

  onClose(error: SystemError | undefined): void {
    if (this.closed) return;
    if (this.#isGathered) this.#node.turn.executeGathered();
    if (!this.isDestroyed && !this.#isClosing && outlivesConnection(this, error)) {
      const { timers } = this.#node.runtime;
      this.connection = new LostConnection(this.connection, timers, () => this.onClose(error));
      this.#hasEnded = true;
      return this.onDrain();
    }
    this.markClosed();
    this.#block.end();
    this.sendParked();
    this.input.release();
    this.countUnread();
    this.#node.clients.left(this, error);
  }

  /** Frees the waiting request of a client that is closing. A garbage collection may be far off. */
  dropBlocked(): void {
    this.#block.dropRequest();
  }

  /** Reads no further requests until the block ends. Replaces any current block. */
  block(block: Block): void {
    // A command that blocks again may have used up `CLIENT REPLY SKIP`.
    const wasMuted = this.blocked !== undefined && this.isLateReplyMuted;
    this.#block.begin(block, this.isAlone);
    this.isLateReplyMuted = wasMuted || this.replyMode === 'off' || this.replyMode === 'skip-this';
    if (readsFarAhead(this, this.#node)) this.connection.resume();
    // A batch counts it at its end.
    if (!this.isWriting() && !this.closed && !this.#isClosing) this.#countHeld();
  }

  /** Reruns the blocked request, if kept, and continues. Ignored if the reason differs. */
  resume(reason: BlockReason): void {
    const { blocked } = this;
    if (blocked?.reason !== reason || this.isDestroyed || this.#hasHungUp) return;
    const { request } = blocked.block;
    if (request !== undefined && this.hasKept()) {
      this.block({ reason: 'order', request });
      return;
    }
    this.#block.end();
    if (reason === 'quota') this.#node.turn.queueIfShared();
    if (request !== undefined) this.#continue(blocked);
    else if (!this.#isWaiting()) this.#continue();
    this.#endIfDone();
  }

  /** Like `resume`, after a timeout: see `overdue`. */
  expire(reason: BlockReason): void {
    this.#block.markOverdue(reason);
    this.resume(reason);
  }

  /** Replies to the blocked request without running it. Ignored if the reason differs. */
  answer(reason: BlockReason, write: (out: OutputBuffer) => void): void {
    if (this.blocked?.reason !== reason || this.isDestroyed) return;
    if (this.isBlocked) {
      this.endSkip();
      // `CLIENT CACHING` was for this request too.
      if (this.trackingMode !== undefined) this.trackingMode.caching = undefined;
    }
    this.#block.end();
    this.respond(write);
    if (reason === 'reply') this.endReply();
    if (!this.closed && !this.#isWaiting()) this.#continue();
    this.#endIfDone();
  }

  /** For a blocked request that is not rerun: `CLIENT REPLY SKIP` applied to it, not to the next. */
  endSkip(): void {
    if (this.replyMode === 'skip-this') this.passReply();
  }

  override destroy(): void {
    this.#block.endWaitForKey();
    super.destroy();
  }

  /** Continues after it has yielded. */
  takeTurn(): void {
    this.#hasYielded = false;
    if (!this.closed && !this.#isWaiting()) this.#continue();
    this.#endIfDone();
  }

  /** Closes a half-closed connection once all its requests are answered. */
  #endIfDone(): void {
    if (this.#hasEnded && !this.#hasYielded && !this.hasKept() && !this.closed) this.onEnd();
  }

  /** A method, since V8 calls its runtime for each use of a private accessor. */
  #isWaiting(): boolean {
    return this.blocked !== undefined || this.#hasYielded || this.isDestroyed || this.hasKept();
  }

  override giveReply(
    number: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    isWhole = true,
  ): void {
    if (this.proxy.wroteAtMs !== 0) this.#node.proxyHook?.answersWriter(this);
    super.giveReply(number, bytes, start, end, isWhole);
  }

  protected override repliesSent(): void {
    this.proxy.endWait();
    if (this.hasLostReply) this.close();
    else if (this.blocked !== undefined) this.resume('order');
    else if (this.#isClosing) this.#hangUp();
    else this.#continue();
    this.#endIfDone();
  }

  protected override endSlow(): void {
    this.#node.clients.endSlow(this);
  }

  /** Whether the current request arrived alone, not in a pipeline. */
  get isAlone(): boolean {
    return this.pipeline.batchCount === 1 && !this.reader.hasMore;
  }

  /** Whether it is blocked with a request that is still to be executed. */
  get isBlocked(): boolean {
    return this.blocked?.block.request !== undefined;
  }

  /** Whether a request has been executed, or is being executed, whose reply is not sent yet. */
  get owesReplies(): boolean {
    return this.hasKept() || this.isWriting() || this.#block.owesReply;
  }

  /** Whether it is waiting for the node, rather than the node for its input. */
  get isWaiting(): boolean {
    return this.#isWaiting();
  }

  /** Closes the connection after what has been written so far. */
  close(): void {
    this.#isClosing = true;
    this.#block.endWaitForKey();
    // A woken client's element has already left its list.
    if (this.isWriting() || this.blocked?.reason === 'reply') return;
    this.sendParked();
    if (this.proxy.blockedBytes > 0) this.leave();
    else this.#hangUp();
  }

  #hangUp(): void {
    this.#hasHungUp = true;
    this.connection.close();
    if (!this.closed && this.connection.bytesQueued === 0) this.#node.clients.lingers(this);
  }

  /** Releases the current input chunk, and accounts for the memory that the session holds. */
  #finishInput(): void {
    this.reader.finish();
    if (this.isBlocked && isShortOfInput(this.#node)) this.reader.fit();
    this.#countHeld();
  }

  #countHeld(): void {
    this.input.hold(this.reader.bytesAllocated + this.stateBytes, bytesOfWait(this));
  }

  /** An exception ends this connection, and nothing else. */
  #fail(error: unknown): void {
    this.#block.abortBatch();
    this.dropWriting();
    this.#node.clients.endFailed(this, error);
  }

  /** @param held a block whose request is executed first */
  #continue(held?: Blocked): void {
    try {
      this.#run(held);
      this.#finishInput();
    } catch (error) {
      this.#fail(error);
      return;
    }
    const mayRead = this.stuckOutput.isStuck || !this.isClogged;
    if (!this.#isWaiting() && !this.closed && mayRead) this.connection.resume();
  }

  /** Whether so much output is unread that nothing more should be sent for now. */
  get isClogged(): boolean {
    if (this.connection.bytesQueued <= this.#node.settings.outputBytesPaused) return false;
    return !this.stuckOutput.isStuck || mayReadAhead(this.reader, this.#node);
  }

  #run(held?: Blocked): void {
    const { cpu } = this.#node.turn;
    const outer = cpu.enter(this.origin.isShared ? undefined : this.namespace?.tenant);
    try {
      this.#runBatch(held);
    } finally {
      cpu.enter(outer);
    }
  }

  #runBatch(held: Blocked | undefined): void {
    const node = this.#node;
    node.beginBatch();
    this.beginWriting();
    this.noteActive(node.nowMs);
    this.pipeline.beginBatch();
    const keyRequestsBefore = this.route.keyRequests;
    const wasUnadmitted = held?.retry.isAdmitted === false;
    if (held !== undefined) {
      this.pipeline.addRetry(held.retry.isAlone);
      this.#block.executeAgain(held);
    }
    // The retried request may have been forwarded.
    if (held === undefined || !this.mustSettle()) this.#executeRequests();
    this.#block.endBatch();
    // Charged afterwards, so that a request is not refused for its own bytes.
    const count = this.pipeline.batchCount;
    if (this.namespace !== undefined && (count > 0 || wasUnadmitted)) {
      if (this.route.keyRequests > keyRequestsBefore + 1) this.route.sendsPipelines = true;
      this.moved(this.input.charge(unadmittedBytesOf(this.blocked) + this.reader.bytesLeft));
    }
    if (this.#lastCommand === CARRY_AGAIN && this.reader.hasMore && !this.blocked)
      this.holdMarker();
    this.endWriting();
    if (!this.#isClosing) return;
    this.#block.endWaitForKey();
    this.sendParked();
    if (!this.#isWaiting()) this.#hangUp();
  }

  /** Executes buffered requests until the client has to wait. */
  #executeRequests(): void {
    const { reader } = this;
    const node = this.#node;
    this.#awaitsDrain = this.isClogged;
    while (!this.#awaitsDrain && !this.#isWaiting() && !this.#isClosing && !this.#isDetached) {
      if (node.turn.isOver && reader.hasMore) {
        this.#hasYielded = true;
        node.turn.deferToNext(this, this.pipeline.batchCount > 0);
        return;
      }
      node.turn.lookAhead(this);
      const code = reader.next();
      if (code !== INCOMPLETE) this.#requestsRead++;
      if (code === REQUEST) {
        node.turn.requestCame();
        node.stats.commands++;
        this.pipeline.countCommand();
        this.timeRequest(reader);
        node.executor.execute(this, reader.request);
        if (node.out.length >= SEND_BYTES || node.outputs.lent.bytes > 0 || this.mustSettle()) {
          this.writePushes();
          if (this.keepUnsettled()) return;
          this.flush();
          this.#awaitsDrain = this.isClogged;
        }
      } else if (code === INCOMPLETE) {
        return;
      } else {
        const { errorText } = reader.request;
        const setting = code === OVERSIZED ? tooSmallSettingOf(errorText) : '';
        writeError(node.out, `ERR ${errorText}${setting}`);
        // The rest of its transaction must not be executed without it.
        if (this.transaction !== undefined) this.transaction.isBroken = true;
        if (code !== OVERSIZED) {
          node.stats.protocolErrors++;
          this.#isClosing = true;
        }
      }
    }
  }
}
