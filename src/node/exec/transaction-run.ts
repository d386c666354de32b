/**
 * Executes a transaction's commands, and replies. If its replies exceed the client's output limit
 * after it has written, it still runs to its end, and the client is disconnected.
 */
import { writeArrayHeader } from '../../base/resp/index.ts';
import { reserveInSteps } from '../../base/runtime/index.ts';
import type { Session } from '../connection/session.ts';
import type { Call } from './call.ts';
import { abortedBy, ERRORS, replyTooLong } from './errors.ts';
import { inSlices, type CommandHost } from './long-work.ts';
import { restoreRequest, saveRequest, type SavedRequest } from './saved-request.ts';
import { creditPresentSizes, reserveForTransaction } from './transaction-needs.ts';
import type { Transaction, Transactions } from './transaction.ts';
import { BYTES_AT_ONCE, STEP_BYTES, type Rest, type Work } from './work.ts';
import type { WorkHost } from './work-host.ts';

export interface TransactionHost
  extends Pick<WorkHost, 'cluster' | 'databases' | 'suspensions'>, CommandHost {
  readonly transactions: Transactions;
  readonly clients: { endSlow(session: Session): void };
}

/** `refusal`: nothing was written, and the transaction is discarded with this error. */
type Outcome = 'answered' | 'too long' | { readonly refusal: string };

/** @param pinning pins the watched keys */
export function runTransaction(
  call: Call,
  node: TransactionHost,
  transaction: Transaction,
  pinning?: Work,
): Rest {
  const { atomic } = node;
  const replyStart = call.out.length;
  if (!atomic.memory.admitsTransaction(call, transaction))
    return end(call, node, transaction, replyStart, refusedForMemory(call));
  // The slow log shows the `EXEC` request.
  const request = saveRequest(call);
  atomic.slot = transaction.onlySlot;
  atomic.routedSlot = transaction.commonSlot;
  atomic.beginBudget(call.beganAtUs);
  atomic.begin(true, transaction.writesOrPublishes);
  if (transaction.extraBytesMax > STEP_BYTES && transaction.bytes <= STEP_BYTES)
    creditPresentSizes(call, transaction);
  const isReserved = atomic.memory.beginTransaction(call, transaction, STEP_BYTES);
  const isPinned = pinning === undefined || pinning.next().done === true;
  const work =
    isReserved && isPinned
      ? runCommands(call, node, transaction)
      : prepareAndRun(call, node, transaction, pinning, isReserved);
  // It yields only when the slice is over, so a short transaction needs no other generator.
  const first = work.next();
  restoreRequest(call, request);
  if (first.done === true) return end(call, node, transaction, replyStart, first.value);
  return runRest(call, node, transaction, replyStart, saveRequest(call), work);
}

function* runRest(
  call: Call,
  node: TransactionHost,
  transaction: Transaction,
  replyStart: number,
  request: SavedRequest,
  work: Work<Outcome>,
): Work {
  yield;
  const outcome = yield* work;
  restoreRequest(call, request);
  end(call, node, transaction, replyStart, outcome);
}

function end(
  call: Call,
  node: TransactionHost,
  transaction: Transaction,
  replyStart: number,
  outcome: Outcome,
): void {
  call.failed = false;
  node.transactions.recycle(transaction);
  if (outcome === 'answered') return;
  call.out.length = replyStart;
  if (outcome === 'too long') node.clients.endSlow(call.session);
  else call.fail(abortedBy(outcome.refusal));
}

function refusedForMemory(call: Call): Outcome {
  call.refusedForMemory();
  return { refusal: ERRORS.outOfMemory };
}

function* prepareAndRun(
  call: Call,
  node: TransactionHost,
  transaction: Transaction,
  pinning: Work | undefined,
  isReserved: boolean,
): Work<Outcome> {
  const { atomic } = node;
  if (pinning !== undefined) yield* inSlices(atomic, call, pinning, true);
  const reserving = reserveForTransaction(call, node, transaction);
  const fits = isReserved || (yield* inSlices(atomic, call, reserving)) === true;
  atomic.budget.restartTime();
  atomic.claim.isSettled = !isReserved;
  return fits ? yield* runCommands(call, node, transaction) : refusedForMemory(call);
}

function* runCommands(call: Call, node: TransactionHost, transaction: Transaction): Work<Outcome> {
  const { atomic, clientMemory } = node;
  const { budget, memory } = atomic;
  const { out } = call;
  out.bytesMax = clientMemory.replyBytesMax;
  writeArrayHeader(out, transaction.count);
  const repliesStart = out.length;
  let outcome: Outcome = 'answered';
  /** The error of all remaining commands. */
  let overrun: string | undefined;
  /** False after a command such as SELECT or SUBSCRIBE, whose reply the client must get. */
  let isDiscardable = true;
  for (let index = 0, lastStart = repliesStart; index < transaction.count; index++) {
    if (index > 0) {
      if (out.length > BYTES_AT_ONCE) {
        // Only a reply that is larger than this makes the buffer grow at once.
        const likelyBytes = Math.max(out.length - lastStart, out.length >>> 2);
        const spareBytes = Math.min(likelyBytes, Math.max(0, out.bytesMax - out.length));
        yield* inSlices(atomic, call, reserveInSteps(out, spareBytes));
      }
      lastStart = out.length;
      const limit = atomic.isTimeCheckDue() ? budget.exceeded() : undefined;
      overrun ??= limit && budget.timeoutError('transaction', limit);
      if (atomic.isPauseDue(call)) yield;
    }
    overrun ??= atomic.abortedWith;
    const refusal =
      overrun ?? atomic.exceeded ?? (atomic.isOutOfMemory ? ERRORS.outOfMemory : undefined);
    if (refusal !== undefined && !budget.hasWritten) {
      if (isDiscardable) return { refusal };
      overrun = refusal;
    }
    if (overrun === undefined) {
      transaction.seek(index);
      const { writesOrPublishes, isWrite, isOperation, isStateless, spec } = transaction.command;
      // A script may have used up the reservation.
      while (
        transaction.hasScripts &&
        node.suspensions.memory.delaysPart(call.load(transaction), transaction.command)
      )
        yield;
      const rest = atomic.perform(call, transaction);
      if (rest !== undefined) yield* rest;
      if (call.failed) memory.partFailed();
      else if (writesOrPublishes && !isWrite) budget.noteEffect();
      isDiscardable &&= (isOperation || isStateless) && spec.group !== 'pubsub';
    } else {
      atomic.stopped(call, 'time');
      call.fail(overrun);
    }
    const replyBytes = out.length - repliesStart;
    if (replyBytes <= clientMemory.replyBytesMax) continue;
    if (isDiscardable && !budget.hasWritten)
      return { refusal: replyTooLong(replyBytes, clientMemory.replyBytesMax, false) };
    out.length = repliesStart;
    outcome = 'too long';
  }
  if (atomic.isOutOfMemory) atomic.stopped(call, 'memory');
  return outcome;
}
