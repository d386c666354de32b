/**
 * One client's connection: reads its requests and has them carried out in order. How it is answered is in
 * `session-output.ts`.
 *
 * Memory is bounded both ways. Requests are parsed where they arrived or were gathered, and while a
 * client does not take its replies, its next requests are left unread. What it can make the node
 * keep is one request, and replies up to `outputBytesPaused` plus one reply; past `outputBytesMax`, which
 * only a single huge reply or pushed messages can reach, it is disconnected.
 */
import {
  INCOMPLETE,
  OVERSIZED,
  REQUEST,
  RequestReader,
  writeError,
  type RequestLimits,
  type RespVersion,
} from '../../resp/index.ts';
import {
  invariant,
  type Connection,
  type ConnectionHandler,
  type OutputBuffer,
  type SystemError,
} from '../../runtime/index.ts';
import type { Domain } from '../../engine/index.ts';
import type { KnownUser } from '../access/users.ts';
import type { RequestArguments } from '../command/request.ts';
import type { RequestTimes } from '../monitoring/request-times.ts';
import type { NodeStats } from '../monitoring/stats.ts';
import { tooSmallSettingOf } from '../settings.ts';
import type { Subscriptions } from '../watching/subscriptions.ts';
import type { Block, Blocked, BlockedClients, BlockReason, Retry } from './blocked-clients.ts';
import { SessionOutput, type OutputHost } from './session-output.ts';
import { StuckOutput } from './stuck-output.ts';
import type { Transaction } from '../command/transaction.ts';
import type { Turn } from './turn.ts';
import type { Watched } from '../watching/watched.ts';

/** Replies are sent when this much has gathered, and at the end of the event loop's turn. */
const SEND_BYTES = 256 * 1024;

/** A client that waits for a command may send this much ahead; reading on shows when it leaves. */
const CARRIED_BYTES_MAX = 64 * 1024;

/** What a client keeps for its next unfinished command: there are thousands of them. */
const INPUT_BYTES_KEPT = 512;

/** Nobody looks at what all clients hold for so little. */
const INPUT_BYTES_FREE = 64 * 1024;

/** What becomes of replies: `CLIENT REPLY`. */
export type ReplyMode = 'on' | 'off' | 'skip-next' | 'skip-this';

/** What a client's connection needs of the node. */
export interface SessionHost extends OutputHost {
  readonly defaultDomain: Domain;
  readonly requestLimits: RequestLimits;
  /** The time of this batch. */
  readonly nowMs: number;
  readonly turn: Turn;
  readonly requestTimes: Pick<RequestTimes, 'read'>;
  readonly stats: Pick<NodeStats, 'inputBytes' | 'outputBytes' | 'protocolErrors'>;
  readonly clientMemory: OutputHost['clientMemory'] & {
    inputBytes: number;
    checkInput(): void;
  };
  readonly clients: {
    endSlow(session: Session): void;
    endFailed(session: Session, error: unknown): void;
    lingers(session: Session): void;
    left(session: Session, error: SystemError | undefined): void;
  };
  readonly longCommands: { drained(session: Session): void; settled(session: Session): void };
  readonly blocked: BlockedClients<Session>;
  readonly watches: { end(session: Session): void };
  /** Whether a connection has to authenticate before it may do anything. */
  needsSecret(): boolean;
  /** Looks at the clock, and the lease, for the requests that follow. */
  beginBatch(): void;
  /** Carries out one request. */
  execute(session: Session, request: RequestArguments): void;
}

export class Session extends SessionOutput implements ConnectionHandler {
  readonly #node: SessionHost;
  readonly id: number;
  readonly reader: RequestReader;
  connectedAtMs: number;

  /** Whether it came to the endpoint that is nothing but a replica. */
  readonly isToReplica: boolean;
  /** Whether it came by TLS. */
  readonly isSecure: boolean;
  /** Whether several requests for keys have come at once, which a greeting has none of. */
  sendsPipelines = false;
  /** Requests for keys so far, in a cluster. */
  keyRequests = 0;
  /** When it was last told to read the cluster's map anew. */
  sentForMapUs = -Infinity;
  domain: Domain;
  /** The number of that among the databases of its namespace. */
  database = 0;
  version: RespVersion = 2;
  authenticated: boolean;
  /** Whether it is authenticated by a secret, rather than for want of one. */
  hasGivenSecret = false;
  name = '';
  libraryName = '';
  libraryVersion = '';
  /** Memory that its name and all else take that it has told of itself. */
  labelBytes = 0;
  lastCommand = 'NULL';
  lastActiveMs: number;
  commandCount = 0;
  bytesRead = 0;
  readonlyMode = false;
  /** Whether it has a place within its tenant's connection quota, or needs none. */
  hasPlace = true;
  /** Whether its namespace has let it in, where that has a rule about new connections. */
  hasArrived = false;
  /** Whether it has sent more requests at once than it may: then all that came with them are too many. */
  isOverPipeline = false;
  /** At a proxy: the key space whose requests of this batch are to be answered by nodes. */
  askedSpace = 0;
  /** Of a proxy's: shards of which it is to send again what was refused, before anything else. */
  sentBack: Set<number> | undefined;
  /** How far behind a replica may be that answers its reads. */
  lagMsMax = Infinity;
  noEvict = false;
  noTouch = false;
  replyMode: ReplyMode = 'on';
  /** Whether reads are to be remembered for invalidation; kept by `Tracking`. */
  isTracking = false;
  /** Whether it is told of changes, in whatever mode; kept by `Tracking`. */
  isToldOfChanges = false;
  /** Closes once the replies so far are sent. */
  closeAfterReply = false;
  /**
   * At a proxy, set while a node holds a blocking command of this client: called when the client has
   * closed its side of the connection.
   */
  whenEnded: (() => void) | undefined;
  /** The transaction between `MULTI` and its end. */
  transaction: Transaction | undefined;
  /** The keys that it watches; undefined: none. */
  watched: Watched | undefined;
  /** Undefined: it hears no channel. To be changed by `PubSub` alone. */
  subscriptions: Subscriptions<Session> | undefined;
  /** Why it may do nothing, where no secret would help. */
  whyKeptOut: string | undefined;
  /** Why it may do nothing yet but say who it is and how it wants its replies. */
  whyNotYet: string | undefined;
  /** Whom it has logged in as; undefined: as the tenant itself, which may do everything. */
  user: KnownUser | undefined;
  /** Whether it may send any command: see `standingChanged`. */
  isFree = true;
  /** Why it waits; undefined: it does not. Changed by `block`, `resume` and `answer` only. */
  blocked: Blocked | undefined;
  /** Set while a request that was blocked is executed again. */
  retry: Retry | undefined;
  /** Set for the rest of a batch whose first request has waited as long as it may, for this reason. */
  overdue: BlockReason | undefined;
  /** Its next requests are carried out in another turn of the event loop. */
  #hasGivenWay = false;
  /** Its client has sent all that it will. */
  hasEnded = false;
  /** Unlike `commandCount`, each request once, also those that are too large. */
  requestsRead = 0;
  /** Whether it is a proxy's, and its further requests are dropped: see `detach`. */
  isDetached = false;
  /** Bytes of an unfinished command. */
  inputBytesHeld = 0;
  /** Input that its tenant's bandwidth has not been charged for. */
  #bytesUncharged = 0;
  readonly stuckOutput = new StuckOutput();
  /** Whether what it has sent waits for the end of the event loop's turn; see `Turn`. */
  #isGathered = false;
  /** Requests before this batch. */
  #countBefore = 0;
  /** Requests before those that have come together, in however many batches they are carried out. */
  #countBeforeAll = 0;

  constructor(node: SessionHost, id: number, connection: Connection, isToReplica: boolean) {
    super(node, connection);
    this.#node = node;
    this.id = id;
    this.isToReplica = isToReplica;
    this.isSecure = connection.secured !== undefined;
    this.domain = node.defaultDomain;
    this.reader = new RequestReader(node.requestLimits, INPUT_BYTES_KEPT);
    this.connectedAtMs = node.nowMs;
    this.lastActiveMs = node.nowMs;
    this.authenticated = true;
    this.setAuthenticated(!node.needsSecret());
  }

  /** Forgets what was put together, and what is watched. */
  endTransaction(): void {
    this.transaction = undefined;
    if (this.watched !== undefined) this.#node.watches.end(this);
  }

  setAuthenticated(authenticated: boolean): void {
    if (this.authenticated !== authenticated) this.reader.request.setAuthenticated(authenticated);
    this.authenticated = authenticated;
    this.standingChanged();
  }

  setUser(user: KnownUser | undefined): void {
    this.user = user;
    this.standingChanged();
  }

  /** Whether it can send little else than subscriptions. */
  get isBoundToSubscribe(): boolean {
    return this.version === 2 && this.subscriptions !== undefined;
  }

  /** To be called after a change to what follows. */
  standingChanged(): void {
    const { authenticated, user, whyNotYet } = this;
    const isLetIn = authenticated && whyNotYet === undefined && this.hasPlace;
    this.isFree = isLetIn && !this.isBoundToSubscribe && user?.access === undefined;
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    if (this.isDetached) return;
    this.bytesRead += end - start;
    this.#node.stats.inputBytes += end - start;
    this.#bytesUncharged += end - start;
    const { turn } = this.#node;
    if (this.#isGathered) turn.carryOut();
    const isWaiting = this.#isWaiting();
    if (!isWaiting) this.timed = this.#node.requestTimes.read(this.timed);
    if (!isWaiting && turn.gather(this, bytes, start, end)) this.#isGathered = true;
    else this.#take(bytes, start, end);
  }

  /** Carries out what was gathered of it. */
  takeGathered(bytes: Uint8Array, start: number, end: number): void {
    this.#isGathered = false;
    if (!this.closed) this.#take(bytes, start, end);
  }

  #take(bytes: Uint8Array, start: number, end: number): void {
    if (!this.reader.hasUnfinished) this.isOverPipeline = false;
    // While requests wait, or were too many, what comes now belongs to them.
    if (!this.isOverPipeline && !this.#isWaiting()) this.#countBeforeAll = this.commandCount;
    try {
      this.reader.push(bytes, start, end);
      if (!this.#isWaiting()) this.#run();
      this.#finishInput();
    } catch (error) {
      this.#fail(error);
      return;
    }
    if (this.#isWaiting() && this.reader.bytesCarried > CARRIED_BYTES_MAX) this.connection.pause();
  }

  onDrain(): void {
    if (this.closed) return;
    this.countUnread();
    if (this.blocked !== undefined) this.#node.longCommands.drained(this);
    else if (!this.#isWaiting()) this.#goOn();
  }

  onEnd(): void {
    if (this.#isGathered) this.#node.turn.carryOut();
    // A client that has left must not take the element that it was waiting for.
    if (this.blocked?.reason === 'key') this.leave();
    else this.whenEnded?.();
    if (this.closed) return;
    this.hasEnded = this.#hasGivenWay || this.hasKept();
    if (this.hasEnded) return;
    // Replies under way are still sent; a half-closed client gets no more of the node than that.
    this.sendParked();
    if (this.#isWaiting() || this.connection.bytesQueued > 0) this.closeAfterReply = true;
    else this.#hangUp();
  }

  /** Finishes the request in progress and executes no other. Returns how many were read. */
  detach(): number {
    this.isDetached = true;
    // Reading on shows when the proxy closes it.
    this.connection.resume();
    return this.requestsRead;
  }

  /** Lets a client go at once: nothing that comes from now on is for it. */
  leave(): void {
    this.sendParked();
    this.connection.close();
    this.onClose(undefined);
  }

  onClose(error: SystemError | undefined): void {
    if (this.closed) return;
    if (this.#isGathered) this.#node.turn.carryOut();
    this.closed = true;
    this.#unblock();
    this.sendParked();
    this.releaseInput();
    this.countUnread();
    this.#node.clients.left(this, error);
  }

  /** What this client has sent of an unfinished request counts no more: it is closing. */
  releaseInput(): void {
    this.#node.clientMemory.inputBytes -= this.inputBytesHeld;
    this.inputBytesHeld = 0;
  }

  /** Reads no further requests until the block ends. It replaces the block that there is. */
  block(block: Block): void {
    const retry = this.blocked?.retry ??
      this.retry ?? {
        isAlone: this.isAlone,
        isAdmitted: false,
        commandDeadlineMs: undefined,
        overdue: undefined,
      };
    this.#unblock();
    this.blocked = this.#node.blocked.add(this, block, retry);
    this.isLateReplyMuted = this.replyMode === 'off' || this.replyMode === 'skip-this';
  }

  /** Executes the blocked request again, if one was kept, and continues. Ignored for any other reason. */
  resume(reason: BlockReason): void {
    const { blocked } = this;
    if (blocked?.reason !== reason || this.isDestroyed) return;
    const { request } = blocked.block;
    if (request !== undefined && this.hasKept()) {
      this.block({ reason: 'order', request });
      return;
    }
    this.#unblock();
    if (request !== undefined) {
      this.#goOn(blocked);
      if (!this.isHeldBack) this.#node.longCommands.settled(this);
    } else if (!this.#isWaiting()) {
      this.#goOn();
    }
    this.#endIfDone();
  }

  /** Like `resume`, for a client that has waited as long as it may: see `overdue`. */
  expire(reason: BlockReason): void {
    if (this.blocked?.reason === reason) this.blocked.retry.overdue = reason;
    this.resume(reason);
  }

  /** Replies to the blocked request without executing it, and continues. Ignored for any other reason. */
  answer(reason: BlockReason, write: (out: OutputBuffer) => void): void {
    if (this.blocked?.reason !== reason || this.isDestroyed) return;
    // `CLIENT REPLY SKIP` was about this request, and not about the next.
    if (this.isHeldBack && this.replyMode === 'skip-this') this.replyMode = 'on';
    this.#unblock();
    this.respond(write);
    if (!this.closed && !this.#isWaiting()) this.#goOn();
    this.#endIfDone();
  }

  #unblock(): void {
    const { blocked } = this;
    if (blocked === undefined) return;
    this.blocked = undefined;
    this.#node.blocked.remove(this, blocked);
  }

  /** A connection that is being closed must not be handed an element any more. */
  #stopWaitingForKey(): void {
    if (this.blocked?.reason === 'key') this.#unblock();
  }

  override destroy(): void {
    this.#stopWaitingForKey();
    super.destroy();
  }

  /** Goes on with what it left to another turn. */
  takeTurn(): void {
    this.#hasGivenWay = false;
    if (!this.closed && !this.#isWaiting()) this.#goOn();
    this.#endIfDone();
  }

  /** The client has ended its side: so does the node, once all that had come is answered. */
  #endIfDone(): void {
    if (this.hasEnded && !this.#hasGivenWay && !this.hasKept() && !this.closed) this.onEnd();
  }

  /** A method, since V8 calls its runtime for each use of a private accessor. */
  #isWaiting(): boolean {
    return this.blocked !== undefined || this.#hasGivenWay || this.isDestroyed || this.hasKept();
  }

  protected override repliesSent(): void {
    if (this.blocked !== undefined) this.resume('order');
    else if (this.closeAfterReply) this.#hangUp();
    else this.#goOn();
    this.#endIfDone();
  }

  protected override endSlow(): void {
    this.#node.clients.endSlow(this);
  }

  /** Whether the request under way came by itself: what it is answered concerns no other. */
  get isAlone(): boolean {
    return this.commandCount - this.#countBefore === 1 && !this.reader.hasMore;
  }

  /** How many requests have come at once so far, with the one under way. */
  get batchCount(): number {
    return this.commandCount - this.#countBeforeAll;
  }

  /** Whether it is blocked with a request that is still to be executed. */
  get isHeldBack(): boolean {
    return this.blocked?.block.request !== undefined;
  }

  /** Whether the node has yet to go on with it, whatever it sends. */
  get isWaiting(): boolean {
    return this.#isWaiting();
  }

  /** Closes the connection after what has been written so far. */
  close(): void {
    this.closeAfterReply = true;
    this.#stopWaitingForKey();
    if (this.isWriting()) return;
    this.sendParked();
    this.#hangUp();
  }

  #hangUp(): void {
    this.connection.close();
    if (!this.closed && this.connection.bytesQueued === 0) this.#node.clients.lingers(this);
  }

  /** Ends the use of a piece of input, and accounts for what is kept of it. */
  #finishInput(): void {
    const { reader } = this;
    reader.finish();
    const { transaction, watched, subscriptions } = this;
    const keptBytes =
      (transaction?.bytes ?? 0) + (watched?.bytes ?? 0) + (subscriptions?.bytes ?? 0);
    const heldBytes = reader.bytesAllocated + keptBytes + this.labelBytes;
    if (heldBytes === this.inputBytesHeld) return;
    const { clientMemory } = this.#node;
    clientMemory.inputBytes += heldBytes - this.inputBytesHeld;
    this.inputBytesHeld = heldBytes;
    if (heldBytes > INPUT_BYTES_FREE) clientMemory.checkInput();
  }

  /** An exception ends this connection, and nothing else. */
  #fail(error: unknown): void {
    this.retry = this.overdue = undefined;
    this.dropWriting();
    this.#node.clients.endFailed(this, error);
  }

  /** @param held its request is executed first */
  #goOn(held?: Blocked): void {
    try {
      this.#run(held);
      this.#finishInput();
    } catch (error) {
      this.#fail(error);
      return;
    }
    if (!this.#isWaiting() && !this.closed && !this.isClogged) this.connection.resume();
  }

  /** Whether the client leaves so much unread that nothing more is to be sent to it for now. */
  get isClogged(): boolean {
    return this.connection.bytesQueued > this.#node.settings.outputBytesPaused;
  }

  #run(held?: Blocked): void {
    const node = this.#node;
    node.beginBatch();
    this.beginWriting();
    this.lastActiveMs = node.nowMs;
    this.#countBefore = this.commandCount;
    const keyRequestsBefore = this.keyRequests;
    if (held !== undefined) this.#executeAgain(held);
    // What was held may be for others to answer first.
    if (held === undefined || !this.mustSettle()) this.#carryOut();
    this.overdue = undefined;
    // Only now, so that a request is not refused for the bytes that it consists of.
    const count = this.commandCount - this.#countBefore;
    if (this.namespace !== undefined && count > 0) {
      if (this.keyRequests > keyRequestsBefore + 1) this.sendsPipelines = true;
      this.moved(this.#bytesUncharged);
      this.#bytesUncharged = 0;
    }
    this.endWriting();
    if (!this.closeAfterReply) return;
    this.sendParked();
    if (!this.#isWaiting()) this.#hangUp();
  }

  #executeAgain({ block: { request }, retry }: Blocked): void {
    invariant(request !== undefined, 'only a request that was kept is executed again');
    invariant(this.blocked === undefined, 'a request is executed again after its block has ended');
    // It was counted when it came.
    if (!retry.isAlone) this.#countBefore--;
    this.retry = retry;
    this.overdue = retry.overdue;
    this.#node.execute(this, request);
    this.retry = undefined;
  }

  /** Carries out what has come, until the client has to wait. */
  #carryOut(): void {
    const { reader } = this;
    const node = this.#node;
    while (!this.#isWaiting() && !this.closeAfterReply && !this.isDetached) {
      if (node.turn.isOver && reader.hasMore) {
        this.#hasGivenWay = true;
        node.turn.goOnNext(this, this.commandCount > this.#countBefore);
        return;
      }
      const code = reader.next();
      if (code !== INCOMPLETE) this.requestsRead++;
      if (code === REQUEST) {
        node.turn.requestCame(this);
        node.execute(this, reader.request);
        if (node.out.length >= SEND_BYTES || this.mustSettle()) {
          this.writePushes();
          if (this.keepUnsettled()) return;
          this.flush();
          if (this.isClogged) return;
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
          this.closeAfterReply = true;
        }
      }
    }
  }
}
