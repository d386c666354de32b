/** Stores a string of many megabytes in steps. */
import { setInSteps } from '../../engine/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import type { NodeParts } from '../node-parts.ts';
import type { Work } from '../exec/work.ts';

/** Stores an argument at key 1, and replies. */
export function* setLongString(call: Call, node: NodeParts, at: number, deadlineMs: number): Work {
  if (!call.fitsLimits(1, call.length(at))) return;
  if (yield* storeLongString(call, node, 1, call.bytesOf(at), deadlineMs)) call.ok();
}

/** Stores a value that is within the limits, under the namespace lock. False after an error reply. */
export function* storeLongString(
  call: Call,
  node: NodeParts,
  key: number,
  value: Uint8Array,
  deadlineMs: number,
): Work<boolean> {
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
