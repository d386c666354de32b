/**
 * Runs the generator that a handler has returned. It yields to its own caller only when the slice is
 * over, so most commands end within the first call of `next`.
 */
import { reserveInSteps, SPARE_BYTES } from '../../base/runtime/index.ts';
import type { AtomicExecution } from './atomic-execution.ts';
import type { Call } from './call.ts';
import { failureOf } from './failure.ts';
import { restoreRequest, saveRequest } from './saved-request.ts';
import { release } from './taken-requests.ts';
import { isLongRequest, type Rest, type Work } from './work.ts';
import type { WorkHost } from './work-host.ts';

export type CommandHost = Pick<
  WorkHost,
  'atomic' | 'clientMemory' | 'engine' | 'runtime' | 'tracking'
>;

/**
 * Runs a whole request, and then publishes its changes and messages.
 *
 * @param work undefined if only the latter is left
 */
export function* runRequest(node: WorkHost, call: Call, work: Rest, replyStart: number): Work {
  const { atomic } = node;
  const request = saveRequest(call);
  for (const _ of work === undefined ? [] : runCommand(node, call, work, replyStart)) {
    yield;
    if (atomic.messages.isFull) yield* inSlices(atomic, call, atomic.messages.send());
  }
  const rest = atomic.end(call);
  if (rest !== undefined) yield* inSlices(atomic, call, rest);
  release(request, node.turn);
}

/** Runs the work, and yields only when the slice is over. Undefined if it was aborted. */
export function* inSlices<Result>(
  atomic: AtomicExecution,
  call: Call,
  work: Work<Result>,
  isAbortable = false,
): Work<Result | undefined> {
  while (!isAbortable || atomic.abortedWith === undefined) {
    const next = work.next();
    if (next.done === true) return next.value;
    atomic.budget.countStep();
    if (atomic.isPauseDue(call)) yield;
  }
  return undefined;
}

/**
 * Runs one command, alone or as a part of a transaction or script. An exception, an abort or a time
 * limit replaces its reply with an error.
 */
export function* runCommand(node: CommandHost, call: Call, own: Work, replyStart: number): Work {
  const { atomic } = node;
  const { command, out } = call;
  // These stop by themselves, between their commands.
  const hasParts = command?.isOfScripting === true || command?.isExec === true;
  const isTracked = call.session.isTracking && command?.isTracked === true && !hasParts;
  let effectsBefore: number | undefined = atomic.budget.effects;
  const work =
    isTracked && isLongRequest(call)
      ? node.tracking.rememberAfter(call, command, own, () => (effectsBefore = undefined))
      : own;
  const request = saveRequest(call);
  out.bytesMax = node.clientMemory.replyBytesMax;
  let failure: string | undefined;
  try {
    while (failure === undefined && work.next().done !== true) {
      if (hasParts) {
        restoreRequest(call, request);
        call.failed = false;
      } else {
        failure = atomic.stopReason(call, effectsBefore);
        if (failure !== undefined || !atomic.isPauseDue(call)) continue;
        // The command keeps its cursors, and other commands get new ones.
        node.engine.collections.giveAway();
      }
      out.leap();
      yield;
      if (!hasParts && out.length > SPARE_BYTES && !out.isSized)
        yield* inSlices(atomic, call, reserveInSteps(out, Math.max(SPARE_BYTES, out.length >>> 2)));
      restoreRequest(call, request);
      if (!hasParts) failure = atomic.abortedWith;
    }
    if (failure !== undefined) work.return();
  } catch (error) {
    failure = failureOf(error, command, node.runtime.log);
  }
  call.eventsSent = undefined;
  if (failure === undefined) return;
  restoreRequest(call, request);
  out.length = replyStart;
  call.fail(failure);
}
