/**
 * Executes a transaction's commands, and replies. If its replies exceed the client's output limit
 * after it has written, it still runs to its end, and the client is disconnected.
 */
import { writeArrayHeader } from '../../base/resp/index.ts';
import type { Session } from '../connection/session.ts';
import type { AtomicExecution } from './atomic-execution.ts';
import type { Call } from './call.ts';
import { abortedBy, ERRORS, replyTooLong } from './errors.ts';
import { reserveForTransaction } from './reservations.ts';
import { SavedRequest } from './saved-request.ts';
import type { Transaction, Transactions } from './transaction.ts';
import { STEP_BYTES, type Rest, type Work } from './work.ts';

export interface TransactionHost {
  readonly atomic: AtomicExecution;
  readonly transactions: Transactions;
  readonly clientMemory: { readonly replyBytesMax: number };
  readonly clients: { endSlow(session: Session): void };
}

/** `refusal`: nothing was written, and the transaction is discarded with this error. */
type Outcome = 'answered' | 'too long' | { readonly refusal: string };

export function runTransaction(call: Call, node: TransactionHost, transaction: Transaction): Rest {
  if (node.atomic.memory.admitsTransaction(call, transaction)) {
    return new TransactionRun(call, node, transaction).start();
  }
  call.refusedForMemory();
  call.fail(abortedBy(ERRORS.outOfMemory));
  node.transactions.recycle(transaction);
}

class TransactionRun {
  readonly #call: Call;
  readonly #node: TransactionHost;
  readonly #atomic: AtomicExecution;
  readonly #transaction: Transaction;
  /** The slow log shows the `EXEC` request. */
  readonly #exec = new SavedRequest();
  readonly #replyStart: number;
  /** After the array's header. */
  #repliesStart = 0;
  #index = 0;
  #outcome: Outcome = 'answered';
  #overrun: string | undefined;
  /** False after a command such as SELECT or SUBSCRIBE, whose reply the client must get. */
  #isDiscardable = true;

  constructor(call: Call, node: TransactionHost, transaction: Transaction) {
    this.#call = call;
    this.#node = node;
    this.#atomic = node.atomic;
    this.#transaction = transaction;
    this.#replyStart = call.out.length;
  }

  start(): Rest {
    const call = this.#call;
    const atomic = this.#atomic;
    const transaction = this.#transaction;
    writeArrayHeader(call.out, transaction.count);
    this.#repliesStart = call.out.length;
    this.#exec.save(call);
    atomic.slot = transaction.onlySlot;
    atomic.beginBudget();
    atomic.begin(true);
    const isReserved = atomic.memory.beginTransaction(call, transaction, STEP_BYTES);
    const rest = isReserved ? this.#runSome() : this.#reserve();
    if (rest === undefined) return this.#end();
    this.#exec.restore(call);
    return this.#runRest(rest);
  }

  *#runRest(first: Work): Work {
    for (let rest: Rest = first; rest !== undefined; rest = this.#runSome()) yield* rest;
    this.#end();
  }

  *#reserve(): Work {
    const call = this.#call;
    const atomic = this.#atomic;
    const reserving = reserveForTransaction(call, this.#transaction);
    let next = reserving.next();
    for (; next.done !== true && atomic.abortedWith === undefined; next = reserving.next()) {
      atomic.budget.countStep();
      if (atomic.isPauseDue(call)) yield;
    }
    if (next.value !== false) return;
    call.refusedForMemory();
    this.#discard(ERRORS.outOfMemory);
  }

  /** Runs commands until the end, or returns what must happen before the next. */
  #runSome(): Rest {
    const call = this.#call;
    const atomic = this.#atomic;
    const transaction = this.#transaction;
    const first = this.#index;
    while (this.#index < transaction.count) {
      if (this.#index > 0) this.#overrun ??= this.#overrunNow();
      if (this.#index > first && atomic.isPauseDue(call)) return pause();
      const refusal =
        this.#overrun ?? atomic.exceeded ?? (atomic.isOutOfMemory ? ERRORS.outOfMemory : undefined);
      if (refusal !== undefined && !atomic.budget.hasWritten) {
        if (this.#isDiscardable) return this.#discard(refusal);
        this.#overrun = refusal;
      }
      if (this.#overrun === undefined) {
        transaction.seek(this.#index);
        const rest = atomic.perform(call, transaction);
        if (rest !== undefined) return this.#finishCommand(rest);
      } else {
        atomic.stopped(call, 'time');
        call.fail(this.#overrun);
      }
      this.#advance(this.#overrun === undefined);
    }
  }

  *#finishCommand(rest: Work): Work {
    yield* rest;
    this.#advance(true);
  }

  #discard(refusal: string): void {
    this.#outcome = { refusal };
    this.#index = this.#transaction.count;
  }

  /** Accounts for the current command's reply. */
  #advance(hasRun: boolean): void {
    const { out, failed } = this.#call;
    const { budget, memory } = this.#atomic;
    this.#index++;
    if (hasRun) {
      const { command } = this.#transaction;
      const { writesOrPublishes, isWrite, isOperation, isStateless, spec } = command;
      if (failed) memory.partFailed();
      else if (writesOrPublishes && !isWrite) budget.noteEffect();
      this.#isDiscardable &&= (isOperation || isStateless) && spec.group !== 'pubsub';
    }
    const { replyBytesMax } = this.#node.clientMemory;
    const replyBytes = out.length - this.#repliesStart;
    if (replyBytes <= replyBytesMax) return;
    if (this.#isDiscardable && !budget.hasWritten) {
      this.#discard(replyTooLong(replyBytes, replyBytesMax, false));
    } else {
      out.length = this.#repliesStart;
      this.#outcome = 'too long';
    }
  }

  #overrunNow(): string | undefined {
    const atomic = this.#atomic;
    const limit = atomic.isTimeCheckDue() ? atomic.budget.exceeded() : undefined;
    return atomic.abortedWith ?? (limit && atomic.budget.timeoutError('transaction', limit));
  }

  #end(): void {
    const call = this.#call;
    const outcome = this.#outcome;
    if (this.#atomic.isOutOfMemory) this.#atomic.stopped(call, 'memory');
    this.#exec.restore(call);
    this.#node.transactions.recycle(this.#transaction);
    if (outcome === 'answered') return;
    call.out.length = this.#replyStart;
    if (outcome === 'too long') this.#node.clients.endSlow(call.session);
    else call.fail(abortedBy(outcome.refusal));
  }
}

function* pause(): Work {
  yield;
}
