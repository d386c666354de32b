/**
 * A read whose reply may take long to build. Its generator starts in the request's own turn, and
 * usually finishes there. Otherwise it continues on a snapshot, while its keys may change
 * (`long-reads.ts`), or under the namespace lock if the request holds or needs that.
 */
import type { Collection, Engine, Snapshot } from '../../engine/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { AtomicExecution } from './atomic-execution.ts';
import type { Call } from './call.ts';
import { replyTooLong } from './errors.ts';
import { LongReply } from './long-reply.ts';
import type { Rest, Work } from './work.ts';
import { Workspace, type WorkingMemory } from './working-memory.ts';

export interface Read {
  /** The opened collections that it reads. It takes ownership of their cursors. */
  readonly collections?: readonly Collection[];
  /** Whether it reads any other key. */
  readonly needsLock?: boolean;
  /** The most working memory that `write` may reserve. */
  readonly workingBytes?: number;
  /** Whether the reply is sent as it is built, and so has no limit. It cannot fail then. */
  readonly isStreamed?: boolean;
  /** Whether it takes effect in its last step, so that earlier messages precede its reply. */
  readonly isEffectiveLast?: boolean;
  /**
   * Writes the reply. Unless it needs the lock, it must not use the call after yielding. If it also
   * gets small inputs, call a top-level generator: V8 takes microseconds to set up each new generator
   * function.
   */
  readonly write: (reply: LongReply, space: Workspace) => Work;
}

export interface ReadingHost {
  readonly runtime: Pick<Runtime, 'clock'>;
  readonly engine: Pick<Engine, 'collections'>;
  readonly atomic: AtomicExecution;
  readonly clientMemory: { readonly replyBytesMax: number };
  readonly workingMemory: WorkingMemory;
  readonly longReads: { start(call: Call, reading: Reading): void };
}

const SLICE_US = 500;
/** The limit if the clock stands still, as in the simulator. */
const SLICE_STEPS = 64;
const NO_COLLECTIONS: readonly Collection[] = [];

/** Reused from the last read that took one turn: allocating costs more than a small command. */
let spareReply: LongReply | undefined;

export function replyInSteps(call: Call, node: ReadingHost, read: Read): Rest {
  const { atomic, workingMemory, longReads } = node;
  if (!atomic.isRunning && read.needsLock !== true)
    return longReads.start(call, new Reading(node, read));
  const space = workingMemory.takeOrBlock(call, read.workingBytes ?? 0);
  return space && new Reading(node, read, space).underLock(call);
}

export class Reading {
  readonly read: Read;
  readonly reply = spareReply ?? new LongReply();
  readonly space: Workspace;
  isDone = false;
  failure: string | undefined;
  readonly #node: ReadingHost;
  readonly #work: Work;
  #snapshot: Snapshot | undefined;

  constructor(node: ReadingHost, read: Read, space?: Workspace) {
    spareReply?.reset();
    spareReply = undefined;
    this.#node = node;
    this.read = read;
    this.space = space ?? new Workspace(node.workingMemory);
    if (space === undefined) this.space.expect(read.workingBytes ?? 0);
    this.#work = read.write(this.reply, this.space);
  }

  /** The memory that it holds for its client. */
  get bytes(): number {
    return this.reply.bytes + (this.#snapshot?.bytes ?? 0);
  }

  *underLock(call: Call): Work {
    const { reply } = this;
    let steps = 0;
    try {
      for (; !this.#step(false); steps++) yield;
      if (this.failure !== undefined) return call.fail(this.failure);
      call.out.reserve(reply.head.length + reply.bytes);
      reply.begin(call.out);
      for (; !reply.more(call.out); steps++) yield;
    } finally {
      this.end(steps === 0);
    }
  }

  /** Lets it continue in later turns. */
  takeSnapshot(): void {
    const { collections = NO_COLLECTIONS } = this.read;
    if (collections.length === 0) return;
    const { engine } = this.#node;
    this.#snapshot = engine.collections.store.snapshots.take(collections.map(({ ref }) => ref));
    engine.collections.giveAway(collections);
  }

  runSlice(): void {
    const { engine, runtime } = this.#node;
    const { snapshots } = engine.collections.store;
    const { isStreamed = false } = this.read;
    if (this.#snapshot !== undefined) snapshots.enter(this.#snapshot);
    try {
      // Small inputs finish in the first step, which costs no more than reading the clock.
      if (this.#step(isStreamed)) return;
      const untilUs = runtime.clock.monotonicUs() + SLICE_US;
      for (let steps = 1; steps < SLICE_STEPS && !this.#step(isStreamed); steps++) {
        if (runtime.clock.monotonicUs() >= untilUs) break;
      }
    } finally {
      snapshots.leave();
      if (this.isDone) this.#release();
    }
  }

  /** Frees everything. @param isReusable whether the reply was short */
  end(isReusable = false): void {
    this.#work.return();
    this.#release();
    if (isReusable) spareReply = this.reply;
    else this.reply.end();
  }

  #release(): void {
    this.space.end();
    const snapshot = this.#snapshot;
    this.#snapshot = undefined;
    if (snapshot !== undefined) this.#node.engine.collections.store.snapshots.end(snapshot);
  }

  /** Returns whether it is done. */
  #step(isStreamed: boolean): boolean {
    const isWhole = this.#work.next().done === true;
    this.reply.pack();
    this.failure = this.reply.failure ?? (isStreamed ? undefined : this.#excess(isWhole));
    return (this.isDone = isWhole || this.failure !== undefined);
  }

  /** @param isWhole whether the reply is complete */
  #excess(isWhole: boolean): string | undefined {
    const { replyBytesMax } = this.#node.clientMemory;
    const { bytes } = this.reply;
    if (bytes > replyBytesMax) {
      return (this.#node.atomic.exceeded = replyTooLong(bytes, replyBytesMax, isWhole));
    }
    if ((this.#snapshot?.bytes ?? 0) <= replyBytesMax) return undefined;
    return 'ERR the value changed too much while it was being read: request less data at a time';
  }
}
