/**
 * A read whose reply may take long to build. Its generator starts in the request's own turn, and
 * usually finishes there. Otherwise it continues on a snapshot, while its keys may change
 * (`long-reads.ts`), or under the namespace lock if the request holds or needs that.
 */
import type { Collection, Snapshot } from '../../engine/index.ts';
import type { Call } from './call.ts';
import { replyTooLong } from './errors.ts';
import { LongReply } from './long-reply.ts';
import type { Rest, Work } from './work.ts';
import type { WorkHost } from './work-host.ts';
import type { WorkingMemory, Workspace } from './working-memory.ts';

export interface Read {
  /** The opened collections that it reads. It takes ownership of their cursors. */
  readonly collections?: readonly Collection[];
  /** Whether it reads any other key. */
  readonly needsLock?: boolean;
  /** The most working memory that `write` may reserve. */
  readonly workingBytes?: number;
  /** The size of what it keeps of its request, if that can be much. It counts as input. */
  readonly keptBytes?: number;
  /** Whether the reply is sent as it is built, and so has no limit. It cannot fail then. */
  readonly isStreamed?: boolean;
  /** Whether it takes effect in its last step, so that earlier messages precede its reply. */
  readonly isEffectiveLast?: boolean;
  /** Whether it cannot go on now. */
  readonly isWaiting?: () => boolean;
  /**
   * Writes the reply. Unless it needs the lock, it must not use the call after yielding. If it also
   * gets small inputs, call a top-level generator: V8 takes microseconds to set up each new generator
   * function.
   */
  readonly write: (reply: LongReply, space: Workspace) => Work;
}

export interface ReadingHost extends Pick<WorkHost, 'atomic' | 'clientMemory' | 'engine'> {
  readonly workingMemory: WorkingMemory;
  readonly longReads: { start(call: Call, reading: Reading): void };
}

const CHANGED =
  'ERR the value changed too much while it was being read: request less data at a time';

/** Reused from the last read that took one turn: allocating costs more than a small command. */
let spareReply: LongReply | undefined;

export function replyInSteps(call: Call, node: ReadingHost, read: Read): Rest {
  const [memory, bytes] = [node.workingMemory, read.workingBytes ?? 0];
  const isLocked = node.atomic.isRunning || read.needsLock === true;
  // A long read waits on its snapshot: a retry could find the namespace locked whenever the memory is free.
  const space = isLocked ? memory.takeOrBlock(call, bytes) : memory.take(call.session, bytes);
  if (space === undefined) return;
  const reading = new Reading(node, read, space);
  return isLocked ? reading.underLock(call) : node.longReads.start(call, reading);
}

export class Reading {
  readonly read: Read;
  readonly space: Workspace;
  readonly reply = spareReply ?? new LongReply();
  /** Whether the reply is complete, or has failed. */
  isDone = false;
  /** What it reads after its first slice, until it is done. */
  snapshot: Snapshot | undefined;
  readonly #node: ReadingHost;
  readonly #work: Work;

  constructor(node: ReadingHost, read: Read, space: Workspace) {
    spareReply = undefined;
    this.#node = node;
    this.read = read;
    this.space = space;
    this.#work = read.write(this.reply, space);
  }

  /** The memory that it holds for its client. */
  get bytes(): number {
    return this.reply.bytes + (this.snapshot?.bytes ?? 0);
  }

  get isWaiting(): boolean {
    return this.space.isWaiting || this.read.isWaiting?.() === true;
  }

  *underLock(call: Call): Work {
    const { reply } = this;
    let steps = 0;
    try {
      for (; !this.step(); steps++) yield;
      if (reply.failure === undefined) yield* reply.writeAll(call.out);
      else call.fail(reply.failure);
    } finally {
      this.end(steps === 0);
    }
  }

  /** Returns whether it is done. */
  step(isStreamed = false): boolean {
    const { reply, snapshot } = this;
    const { atomic, clientMemory } = this.#node;
    const bytesMax = isStreamed ? Infinity : clientMemory.replyBytesMax;
    if (snapshot?.isLost === true) reply.failure = CHANGED;
    else this.isDone = this.#work.next().done === true;
    reply.pack();
    if (reply.bytes > bytesMax)
      reply.failure ??= atomic.exceeded = replyTooLong(reply.bytes, bytesMax, this.isDone);
    if (this.isDone || reply.failure !== undefined) this.stop();
    return this.isDone;
  }

  /** Frees all but the reply. */
  stop(): void {
    this.isDone = true;
    this.#work.return();
    this.space.end();
    if (this.snapshot) this.#node.engine.collections.store.snapshots.end(this.snapshot);
    this.snapshot = undefined;
  }

  /** @param isReusable whether the reply was short */
  end(isReusable = false): void {
    this.stop();
    if (isReusable && this.reply.failure === undefined) (spareReply = this.reply).clear();
    else this.reply.end();
  }
}
