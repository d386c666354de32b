/**
 * The state of one request that takes effect as a whole: a transaction, a script or a long command.
 * Its changes are replicated as one block, and its messages are sent at its end. A request that is
 * suspended keeps this object, and the node gets another: see `suspended-work.ts`.
 *
 * Once it has written, it runs to its end. Memory (`memory-check.ts`) and time (`time-budget.ts`)
 * can refuse it before that; later only a hard limit or a guardrail stops it, which is reported
 * (`interruptions.ts`).
 */
import { DEFAULT_TENANT, type InterruptionCause } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { Call } from './call.ts';
import type { Session } from '../connection/session.ts';
import { isRefusal } from './errors.ts';
import type { StreamWriter } from '../replication/stream-writer.ts';
import type { Command } from './command.ts';
import { HeldMessages } from './held-messages.ts';
import { Interruptions } from './interruptions.ts';
import { MemoryCheck, type MemoryCheckHost } from './memory-check.ts';
import { TimeBudget, type TimeBudgetHost } from './time-budget.ts';
import type { QueuedRequest } from './transaction.ts';
import { STEP_BYTES, type Rest, type Work } from './work.ts';

export type AtomicExecutionHost = MemoryCheckHost &
  TimeBudgetHost & {
    readonly runtime: Pick<Runtime, 'log'>;
    readonly admission: { complete(call: Call, command: Command, replyStart: number): void };
    readonly suspensions: {
      allows(session: Session, slot: number | undefined): boolean;
      wroteMuch(session: Session, slot: number | undefined): void;
    };
    /** Undefined: the node is standalone. */
    readonly cluster:
      | {
          readonly replication: {
            readonly writer: Pick<
              StreamWriter,
              'beginAtomic' | 'discardAtomic' | 'prepareEnd' | 'endAtomic'
            >;
          };
        }
      | undefined;
    /** Executes a queued request. Returns its rest if the slice is over. */
    readonly executor: { perform(call: Call, request: QueuedRequest): Rest };
  };

/** Reading the clock costs a fifth of a quick command, so it follows only this many of them. */
const QUICK_UNTIMED_MAX = 8;
const QUICK_BYTES_MAX = 4096;

export class AtomicExecution {
  readonly #node: AtomicExecutionHost;
  /** Created for the first request, then reused. */
  call: Call | undefined;
  /** Whether such a request is running. */
  isRunning = false;
  /** Whether it is a transaction or script, whose commands cannot block. */
  hasParts = false;
  /** Whether its changes are replicated, and only messages are left to send. */
  isPublishing = false;
  /** The kind of Lua code that it is in, also while it is suspended. */
  running: 'script' | 'function' | undefined;
  /** In a cluster, the slot of its keys; undefined: it may use any. */
  slot: number | undefined;
  /** False while it cannot be suspended. */
  mayPause = true;
  /** Set from outside while it is suspended: it stops with this error. */
  abortedWith: string | undefined;
  /** Whether a guardrail refused its last command. */
  wasRefused = false;
  /** Called last, while the namespace is still locked. */
  afterwards: (() => void) | undefined;
  readonly messages = new HeldMessages();
  readonly memory: MemoryCheck;
  readonly budget: TimeBudget;
  readonly interruptions: Interruptions;
  /** The error of a limit that one of its commands has exceeded, such as the reply limit. */
  exceeded: string | undefined;
  #headroomFailures = 0;
  /** Quick commands since the last `isTimeCheckDue`; more if there was a slower one. */
  #untimed = 0;
  #isInterrupted = false;
  /** Whether a guardrail has prevented some of its changes. */
  #isCutShort = false;
  #wasSuspended = false;
  #isDiscarded = false;

  constructor(node: AtomicExecutionHost, interruptions = new Interruptions()) {
    this.#node = node;
    this.interruptions = interruptions;
    this.memory = new MemoryCheck(node);
    this.budget = new TimeBudget(node);
  }

  /** An idle instance, which replaces this one on the node. */
  another(): AtomicExecution {
    return new AtomicExecution(this.#node, this.interruptions);
  }

  /** Whether to suspend now. Call it after a check of the budget, which reads the clock. */
  isPauseDue({ session }: Call): boolean {
    if (!this.budget.isSliceOver || !this.mayPause) return false;
    return this.#wasSuspended || this.#node.suspensions.allows(session, this.slot);
  }

  /**
   * Call it after each step of a command. Returns the error with which the command must stop, which a
   * time limit causes only in a transaction or script, and only before the command has written.
   */
  stopReason(call: Call, effectsBefore: number): string | undefined {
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
    this.#wasSuspended = true;
    this.budget.pause();
    this.memory.claim.pause(this.#node.engine.allocator);
  }

  resume(): void {
    this.budget.resume();
    this.memory.claim.resume(this.#node.engine.allocator);
  }

  /** Aborts suspended work whose keyspace is gone. It replicates and publishes nothing. */
  discard(error: string): void {
    this.abortedWith = error;
    this.#isDiscarded = this.#isInterrupted = true;
  }

  /** The limits of a transaction or a script count from here. */
  beginBudget(): void {
    this.budget.begin();
    this.exceeded = undefined;
    this.#untimed = 0;
    this.#isInterrupted = false;
  }

  /** Makes everything that runs until `end` atomic. The executor ends what a handler has begun. */
  begin(hasParts: boolean): void {
    this.isRunning = true;
    this.hasParts = hasParts;
    this.#isCutShort = false;
    this.#headroomFailures = this.memory.claim.headroomFailures;
    this.#node.cluster?.replication.writer.beginAtomic();
  }

  /** Makes the rest of a command atomic, so that a replica gets its changes together. */
  join(): void {
    if (!this.isRunning) this.begin(false);
  }

  /** Replicates the changes and sends the messages. Returns what is left of that. */
  end(call: Call): Rest {
    if (this.#isCutShort) this.stopped(call, 'guardrail');
    this.isRunning = this.hasParts = false;
    this.memory.end();
    if (this.#wasSuspended || !this.messages.isEmpty) return this.#publish(call);
    this.#replicate(call.session);
    this.#runAfterwards();
  }

  *#publish({ session }: Call): Work {
    const writer = this.#node.cluster?.replication.writer;
    if (this.#wasSuspended) {
      // The last step may have used up the slice, by storing a large value.
      do yield;
      while (!this.#isDiscarded && writer?.prepareEnd() === false);
    }
    if (this.#isDiscarded) {
      writer?.discardAtomic();
      this.messages.discard();
    }
    this.#replicate(session);
    this.isPublishing = true;
    yield* this.messages.send();
    this.isPublishing = false;
    this.#runAfterwards();
  }

  #replicate(session: Session): void {
    const bytes = this.#node.cluster?.replication.writer.endAtomic(session) ?? 0;
    if (bytes > STEP_BYTES) this.#node.suspensions.wroteMuch(session, this.slot);
  }

  #runAfterwards(): void {
    const { afterwards } = this;
    if (afterwards === undefined) return;
    this.afterwards = undefined;
    afterwards();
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

  /** Whether enough commands have run since it last returned true to check the budget again. */
  isTimeCheckDue(): boolean {
    if (this.#untimed < QUICK_UNTIMED_MAX) return false;
    this.#untimed = 0;
    return true;
  }

  #checkRefusal(call: Call, command: Command, replyStart: number): void {
    this.wasRefused = call.failed && isRefusal(call.out.bytes, replyStart);
    if (this.wasRefused && command.isWrite) this.cutShort();
  }

  /** Records that a guardrail has refused a write, or made a script fail. */
  cutShort(): void {
    this.#isCutShort = true;
  }

  /** Whether one of its writes has failed because the headroom is used up. */
  get isOutOfMemory(): boolean {
    return this.memory.claim.headroomFailures !== this.#headroomFailures;
  }

  /** Records that a limit stopped the transaction or script; reported once, if it has written. */
  stopped({ session }: Call, cause: InterruptionCause): void {
    if (this.#isInterrupted || !this.budget.hasWritten) return;
    this.#isInterrupted = true;
    const tenant = session.namespace?.tenant.record.name ?? DEFAULT_TENANT;
    this.interruptions.add(tenant, cause, this.#node.runtime.log);
  }
}
