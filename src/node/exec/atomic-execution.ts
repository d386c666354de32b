/**
 * The state of one request that takes effect as a whole: a transaction, a script or a long command.
 * Its changes are replicated as one block, and its messages are sent at its end. A request that is
 * suspended keeps this object, and the node gets another: see `suspended-work.ts`. The engine, the
 * cluster and replication read it as `node.context`, so a slice swaps that one reference. So the
 * request's view is fixed as of its start, and no change of time or lease cuts it in half.
 *
 * Once it has written, it runs to its end. Memory (`memory-check.ts`) and time (`time-budget.ts`)
 * can refuse it before that; later only a hard limit or a guardrail stops it, which is reported
 * (`interruptions.ts`).
 */
import { MemoryClaim } from '../../engine/index.ts';
import { DEFAULT_TENANT, type InterruptionCause, type ShardMap } from '../../model/index.ts';
import type { AtomicEffects } from '../replication/atomic-effects.ts';
import type { NodeSettings } from '../settings.ts';
import type { Call } from './call.ts';
import { isRefusal, lacksWorkingMemory } from './errors.ts';
import type { Command } from './command.ts';
import { HeldMessages } from './held-messages.ts';
import { Interruptions } from './interruptions.ts';
import { MemoryCheck } from './memory-check.ts';
import { TimeBudget } from './time-budget.ts';
import type { QueuedRequest } from './transaction.ts';
import { STEP_BYTES, type Rest, type Work } from './work.ts';
import type { WorkHost } from './work-host.ts';

/** Reading the clock costs a fifth of a quick command, so it follows only this many of them. */
const QUICK_UNTIMED_MAX = 8;
const QUICK_BYTES_MAX = 4096;

export class AtomicExecution {
  readonly #node: WorkHost;
  /** The Unix time of the current batch. */
  nowMs = 0;
  /** Whether the node may act as a primary in the current batch. */
  isOpen = false;
  /** The node's settings when it was first suspended. */
  settings: NodeSettings | undefined;
  /** Its changes, for `replication/stream-writer.ts`. */
  block: AtomicEffects | undefined;
  spareBlock: AtomicEffects | undefined;
  readonly claim = new MemoryClaim();
  /** Created for the first request, then reused. */
  call: Call | undefined;
  /** Whether such a request is running. */
  isRunning = false;
  /** Whether it is a transaction or script, whose commands cannot block. */
  hasParts = false;
  /** False for a transaction or script that is known to only read. */
  mayWrite = true;
  /** Whether its changes are replicated, and only messages are left to send. */
  isPublishing = false;
  /** The kind of Lua code that it is in, also while it is suspended. */
  running: 'script' | 'function' | undefined;
  /** In a cluster, the slot of its keys; undefined: it may use any. */
  slot: number | undefined;
  /** Set once it has read all keys: it goes on seeing the shards that the node leads in this map. */
  shownMap: ShardMap | undefined;
  /** The slot by which a transaction or script was routed; negative if it has no keys. */
  routedSlot = -1;
  /** Whether its shard has the replicas that its writes need; undefined until that is checked, once. */
  hasReplicas: boolean | undefined;
  /** False while it cannot be suspended. */
  mayPause = true;
  wasSuspended = false;
  /** Whether it gets no slice until another lock is released: see `locked-memory.ts`. */
  isWaiting = false;
  /** Set from outside while it is suspended: it stops with this error. */
  abortedWith: string | undefined;
  /** Whether a guardrail refused its last command. */
  wasRefused = false;
  /** Whether a guardrail has refused one of its writes, or made its script fail. */
  isCutShort = false;
  /** Whether it has run a subcommand of `SCRIPT` or `FUNCTION`. */
  hasUsedCode = false;
  /** Whether it has run `SWAPDB`. */
  hasSwapped = false;
  /** Called last, while the namespace is still locked. */
  afterwards: (() => void) | undefined;
  readonly messages = new HeldMessages();
  readonly memory: MemoryCheck;
  readonly budget: TimeBudget;
  readonly interruptions: Interruptions;
  /** The error of a limit that one of its commands has exceeded, such as the reply limit. */
  exceeded: string | undefined;
  /** Quick commands since the last `isTimeCheckDue`; more if there was a slower one. */
  #untimed = 0;
  #isInterrupted = false;
  #isDiscarded = false;

  constructor(node: WorkHost, interruptions = new Interruptions()) {
    this.#node = node;
    this.interruptions = interruptions;
    this.memory = new MemoryCheck(node, this.claim);
    this.budget = new TimeBudget(node);
  }

  /** An idle instance, which replaces this one on the node for the rest of the batch. */
  another(): AtomicExecution {
    const { nowMs, isOpen } = this;
    return Object.assign(new AtomicExecution(this.#node, this.interruptions), { nowMs, isOpen });
  }

  /** Whether to suspend now. Call it after a check of the budget, which reads the clock. */
  isPauseDue(call: Call): boolean {
    return (this.budget.isSliceOver || this.isWaiting) && this.canPause(call);
  }

  canPause({ session }: Call): boolean {
    if (!this.mayPause) return false;
    return this.wasSuspended || this.#node.suspensions.allows(session, this.slot);
  }

  /**
   * Call it after each step of a command. Returns the error with which the command must stop, which a
   * time limit causes only in a transaction or script, and only before the command has written.
   *
   * @param effectsBefore undefined once the command has replied
   */
  stopReason(call: Call, effectsBefore: number | undefined): string | undefined {
    const { budget } = this;
    const isStoppable = this.hasParts && budget.effects === effectsBefore;
    budget.countStep();
    if (!isStoppable) return undefined;
    const limit = budget.exceeded(call.command?.isWrite);
    if (limit === undefined) return undefined;
    this.stopped(call, 'time');
    this.exceeded = `ERR the command was stopped after ${limit}`;
    return this.running === undefined ? this.exceeded : budget.timeoutError('script', limit);
  }

  /** What the node does until `resume` counts neither as its time nor as its writes. */
  pause(): void {
    this.wasSuspended = true;
    this.budget.pause();
    this.claim.setSuspended(true, this.#node.engine.allocator.capacity);
  }

  resume(): void {
    this.budget.resume();
    this.claim.setSuspended(false, this.#node.engine.allocator.capacity);
  }

  /** Aborts suspended work whose keyspace is gone. It replicates and publishes nothing. */
  discard(error: string): void {
    this.abortedWith = error;
    this.#isDiscarded = this.#isInterrupted = true;
  }

  /** The limits of a transaction or a script count from here. */
  beginBudget(nowUs?: number): void {
    this.budget.begin(nowUs);
    this.exceeded = undefined;
    this.#untimed = 0;
    this.#isInterrupted = false;
  }

  /** Makes everything that runs until `end` atomic. The executor ends what a handler has begun. */
  begin(hasParts: boolean, mayWrite = true): void {
    this.isRunning = true;
    this.mayWrite = mayWrite;
    this.hasParts = hasParts;
    this.isCutShort = this.hasUsedCode = this.hasSwapped = false;
    this.messages.areCounted = this.messages.hasSubscribed = this.messages.hasSent = false;
    this.claim.headroomFailures = 0;
    this.#node.cluster?.replication.writer.beginAtomic();
  }

  /** Makes the rest of a command atomic, so that a replica gets its changes together. */
  join(): void {
    if (!this.isRunning) this.begin(false);
  }

  /** Whether `end` will leave nothing to do. */
  get endsAtOnce(): boolean {
    return this.messages.isEmpty && this.block?.hasDeferred !== true && !this.#isDiscarded;
  }

  /** Replicates the changes and sends the messages. Returns what is left of that. */
  end(call: Call): Rest {
    if (this.isCutShort) this.stopped(call, 'guardrail');
    this.isRunning = this.hasParts = false;
    this.shownMap = undefined;
    this.memory.end();
    const { afterwards } = this;
    this.afterwards = undefined;
    if (!this.endsAtOnce) return this.#publish(call, afterwards);
    this.#replicate(call);
    afterwards?.();
  }

  *#publish(call: Call, afterwards: (() => void) | undefined): Work {
    const { block } = this;
    if (block?.hasDeferred === true) {
      // A full sync must wait, also if the command made its changes before its budget began.
      this.budget.noteEffect();
      for (const _ of block.encodeDeferred()) {
        yield;
        if (this.#isDiscarded) break;
      }
    }
    if (this.#isDiscarded) {
      block?.clear();
      this.messages.discard();
    }
    this.#replicate(call);
    this.isPublishing = true;
    yield* this.messages.send();
    this.isPublishing = this.messages.areCounted = this.messages.hasSent = false;
    afterwards?.();
  }

  #replicate({ session }: Call): void {
    if (this.wasSuspended)
      for (const { held } of this.block?.blocks ?? [])
        this.#node.cluster?.limits.awaitLateReplica(session, held);
    const bytes = this.#node.cluster?.replication.writer.endAtomic(session) ?? 0;
    if (bytes > STEP_BYTES) this.#node.suspensions.followers.wroteMuch(session, this.slot);
    // The executor counts what ends in its first slice.
    if (this.wasSuspended && bytes > 0) this.#node.suspensions.followers.wrote(session, bytes);
  }

  /** Executes one of its commands. Returns the rest, which begins with a pause, if the slice is over. */
  perform(call: Call, request: QueuedRequest): Rest {
    const start = call.out.length;
    const rest = this.#node.executor.perform(call, request);
    const bytes = call.out.length - start + call.ends[call.count - 1] - call.starts[0];
    this.#untimed += request.command.isQuick && bytes <= QUICK_BYTES_MAX ? 1 : QUICK_UNTIMED_MAX;
    if (rest !== undefined) return this.#performRest(call, request.command, start, rest);
    this.#checkRefusal(call, request.command, start);
  }

  *#performRest(call: Call, command: Command, replyStart: number, rest: Work): Work {
    yield;
    yield* rest;
    this.#node.admission.complete(call, command, replyStart);
    this.#checkRefusal(call, command, replyStart);
  }

  /** Call if a command may be slow although it is usually quick. */
  checkNext(): void {
    this.#untimed = QUICK_UNTIMED_MAX;
  }

  /** Whether enough commands have run since it last returned true to check the budget again. */
  isTimeCheckDue(): boolean {
    if (this.#untimed < QUICK_UNTIMED_MAX) return false;
    this.#untimed = 0;
    return true;
  }

  #checkRefusal(call: Call, command: Command, replyStart: number): void {
    if (!call.failed) return void (this.wasRefused = false);
    this.wasRefused = isRefusal(call.out.bytes, replyStart);
    this.isCutShort ||= this.wasRefused && command.isWrite;
    if (command.isWrite && lacksWorkingMemory(call.out.bytes, replyStart))
      this.claim.headroomFailures++;
  }

  /** Whether one of its writes has failed because the headroom or the working memory is used up. */
  get isOutOfMemory(): boolean {
    return this.claim.headroomFailures > 0;
  }

  /** Records that a limit stopped the transaction or script; reported once, if it has written. */
  stopped({ session }: Call, cause: InterruptionCause): void {
    if (this.#isInterrupted || !this.budget.hasWritten) return;
    this.#isInterrupted = true;
    const tenant = session.namespace?.tenant.record.name ?? DEFAULT_TENANT;
    this.interruptions.add(tenant, cause, this.#node.runtime.log);
  }
}
