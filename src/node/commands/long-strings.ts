/** Stores a string of many megabytes in steps, as an atomic command: see `exec/atomic-command.ts`. */
import { setInSteps } from '../../engine/index.ts';
import { runAtomically } from '../exec/atomic-command.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import type { Work } from '../exec/work-in-steps.ts';
import type { NodeParts } from '../node-parts.ts';

/** A shorter string is stored and replicated within some 10 ms. */
export const LONG_STRING_BYTES = 4 * 1024 * 1024;

/** Stores an argument at key 1, and replies. Call it last in a handler. */
export function setLongString(call: Call, node: NodeParts, at: number, deadlineMs: number): void {
  if (!call.fitsLimits(1, call.length(at))) return;
  runAtomically(call, node, storeArgument(call, node, at, deadlineMs));
}

/** The argument is read only once `runAtomically` has kept the request. */
function* storeArgument(call: Call, node: NodeParts, at: number, deadlineMs: number): Work {
  if (yield* storeLongString(call, node, 1, call.bytesOf(at), deadlineMs)) call.ok();
}

/** Stores a value that is within the limits, in an atomic command. False after an error reply. */
export function* storeLongString(
  call: Call,
  node: NodeParts,
  key: number,
  value: Uint8Array,
  deadlineMs: number,
): Generator<undefined, boolean> {
  const { engine, domain } = call;
  // It must not be killed halfway, and a full sync must wait for it.
  const ref = yield* setInSteps(engine, domain, call.bytesOf(key), value, {
    deadlineMs,
    isCopy: false,
    onBegin: () => node.atomic.budget.noteEffect(),
  });
  if (ref === 0) call.fail(ERRORS.outOfMemory);
  else call.changed(key, ref);
  return ref !== 0;
}
