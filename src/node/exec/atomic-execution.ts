/**
 * Atomic execution of a transaction's commands or a script's calls. No other client is served in
 * between, and their changes are replicated together.
 *
 * Once it has written, it runs to its end. Memory (`memory-check.ts`) and time (`time-budget.ts`)
 * can refuse it before that; later only a hard limit or a guardrail stops it, which is reported
 * (`interruptions.ts`).
 */
import { DEFAULT_TENANT, type InterruptionCause } from '../../model/index.ts';
import { writeArrayHeader } from '../../base/resp/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { Call } from './call.ts';
import type { Session } from '../connection/session.ts';
import { isRefusal } from '../admission/guardrails/request-rules.ts';
import { abortedBy, ERRORS, replyTooLong } from './errors.ts';
import { Interruptions } from './interruptions.ts';
import { MemoryCheck, type MemoryCheckHost } from './memory-check.ts';
import { TimeBudget, type TimeBudgetHost } from './time-budget.ts';
import { Transaction, type QueuedRequest } from './transaction.ts';

export type AtomicExecutionHost = MemoryCheckHost &
  TimeBudgetHost & {
    readonly runtime: Pick<Runtime, 'log'>;
    readonly clientMemory: { readonly replyBytesMax: number };
    readonly clients: { endSlow(session: Session): void };
    /** Undefined: the node is standalone. */
    readonly cluster:
      | {
          readonly replication: { readonly writer: { beginAtomic(): void } };
          endAtomic(writer: Session): void;
        }
      | undefined;
    /** Executes a queued request. */
    perform(call: Call, request: QueuedRequest): void;
  };

/** `refusal`: nothing was written, and the transaction is discarded with this error. */
type Outcome = 'answered' | 'too long' | { readonly refusal: string };

const SPARE_MAX = 64;
const SPARE_BYTES_MAX = 16 * 1024;

export class AtomicExecution {
  readonly #node: AtomicExecutionHost;
  /** Whether a transaction or script is running. Its commands can neither block nor yield. */
  isRunning = false;
  readonly memory: MemoryCheck;
  readonly budget: TimeBudget;
  readonly interruptions = new Interruptions();
  /** The error of a limit that one of its commands has exceeded, such as the reply limit. */
  exceeded: string | undefined;
  #headroomFailures = 0;
  #isInterrupted = false;
  /** Whether a guardrail has prevented some of its changes. */
  #isCutShort = false;
  readonly #spare: Transaction[] = [];

  constructor(node: AtomicExecutionHost) {
    this.#node = node;
    this.memory = new MemoryCheck(node);
    this.budget = new TimeBudget(node);
  }

  /** The limits of a transaction or a script count from here. */
  beginBudget(): void {
    this.budget.begin();
    this.exceeded = undefined;
    this.#isInterrupted = false;
  }

  /** Makes everything that runs until `end` atomic. */
  begin(): void {
    this.isRunning = true;
    this.#isCutShort = false;
    this.#headroomFailures = this.#node.engine.allocator.headroomFailures;
    this.#node.cluster?.replication.writer.beginAtomic();
  }

  end(call: Call): void {
    if (this.#isCutShort) this.stopped(call, 'guardrail');
    this.isRunning = false;
    this.memory.end();
    this.#node.cluster?.endAtomic(call.session);
  }

  /** Executes one of its commands, and returns whether a guardrail refused it. */
  perform(call: Call, request: QueuedRequest): boolean {
    const start = call.out.length;
    this.#node.perform(call, request);
    if (!call.failed || !isRefusal(call.out.bytes, start)) return false;
    if (request.command.isWrite) this.cutShort();
    return true;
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
   * Executes a transaction and replies. If its replies exceed the client's output limit after it
   * has written, it still runs to its end, and the client is disconnected.
   */
  execute(call: Call, transaction: Transaction): void {
    if (!this.memory.admitsTransaction(call, transaction)) {
      call.refusedForMemory();
      call.fail(abortedBy(ERRORS.noRoom));
      return;
    }
    const { command, bytes, starts, ends, count, slot, out } = call;
    const start = out.length;
    let outcome: Outcome;
    writeArrayHeader(out, transaction.count);
    this.beginBudget();
    this.begin();
    this.memory.beginTransaction(call, transaction);
    try {
      outcome = this.#runAll(call, transaction);
      if (this.isOutOfMemory) this.stopped(call, 'memory');
    } finally {
      this.end(call);
    }
    // Restore the `EXEC` request for the slow log.
    call.command = command;
    call.bytes = bytes;
    call.starts = starts;
    call.ends = ends;
    call.count = count;
    call.slot = slot;
    call.failed = false;
    if (outcome === 'answered') return;
    out.length = start;
    if (outcome === 'too long') this.#node.clients.endSlow(call.session);
    else call.fail(abortedBy(outcome.refusal));
  }

  #runAll(call: Call, transaction: Transaction): Outcome {
    const { budget } = this;
    const { out } = call;
    const { replyBytesMax } = this.#node.clientMemory;
    const start = out.length;
    let outcome: Outcome = 'answered';
    let overrun: string | undefined;
    // False after a command such as SELECT or SUBSCRIBE, whose reply the client must get.
    let isDiscardable = true;
    for (let index = 0; index < transaction.count; index++) {
      if (index > 0) overrun ??= this.#overrun();
      const refusal = overrun ?? this.exceeded ?? (this.isOutOfMemory ? ERRORS.noRoom : undefined);
      if (refusal !== undefined && !budget.hasWritten) {
        if (isDiscardable) return { refusal };
        overrun = refusal;
      }
      if (overrun === undefined) {
        transaction.seek(index);
        this.perform(call, transaction);
        const { writesOrPublishes, isWrite, isOperation, isStateless, spec } = transaction.command;
        if (call.failed) this.memory.partFailed();
        else if (writesOrPublishes && !isWrite) budget.noteEffect();
        isDiscardable &&= (isOperation || isStateless) && spec.group !== 'pubsub';
      } else {
        this.stopped(call, 'time');
        call.fail(overrun);
      }
      const replyBytes = out.length - start;
      if (replyBytes <= replyBytesMax) continue;
      if (isDiscardable && !budget.hasWritten) {
        return { refusal: replyTooLong(replyBytes, replyBytesMax, false) };
      }
      out.length = start;
      outcome = 'too long';
    }
    return outcome;
  }

  #overrun(): string | undefined {
    const limit = this.budget.exceeded();
    return limit && `ERR the transaction took longer than ${limit} and was stopped`;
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
