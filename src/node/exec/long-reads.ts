/**
 * Schedules the reads that continue on a snapshot: see `reading.ts`. Only their own client is blocked.
 *
 * Each tenant has one place in the fair queue for all its reads, so their number does not raise its
 * share. A few run round-robin and the rest queue. What they hold counts as unread output. A reply is
 * sent in parts as the client reads it; a read that waits for its client leaves the rotation.
 */
import type { Snapshot } from '../../engine/index.ts';
import { writeError } from '../../base/resp/index.ts';
import { invariant } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import type { TenantState } from '../tenants/tenant-state.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { failureOf } from './failure.ts';
import type { Reading } from './reading.ts';
import { describeRequest, type SlowRequest } from './slow-request.ts';
import { atOnce } from './work.ts';
import type { WorkHost } from './work-host.ts';

interface LongRead {
  readonly session: Session;
  readonly command: Command;
  readonly request: SlowRequest;
  readonly reading: Reading;
  readonly lane: Lane;
  /** Until its reply is complete. */
  snapshot?: Snapshot | undefined;
  hasBegunReply?: true;
  tookUs: number;
}

interface Lane {
  readonly tenant: TenantState | undefined;
  /** In order of arrival. */
  readonly reads: Set<LongRead>;
  isScheduled?: boolean;
  slices: number;
  /** When a part of a reply was last sent. */
  sentAtUs: number;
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
const CHANGED =
  'ERR the value changed too much while it was being read: request less data at a time';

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
    const { session, command, engine } = call;
    const { reply, read } = reading;
    const { clock } = this.#node.runtime;
    const startUs = clock.monotonicUs();
    invariant(command !== undefined, 'a long read has no command');
    if (!reading.space.isWaiting) this.#build(reading, command, startUs);
    if (reply.failure !== undefined) call.fail(reply.failure);
    else if (reading.isDone) atOnce(reply.writeAll(call.out));
    const isMuted = session.replyMode === 'off' || session.replyMode === 'skip-this';
    if (reading.isDone || (isMuted && read.isStreamed === true)) return reading.end(true);
    const lane = this.#laneOf(session.namespace?.tenant);
    const [request, tookUs] = [describeRequest(call), clock.monotonicUs() - startUs];
    const longRead: LongRead = { session, command, request, reading, lane, tookUs };
    const refs = read.collections?.map(({ ref }) => ref) ?? [];
    if (refs.length > 0) {
      longRead.snapshot = engine.collections.store.snapshots.take(refs);
      engine.collections.giveAway(read.collections);
    }
    session.block({ reason: 'steps' });
    // Pushes about later changes must follow the reply, which has the earlier values.
    if (read.isEffectiveLast !== true) session.beginReply();
    this.#bySession.set(session, longRead);
    this.#schedule(lane, longRead);
    session.holdsOutput(reply.bytes);
  }

  /** Call when the client's output has drained. */
  drained(session: Session): void {
    const read = this.#bySession.get(session);
    if (read !== undefined && !session.isClogged) this.#schedule(read.lane, read);
  }

  /** Call when the client has disconnected. */
  forget(session: Session): void {
    const read = this.#bySession.get(session);
    if (read === undefined) return;
    this.#bySession.delete(session);
    read.lane.reads.delete(read);
    read.reading.end();
    this.#endSnapshot(read);
    session.holdsOutput(0);
  }

  #laneOf(tenant: TenantState | undefined): Lane {
    const first = { tenant, reads: new Set<LongRead>(), slices: 0, sentAtUs: -Infinity };
    const lane = this.#lanes.get(tenant ?? this) ?? first;
    this.#lanes.set(tenant ?? this, lane);
    return lane;
  }

  #endSnapshot(read: LongRead): void {
    if (read.snapshot !== undefined)
      this.#node.engine.collections.store.snapshots.end(read.snapshot);
    read.snapshot = undefined;
  }

  #schedule(lane: Lane, added?: LongRead): void {
    const { turn, runtime } = this.#node;
    if (added !== undefined) lane.reads.add(added);
    if (lane.isScheduled === true || lane.reads.size === 0) return;
    lane.isScheduled = true;
    turn.schedule(lane.tenant, () => {
      lane.isScheduled = false;
      const read = this.#nextOf(lane);
      if (read === undefined)
        return void runtime.timers.after(RETRY_MS, () => this.#schedule(lane));
      if (read.session.labels.isBackground) turn.cpu.inBackground();
      this.#runSlice(read);
      this.#schedule(lane);
    });
  }

  /**
   * Short of output memory, one reply is built at a time, and only once the others are stuck. The
   * oldest read that has claimed working memory does not queue, since other tenants may wait for it.
   */
  #nextOf(lane: Lane): LongRead | undefined {
    const { clientMemory, runtime } = this.#node;
    const due = [...lane.reads].filter(({ hasBegunReply }) => hasBegunReply);
    const ready = [...lane.reads].filter((it) => !it.hasBegunReply && !it.reading.space.isWaiting);
    const holder = ready.find(({ reading }) => reading.space.claimBytes > 0);
    const building = holder === undefined ? ready : [...new Set([holder, ...ready])];
    const areStuck = due.length === 0 && runtime.clock.monotonicUs() - lane.sentAtUs >= PROGRESS_US;
    due.push(...building.slice(0, clientMemory.isShortOfOutput ? Number(areStuck) : ROTATION));
    return due.at(lane.slices++ % due.length);
  }

  /** Builds the reply for one slice. */
  #build(reading: Reading, command: Command, startUs: number, snapshot?: Snapshot): void {
    const { engine, runtime, clientMemory } = this.#node;
    const { snapshots } = engine.collections.store;
    const { isStreamed = false } = reading.read;
    if (snapshot !== undefined) snapshots.enter(snapshot);
    try {
      for (let steps = 1; !reading.step(isStreamed) && steps < SLICE_STEPS; steps++) {
        if (runtime.clock.monotonicUs() - startUs >= SLICE_US) break;
      }
    } catch (error) {
      reading.reply.failure = failureOf(error, command, runtime.log);
    }
    snapshots.leave();
    const isOutdated = !isStreamed && (snapshot?.bytes ?? 0) > clientMemory.replyBytesMax;
    if (isOutdated) reading.reply.failure ??= CHANGED;
    reading.isDone ||= reading.reply.failure !== undefined;
  }

  #runSlice(read: LongRead): void {
    const { clock } = this.#node.runtime;
    const { session, reading, command } = read;
    this.#node.beginBatch();
    const startUs = clock.monotonicUs();
    if (!reading.isDone) this.#build(reading, command, startUs, read.snapshot);
    if (reading.isDone) this.#endSnapshot(read);
    const isReplying = reading.isDone || reading.read.isStreamed === true;
    const isOver = reading.reply.failure !== undefined || (isReplying && this.#sendSome(read));
    read.tookUs += clock.monotonicUs() - startUs;
    if (session.closed) return;
    if (isOver) return this.#end(read);
    if (read.hasBegunReply && session.isClogged) read.lane.reads.delete(read);
    session.holdsOutput(bytesOf(read));
  }

  /** Returns whether the whole reply is sent. */
  #sendSome(read: LongRead): boolean {
    const { session, reading, lane } = read;
    let isEmpty = false;
    if (!read.hasBegunReply && reading.read.isEffectiveLast === true) session.beginReply();
    read.hasBegunReply = true;
    lane.sentAtUs = this.#node.runtime.clock.monotonicUs();
    session.respond((out) => {
      const partsMax = reading.isDone ? PARTS_A_SLICE : Infinity;
      for (let parts = 0; parts < partsMax && !isEmpty; parts++) isEmpty = reading.reply.more(out);
      session.holdsOutput(bytesOf(read), false);
    });
    return isEmpty && reading.isDone;
  }

  #end({ session, command, request, reading, tookUs, hasBegunReply }: LongRead): void {
    const { failure } = reading.reply;
    this.forget(session);
    this.#node.executor.took(command, tookUs, () => request);
    if (failure !== undefined) {
      this.#node.countError(failure);
      if (hasBegunReply) session.destroy();
      else session.respond((out) => writeError(out, failure));
    }
    session.endReply();
    session.resume('steps');
  }
}

/** The memory that a read holds for its client. */
const bytesOf = ({ reading, snapshot }: LongRead): number =>
  reading.reply.bytes + (snapshot?.bytes ?? 0);
