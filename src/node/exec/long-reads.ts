/**
 * Schedules the reads that continue on a snapshot: see `reading.ts`. Only their own client is blocked.
 *
 * Each tenant has one place in the fair queue for all its reads, so their number does not raise its
 * share. A few run round-robin and the rest queue. What they hold counts as unread output. A reply is
 * sent in parts as the client reads it; a read that waits for its client leaves the rotation.
 */
import { writeError } from '../../base/resp/index.ts';
import { invariant, type Runtime } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import type { TenantState } from '../tenants/tenant-state.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { failureOf } from './failure.ts';
import type { Reading } from './reading.ts';
import { describeRequest, type SlowRequest } from './slow-request.ts';

export interface LongReadsHost {
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'log'>;
  readonly turn: {
    readonly cpu: { inBackground(): void };
    schedule(tenant: TenantState | undefined, task: () => void): void;
  };
  readonly clientMemory: { readonly isShortOfOutput: boolean };
  readonly executor: {
    took(command: Command, durationUs: number, request: () => SlowRequest): void;
  };
  beginBatch(): void;
  countError(text: string): void;
}

interface LongRead {
  readonly session: Session;
  readonly command: Command;
  readonly request: SlowRequest;
  readonly reading: Reading;
  readonly lane: Lane;
  hasBegunReply: boolean;
  tookUs: number;
  /** The number of its last slice, among those of all reads. */
  lastSlice: number;
}

interface Lane {
  readonly tenant: TenantState | undefined;
  /** In order of arrival. */
  readonly reads: LongRead[];
  isScheduled: boolean;
  /** When a part of a reply was last sent. */
  sentAtUs: number;
}

const ROTATION = 4;
const PARTS_A_SLICE = 4;
/** The pause while all reads of a tenant wait for memory. */
const RETRY_MS = 1;
/** While output memory is short, a reply is not built for this long after another made progress. */
const PROGRESS_US = 250_000;

export class LongReads {
  readonly #node: LongReadsHost;
  readonly #lanes = new WeakMap<object, Lane>();
  readonly #bySession = new Map<Session, LongRead>();
  #slices = 0;

  constructor(node: LongReadsHost) {
    this.#node = node;
  }

  /** Runs the first slice, and replies if that is enough. */
  start(call: Call, reading: Reading): void {
    const { session, command, out } = call;
    const lane = this.#laneOf(session.namespace?.tenant);
    const { clock } = this.#node.runtime;
    const startUs = clock.monotonicUs();
    try {
      // Only the rotation may claim working memory, or it could wait for a read behind it.
      const { space } = reading;
      const mayRun = lane.reads.length < ROTATION ? space.isReady(true) : !space.isExpecting;
      if (mayRun) reading.runSlice();
    } catch (error) {
      reading.end();
      throw error;
    }
    const { reply, failure, read } = reading;
    if (failure !== undefined) call.fail(failure);
    else if (reading.isDone) reply.writeAll(out);
    const isMuted = session.replyMode === 'off' || session.replyMode === 'skip-this';
    if (reading.isDone || (isMuted && read.isStreamed === true)) return reading.end(true);
    invariant(command !== undefined, 'a long read has no command');
    reading.takeSnapshot();
    session.block({ reason: 'steps' });
    // Pushes about later changes must follow the reply, which has the earlier values.
    if (read.isEffectiveLast !== true) session.beginReply();
    const request = describeRequest(call);
    const tookUs = clock.monotonicUs() - startUs;
    const longRead = {
      session,
      command,
      request,
      reading,
      lane,
      hasBegunReply: false,
      tookUs,
      lastSlice: ++this.#slices,
    };
    this.#bySession.set(session, longRead);
    this.#add(longRead);
    session.holdsOutput(reading.bytes);
  }

  /** Call when the client's output has drained. */
  drained(session: Session): void {
    const read = this.#bySession.get(session);
    if (read !== undefined && !session.isClogged && !read.lane.reads.includes(read))
      this.#add(read);
  }

  /** Call when the client has disconnected. */
  forget(session: Session): void {
    const read = this.#bySession.get(session);
    if (read === undefined) return;
    this.#bySession.delete(session);
    this.#leaveLane(read);
    read.reading.end();
    session.holdsOutput(0);
  }

  #laneOf(tenant: TenantState | undefined): Lane {
    let lane = this.#lanes.get(tenant ?? this);
    if (lane === undefined) {
      lane = { tenant, reads: [], isScheduled: false, sentAtUs: -Infinity };
      this.#lanes.set(tenant ?? this, lane);
    }
    return lane;
  }

  #add(read: LongRead): void {
    read.lane.reads.push(read);
    this.#schedule(read.lane);
  }

  #leaveLane(read: LongRead): void {
    const at = read.lane.reads.indexOf(read);
    if (at !== -1) read.lane.reads.splice(at, 1);
  }

  #schedule(lane: Lane): void {
    if (lane.isScheduled || lane.reads.length === 0) return;
    lane.isScheduled = true;
    this.#node.turn.schedule(lane.tenant, () => {
      lane.isScheduled = false;
      const read = this.#nextOf(lane);
      if (read === undefined) {
        this.#node.runtime.timers.after(RETRY_MS, () => this.#schedule(lane));
        return;
      }
      if (read.session.labels.isBackground) this.#node.turn.cpu.inBackground();
      this.#runSlice(read);
      this.#schedule(lane);
    });
  }

  /** Short of output memory, one reply is built at a time, and only once the others are stuck. */
  #nextOf({ reads, sentAtUs }: Lane): LongRead | undefined {
    const { clientMemory, runtime } = this.#node;
    const sending = reads.filter(({ hasBegunReply }) => hasBegunReply);
    const building = reads.filter(({ hasBegunReply }) => !hasBegunReply).slice(0, ROTATION);
    const ready = building.filter(({ reading }) => reading.space.isReady(true));
    if (!clientMemory.isShortOfOutput) return leastRecent([...sending, ...ready]);
    const areStuck = runtime.clock.monotonicUs() - sentAtUs >= PROGRESS_US;
    return leastRecent(sending) ?? (areStuck ? ready.at(0) : undefined);
  }

  #runSlice(read: LongRead): void {
    const node = this.#node;
    const { session, reading, command } = read;
    node.beginBatch();
    read.lastSlice = ++this.#slices;
    const startUs = node.runtime.clock.monotonicUs();
    try {
      if (!reading.isDone) reading.runSlice();
    } catch (error) {
      reading.failure = failureOf(error, command, node.runtime.log);
    }
    const isReplying = reading.isDone || reading.read.isStreamed === true;
    const isOver = reading.failure === undefined ? isReplying && this.#sendSome(read) : true;
    read.tookUs += node.runtime.clock.monotonicUs() - startUs;
    if (session.closed) return;
    if (isOver) {
      this.#end(read);
      return;
    }
    if (read.hasBegunReply && session.isClogged) this.#leaveLane(read);
    session.holdsOutput(reading.bytes);
  }

  /** Returns whether the whole reply is sent. */
  #sendSome(read: LongRead): boolean {
    const { session, reading, lane, hasBegunReply } = read;
    const { reply } = reading;
    let isEmpty = false;
    if (!hasBegunReply && reading.read.isEffectiveLast === true) session.beginReply();
    read.hasBegunReply = true;
    lane.sentAtUs = this.#node.runtime.clock.monotonicUs();
    session.respond((out) => {
      if (!hasBegunReply) reply.begin(out);
      const partsMax = reading.isDone ? PARTS_A_SLICE : Infinity;
      for (let parts = 0; parts < partsMax && !isEmpty; parts++) isEmpty = reply.more(out);
      session.holdsOutput(reading.bytes, false);
    });
    return isEmpty && reading.isDone;
  }

  #end({ session, command, request, reading, tookUs, hasBegunReply }: LongRead): void {
    const { failure } = reading;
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

function leastRecent(reads: readonly LongRead[]): LongRead | undefined {
  return reads.toSorted((one, other) => one.lastSlice - other.lastSlice).at(0);
}
