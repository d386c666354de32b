/**
 * Executes a transaction's commands, and replies. If its replies exceed the client's output limit
 * after it has written, it still runs to its end, and the client is disconnected.
 */
import { writeArrayHeader } from '../../base/resp/index.ts';
import { reserveInSteps } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import { markKeyCounts } from './added-keys.ts';
import type { Call } from './call.ts';
import { TRAIT } from './command.ts';
import { abortedBy, ERRORS, replyTooLong } from './errors.ts';
import { inSlices, type CommandHost } from './long-work.ts';
import { restoreRequest, saveRequest, type SavedRequest } from './saved-request.ts';
import { creditPresentSizes, reserveForTransaction } from './transaction-needs.ts';
import type { Transaction, Transactions } from './transaction.ts';
import { andThen, BYTES_AT_ONCE, STEP_BYTES, type Rest, type Work } from './work.ts';
import type { WorkHost } from './work-host.ts';

export interface TransactionHost
  extends Pick<WorkHost, 'cluster' | 'databases' | 'suspensions'>, CommandHost {
  readonly transactions: Transactions;
  readonly clients: { endSlow(session: Session): void };
}

/** @param pinning pins the watched keys */
export function runTransaction(
  call: Call,
  node: TransactionHost,
  transaction: Transaction,
  pinning?: Work,
): Rest {
  const { atomic } = node;
  const run = new TransactionRun(call, node, transaction);
  if (!atomic.memory.admitsTransaction(call, transaction)) {
    run.refuseForMemory();
    return run.end();
  }
  atomic.slot = transaction.onlySlot;
  atomic.routedSlot = transaction.commonSlot;
  atomic.hasReplicas = transaction.isRoutedWhole ? true : undefined;
  atomic.beginBudget(call.beganAtUs);
  atomic.begin(true, transaction.writesOrPublishes);
  markKeyCounts(call.domain);
  if (transaction.extraBytesMax > STEP_BYTES && transaction.bytes <= STEP_BYTES)
    creditPresentSizes(call, transaction);
  const isReserved = atomic.memory.beginTransaction(call, transaction, STEP_BYTES);
  const isPinned = pinning === undefined || pinning.next().done === true;
  const first = isReserved && isPinned ? run.begin() : run.prepare(pinning, isReserved);
  if (first === undefined) return run.end();
  const work = run.finish(first);
  // It yields only when the slice is over.
  return work.next().done === true ? run.end() : run.rest(work);
}

/** A short transaction calls no generator: one would add a twentieth to its cost. */
class TransactionRun {
  readonly #call: Call;
  readonly #node: TransactionHost;
  readonly #transaction: Transaction;
  readonly #replyStart: number;
  /** The slow log shows the `EXEC` request. */
  readonly #request: SavedRequest;
  /** Of the next command. */
  #index = 0;
  #repliesStart = 0;
  #lastStart = 0;
  /** Nothing was written, and the transaction is discarded with this error. */
  #refusal: string | undefined;
  /** The error of all remaining commands. */
  #overrun: string | undefined;
  #isTooLong = false;
  /** False after a command such as SELECT or SUBSCRIBE, whose reply the client must get. */
  #isDiscardable = true;

  constructor(call: Call, node: TransactionHost, transaction: Transaction) {
    this.#call = call;
    this.#node = node;
    this.#transaction = transaction;
    this.#replyStart = call.out.length;
    this.#request = saveRequest(call);
  }

  rest(work: Work): Work {
    restoreRequest(this.#call, this.#request);
    return this.#thenEnd(work);
  }

  *#thenEnd(work: Work): Work {
    yield;
    yield* work;
    this.end();
  }

  end(): void {
    const call = this.#call;
    const node = this.#node;
    restoreRequest(call, this.#request);
    call.failed = false;
    this.#transaction.free();
    node.transactions.recycle(this.#transaction);
    if (this.#refusal === undefined && !this.#isTooLong) return;
    call.out.length = this.#replyStart;
    if (this.#refusal === undefined) node.clients.endSlow(call.session);
    else call.fail(abortedBy(this.#refusal));
  }

  refuseForMemory(): void {
    this.#call.refusedForMemory();
    this.#refusal = ERRORS.outOfMemory;
  }

  *prepare(pinning: Work | undefined, isReserved: boolean): Work {
    const [call, node] = [this.#call, this.#node];
    const { atomic } = node;
    if (pinning !== undefined) yield* inSlices(atomic, call, pinning, true);
    const reserving = reserveForTransaction(call, node, this.#transaction);
    const fits = isReserved || (yield* inSlices(atomic, call, reserving)) === true;
    atomic.budget.restartTime();
    atomic.claim.isSettled = !isReserved;
    if (fits) yield* andThen(this.begin());
    else this.refuseForMemory();
  }

  begin(): Rest {
    const { out } = this.#call;
    out.bytesMax = this.#node.clientMemory.replyBytesMax;
    writeArrayHeader(out, this.#transaction.count);
    this.#repliesStart = this.#lastStart = out.length;
    return this.#runCommands();
  }

  *finish(first: Work): Work {
    for (let rest: Rest = first; rest !== undefined; rest = this.#runCommands()) yield* rest;
  }

  /** Stops at a command that may have to pause, and returns the rest of that. */
  #runCommands(): Rest {
    const { count, traits } = this.#transaction;
    const hasPauses = (traits & (TRAIT.script | TRAIT.subscription)) !== 0;
    while (this.#index < count && this.#refusal === undefined) {
      const mayPause = hasPauses || this.#hasLargeReply() || this.#isPauseDue();
      const rest = mayPause ? this.#performAfterPauses() : this.#perform();
      if (rest !== undefined) return rest;
    }
    if (this.#node.atomic.isOutOfMemory) this.#node.atomic.stopped(this.#call, 'memory');
  }

  #hasLargeReply(): boolean {
    return this.#index > 0 && this.#call.out.length > BYTES_AT_ONCE;
  }

  /** It also checks the time limits. */
  #isPauseDue(): boolean {
    if (this.#index === 0) return false;
    const { atomic } = this.#node;
    const limit = atomic.isTimeCheckDue() ? atomic.budget.exceeded() : undefined;
    this.#overrun ??= limit && atomic.budget.timeoutError('transaction', limit);
    return atomic.isPauseDue(this.#call);
  }

  *#performAfterPauses(): Work {
    const [call, transaction] = [this.#call, this.#transaction];
    const { atomic, suspensions } = this.#node;
    const { out } = call;
    if (this.#hasLargeReply()) {
      // Only a reply that is larger than this makes the buffer grow at once.
      const likelyBytes = Math.max(out.length - this.#lastStart, out.length >>> 2);
      const spareBytes = Math.min(likelyBytes, Math.max(0, out.bytesMax - out.length));
      yield* inSlices(atomic, call, reserveInSteps(out, spareBytes));
    }
    if (this.#isPauseDue()) yield;
    transaction.seek(this.#index);
    if (transaction.command.traits & TRAIT.subscription) {
      // Earlier messages go to the earlier subscriptions.
      atomic.messages.hasSubscribed = true;
      yield* inSlices(atomic, call, atomic.messages.send(), true);
    }
    // A script may have used up the reservation.
    const mayLack = transaction.hasScripts && this.#overrun === undefined;
    while (mayLack && suspensions.memory.delaysPart(call.load(transaction), transaction.command))
      yield;
    yield* andThen(this.#perform());
  }

  #perform(): Rest {
    const call = this.#call;
    const { atomic } = this.#node;
    this.#lastStart = call.out.length;
    if (atomic.abortedWith !== undefined) this.#overrun ??= atomic.abortedWith;
    const refusal =
      this.#overrun ?? atomic.exceeded ?? (atomic.isOutOfMemory ? ERRORS.outOfMemory : undefined);
    if (refusal !== undefined && !atomic.budget.hasWritten) {
      if (this.#isDiscardable) return void (this.#refusal = refusal);
      this.#overrun = refusal;
    }
    this.#transaction.seek(this.#index++);
    if (this.#overrun === undefined) {
      const rest = atomic.perform(call, this.#transaction);
      return rest === undefined ? this.#performed() : this.#performRest(rest);
    }
    atomic.stopped(call, 'time');
    call.fail(this.#overrun);
    this.#limitReply();
  }

  *#performRest(rest: Work): Work {
    yield* rest;
    this.#performed();
  }

  #performed(): undefined {
    const { atomic } = this.#node;
    const { memory, budget } = atomic;
    const { command } = this.#transaction;
    const { writesOrPublishes, isWrite, needsReply } = command;
    if (command.isOfScripting && !command.isScript) atomic.hasUsedCode = true;
    if (this.#call.failed) memory.partFailed();
    else if (writesOrPublishes && !isWrite) budget.noteEffect();
    if (needsReply) this.#isDiscardable = false;
    this.#limitReply();
  }

  #limitReply(): void {
    const { out } = this.#call;
    const { replyBytesMax } = this.#node.clientMemory;
    const replyBytes = out.length - this.#repliesStart;
    if (replyBytes <= replyBytesMax) return;
    if (this.#isDiscardable && !this.#node.atomic.budget.hasWritten) {
      this.#refusal = replyTooLong(replyBytes, replyBytesMax, false);
      return;
    }
    out.length = this.#repliesStart;
    this.#isTooLong = true;
  }
}
