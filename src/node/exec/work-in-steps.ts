/**
 * Runs a command on large collections incrementally, while other clients are served. The command
 * sees a snapshot of the collections from when it began.
 *
 * The command is a generator, and other clients may run where it yields. It starts in the request's
 * own turn and usually finishes there; the snapshot is taken only if it does not.
 */
import type { Collection, Snapshot } from '../../engine/index.ts';
import type { OutputBuffer } from '../../base/runtime/index.ts';
import type { NodeParts } from '../node-parts.ts';
import { replyTooLong } from './errors.ts';
import type { LongCommand } from './long-commands.ts';
import { LongReply } from './long-reply.ts';
import { WorkingMemoryError, Workspace } from './working-memory.ts';

/** Yields after some 50 µs of work. */
export type Work = Generator<undefined, void>;

const STEP_US = 500;
/** The limit if the clock stands still, as in the simulator. */
const PIECES_A_STEP = 64;
/** In a cluster, for work that cannot pause: well below a lease. */
const AT_ONCE_MS_MAX = 250;

/** Reused from the last work that took one turn: allocating costs more than a small command. */
let spareReply: LongReply | undefined;

export class WorkInSteps implements LongCommand {
  failure: string | undefined;
  /**
   * While set, other clients get no turn, because the work reads more than its collections. It must
   * not have written anything: it is refused if it takes too long. A transaction or script locks its
   * keyspace, and so may be suspended anyway.
   */
  isAtOnce = false;
  holdsRecords = false;
  readonly #node: NodeParts;
  readonly #collections: readonly Collection[];
  readonly #reply = spareReply ?? new LongReply();
  readonly #work: Work;
  #snapshot: Snapshot | undefined;
  #hasEnough = false;
  /** Whether it continues in later turns. */
  isLong = false;
  isWaiting = false;
  /** Released when the work ends. */
  readonly space: Workspace;

  /**
   * @param collections the opened collections that the work reads; it takes ownership of them
   * @param work writes the reply, and must not use the call after yielding. If it also gets small
   *   inputs, call a top-level generator: V8 takes microseconds to set up each new generator
   *   function.
   */
  constructor(
    node: NodeParts,
    collections: readonly Collection[],
    work: (reply: LongReply, self: WorkInSteps) => Work,
  ) {
    spareReply?.reset();
    spareReply = undefined;
    this.#node = node;
    this.#collections = collections;
    this.space = new Workspace(node.longCommands.memory);
    this.#work = work(this.#reply, this);
  }

  step(): boolean {
    const { engine, atomic } = this.#node;
    const { snapshots } = engine.collections.store;
    if (this.#snapshot !== undefined) snapshots.enter(this.#snapshot);
    let isDone = true;
    try {
      isDone = this.#runStep();
    } finally {
      snapshots.leave();
      if (isDone) this.#release();
    }
    if (this.failure !== undefined) this.end();
    if (!isDone && !atomic.isRunning && this.#snapshot === undefined) {
      this.isLong = true;
      this.pause();
    }
    return isDone;
  }

  pause(): void {
    if (this.#snapshot !== undefined) return;
    const { collections } = this.#node.engine;
    this.#snapshot = collections.store.snapshots.take(this.#collections.map(({ ref }) => ref));
    collections.giveAway(this.#collections);
  }

  /** Ends the current step at the next yield. */
  giveWay(): void {
    this.#hasEnough = !this.#node.atomic.isRunning && !this.isAtOnce;
  }

  /**
   * Makes a change outside the snapshot. The work must look up its collections again afterwards.
   */
  aside<Result>(change: () => Result): Result {
    const { snapshots } = this.#node.engine.collections.store;
    snapshots.leave();
    try {
      return change();
    } finally {
      if (this.#snapshot !== undefined) snapshots.enter(this.#snapshot);
    }
  }

  reply(out: OutputBuffer): void {
    // All parts go to this buffer, and growing it would copy them again.
    if (!this.isLong) out.reserve(this.#reply.head.length + this.#reply.bytes);
    this.#reply.begin(out);
  }

  replyMore(out: OutputBuffer): boolean {
    const isLast = this.#reply.more(out);
    if (isLast && this.isLong) this.#reply.end();
    else if (isLast) spareReply = this.#reply;
    return isLast;
  }

  end(): void {
    this.#reply.end();
    this.#release();
  }

  #release(): void {
    this.space.end();
    const snapshot = this.#snapshot;
    this.#snapshot = undefined;
    if (snapshot !== undefined) this.#node.engine.collections.store.snapshots.end(snapshot);
  }

  /** Runs one step; returns whether the work is finished. */
  #runStep(): boolean {
    this.isWaiting = !this.space.isReady(!this.isAtOnce && !this.#node.atomic.isRunning);
    if (this.isWaiting) return false;
    // Small inputs finish in the first piece, which costs no more than reading the clock.
    if (this.#doPiece()) return true;
    const { runtime, atomic } = this.#node;
    const startUs = runtime.clock.monotonicUs();
    const isTimed = this.isAtOnce && !atomic.isRunning;
    if (isTimed) atomic.budget.begin();
    let tookUs = 0;
    for (let pieces = 1; !this.#hasEnough; pieces++) {
      if (isTimed && this.isAtOnce) this.failure = this.#excessOfTime();
      else if (pieces >= PIECES_A_STEP || tookUs >= STEP_US) break;
      if (this.failure !== undefined || this.#doPiece()) return true;
      tookUs = runtime.clock.monotonicUs() - startUs;
    }
    this.#hasEnough = false;
    return false;
  }

  /** Returns whether the work is finished. */
  #doPiece(): boolean {
    let isDone: boolean;
    try {
      isDone = this.#work.next().done === true;
    } catch (error) {
      if (!(error instanceof WorkingMemoryError)) throw error;
      this.failure = error.message;
      return true;
    }
    this.#reply.pack();
    this.failure = this.#reply.failure ?? this.#excess(isDone);
    return isDone || this.failure !== undefined;
  }

  /** @param isWhole whether the reply is complete */
  #excess(isWhole: boolean): string | undefined {
    const { replyBytesMax } = this.#node.clientMemory;
    const { bytes } = this.#reply;
    if (bytes > replyBytesMax) {
      return (this.#node.atomic.exceeded = replyTooLong(bytes, replyBytesMax, isWhole));
    }
    if ((this.#snapshot?.bytes ?? 0) <= replyBytesMax) return undefined;
    return 'ERR the value changed too much while it was being read: request less data at a time';
  }

  #excessOfTime(): string | undefined {
    const { cluster, settings, atomic } = this.#node;
    const limitMs = cluster === undefined ? settings.scriptHardMsMax : AT_ONCE_MS_MAX;
    if (!atomic.budget.hasTaken(limitMs)) return undefined;
    return `ERR the command would block other clients for more than ${limitMs} ms: use it on less data`;
  }
}

/** Runs the work to completion without yielding. */
export function atOnce<Result>(work: Generator<undefined, Result>): Result {
  for (;;) {
    const next = work.next();
    if (next.done === true) return next.value;
  }
}
