/**
 * The follower's end of a connection to a node, for all shards that it follows from that node.
 *
 * Frames of another epoch than the followed one, or below the fence, are ignored. Effects are only
 * applied if they continue at exactly this node's offset. Anything else means that bytes were lost,
 * and closes the connection: the next one presents this node's position again.
 */
import type { NodeId, ShardId } from '../../model/index.ts';
import {
  OutputBuffer,
  periodically,
  type Address,
  type ConnectAttempt,
  type ConnectHandler,
  type Connection,
  type SystemError,
  type Timer,
} from '../../base/runtime/index.ts';
import {
  KNOWS_COLLECTIONS,
  KNOWS_ONE_SHARD,
  KNOWS_POLLS,
  partsOf,
  REPLICATION_VERSION,
  writeFrame,
  type Frame,
} from './frames.ts';
import { Acks } from './acks.ts';
import { CopyRetries } from './copy-retries.ts';
import type { FollowerHost } from './follower-host.ts';
import type { HeldShard } from './held-shard.ts';
import type { LinkFacts } from './link-facts.ts';
import { isLongRun } from './effects.ts';
import { applyInSteps } from './long-frame.ts';
import { PacedFrames, type FrameWork } from './paced-frames.ts';
import { RowReader } from './rows.ts';
import { NOTHING as NOWHERE } from './stream-history.ts';

interface Copying {
  copy: number;
  state: 'preparing' | 'copying' | 'finishing' | 'pruning';
  /** The offset at which the sync is complete; `finishing` only. */
  wholeAt: number;
  /** The sync then includes all writes before this time; 0: unknown. */
  coveredUs: number;
}

/** The state of one followed shard on this connection. */
interface Followed {
  readonly held: HeldShard;
  /** Whether `FOLLOW` was sent, and not refused. */
  isAsked: boolean;
  refusedAtUs: number;
  copying: Copying | undefined;
  /** The number of the latest full sync since `FOLLOW`; 0: none. */
  copyTaken: number;
}

const RETRY_MS_MIN = 20;
const RETRY_MS_MAX = 1000;
const CONNECT_MS_MAX = 1000;
const SILENT_US_MAX = 2_000_000;
/** Half a heartbeat interval. Also how stale a replica may seem without writes, beyond the round trip. */
const WATCH_MS = 125;
/** Less than `WATCH_MS` by a round trip, so that a refused request is repeated with the next poll. */
const REFUSED_US = 100_000;

export class FollowerLink {
  readonly node: NodeId;
  readonly #host: FollowerHost;
  readonly #address: Address;
  readonly #shards = new Map<ShardId, Followed>();
  readonly #acks: Acks;
  /** Shards whose full sync is complete, but whose freshness is not known yet. */
  readonly #newlyWhole = new Set<HeldShard>();
  readonly #retries = new CopyRetries();
  readonly #rows = new RowReader();
  readonly #out = new OutputBuffer(4096);
  #attempt: ConnectAttempt | undefined;
  #connection: Connection | undefined;
  #frames: PacedFrames | undefined;
  /** The shard whose effects are being applied, or wait for that, over several turns. */
  #applying: ShardId | undefined;
  #isWelcome = false;
  #failures = 0;
  #receivedAtUs = 0;
  /** The source's reports cover all writes before this time; 0: unknown. */
  #coveredUs = 0;
  #sinceMs = 0;
  #watch: Timer | undefined;
  #isClosed = false;

  constructor(host: FollowerHost, node: NodeId, address: Address) {
    this.#host = host;
    this.node = node;
    this.#address = address;
    this.#acks = new Acks(host.runtime, (args) => {
      writeFrame(this.#out, args);
      this.#send();
    });
    this.#connect();
    this.#scheduleWatch();
  }

  get address(): Address {
    return this.#address;
  }

  /** Undefined while there is no connection. */
  get facts(): LinkFacts | undefined {
    if (!this.#isWelcome || this.#connection === undefined) return undefined;
    const { bytesQueued } = this.#connection;
    return { sinceMs: this.#sinceMs, bytesAllocated: this.#out.bytes.length, bytesQueued };
  }

  /** Follows a shard from this node's position. Call it again when the epoch changes. */
  follow(held: HeldShard): void {
    let followed = this.#shards.get(held.id);
    if (followed?.held !== held) {
      followed = { held, isAsked: false, refusedAtUs: 0, copying: undefined, copyTaken: 0 };
      this.#shards.set(held.id, followed);
    }
    this.#ask(followed);
  }

  unfollow(shard: ShardId): void {
    const followed = this.#shards.get(shard);
    if (followed === undefined) return;
    this.#shards.delete(shard);
    followed.copying = undefined;
    if (followed.isAsked) {
      followed.isAsked = false;
      writeFrame(this.#out, ['UNFOLLOW', shard]);
      this.#send();
    }
  }

  /** Applies the rest of a long frame now, so that positions and data agree. */
  finishFrame(): void {
    this.#frames?.finish();
  }

  /** The same if it may hold effects of one of these shards. */
  finishFrameOf(shards: readonly ShardId[]): void {
    if (shards.some((shard) => this.#shards.has(shard))) this.finishFrame();
  }

  /**
   * The same if it is within the effects of a shard that is about to change. Its later rows need not
   * be applied first: they are checked like frames that have yet to arrive.
   */
  finishFrameIf(changes: (shard: ShardId) => boolean): void {
    if (this.#applying !== undefined && changes(this.#applying)) this.finishFrame();
  }

  /** Continues with the frames that wait for suspended work. */
  wake(): void {
    this.#frames?.wake();
  }

  close(): void {
    this.finishFrame();
    this.#isClosed = true;
    this.#watch?.cancel();
    this.#attempt?.cancel();
    this.#connection?.destroy();
    this.#connection = undefined;
    this.#isWelcome = false;
  }

  #connect(): void {
    const { runtime } = this.#host;
    const timer = runtime.timers.after(CONNECT_MS_MAX, () => {
      this.#attempt?.cancel();
      this.#attempt = undefined;
      this.#retry('the connection attempt timed out');
    });
    const handler: ConnectHandler = {
      onConnect: (connection) => {
        timer.cancel();
        this.#attempt = undefined;
        this.#open(connection);
      },
      onError: (error) => {
        timer.cancel();
        this.#attempt = undefined;
        this.#retry(error.code);
      },
    };
    this.#attempt = runtime.network.connect(this.#address, handler, 'members');
  }

  #open(connection: Connection): void {
    const { runtime, clusterId, nodeId } = this.#host;
    this.#connection = connection;
    this.#receivedAtUs = runtime.clock.monotonicUs();
    this.#sinceMs = Math.floor(runtime.clock.wallUs() / 1000);
    const lose = (reason: string): void => {
      if (this.#connection === connection) this.#retry(reason);
    };
    const fail = (error: Error): void => {
      const message = `replication link closed after an internal error: ${error.stack ?? error.message}`;
      runtime.log.write('error', message, { from: this.node });
      lose(error.message);
    };
    const frames = new PacedFrames(runtime, connection, {
      isOpen: () => this.#connection === connection,
      take: (frame) => this.#take(frame),
      takeLong: (frame) => this.#takeLong(frame.bytes(1), frame.bytes(2)),
      endWait: () => this.#host.readers?.finishReads(this.#shards.keys()),
      frameContinues: (bytes, isBlocking) => this.#host.frameContinues?.(bytes, isBlocking),
      lose,
      fail,
    });
    this.#frames = frames;
    connection.start({
      onData: (bytes, start, end) => {
        if (this.#connection !== connection) return;
        this.#receivedAtUs = runtime.clock.monotonicUs();
        frames.push(bytes, start, end);
      },
      onInputError: fail,
      onDrain: () => {},
      onEnd: () => {
        frames.end();
        lose('the source closed the connection');
      },
      onClose: (error: SystemError | undefined) => {
        frames.end();
        lose(error?.code ?? 'closed');
      },
    });
    const who = [clusterId() ?? '', nodeId, this.#host.credentialFor(this.node)] as const;
    const knows = [KNOWS_COLLECTIONS, KNOWS_ONE_SHARD, KNOWS_POLLS];
    writeFrame(this.#out, ['HELLO', REPLICATION_VERSION, ...who, ...knows]);
    this.#send();
  }

  #retry(reason: string): void {
    this.finishFrame();
    const { runtime } = this.#host;
    this.#connection?.destroy();
    this.#connection = undefined;
    this.#isWelcome = false;
    for (const followed of this.#shards.values()) {
      followed.isAsked = false;
      followed.copying = undefined;
      followed.copyTaken = 0;
    }
    this.#acks.clear();
    this.#newlyWhole.clear();
    this.#coveredUs = 0;
    this.#out.clear();
    if (this.#isClosed) return;
    runtime.log.write('debug', 'replication source lost', { node: this.node, reason });
    const delayMs = Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** Math.min(this.#failures, 10));
    this.#failures++;
    runtime.timers.after(delayMs, () => {
      const isBusy = this.#connection !== undefined || this.#attempt !== undefined;
      if (!this.#isClosed && !isBusy) this.#connect();
    });
  }

  /** @param isFullSync requests a full sync, whatever data this node has */
  #ask(followed: Followed, isFullSync = false): void {
    const { held } = followed;
    this.finishFrameIf((shard) => shard === held.id);
    if (!this.#isWelcome) return;
    const { epoch, offset } = isFullSync ? NOWHERE : held.position;
    // The source resets its sync number too, and ignores acknowledgements with another.
    followed.copying = undefined;
    followed.copyTaken = 0;
    followed.isAsked = true;
    if (held.isLacking) writeFrame(this.#out, ['LACKS', held.id]);
    writeFrame(this.#out, ['FOLLOW', held.id, held.epoch, epoch, offset]);
    this.#send();
  }

  #take(frame: Frame): string | undefined {
    if (!this.#isWelcome) return this.#takeWelcome(frame);
    if (frame.name === 'DATA') return this.#takeData(frame.bytes(1), frame.bytes(2));
    if (frame.name === 'TICK') return this.#takeTick(frame);
    if (frame.name === 'ASK') {
      this.#acks.sendWithTurn();
      return undefined;
    }
    if (frame.name === 'SPLIT') {
      for (const each of this.#shards.values()) if (!each.isAsked) this.#ask(each);
      return undefined;
    }
    if (frame.name === 'ITEMS') return this.#takeItems(frame);
    const followed = this.#find(frame, 1);
    if (followed?.isAsked !== true) return undefined;
    switch (frame.name) {
      case 'STREAM':
        return this.#takeStream(followed, frame);
      case 'COPY':
        return this.#takeCopy(followed, frame);
      case 'COPIED':
        return this.#takeCopied(followed, frame);
      case 'REFUSED':
        // It may refuse a request from before the epoch changed.
        if (frame.number(2) !== followed.held.epoch) return undefined;
        followed.isAsked = false;
        followed.refusedAtUs = this.#host.runtime.clock.monotonicUs();
        return undefined;
      default:
        return `unexpected frame '${frame.name.slice(0, 32)}' from the source`;
    }
  }

  #find(frame: Frame, index: number): Followed | undefined {
    const shard = frame.shard(index);
    return shard === undefined ? undefined : this.#shards.get(shard);
  }

  #takeWelcome(frame: Frame): string | undefined {
    // A primary of 0.2.0 may send it before it has read `HELLO`.
    if (frame.name === 'ASK') return undefined;
    if (frame.name !== 'WELCOME') return frame.name === 'REFUSED' ? frame.text(3) : 'no WELCOME';
    if (frame.text(2) !== this.node) return 'another node answers at that address';
    this.#isWelcome = true;
    this.#acks.isPolling = frame.text(3) === KNOWS_POLLS;
    this.#failures = 0;
    for (const followed of this.#shards.values()) this.#ask(followed);
    this.#host.onReached();
    return undefined;
  }

  #takes(held: HeldShard, epoch: number): boolean {
    return held.role !== 'primary' && this.#host.rules.takesEpoch(held, epoch);
  }

  #takeStream(followed: Followed, frame: Frame): string | undefined {
    const { held } = followed;
    const offset = frame.number(3);
    if (!this.#takes(held, frame.number(2))) return undefined;
    const { copying } = followed;
    if (copying === undefined && (!held.isWhole || offset !== held.backlog.end)) {
      return "the stream does not continue from this node's offset";
    }
    if (copying?.state === 'preparing') return 'a stream started before the full sync was possible';
    const parts = partsOf(frame);
    if (Number.isNaN(offset) || parts === undefined) return 'malformed STREAM frame';
    held.beginStream(parts, offset);
    this.#acks.caughtUp(followed);
    return undefined;
  }

  #takeCopy(followed: Followed, frame: Frame): string | undefined {
    const { held } = followed;
    if (!this.#takes(held, frame.number(2))) return undefined;
    this.#host.readers?.finishReads([held.id]);
    const copying: Copying = {
      copy: frame.number(3),
      state: 'preparing',
      wholeAt: Infinity,
      coveredUs: 0,
    };
    followed.copying = copying;
    followed.copyTaken = copying.copy;
    this.#host.beginSync(held, () => {
      if (followed.copying !== copying) return;
      copying.state = 'copying';
      const nowUs = this.#host.runtime.clock.monotonicUs();
      writeFrame(this.#out, ['READY', held.id, copying.copy, nowUs]);
      this.#send();
    });
    return undefined;
  }

  #takeItems(frame: Frame): string | undefined {
    const { clock } = this.#host.runtime;
    const beganAtUs = clock.monotonicUs();
    for (let index = 2; index + 2 < frame.count; index += 3) {
      const { held, copying, isAsked } = this.#find(frame, index) ?? {};
      // Records of an abandoned full sync.
      if (held === undefined || copying?.copy !== frame.number(index + 1)) continue;
      if (copying.state !== 'copying' || isAsked !== true) continue;
      if (!this.#takes(held, held.epoch)) continue;
      const items = frame.bytes(index + 2);
      held.copiedBytes += items.length;
      this.#host.begin();
      if (!this.#apply(held, items, 0, items.length)) return 'malformed ITEMS frame';
    }
    writeFrame(this.#out, ['STEPPED', frame.number(1), clock.monotonicUs() - beganAtUs]);
    this.#send();
    return undefined;
  }

  #apply(held: HeldShard, effects: Uint8Array, start: number, end: number): boolean {
    const wasLacking = held.isLacking;
    if (!this.#host.apply(held, effects, start, end)) return false;
    if (held.isLacking && !wasLacking) this.#reportLacking(held);
    return true;
  }

  readonly #reportLacking = ({ id }: HeldShard): void => {
    if (this.#isWelcome) writeFrame(this.#out, ['LACKS', id]);
    const facts = { shard: id, from: this.node };
    this.#host.runtime.log.write('warn', 'replica incomplete: out of memory', facts);
  };

  #takeCopied(followed: Followed, frame: Frame): string | undefined {
    const { held, copying } = followed;
    if (copying?.copy !== frame.number(2) || copying.state !== 'copying') return undefined;
    if (!this.#takes(held, held.epoch)) return undefined;
    copying.state = 'finishing';
    copying.wholeAt = frame.number(3);
    copying.coveredUs = frame.number(4);
    this.#finishCopy(followed);
    return undefined;
  }

  #finishCopy(followed: Followed): void {
    const { held, copying } = followed;
    if (copying?.state !== 'finishing' || held.backlog.end < copying.wholeAt) return;
    copying.state = 'pruning';
    const wasLacking = held.isLacking;
    this.#host.finishSync(held, () => {
      if (followed.copying !== copying || !this.#takes(held, held.epoch)) return;
      if (held.isLacking && !wasLacking) this.#reportLacking(held);
      held.complete();
      followed.copying = undefined;
      this.#acks.caughtUp(followed);
      this.#newlyWhole.add(held);
      this.#freshen(held, copying.coveredUs);
    });
  }

  #takeData(table: Uint8Array, effects: Uint8Array): string | undefined {
    if (this.#host.readers?.isUsed !== true && !isLongRun(effects, 0, effects.length))
      return this.#takeRows(table, effects, false).next().value;
    const [ownTable, ownEffects] = [new Uint8Array(table), new Uint8Array(effects)];
    return this.#frames?.takeInSteps(this.#takeLong(ownTable, ownEffects), true);
  }

  *#takeLong(table: Uint8Array, effects: Uint8Array): FrameWork {
    if (!this.#isWelcome) return 'no WELCOME';
    const work = this.#takeRows(table, effects, true);
    for (let next = work.next(); ; next = work.next()) {
      if (next.done === true) return next.value;
      // Neither end must take the paused connection for a dead one.
      this.#receivedAtUs = this.#host.runtime.clock.monotonicUs();
      this.#acks.showLife(this.#receivedAtUs);
      yield next.value;
    }
  }

  /** It yields only if `mayPause`, for a long run or while some work is suspended. */
  *#takeRows(table: Uint8Array, effects: Uint8Array, mayPause: boolean): FrameWork {
    const rows = this.#rows;
    if (!rows.begin(table)) return 'DATA frame without a table';
    this.#host.begin();
    let end = 0;
    while (rows.next()) {
      const { shard, epoch, offset } = rows;
      const start = end;
      end += rows.number;
      if (end > effects.length) return 'the table does not match its effects';
      const followed = shard === undefined ? undefined : this.#shards.get(shard);
      if (followed?.isAsked !== true) continue;
      const { held } = followed;
      if (!this.#takes(held, epoch)) continue;
      if (offset !== held.backlog.end) return "effects do not continue from this node's offset";
      this.#applying = held.id;
      const isApplied =
        mayPause && (this.#host.readers?.isUsed === true || isLongRun(effects, start, end))
          ? yield* applyInSteps(this.#host, held, effects.subarray(start, end), this.#reportLacking)
          : this.#applyAtOnce(held, effects, start, end);
      this.#applying = undefined;
      if (!isApplied) return 'malformed effects';
      this.#finishCopy(followed);
      if (rows.isLast) this.#hasAll(held);
      this.#acks.applied(followed, end - start, this.#receivedAtUs);
    }
    this.#host.onApplied();
    return undefined;
  }

  #applyAtOnce(held: HeldShard, effects: Uint8Array, start: number, end: number): boolean {
    if (!this.#apply(held, effects, start, end)) return false;
    if (held.isWatched) held.backlog.appendFrom(effects, start, end);
    else held.backlog.skip(end - start);
    return true;
  }

  #takeTick(frame: Frame): string | undefined {
    this.#coveredUs = frame.number(1);
    if (Number.isNaN(this.#coveredUs)) return 'malformed TICK frame';
    for (let index = 2; index + 4 < frame.count; index += 5) {
      const held = this.#find(frame, index)?.held;
      if (held === undefined || !this.#takes(held, frame.number(index + 1))) continue;
      const end = frame.number(index + 2);
      held.copyTotalBytes = frame.number(index + 4);
      if (end <= held.backlog.end) this.#hasAll(held);
      else held.lagBytes = end - held.backlog.end;
    }
    if (!this.#acks.isPolling) this.#acks.showLife(this.#receivedAtUs);
    return undefined;
  }

  /** Records that the replica has reached the end of the stream as last reported. */
  #hasAll(held: HeldShard): void {
    held.lagBytes = 0;
    if (held.isWhole) this.#freshen(held, this.#coveredUs);
  }

  /** Records that a synced replica has all writes before `coveredUs`; 0: unknown. */
  #freshen(held: HeldShard, coveredUs: number): void {
    if (coveredUs === 0 || held.isLacking) return;
    const { rules, runtime } = this.#host;
    const freshAtUs = rules.freshAtUs(coveredUs, runtime.clock.monotonicUs());
    held.freshAtUs = Math.max(held.freshAtUs, freshAtUs);
    if (this.#newlyWhole.delete(held)) this.#host.onWhole(held);
  }

  /**
   * Periodically polls the source, retries refused requests and failed syncs, and times out a silent
   * source.
   */
  #scheduleWatch(): void {
    const { runtime } = this.#host;
    this.#watch = periodically(runtime, WATCH_MS, () => {
      const nowUs = runtime.clock.monotonicUs();
      const sinceBlockedUs = this.#host.sinceBlockedUs?.(this.node) ?? Infinity;
      const silentUs = Math.min(nowUs - this.#receivedAtUs, sinceBlockedUs);
      if (this.#connection !== undefined && silentUs > SILENT_US_MAX) {
        this.#retry('the source timed out');
      }
      this.#acks.poll();
      const freeShare = this.#host.freeShare();
      for (const followed of this.#shards.values()) {
        if (this.#retries.isDue(followed.held, freeShare, nowUs)) this.#ask(followed, true);
        const isDue = nowUs - followed.refusedAtUs > REFUSED_US;
        if (!followed.isAsked && isDue) this.#ask(followed);
      }
      this.#scheduleWatch();
    });
  }

  #send(): void {
    if (this.#out.length === 0 || this.#connection === undefined) return;
    this.#connection.send(this.#out);
  }
}
