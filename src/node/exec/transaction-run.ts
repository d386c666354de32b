/**
 * Executes a transaction's commands, and replies. If its replies exceed the client's output limit
 * after it has written, it still runs to its end, and the client is disconnected.
 */
import { writeArrayHeader } from '../../base/resp/index.ts';
import type { Session } from '../connection/session.ts';
import type { Call } from './call.ts';
import { abortedBy, ERRORS, replyTooLong } from './errors.ts';
import { inSlices, type CommandHost } from './long-work.ts';
import { restoreRequest, saveRequest, type SavedRequest } from './saved-request.ts';
import { creditPresentSizes, reserveForTransaction } from './transaction-needs.ts';
import type { Transaction, Transactions } from './transaction.ts';
import { andThen, STEP_BYTES, type Rest, type Work } from './work.ts';
import type { WorkHost } from './work-host.ts';

export interface TransactionHost
  extends Pick<WorkHost, 'clientMemory' | 'cluster' | 'databases'>, CommandHost {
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
  if (!atomic.memory.admitsTransaction(call, transaction)) return run.refuseForMemory();
  atomic.slot = transaction.onlySlot;
  atomic.beginBudget(call.beganAtUs);
  atomic.begin(true, transaction.writesOrPublishes);
  if (transaction.extraBytesMax > STEP_BYTES && transaction.bytes <= STEP_BYTES)
    creditPresentSizes(call, transaction);
  const isReserved = atomic.memory.beginTransaction(call, transaction, STEP_BYTES);
  const isPinned = pinning === undefined || pinning.next().done === true;
  return isReserved && isPinned ? run.start() : run.prepare(pinning, isReserved);
}

/** A short transaction needs no generator, which would add 5% to its cost. */
class TransactionRun {
  readonly #call: Call;
  readonly #node: TransactionHost;
  readonly #transaction: Transaction;
  readonly #replyStart: number;
  /** The slow log shows the `EXEC` request. */
  readonly #request: SavedRequest;
  #repliesStart = 0;
  /** The error of all remaining commands. */
  #overrun: string | undefined;
  /** Set if nothing was written, and the transaction is discarded with this error. */
  #refusal: string | undefined;
  /** False after a command such as SELECT or SUBSCRIBE, whose reply the client must get. */
  #isDiscardable = true;
  #isTooLong = false;

  constructor(call: Call, node: TransactionHost, transaction: Transaction) {
    this.#call = call;
    this.#node = node;
    this.#transaction = transaction;
    this.#replyStart = call.out.length;
    this.#request = saveRequest(call);
  }

  refuseForMemory(): void {
    this.#call.refusedForMemory();
    this.#refusal = ERRORS.outOfMemory;
    this.#end();
  }

  *prepare(pinning: Work | undefined, isReserved: boolean): Work {
    const [call, { atomic }] = [this.#call, this.#node];
    if (pinning !== undefined) yield* inSlices(atomic, call, pinning, true);
    const reserving = reserveForTransaction(call, this.#node, this.#transaction);
    const fits = isReserved || (yield* inSlices(atomic, call, reserving)) === true;
    atomic.budget.restartTime();
    atomic.claim.isSettled = !isReserved;
    yield* andThen(fits ? this.start() : this.refuseForMemory());
  }

  start(): Rest {
    const { out } = this.#call;
    writeArrayHeader(out, this.#transaction.count);
    this.#repliesStart = out.length;
    const rest = this.#runFrom(0);
    if (rest === undefined) return;
    restoreRequest(this.#call, this.#request);
    return toEnd(rest);
  }

  /** Runs commands until the slice is over, or ends the transaction. */
  #runFrom(first: number): Slices | void {
    const [call, transaction, { atomic }] = [this.#call, this.#transaction, this.#node];
    for (let index = first; index < transaction.count && this.#refusal === undefined; index++) {
      if (index > 0) {
        const limit = atomic.isTimeCheckDue() ? atomic.budget.exceeded() : undefined;
        this.#overrun ??= limit && atomic.budget.timeoutError('transaction', limit);
        if (atomic.isPauseDue(call)) return this.#resume(index);
      }
      if (!this.#mayGoOn()) continue;
      transaction.seek(index);
      const rest = atomic.perform(call, transaction);
      if (rest !== undefined) return this.#resume(index + 1, rest);
      this.#performed();
    }
    if (atomic.isOutOfMemory) atomic.stopped(call, 'memory');
    this.#end();
  }

  /** @param rest that of the previous command, which begins with a pause */
  *#resume(next: number, rest?: Work): Slices {
    if (rest === undefined) {
      yield;
    } else {
      yield* rest;
      this.#performed();
    }
    return this.#runFrom(next);
  }

  /** Otherwise the next command has failed, or the transaction is refused. */
  #mayGoOn(): boolean {
    const { atomic } = this.#node;
    this.#overrun ??= atomic.abortedWith;
    const refusal =
      this.#overrun ?? atomic.exceeded ?? (atomic.isOutOfMemory ? ERRORS.outOfMemory : undefined);
    if (refusal !== undefined && !atomic.budget.hasWritten) this.#overrun = refusal;
    if (this.#overrun === undefined) return true;
    if (this.#isDiscardable && !atomic.budget.hasWritten) {
      this.#refusal = refusal;
    } else {
      atomic.stopped(this.#call, 'time');
      this.#call.fail(this.#overrun);
      this.#limitReplies();
    }
    return false;
  }

  #performed(): void {
    const { budget, memory } = this.#node.atomic;
    const { writesOrPublishes, isWrite, isOperation, isStateless, spec } =
      this.#transaction.command;
    if (this.#call.failed) memory.partFailed();
    else if (writesOrPublishes && !isWrite) budget.noteEffect();
    this.#isDiscardable &&= (isOperation || isStateless) && spec.group !== 'pubsub';
    this.#limitReplies();
  }

  #limitReplies(): void {
    const { atomic, clientMemory } = this.#node;
    const bytes = this.#call.out.length - this.#repliesStart;
    if (bytes <= clientMemory.replyBytesMax) return;
    if (this.#isDiscardable && !atomic.budget.hasWritten)
      this.#refusal ??= replyTooLong(bytes, clientMemory.replyBytesMax, false);
    this.#call.out.length = this.#repliesStart;
    this.#isTooLong = true;
  }

  #end(): void {
    const call = this.#call;
    restoreRequest(this.#call, this.#request);
    call.failed = false;
    this.#node.transactions.recycle(this.#transaction);
    if (this.#refusal === undefined && !this.#isTooLong) return;
    call.out.length = this.#replyStart;
    if (this.#refusal === undefined) this.#node.clients.endSlow(call.session);
    else call.fail(abortedBy(this.#refusal));
  }
}

/** Work that may end with more work. */
type Slices = Generator<undefined, Slices | void>;

function* toEnd(first: Slices): Work {
  for (let rest: Slices | void = first; rest !== undefined;) rest = yield* rest;
}
