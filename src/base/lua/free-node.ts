/**
 * Corrects Lua's search for a table's free node. The original moves `lastfree` down before it checks
 * that a node is left, and counts on the rehash to reset it. A rehash that lacks memory does not, so
 * a script that keeps catching that error moves the pointer below address 0, and crashes the interpreter.
 *
 * The instructions are those of `newkey` in the build that `instrumented.ts` accepts.
 */
import { invariant } from '../runtime/index.ts';

/** `table->lastfree = next = node - 1`, after `node` is on the stack. */
const MOVE_DOWN = [0x41, 32, 0x6b, 0x22, 5, 0x36, 2, 20];
/** Leaves the loop if `table->node >= node`, with both on the stack. */
const LEAVE_IF_NONE = [0x4f, 0x0d, 1];
const [TABLE, FIRST_NODE, NODE] = [1, 3, 7].map((local) => [0x20, local]);
/** `node = next`, which also leaves it on the stack. */
const NEXT_NODE = [0x20, 5, 0x22, 7];

const ORIGINAL = [TABLE, NEXT_NODE, MOVE_DOWN, FIRST_NODE, NODE, LEAVE_IF_NONE].flat();
const CORRECTED = [FIRST_NODE, NEXT_NODE, LEAVE_IF_NONE, TABLE, NODE, MOVE_DOWN].flat();

export function withBoundedNodeSearch(binary: Uint8Array): Uint8Array {
  const copy = Buffer.from(binary);
  const at = copy.indexOf(Buffer.from(ORIGINAL));
  invariant(at !== -1, 'Lua has no such search for a free node');
  copy.set(CORRECTED, at);
  return copy;
}
