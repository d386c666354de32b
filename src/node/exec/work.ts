/**
 * The rest of a command that may take long. A handler returns it as a generator, and `long-work.ts`
 * runs it under the namespace lock.
 *
 * A _step_ is the work between two yields, about 50 µs. A _slice_ is the steps that run in one turn.
 * Other namespaces may run at a yield. So a generator ends its edit first, and looks up its keys
 * again afterwards, because their records may have moved.
 */
import type { Arguments } from '../request/request.ts';

export type Work<Result = void> = Generator<undefined, Result>;

/** What a handler returns: nothing if it has replied. A caller must pass it on. */
export type Rest = Work | void;

/** A step handles at most this many keys or elements, or about this many bytes. */
export const STEP_ITEMS = 512;
export const STEP_BYTES = 128 * 1024;

/** More keys, elements or names than this take steps, and so do more bytes. */
export const ITEMS_AT_ONCE = 4096;
export const BYTES_AT_ONCE = 4 * 1024 * 1024;
/** Shorter source code compiles within a few milliseconds. */
export const COMPILED_AT_ONCE_BYTES = 32 * 1024;

export function isLongRequest({ starts, ends, count }: Arguments): boolean {
  return count > ITEMS_AT_ONCE || ends[count - 1] - starts[0] > BYTES_AT_ONCE;
}

/** Runs the work to completion without yielding. */
export function atOnce<Result>(work: Work<Result>): Result {
  for (;;) {
    const next = work.next();
    if (next.done === true) return next.value;
  }
}

/**
 * Takes the first step now, so that work that needs no more costs what a plain handler does. That step
 * reserves no memory, and calls `atomic.join` before it replicates a change that others follow.
 */
export const begun = (work: Work): Rest => (work.next().done === true ? undefined : work);

/** Continues with the rest, if there is any. */
export function* andThen(rest: Rest): Work {
  if (rest !== undefined) yield* rest;
}

/** Whether the request is of a kind that is often suspended. */
export function mayBeLong(
  request: Arguments,
  { isScript, isExec, mayBeSlow }: Record<'isScript' | 'isExec' | 'mayBeSlow', boolean>,
): boolean {
  const { starts, ends, count } = request;
  const isLarge = isLongRequest(request) || ends[count - 1] - starts[0] > STEP_BYTES;
  return isScript || isExec || mayBeSlow || isLarge;
}
