/**
 * Atomic execution of a transaction's commands or a script's calls. No other client uses their
 * keyspace in between, and their changes are replicated together. Long work is suspended, and keeps
 * its instance of this class: see `suspensions.ts`.
 *
 * Once it has written, it runs to its end. Memory (`memory-check.ts`) and time (`time-budget.ts`)
 * can refuse it before that; later only a hard limit or a guardrail stops it, which is reported
 * (`interruptions.ts`).
 */
import { DEFAULT_TENANT, type InterruptionCause } from '../../model/index.ts';
import { writeArrayHeader } from '../../base/resp/index.ts';
import { Continuations, type Runtime } from '../../base/runtime/index.ts';
import type { Call } from './call.ts';
import type { Session } from '../connection/session.ts';
import { isRefusal } from '../admission/guardrails/request-rules.ts';
import type { StreamWriter } from '../replication/stream-writer.ts';
import type { Command } from './command.ts';
import { abortedBy, ERRORS, replyTooLong } from './errors.ts';
import { HeldMessages } from './held-messages.ts';
import { Interruptions } from './interruptions.ts';
import { MemoryCheck, type MemoryCheckHost } from './memory-check.ts';
import { SavedRequest } from './saved-request.ts';
import { TimeBudget, type TimeBudgetHost } from './time-budget.ts';
import { Transaction, type QueuedRequest } from './transaction.ts';

export type AtomicExecutionHost = MemoryCheckHost &
  TimeBudgetHost & {
    readonly runtime: Pick<Runtime, 'log'>;
    readonly clientMemory: { readonly replyBytesMax: number };
    readonly clients: { endSlow(session: Session): void };
    readonly admission: { complete(call: Call, command: Command, replyStart: number): void };
    readonly suspensions: {
      allows(session: Session, slot: number | undefined): boolean;
      add(call: Call, replyStart: number): void;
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
    /** Executes a queued request. */
    perform(call: Call, request: QueuedRequest): void;
  };

/** `refusal`: nothing was written, and the transaction is discarded with this error. */
type Outcome = 'answered' | 'too long' | { readonly refusal: string };

/** How far a transaction has come. */
interface Progress {
  readonly transaction: Transaction;
  readonly replyStart: number;
  /** After the array's header. */
  readonly repliesStart: number;
  index: number;
  outcome: Outcome;
  overrun: string | undefined;
  /** False after a command such as SELECT or SUBSCRIBE, whose reply the client must get. */
  isDiscardable: boolean;
}

/** Reading the clock costs a fifth of a quick command, so it follows only this many of them. */
const QUICK_UNTIMED_MAX = 8;
const QUICK_BYTES_MAX = 4096;
const SPARE_MAX = 64;
const SPARE_BYTES_MAX = 16 * 1024;

export class AtomicExecution {
  readonly #node: AtomicExecutionHost;
  /** Whether a transaction or script is running. Its commands cannot block. */
  isRunning = false;
  /** The kind of Lua code that it is in, also while it is suspended. */
  running: 'script' | 'function' | undefined;
  /** Whether it is a command of its own, and no transaction or script: see `atomic-command.ts`. */
  isOneCommand = false;
  /** In a cluster, the slot of its keys; undefined: it may use any. */
  slot: number | undefined;
  /** False while it cannot be suspended. */
  mayPause = true;
  /** Whether it is storing a large result under a hidden key. */
  isStoring = false;
  /** Set from outside while it is suspended: it stops with this error. */
  abortedWith: string | undefined;
  /** Whether a guardrail refused its last command. */
  wasRefused = false;
  readonly rest = new Continuations();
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
  readonly #spare: Transaction[] = [];
  readonly #exec = new SavedRequest();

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

  /** What the node does until `resume` counts neither as its time nor as its writes. */
  pause(): void {
    this.#wasSuspended = true;
    this.budget.pause();
    this.#headroomFailures -= this.#node.engine.allocator.headroomFailures;
  }

  resume(): void {
    this.budget.resume();
    this.#headroomFailures += this.#node.engine.allocator.headroomFailures;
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

  /** Makes everything that runs until `end` atomic. */
  begin(): void {
    this.isRunning = true;
    this.isOneCommand = false;
    this.#isCutShort = false;
    this.#headroomFailures = this.#node.engine.allocator.headroomFailures;
    this.#node.cluster?.replication.writer.beginAtomic();
  }

  end(call: Call): void {
    if (this.#isCutShort) this.stopped(call, 'guardrail');
    this.isRunning = false;
    this.memory.end();
    if (!this.#wasSuspended) this.#publish(call);
  }

  /**
   * Suspended work can have many changes, so it publishes them in further steps after `end`. Returns
   * whether this was the last.
   */
  publishSome(call: Call): boolean {
    const writer = this.#node.cluster?.replication.writer;
    if (this.#isDiscarded) {
      writer?.discardAtomic();
      this.messages.discard();
    }
    if (writer?.prepareEnd() === false) return false;
    this.#publish(call);
    return true;
  }

  #publish({ session }: Call): void {
    this.#node.cluster?.replication.writer.endAtomic(session);
    this.messages.send();
  }

  /** Executes one of its commands. The caller must check `rest.isSuspended`. */
  perform(call: Call, request: QueuedRequest): void {
    const start = call.out.length;
    this.#node.perform(call, request);
    const bytes = call.out.length - start + call.ends[call.count - 1] - call.starts[0];
    this.#untimed += request.command.isQuick && bytes <= QUICK_BYTES_MAX ? 1 : QUICK_UNTIMED_MAX;
    if (this.rest.isSuspended) this.#completeLater(call, request.command, start);
    else this.#checkRefusal(call, request.command, start);
  }

  /** Whether enough commands have run since it last returned true to check the budget again. */
  isTimeCheckDue(): boolean {
    if (this.#untimed < QUICK_UNTIMED_MAX) return false;
    this.#untimed = 0;
    return true;
  }

  #completeLater(call: Call, command: Command, replyStart: number): void {
    this.rest.add(() => {
      this.#node.admission.complete(call, command, replyStart);
      this.#checkRefusal(call, command, replyStart);
    });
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
    return this.#node.engine.allocator.headroomFailures !== this.#headroomFailures;
  }

  /** Records that a limit stopped the transaction or script; reported once, if it has written. */
  stopped({ session }: Call, cause: InterruptionCause): void {
    if (this.#isInterrupted || !this.budget.hasWritten) return;
    this.#isInterrupted = true;
    const tenant = session.namespace?.tenant.record.name ?? DEFAULT_TENANT;
    this.interruptions.add(tenant, cause, this.#node.runtime.log);
  }

  /**
   * Executes a transaction, replies and recycles it. If its replies exceed the client's output limit after it
   * has written, it still runs to its end, and the client is disconnected.
   */
  execute(call: Call, transaction: Transaction): void {
    if (!this.memory.admitsTransaction(call, transaction)) {
      call.refusedForMemory();
      call.fail(abortedBy(ERRORS.outOfMemory));
      this.recycle(transaction);
      return;
    }
    const replyStart = call.out.length;
    writeArrayHeader(call.out, transaction.count);
    this.#exec.save(call);
    this.slot = transaction.onlySlot;
    this.beginBudget();
    this.begin();
    this.memory.beginTransaction(call, transaction);
    this.#continue(call, false, {
      transaction,
      replyStart,
      repliesStart: call.out.length,
      index: 0,
      outcome: 'answered',
      overrun: undefined,
      isDiscardable: true,
    });
    if (this.rest.isSuspended) this.#node.suspensions.add(call, replyStart);
  }

  /** @param hasRun whether the current command has just ended, after a suspension */
  #continue(call: Call, hasRun: boolean, progress: Progress): void {
    try {
      if (!hasRun || this.#advance(call, progress, true)) this.#runAll(call, progress);
      if (this.isOutOfMemory) this.stopped(call, 'memory');
    } catch (error) {
      this.end(call);
      throw error;
    }
    // The slow log shows the `EXEC` request.
    this.#exec.release(call);
    if (this.rest.isSuspended) return;
    this.end(call);
    const { transaction, outcome, replyStart } = progress;
    this.recycle(transaction);
    if (outcome === 'answered') return;
    call.out.length = replyStart;
    if (outcome === 'too long') this.#node.clients.endSlow(call.session);
    else call.fail(abortedBy(outcome.refusal));
  }

  #continueLater(call: Call, hasRun: boolean, progress: Progress): void {
    this.rest.add(() => this.#continue(call, hasRun, progress));
  }

  #runAll(call: Call, progress: Progress): void {
    const { transaction } = progress;
    const first = progress.index;
    while (progress.index < transaction.count) {
      if (progress.index > 0) progress.overrun ??= this.#overrun();
      if (progress.index > first && this.isPauseDue(call)) {
        this.#continueLater(call, false, progress);
        return;
      }
      const refusal =
        progress.overrun ?? this.exceeded ?? (this.isOutOfMemory ? ERRORS.outOfMemory : undefined);
      if (refusal !== undefined && !this.budget.hasWritten) {
        if (progress.isDiscardable) {
          progress.outcome = { refusal };
          return;
        }
        progress.overrun = refusal;
      }
      if (progress.overrun === undefined) {
        transaction.seek(progress.index);
        this.perform(call, transaction);
        if (this.rest.isSuspended) {
          this.#continueLater(call, true, progress);
          return;
        }
      } else {
        this.stopped(call, 'time');
        call.fail(progress.overrun);
      }
      if (!this.#advance(call, progress, progress.overrun === undefined)) return;
    }
  }

  /** Accounts for the current command's reply. False if the transaction is discarded. */
  #advance({ out, failed }: Call, progress: Progress, hasRun: boolean): boolean {
    const { budget } = this;
    progress.index++;
    if (hasRun) {
      const { command } = progress.transaction;
      const { writesOrPublishes, isWrite, isOperation, isStateless, spec } = command;
      if (failed) this.memory.partFailed();
      else if (writesOrPublishes && !isWrite) budget.noteEffect();
      progress.isDiscardable &&= (isOperation || isStateless) && spec.group !== 'pubsub';
    }
    const { replyBytesMax } = this.#node.clientMemory;
    const replyBytes = out.length - progress.repliesStart;
    if (replyBytes <= replyBytesMax) return true;
    if (progress.isDiscardable && !budget.hasWritten) {
      progress.outcome = { refusal: replyTooLong(replyBytes, replyBytesMax, false) };
      return false;
    }
    out.length = progress.repliesStart;
    progress.outcome = 'too long';
    return true;
  }

  #overrun(): string | undefined {
    const limit = this.isTimeCheckDue() ? this.budget.exceeded() : undefined;
    const overrun = limit && this.budget.timeoutError('transaction', limit);
    return this.abortedWith ?? overrun;
  }

  /** Returns an empty transaction. */
  newTransaction(): Transaction {
    return (
      this.#spare.pop() ?? new Transaction(this.#node.cluster !== undefined, this.memory.growthOf)
    );
  }

  /** Keeps a finished transaction for reuse. */
  recycle(transaction: Transaction): void {
    if (this.#spare.length === SPARE_MAX || transaction.bytes > SPARE_BYTES_MAX) return;
    transaction.clear();
    this.#spare.push(transaction);
  }
}
