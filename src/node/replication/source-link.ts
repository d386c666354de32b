/**
 * The primary's end of a connection from a node that follows some of its shards.
 *
 * It sends the stream as fast as the connection accepts it, and keeps only a cursor for each shard,
 * so a slow or silent follower costs no memory. If a cursor falls off the backlog, the shard gets a
 * full sync while writes continue.
 *
 * A full sync is a walk over the records, sent on the same connection as the stream. Each record is
 * sent in its current state, after all earlier effects. The sync is complete when the follower has
 * applied the stream up to its offset at the end of the walk.
 */
import { asNodeId, type NodeId, type ShardId } from '../../model/index.ts';
import type { Domain } from '../../engine/index.ts';
import {
  invariant,
  type Connection,
  type OutputBuffer,
  type SystemError,
  type Timer,
} from '../../base/runtime/index.ts';
import type { Backlog } from './backlog.ts';
import { CopyItems } from './copy-items.ts';
import {
  FrameReader,
  KNOWS_COLLECTIONS,
  KNOWS_ONE_SHARD,
  REPLICATION_VERSION,
  writeFrame,
  type Frame,
  type FrameArgument,
} from './frames.ts';
import { CopyCredit } from './copy-credit.ts';
import type { Following } from './following.ts';
import { DataFrames } from './data-frames.ts';
import { answerCall, isCall, refusalOf } from './greeting.ts';
import type { LinkFacts } from './link-facts.ts';
import { LoadBackoff, Pacer, REST_US_OVERLOADED, StepSize } from './pacing.ts';
import { RowReader } from './rows.ts';
import { SourceOutput, TURN_BYTES } from './source-output.ts';
import type { SourceHost } from './source-rules.ts';
import { ELEMENTS_PRICE, RESTS_A_STEP, shardsBySlot, ShardWalk } from './shard-records.ts';

const ITEMS_BYTES = 48 * 1024;
/** How long a step of a full sync waits for the previous one to be applied. */
const STEP_US_MAX = 4000;
/** The same for the pieces of a large collection, which are numerous. */
const PIECE_US_MAX = 1000;
const TICK_MS = 50;
/** Counted in ticks: a follower only answers, so it is silent while this node is stalled. */
const SILENT_TICKS_MAX = 5000 / TICK_MS;
/** The limit on a frame from the follower. */
const FOLLOWER_FRAME_BYTES_MAX = 4 * 1024 * 1024;

const HAS_HOME = 'it holds a one-shard namespace, which the follower does not support';

export class SourceLink {
  /** The follower's id, known after its `HELLO`. */
  node: NodeId | undefined;
  readonly #host: SourceHost;
  readonly #connection: Connection;
  readonly #reader: FrameReader;
  readonly #output: SourceOutput;
  readonly #out: OutputBuffer;
  readonly #following = new Map<ShardId, Following>();
  /** Shards for which the follower has reported `LACKS`. */
  readonly #lacking = new Set<ShardId>();
  readonly #items: CopyItems;
  readonly #data: DataFrames;
  readonly #rows = new RowReader();
  /** Whether to send `ASK` after the pending effects. */
  #isAsking = false;
  #walk: ShardWalk | undefined;
  readonly #pacer = new Pacer();
  /** The earliest time for the next step of the walk. */
  #restUntilUs = 0;
  #restTimer: Timer | undefined;
  #stepsSent = 0;
  #stepSentAtUs = 0;
  readonly #backoff = new LoadBackoff();
  readonly #stepSize = new StepSize();
  #nextCopy = 1;
  #willPump = false;
  #isClosed = false;
  #silentTicks = 0;
  /** The follower's clock, as last received while `leadsAlone` was true. */
  #followerUs = 0;
  #hasGreeted = false;
  #knowsCollections = false;
  #knowsOneShard = false;
  readonly #sinceMs: number;

  constructor(host: SourceHost, connection: Connection) {
    this.#host = host;
    this.#items = new CopyItems(host.spaces, host.pieceBytes);
    this.#connection = connection;
    this.#output = new SourceOutput(connection, () => this.pump());
    this.#out = this.#output.out;
    this.#data = new DataFrames(this.#output);
    this.#sinceMs = Math.floor(host.runtime.clock.wallUs() / 1000);
    this.#reader = new FrameReader(FOLLOWER_FRAME_BYTES_MAX, (frame) => this.#take(frame));
    connection.start({
      onData: (bytes, start, end) => {
        this.#silentTicks = 0;
        const message = this.#reader.push(bytes, start, end);
        if (message !== undefined) this.close(message, true);
        else this.pump();
      },
      onInputError: ({ message, stack = message }) => {
        const event = `replication link closed after an internal error: ${stack}`;
        host.runtime.log.write('error', event, { from: this.node ?? this.remote });
        this.close(message);
      },
      onDrain: () => this.pumpNow(),
      onEnd: () => this.close('the follower closed the connection'),
      onClose: (error: SystemError | undefined) => this.close(error?.code ?? 'closed'),
    });
    this.#scheduleTick();
  }

  get remote(): string {
    const { host, port } = this.#connection.remote;
    return `${host}:${port}`;
  }

  get facts(): LinkFacts {
    const { bytesQueued } = this.#connection;
    return { sinceMs: this.#sinceMs, bytesAllocated: this.#out.bytes.length, bytesQueued };
  }

  /** Sends pending data at the end of this event loop turn. */
  pump(): void {
    if (this.#willPump || this.#isClosed) return;
    this.#willPump = true;
    this.#host.runtime.timers.defer(() => {
      this.#willPump = false;
      this.pumpNow();
    });
  }

  close(message: string, isProtocolError = false): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const { runtime, onClose } = this.#host;
    const isStranger = isProtocolError && !this.#hasGreeted;
    const event = isStranger
      ? 'this port is only for replication between nodes'
      : 'follower disconnected';
    const from = this.node ?? this.remote;
    runtime.log.write(isStranger ? 'warn' : 'debug', event, { from, reason: message });
    this.#output.close();
    this.#connection.destroy();
    onClose(this);
  }

  /** Stops streaming a shard, usually because its primary or epoch has changed. */
  drop(shard: ShardId, message = 'the shard has another primary'): void {
    const following = this.#following.get(shard);
    if (following === undefined) return;
    this.#following.delete(shard);
    this.#items.drop(shard);
    writeFrame(this.#out, ['REFUSED', shard, following.epoch, message]);
    this.#send();
  }

  /** A follower that got the new map first was refused, and writes may be waiting for it. */
  announceSplit(): void {
    if (this.node !== undefined) writeFrame(this.#out, ['SPLIT']);
    this.pump();
  }

  /** Drops shards with a one-shard namespace if the follower would misplace their keys. */
  namespacesChanged(): void {
    if (this.#knowsOneShard) return;
    for (const shard of [...this.#following.keys()]) {
      if (this.#host.isHome(shard)) this.drop(shard, HAS_HOME);
    }
  }

  /**
   * Announces the streams again after another connection from the same node has closed. A late
   * frame on it, from before the node restarted, may have overwritten the follower's state.
   */
  reannounce(): void {
    for (const following of this.#following.values()) {
      if (following.state === 'streaming' && following.walk === 'none')
        this.#writeStream(following);
    }
    this.#send();
  }

  #take(frame: Frame): string | undefined {
    if (this.node === undefined) return this.#takeHello(frame);
    switch (frame.name) {
      case 'FOLLOW':
        return this.#takeFollow(frame);
      case 'LACKS':
        return this.#takeLacks(frame);
      case 'READY':
        return this.#takeReady(frame);
      case 'ACK':
        return this.#takeAcks(frame);
      case 'STEPPED':
        return this.#takeStepped(frame.number(1), frame.number(2));
      case 'UNFOLLOW': {
        const shard = frame.shard(1);
        if (shard === undefined) return undefined;
        this.#following.delete(shard);
        this.#items.drop(shard);
        return undefined;
      }
      default:
        return `unexpected frame '${frame.name.slice(0, 32)}' from the follower`;
    }
  }

  #takeHello(frame: Frame): string | undefined {
    if (!isCall(frame) && frame.name !== 'HELLO') return 'the first frame is not HELLO';
    this.#hasGreeted = true;
    if (isCall(frame)) {
      const message = answerCall(frame, this.#host, this.#out);
      this.#send();
      return message;
    }
    const reason = refusalOf(frame, this.#host);
    if (reason !== undefined) {
      this.#host.runtime.log.write('warn', 'follower rejected', { from: this.remote, reason });
      writeFrame(this.#out, ['REFUSED', 0, 0, reason]);
      this.#send();
      return reason;
    }
    this.node = asNodeId(frame.text(3));
    this.#knowsCollections = frame.text(5) === KNOWS_COLLECTIONS;
    this.#knowsOneShard = frame.text(6) === KNOWS_ONE_SHARD;
    writeFrame(this.#out, ['WELCOME', REPLICATION_VERSION, this.#host.nodeId]);
    return undefined;
  }

  #takeFollow(frame: Frame): string | undefined {
    const shard = frame.shard(1);
    const [epoch, atEpoch, atOffset] = [2, 3, 4].map((index) => frame.number(index));
    if (shard === undefined || Number.isNaN(epoch + atEpoch + atOffset)) {
      return 'malformed FOLLOW frame';
    }
    const held = this.#host.held(shard);
    const { node } = this;
    const isPrimary = held?.role === 'primary' && held.epoch === epoch && held.mayBeFollowed;
    if (!isPrimary || node === undefined || !held.watchers.has(node)) {
      return this.#refuse(shard, epoch, "this node's shard map does not allow following it");
    }
    if (!held.mayFollow(node, this.#knowsCollections, this.#host.hasCollections(shard))) {
      return this.#refuse(shard, epoch, 'it has collections, which the follower does not support');
    }
    if (!this.#knowsOneShard && this.#host.isHome(shard)) {
      return this.#refuse(shard, epoch, HAS_HOME);
    }
    const follower = held.follower(node);
    const following: Following = {
      held,
      epoch,
      state: 'streaming',
      cursor: atOffset,
      copy: 0,
      walk: 'none',
      credit: new CopyCredit(this.#host.runtime.clock.monotonicUs()),
      reportedAtUs: -Infinity,
    };
    this.#following.set(held.id, following);
    const mayResume = this.#host.rules.mayResume(held, atEpoch, atOffset);
    follower.isCaughtUp = mayResume && !this.#lacking.has(shard);
    // Both nodes have the stream up to there, so it counts as acknowledged.
    follower.ackedOffset = follower.isCaughtUp ? Math.min(atOffset, held.backlog.end) : 0;
    if (mayResume) this.#writeStream(following);
    else this.#beginCopy(following);
    return undefined;
  }

  #refuse(shard: ShardId, epoch: number, message: string): undefined {
    writeFrame(this.#out, ['REFUSED', shard, epoch, message]);
  }

  /** From now on a write that needs this follower is refused instead of waiting. */
  #takeLacks(frame: Frame): string | undefined {
    const shard = frame.shard(1);
    if (shard === undefined) return 'malformed LACKS frame';
    this.#lacking.add(shard);
    const held = this.#following.get(shard)?.held;
    if (held !== undefined && this.node !== undefined) held.follower(this.node).isCaughtUp = false;
    return undefined;
  }

  #writeStream({ held, epoch, cursor }: Following): void {
    const parts = held.history.parts.flatMap((part) => [part.epoch, part.offset]);
    writeFrame(this.#out, ['STREAM', held.id, epoch, cursor, ...parts]);
  }

  #beginCopy(following: Following): void {
    const { held, epoch } = following;
    if (this.node !== undefined) held.follower(this.node).isCaughtUp = false;
    following.state = 'announced';
    following.walk = 'none';
    following.copy = this.#nextCopy++;
    this.#items.drop(held.id);
    writeFrame(this.#out, ['COPY', held.id, epoch, following.copy]);
  }

  #takeReady(frame: Frame): string | undefined {
    const shard = frame.shard(1);
    const following = shard === undefined ? undefined : this.#following.get(shard);
    if (following?.copy !== frame.number(2) || following.state !== 'announced') return undefined;
    if (this.#host.leadsAlone()) this.#followerUs = frame.number(3);
    this.#lacking.delete(following.held.id);
    following.state = 'streaming';
    following.cursor = following.held.backlog.end;
    following.walk = 'waiting';
    if (this.node !== undefined) following.held.follower(this.node).copiedBytes = 0;
    this.#writeStream(following);
    return undefined;
  }

  #takeAcks(frame: Frame): string | undefined {
    const rows = this.#rows;
    const atUs = frame.number(1);
    if (Number.isNaN(atUs) || !rows.begin(frame.bytes(2))) return 'ACK frame without a table';
    if (this.#host.leadsAlone()) this.#followerUs = atUs;
    while (rows.next()) {
      const { shard, epoch, offset, number } = rows;
      const following = shard === undefined ? undefined : this.#following.get(shard);
      if (following === undefined || this.node === undefined) continue;
      // Ignore acknowledgements from another epoch, or from before the latest full sync.
      if (following.epoch !== epoch) continue;
      if (following.copy !== number || following.walk !== 'none') continue;
      if (following.state !== 'streaming') continue;
      if (!(offset <= following.cursor)) return 'ACK of data that was never sent';
      const { held } = following;
      held.follower(this.node).isCaughtUp = true;
      held.acked(this.node, offset);
      this.#host.onAck(held);
    }
    return undefined;
  }

  /** Sends pending data until the connection's queue is full. */
  pumpNow(): void {
    if (this.#isClosed) return;
    let budget = TURN_BYTES;
    while (this.#output.hasRoom) {
      const before = this.#out.length;
      this.#writeData();
      if (this.#output.isInLongFrame) break;
      this.#stepWalk();
      if (this.#out.length === before && !this.#isWalkRunnable()) {
        this.#writeAsk();
        break;
      }
      budget -= this.#out.length - before;
      if (this.#out.length >= ITEMS_BYTES || budget <= 0) this.#send();
      if (budget <= 0) {
        this.pump();
        return;
      }
      if (this.#isWalkRunnable()) {
        // One step a turn, so that clients are served in between.
        this.#send();
        this.pump();
        return;
      }
    }
    this.#send();
  }

  /** Reports a collection's edits to the shard's full sync, if one is in progress. */
  edited(
    shard: ShardId,
    domain: Domain,
    bytes: Uint8Array,
    start: number,
    end: number,
    edits: OutputBuffer,
  ): void {
    const isCopied = this.#following.get(shard)?.walk === 'walking';
    if (isCopied) this.#items.edited(shard, domain, bytes, start, end, edits);
  }

  /** Sends pending data, then requests an acknowledgement. */
  ask(): void {
    this.#isAsking = true;
    this.pumpNow();
  }

  #writeAsk(): void {
    if (!this.#isAsking) return;
    this.#isAsking = false;
    writeFrame(this.#out, ['ASK']);
  }

  /** Sends the effects below `offset` before the backlog drops them, if the network keeps up. */
  sendAhead(backlog: Backlog, offset: number): void {
    if (this.#isClosed || this.#output.isBehind) return;
    for (const following of this.#following.values()) {
      if (following.held.backlog !== backlog || following.cursor >= offset) continue;
      if (following.state === 'streaming') this.#collect(following);
    }
    this.#data.write();
    if (this.#out.length > 0) this.pump();
  }

  /** Writes the new effects of all streams. */
  #writeData(): void {
    for (const following of this.#following.values()) {
      const { held, state } = following;
      if (state !== 'streaming' || following.cursor === held.backlog.end) continue;
      if (held.backlog.holds(following.cursor)) this.#collect(following);
      else this.#beginCopy(following);
    }
    this.#data.write();
  }

  /** Adds a stream's unsent effects to the next `DATA` frame. */
  #collect(following: Following): void {
    const { held, epoch } = following;
    const { backlog } = held;
    while (!this.#output.isFull && following.cursor < backlog.end) {
      const next = this.#data.add(held.id, epoch, following.cursor, backlog);
      invariant(
        next >= following.cursor && next <= backlog.end,
        'a cursor moved backwards or past its stream',
      );
      if (next === following.cursor) return;
      following.cursor = next;
    }
    if (following.cursor === backlog.end) {
      following.reportedAtUs = this.#host.runtime.clock.monotonicUs();
    }
  }

  #isWalkRunnable(): boolean {
    if (!this.#isCopying() || this.#isResting()) return false;
    const followings = [...this.#following.values()];
    if (this.#walk === undefined) {
      return !this.#isPreparing() && followings.some((of) => this.#mayBegin(of));
    }
    const walking = followings.filter(({ walk }) => walk === 'walking');
    return walking.every((of) => this.#isPaused(of) || this.#mayStep(of));
  }

  #isCopying(): boolean {
    if (this.#walk !== undefined) return true;
    for (const { walk } of this.#following.values()) if (walk !== 'none') return true;
    return false;
  }

  /** A walk waits for all announced syncs to be `READY`, so that it serves them together. */
  #isPreparing(): boolean {
    for (const { state } of this.#following.values()) if (state === 'announced') return true;
    return false;
  }

  #mayBegin(following: Following): boolean {
    return following.walk === 'waiting' && this.#mayStep(following);
  }

  readonly #isPaused = ({ held }: Following): boolean => this.#host.throttleOf(held.id) === 0;

  #mayStep({ held, credit }: Following): boolean {
    const { throttleOf, isHalfWritten, runtime } = this.#host;
    const next = this.#items.hasPieces ? this.#items.domains : (this.#walk?.nextDomains ?? []);
    if (next.some((domain) => isHalfWritten(held.id, domain))) return false;
    return credit.left(throttleOf(held.id), runtime.clock.monotonicUs()) > 0;
  }

  /**
   * A walk serves all syncs that were waiting when it began, at the pace of the slowest. A paused
   * sync leaves the walk, and restarts in a later one.
   */
  #stepWalk(): void {
    if (!this.#isCopying() || this.#isResting()) return;
    const followings = [...this.#following.values()];
    if (this.#walk === undefined) {
      const waiting = followings.filter((of) => this.#mayBegin(of));
      if (waiting.length === 0 || this.#isPreparing()) return;
      for (const following of waiting) following.walk = 'walking';
      const shardBySlot = shardsBySlot(waiting.map(({ held }) => held));
      this.#walk = new ShardWalk(this.#host.spaces, shardBySlot, (domain, ref, shard) => {
        // The shard may have left the walk, or be no longer followed.
        if (this.#following.get(shard)?.walk !== 'walking') return;
        this.#items.add(domain, ref, shard);
      });
    }
    for (const following of followings) {
      if (following.walk !== 'walking' || !this.#isPaused(following)) continue;
      following.walk = 'waiting';
      this.#items.drop(following.held.id);
    }
    const walking = followings.filter(({ walk }) => walk === 'walking');
    if (!walking.every((following) => this.#mayStep(following))) return;
    // An edit must not arrive after a collection's state that already includes it.
    if (!walking.every(({ cursor, held }) => cursor === held.backlog.end)) return;
    const { clock } = this.#host.runtime;
    const beganAtUs = clock.monotonicUs();
    const isPiece = this.#items.hasPieces;
    const isDone = walking.length === 0 || this.#walkOn(this.#walk);
    const tookUs = clock.monotonicUs() - beganAtUs;
    if (this.#writeItems(walking)) this.#rest(isPiece ? PIECE_US_MAX : STEP_US_MAX);
    else this.#rest(this.#pacer.after(tookUs, RESTS_A_STEP));
    if (!isDone) return;
    this.#walk = undefined;
    for (const following of walking) {
      following.walk = 'none';
      const { held, copy } = following;
      writeFrame(this.#out, ['COPIED', held.id, copy, held.backlog.end, this.#followerUs]);
    }
  }

  /** Returns whether the walk is complete and all pieces have been added. */
  #walkOn(walk: ShardWalk): boolean {
    const { bytes } = this.#stepSize;
    if (this.#items.addPiece(bytes / ELEMENTS_PRICE)) return walk.isDone && !this.#items.hasPieces;
    return walk.step(this.#host.walkBuckets, bytes, true) && !this.#items.hasPieces;
  }

  #takeStepped(step: number, workedUs: number): string | undefined {
    if (Number.isNaN(step + workedUs)) return 'malformed STEPPED frame';
    if (step !== this.#stepsSent) return undefined;
    this.#restUntilUs = 0;
    this.#restTimer?.cancel();
    this.#stepSize.applied(workedUs);
    const tookUs = this.#host.runtime.clock.monotonicUs() - this.#stepSentAtUs;
    this.#rest(this.#backoff.after(tookUs - workedUs));
    return undefined;
  }

  /** Pauses the walk after a step, or after its `STEPPED`. */
  #rest(wantedUs: number): void {
    const restUs = this.#host.isOverloaded() ? Math.max(wantedUs, REST_US_OVERLOADED) : wantedUs;
    if (restUs === 0) return;
    const { clock, timers } = this.#host.runtime;
    this.#restUntilUs = clock.monotonicUs() + restUs;
    this.#restTimer = timers.after(restUs / 1000, () => this.pumpNow());
  }

  #isResting(): boolean {
    return this.#host.runtime.clock.monotonicUs() < this.#restUntilUs;
  }

  /**
   * Sends the records of one step. The next step runs when the follower has applied them, or after
   * a timeout on a slow network. So the two nodes alternate, and together use one core of a shared
   * machine; and new writes queue behind little sync data.
   *
   * @returns whether there were any
   */
  #writeItems(walking: readonly Following[]): boolean {
    const args: [string, ...FrameArgument[]] = ['ITEMS', this.#stepsSent + 1];
    for (const { held, copy, credit } of walking) {
      const items = this.#items.of(held.id);
      if (items === undefined || items.length === 0) continue;
      args.push(held.id, copy, items.view());
      if (this.node !== undefined) held.follower(this.node).copiedBytes += items.length;
      credit.spend(items.length);
    }
    if (args.length === 2) return false;
    this.#stepsSent++;
    this.#stepSentAtUs = this.#host.runtime.clock.monotonicUs();
    writeFrame(this.#out, args);
    for (const { held } of walking) this.#items.of(held.id)?.clear();
    return true;
  }

  /** Periodically reports the end of each stream, and times out a silent follower. */
  #scheduleTick(): void {
    const { runtime } = this.#host;
    runtime.timers.after(TICK_MS, () => {
      if (this.#isClosed) return;
      if (++this.#silentTicks > SILENT_TICKS_MAX) {
        this.close('the follower timed out');
        return;
      }
      // `WELCOME` must be the first frame that a follower receives.
      if (this.node !== undefined) this.#writeTick();
      this.pumpNow();
      this.#scheduleTick();
    });
  }

  #writeTick(): void {
    const args: [string, ...number[]] = ['TICK', this.#followerUs];
    const reportedBeforeUs = this.#host.runtime.clock.monotonicUs() - TICK_MS * 1000;
    for (const { held, epoch, state, copy, walk, reportedAtUs } of this.#following.values()) {
      if (state !== 'streaming' || this.node === undefined) continue;
      if (walk === 'none' && reportedAtUs > reportedBeforeUs) continue;
      const total = walk === 'none' || copy === 0 ? 0 : this.#host.bytesOf(held.id);
      args.push(held.id, epoch, held.backlog.end, held.follower(this.node).copiedBytes, total);
    }
    writeFrame(this.#out, args);
  }

  #send(): void {
    if (!this.#isClosed) this.#output.send();
  }
}
