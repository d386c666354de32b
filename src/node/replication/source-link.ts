/**
 * The primary's end of a connection from a node that follows some of its shards.
 *
 * It sends the stream as fast as the connection accepts it, and keeps only a cursor for each shard,
 * so a slow or silent follower costs no memory. If a cursor falls off the backlog, the shard gets a
 * full sync while writes continue: see `full-syncs.ts`. Ticks and the follower's timeout are in
 * `source-heartbeat.ts`.
 */
import { asNodeId, type NodeId, type ShardId } from '../../model/index.ts';
import type { Domain } from '../../engine/index.ts';
import {
  invariant,
  type Connection,
  type OutputBuffer,
  type SystemError,
} from '../../base/runtime/index.ts';
import type { Backlog } from './backlog.ts';
import {
  FrameReader,
  KNOWS_COLLECTIONS,
  KNOWS_ONE_SHARD,
  KNOWS_POLLS,
  REPLICATION_VERSION,
  writeFrame,
  type Frame,
} from './frames.ts';
import { CopyCredit } from './copy-credit.ts';
import type { Following } from './following.ts';
import { DataFrames } from './data-frames.ts';
import { FullSyncs } from './full-syncs.ts';
import { answerCall, isCall, refusalOf } from './greeting.ts';
import type { HeldShard } from './held-shard.ts';
import type { LinkFacts } from './link-facts.ts';
import { RowReader } from './rows.ts';
import { SourceHeartbeat } from './source-heartbeat.ts';
import { SourceOutput, TURN_BYTES } from './source-output.ts';
import type { SourceHost } from './source-rules.ts';

const ITEMS_BYTES = 48 * 1024;
/** The lag from which a follower is behind. One that is being repaired must get close, to join. */
const LAG_US_MAX = { replica: 500_000, repair: 50_000 } as const;
/** The same in bytes, for one that is being repaired or that a move waits for. */
const JOIN_BYTES_MAX = 128 * 1024;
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
  readonly #syncs: FullSyncs;
  readonly #heartbeat: SourceHeartbeat;
  readonly #data: DataFrames;
  readonly #rows = new RowReader();
  /** Whether to send `ASK` after the pending effects. */
  #isAsking = false;
  #nextCopy = 1;
  #willPump = false;
  #isClosed = false;
  #hasGreeted = false;
  #knowsCollections = false;
  #knowsOneShard = false;
  readonly #sinceMs: number;

  constructor(host: SourceHost, connection: Connection) {
    this.#host = host;
    this.#connection = connection;
    this.#output = new SourceOutput(connection, () => this.pump());
    this.#out = this.#output.out;
    this.#syncs = new FullSyncs(host, this, this.#following, this.#out);
    this.#heartbeat = new SourceHeartbeat(host, this, this.#following, this.#out);
    this.#data = new DataFrames(this.#output);
    this.#sinceMs = Math.floor(host.runtime.clock.wallUs() / 1000);
    this.#reader = new FrameReader(FOLLOWER_FRAME_BYTES_MAX, (frame) => this.#take(frame));
    connection.start({
      onData: (bytes, start, end) => {
        this.#heartbeat.noteInput();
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
    this.#heartbeat.start();
  }

  get remote(): string {
    const { host, port } = this.#connection.remote;
    return `${host}:${port}`;
  }

  get facts(): LinkFacts {
    const { bytesQueued } = this.#connection;
    return { sinceMs: this.#sinceMs, bytesAllocated: this.#out.bytes.length, bytesQueued };
  }

  /**
   * Whether the follower answers, but does not keep up with a shard's stream.
   *
   * @param only undefined: any shard
   * @param lagBytesMax how much a replica may lack before it risks a full sync
   * @param isOfRepair whether only a repair counts, which an overflow of the backlog would undo
   */
  isBehind(only: HeldShard | undefined, lagBytesMax: number, isOfRepair: boolean): boolean {
    const { node } = this;
    const nowUs = this.#host.runtime.clock.monotonicUs();
    if (node === undefined || !this.#heartbeat.isAnswering(nowUs)) return false;
    return [...this.#following.values()].some(({ held, state, cursor }) => {
      if ((only !== undefined && held !== only) || state !== 'streaming') return false;
      const { isCaughtUp, ackedOffset } = held.follower(node);
      // It acknowledges nothing during a full sync, and the cursor is past a frame that has begun.
      const isSending = this.#output.isInLongFrame || this.#connection.bytesQueued > lagBytesMax;
      if (!isCaughtUp && isSending) return true;
      const offset = isCaughtUp ? ackedOffset : cursor;
      const { end } = held.backlog;
      const mustJoin = !isCaughtUp || !held.replicas.includes(node) || nowUs < held.movesUntilUs;
      if (isOfRepair) return mustJoin && end - offset > lagBytesMax / 8;
      if (end - offset > (mustJoin ? JOIN_BYTES_MAX : lagBytesMax)) return true;
      return held.marks.waitingUs(offset, end, nowUs) > LAG_US_MAX[mustJoin ? 'repair' : 'replica'];
    });
  }

  /** Whether a full sync has records left to send, and is not paused. */
  get isWalking(): boolean {
    return [...this.#following.values()].some(
      ({ held, walk }) => walk !== 'none' && this.#host.throttleOf(held.id) !== 0,
    );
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
    this.#heartbeat.stop();
    this.#output.close();
    this.#connection.destroy();
    onClose(this);
  }

  /** Stops streaming a shard, usually because its primary or epoch has changed. */
  drop(shard: ShardId, message = 'the shard has another primary'): void {
    const following = this.#following.get(shard);
    if (following === undefined) return;
    this.#following.delete(shard);
    this.#syncs.items.drop(shard);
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
        return this.#syncs.takeStepped(frame.number(1), frame.number(2));
      case 'UNFOLLOW': {
        const shard = frame.shard(1);
        if (shard === undefined) return undefined;
        this.#following.delete(shard);
        this.#syncs.items.drop(shard);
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
    this.#heartbeat.isPolled = frame.text(7) === KNOWS_POLLS;
    const knows = this.#heartbeat.isPolled ? [KNOWS_POLLS] : [];
    writeFrame(this.#out, ['WELCOME', REPLICATION_VERSION, this.#host.nodeId, ...knows]);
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
    this.#syncs.items.drop(held.id);
    writeFrame(this.#out, ['COPY', held.id, epoch, following.copy]);
    this.#heartbeat.noteFullSync();
  }

  #takeReady(frame: Frame): string | undefined {
    const shard = frame.shard(1);
    const following = shard === undefined ? undefined : this.#following.get(shard);
    if (following?.copy !== frame.number(2) || following.state !== 'announced') return undefined;
    this.#heartbeat.noteClock(frame.number(3));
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
    this.#heartbeat.noteClock(atUs);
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
    if (frame.number(3) === 1) this.#heartbeat.writeTick();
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
      this.#syncs.step(this.#heartbeat.followerUs);
      if (this.#out.length === before && !this.#syncs.isRunnable()) {
        this.#writeAsk();
        break;
      }
      budget -= this.#out.length - before;
      if (this.#out.length >= ITEMS_BYTES || budget <= 0) this.#send();
      if (budget <= 0) {
        this.pump();
        return;
      }
      if (this.#syncs.isRunnable()) {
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
    if (isCopied) this.#syncs.items.edited(shard, domain, bytes, start, end, edits);
  }

  /** Sends pending data, then requests an acknowledgement. */
  ask(): void {
    // `WELCOME`, or the answer to a call, must be the first frame.
    this.#isAsking = this.node !== undefined;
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

  /**
   * Writes the new effects of all streams. Polls alone would make a replica seem too stale for a lag
   * limit such as 100 ms, and a `TICK` that leaves with effects costs no wake-up.
   */
  #writeData(): void {
    const before = this.#out.length;
    for (const following of this.#following.values()) {
      const { held, state } = following;
      if (state !== 'streaming' || following.cursor === held.backlog.end) continue;
      if (held.backlog.holds(following.cursor)) this.#collect(following);
      else this.#beginCopy(following);
    }
    this.#data.write();
    if (this.#heartbeat.isEchoDue && this.#out.length > before) this.#heartbeat.writeTick();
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
      this.#isAsking ||= this.#heartbeat.isPolled && this.#needsPromptAck(held);
    }
  }

  /** A learner's lag decides when it joins, and a tenant's limit whether writes are refused. */
  #needsPromptAck({ replicas }: HeldShard): boolean {
    return this.#host.limitsLag() || (this.node !== undefined && !replicas.includes(this.node));
  }

  #send(): void {
    if (!this.#isClosed) this.#output.send();
  }
}
