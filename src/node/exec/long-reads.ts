/**
 * Schedules the reads that continue on a snapshot: see `reading.ts`. Only their own client is blocked.
 *
 * Each tenant has one place in the fair queue for all its reads, so their number does not raise its
 * share. A few run round-robin and the rest queue. What they hold counts as unread output. A reply is
 * sent in parts as the client reads it; a read that waits for its client leaves the rotation.
 */
import { writeError } from '../../base/resp/index.ts';
import { invariant, type Connection, type Timer } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import type { TenantState } from '../tenants/tenant-state.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { NO_ROOM_FOR_REPLY } from './errors.ts';
import { failureOf } from './failure.ts';
import type { Reading } from './reading.ts';
import { describeRequest, type SlowRequest } from './slow-request.ts';
import { atOnce, type Work } from './work.ts';
import type { WorkHost } from './work-host.ts';

interface LongRead {
  readonly session: Session;
  readonly reading: Reading;
  readonly lane: Lane;
  /** Yields after each slice but the last. */
  slices?: Work;
  hasBegunReply?: true;
  measuring?: Timer;
}

interface Lane {
  readonly tenant: TenantState | undefined;
  /** In order of arrival. */
  readonly reads: Set<LongRead>;
  isScheduled?: boolean;
  slices: number;
  /** When a part of a reply was last sent, and on which connection. */
  sentAtUs?: number;
  sentOn?: Connection;
}

const SLICE_US = 500;
/** The limit of a slice if the clock stands still, as in the simulator. */
const SLICE_STEPS = 64;
const ROTATION = 4;
const PARTS_A_SLICE = 4;
/** While output memory is short, a reply is not built for this long after another made progress. */
const PROGRESS_US = 250_000;
/** The pause while all reads of a tenant wait for memory. */
const RETRY_MS = 1;
/** How often the snapshot of a read that waits for its client is measured. */
const MEASURE_MS = 50;

export class LongReads {
  readonly #node: WorkHost;
  /** By tenant. */
  readonly #lanes = new WeakMap<object, Lane>();
  readonly #bySession = new Map<Session, LongRead>();

  constructor(node: WorkHost) {
    this.#node = node;
  }

  /** Runs the first slice, and replies if that is enough. */
  start(call: Call, reading: Reading): void {
    const { session, command } = call;
    const { reply, read } = reading;
    const { collections } = call.engine;
    invariant(command !== undefined, 'a long read has no command');
    const tookUs = reading.space.isWaiting ? 0 : this.#build(reading, command);
    if (reply.failure !== undefined) call.fail(reply.failure);
    else if (reading.isDone) atOnce(reply.writeAll(call.out));
    const isMuted = session.replyMode === 'off' || session.replyMode === 'skip-this';
    if (reading.isDone || (isMuted && read.isStreamed === true)) return reading.end(true);
    if (read.collections?.length) {
      const refs = read.collections.map(({ ref }) => ref);
      reading.snapshot = collections.store.snapshots.take(refs, call.domain);
      if (read.isStreamed !== true)
        reading.snapshot.bytesMax = this.#node.clientMemory.replyBytesMax;
      collections.giveAway(read.collections);
    }
    const tenant = session.namespace?.tenant;
    const lane = this.#lanes.get(tenant ?? this) ?? { tenant, reads: new Set(), slices: 0 };
    const longRead: LongRead = { session, reading, lane };
    longRead.slices = this.#run(longRead, command, describeRequest(call), tookUs);
    session.block({ reason: 'steps', bytes: read.keptBytes });
    if (command.isBlocking) session.holdMarker();
    // Pushes about later changes must follow the reply, which has the earlier values.
    if (read.isEffectiveLast !== true) session.beginReply();
    this.#lanes.set(tenant ?? this, lane);
    this.#bySession.set(session, longRead);
    this.#schedule(lane, longRead);
    session.holdsOutput(reply.bytes);
  }

  /** Call when the client's output has drained. */
  drained(session: Session): void {
    const read = this.#bySession.get(session);
    if (read !== undefined && !session.isClogged) this.#schedule(read.lane, read);
  }

  /** Frees a reply that has not begun, and sends an error instead. Returns whether there was one. */
  giveUp(session: Session): boolean {
    const { reading, hasBegunReply } = this.#bySession.get(session) ?? {};
    if (reading === undefined || hasBegunReply || reading.read.isEffectiveLast) return false;
    if (reading.bytes <= session.unreadBytes / 2) return false;
    reading.reply.failure ??= NO_ROOM_FOR_REPLY;
    reading.stop();
    reading.reply.clear();
    session.holdsOutput(0, false);
    return true;
  }

  /** Call when the client has disconnected. */
  forget(session: Session): void {
    const read = this.#bySession.get(session);
    if (read === undefined) return;
    this.#bySession.delete(session);
    read.lane.reads.delete(read);
    read.measuring?.cancel();
    read.reading.end();
    session.holdsOutput(0);
  }

  #schedule(lane: Lane, added?: LongRead): void {
    const { turn, runtime, workingMemory } = this.#node;
    if (added !== undefined) lane.reads.add(added);
    if (lane.isScheduled === true || lane.reads.size === 0) return;
    lane.isScheduled = true;
    const runSlice = (): void => {
      lane.isScheduled = false;
      const read = this.#nextOf(lane);
      if (read === undefined)
        return void runtime.timers.after(RETRY_MS, () => this.#schedule(lane));
      if (read.session.labels.isBackground) turn.cpu.inBackground();
      read.slices?.next();
      this.#schedule(lane);
    };
    turn.schedule(lane.tenant, runSlice, workingMemory.weightFor(lane.tenant));
  }

  /**
   * Short of output memory, one reply is built at a time, and only once the tenant's others are
   * read or stuck. The oldest read that has claimed working memory does not queue, since other tenants
   * may wait for it.
   */
  #nextOf(lane: Lane): LongRead | undefined {
    const { clientMemory, runtime } = this.#node;
    const due = [...lane.reads].filter(({ hasBegunReply }) => hasBegunReply);
    const ready = [...lane.reads].filter((it) => !it.hasBegunReply && !it.reading.isWaiting);
    const holder = ready.find(({ reading }) => reading.space.claimBytes > 0);
    const building = holder === undefined ? ready : [...new Set([holder, ...ready])];
    const isBeingRead =
      (lane.sentOn?.bytesQueued ?? 0) > 0 &&
      runtime.clock.monotonicUs() - (lane.sentAtUs ?? 0) < PROGRESS_US;
    const isAwaited = holder?.reading.space.memory.isAwaitedBeside(lane.tenant) === true;
    const mayBuild = isAwaited || (due.length === 0 && !isBeingRead);
    due.push(...building.slice(0, clientMemory.isShortOfOutput ? Number(mayBuild) : ROTATION));
    return due.at(lane.slices++ % due.length);
  }

  /** Builds the reply for one slice, and returns how long that took. */
  #build(reading: Reading, command: Command): number {
    const { engine, runtime } = this.#node;
    const { snapshots } = engine.collections.store;
    const startUs = runtime.clock.monotonicUs();
    if (reading.snapshot !== undefined) snapshots.enter(reading.snapshot);
    try {
      for (let steps = 1; !reading.step(reading.read.isStreamed) && steps < SLICE_STEPS; steps++) {
        if (runtime.clock.monotonicUs() - startUs >= SLICE_US) break;
      }
    } catch (error) {
      reading.reply.failure = failureOf(error, command, runtime.log);
      reading.stop();
    }
    snapshots.leave();
    return runtime.clock.monotonicUs() - startUs;
  }

  *#run(read: LongRead, command: Command, request: SlowRequest, firstUs: number): Work {
    const { session, reading } = read;
    const { reply } = reading;
    let tookUs = firstUs;
    for (; ; yield) {
      this.#node.beginBatch();
      if (!reading.isDone) tookUs += this.#build(reading, command);
      const isReplying = reading.isDone || reading.read.isStreamed === true;
      const isOver = reply.failure !== undefined || (isReplying && this.#sendSome(read));
      if (session.closed) return;
      if (isOver) break;
      if (read.hasBegunReply && session.isClogged) this.#park(read);
      session.holdsOutput(reading.bytes);
    }
    const { failure } = reply;
    this.forget(session);
    this.#node.executor.took(command, tookUs, request);
    if (failure !== undefined) {
      this.#node.countError(failure);
      if (read.hasBegunReply) session.destroy();
      else session.respond((out) => writeError(out, failure));
    }
    session.endReply();
    session.resume('steps');
  }

  /** Takes a read out of the rotation until its client has caught up. Its snapshot can still grow. */
  #park(read: LongRead): void {
    const { session, reading, lane } = read;
    const measureLater = (): void => {
      if (reading.snapshot === undefined || lane.reads.has(read)) return;
      read.measuring = this.#node.runtime.timers.after(MEASURE_MS, () => {
        measureLater();
        session.holdsOutput(reading.bytes);
      });
    };
    lane.reads.delete(read);
    read.measuring?.cancel();
    measureLater();
  }

  /** Returns whether the whole reply is sent. */
  #sendSome(read: LongRead): boolean {
    const { session, reading, lane } = read;
    let isEmpty = false;
    if (!read.hasBegunReply && reading.read.isEffectiveLast === true) session.beginReply();
    read.hasBegunReply = true;
    lane.sentAtUs = this.#node.runtime.clock.monotonicUs();
    lane.sentOn = session.connection;
    session.respond((out) => {
      const partsMax = reading.isDone ? PARTS_A_SLICE : Infinity;
      for (let parts = 0; parts < partsMax && !isEmpty; parts++) isEmpty = reading.reply.more(out);
      session.holdsOutput(reading.bytes, false);
    });
    return isEmpty && reading.isDone;
  }
}
