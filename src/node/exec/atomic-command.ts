/**
 * Runs one long command like a transaction of its own: it is suspended every few milliseconds, its
 * namespace stays locked, and its changes are replicated as one block. See `suspensions.ts`.
 *
 * The command is a generator that reads, edits and replies in place, through its `Call`. Other
 * namespaces may run where it yields, so it must end its edit first, and look up its keys again
 * afterwards. It has no time limit: its work is limited by its arguments and its values.
 */
import type { NodeParts } from '../node-parts.ts';
import type { Call } from './call.ts';
import { failureOf } from './failure.ts';
import { SavedRequest } from './saved-request.ts';
import type { Work } from './work-in-steps.ts';

/** Evicted between two yields. */
const FREED_BYTES = 64 * 1024;

/**
 * Call it last in a handler. Within a transaction or script, the work becomes a part of that.
 *
 * @param work must yield directly after it has started another long command
 */
export function runAtomically(call: Call, node: NodeParts, work: Work): void {
  const { atomic, suspensions, waiting, runtime } = node;
  const isPart = atomic.isRunning;
  const replyStart = call.out.length;
  const request = new SavedRequest();
  const fail = (text: string): void => {
    call.out.length = replyStart;
    call.fail(text);
  };
  const resume = (): void => {
    const { failed } = call;
    request.restore(call);
    call.failed = failed;
    advance();
  };
  /** Returns what continues the work, if it is suspended. */
  const runSlice = (): (() => void) | undefined => {
    while (atomic.abortedWith === undefined) {
      if (work.next().done === true) return undefined;
      if (atomic.rest.isSuspended) return advance;
      // Reads the clock, and tells the meta leader if the node is busy for long.
      atomic.budget.exceeded(true);
      if (waiting.isServing || !atomic.isPauseDue(call)) continue;
      request.save(call);
      return resume;
    }
    work.return();
    fail(atomic.abortedWith);
    return undefined;
  };
  const advance = (): void => {
    try {
      const rest = runSlice();
      if (rest !== undefined) {
        atomic.rest.add(rest);
        return;
      }
    } catch (error) {
      fail(failureOf(error, call.command, runtime.log));
    }
    call.eventsSent = undefined;
    call.isBatch = false;
    if (isPart) return;
    if (atomic.isOutOfMemory) atomic.stopped(call, 'memory');
    atomic.end(call);
  };
  if (!isPart) {
    call.load(call.keep());
    atomic.slot = call.slot;
    atomic.beginBudget();
    atomic.begin();
    atomic.isOneCommand = true;
  }
  call.eventsSent = new Set();
  advance();
  if (!isPart && atomic.rest.isSuspended) suspensions.add(call, replyStart);
}

/**
 * Frees memory for `bytes` more of a collection, a little at a time, so that the edits that follow
 * need not evict. They may use the headroom, since other tenants can take that memory meanwhile.
 *
 * @returns false if they cannot fit
 */
export function* makeRoom({ engine, domain }: Call, bytes: number): Generator<undefined, boolean> {
  const { allocator } = engine;
  if (allocator[allocator.mayUseHeadroom ? 'canFinish' : 'canHold'](domain, bytes)) {
    for (let freed = FREED_BYTES; freed < bytes; freed += FREED_BYTES) {
      if (!engine.reserveParts(domain, freed)) return false;
      yield;
    }
  }
  if (!engine.reserveParts(domain, bytes)) return false;
  allocator.mayUseHeadroom = true;
  return true;
}
