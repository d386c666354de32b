/** Removes elements of a collection in place: at once if they are few, and otherwise in steps. */
import type { Collection } from '../../../engine/index.ts';
import { invariant } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import type { NodeParts } from '../../node-parts.ts';
import { STEP_BYTES, STEP_ITEMS, type Rest, type Work } from '../../exec/work.ts';
import { editExisting, finish, removeWhole } from './access.ts';

export interface Removal {
  /** The argument with the key. */
  readonly key: number;
  readonly count: number;
  readonly event: string;
  /** For adjacent elements: the rank of the first, or `last` if they are taken from the end. */
  readonly from?: number | 'last';
  /** The elements of one step, in place of an estimate. */
  readonly together?: number;
  /** Removes the next `count` elements. Other commands may have used the cursor since the last. */
  readonly remove: (count: number, done: number) => void;
  /** Whether it has stopped before `count`. */
  readonly isOver?: () => boolean;
  /** For a removal of all elements: replies with the next `count`, which stay until the end. */
  readonly read?: ((count: number, done: number) => void) | undefined;
}

/**
 * Ends the edit of the collection, which must have begun. Call it after writing
 * all of the reply that comes before the elements.
 */
export function removeInPlace(
  call: Call,
  node: NodeParts,
  collection: Collection,
  removal: Removal,
): Rest {
  const { key, count, event, remove } = removal;
  if (nextStep(collection, removal, count, 0) === count) {
    remove(count, 0);
    return finish(call, key, collection, event);
  }
  const roomBytes = node.rules.bytesToRemove(collection.bytes);
  collection.close();
  if (roomBytes > 0) call.engine.reserveParts(call.domain, roomBytes);
  return removeAll(call, collection, removal);
}

/** How many elements of average size one step removes. */
export function removedTogether({ bytes, tree }: Collection): number {
  return Math.min(STEP_ITEMS, Math.ceil((STEP_BYTES * tree.count) / bytes));
}

/**
 * How many of the remaining elements the next step takes.
 *
 * @param kept how many have been read, and are still there
 */
function nextStep(collection: Collection, removal: Removal, left: number, kept: number): number {
  const { from, together } = removal;
  if (from === undefined) return Math.min(left, together ?? removedTogether(collection));
  const most = Math.min(left, STEP_ITEMS);
  return from === 'last'
    ? collection.countWithin(collection.count - 1 - kept, most, -1, STEP_BYTES)
    : collection.countWithin(from + kept, most, 1, STEP_BYTES);
}

function* removeAll(call: Call, collection: Collection, removal: Removal): Work {
  const { key, count, event, remove } = removal;
  const read = count === collection.count ? removal.read : undefined;
  call.eventsSent ??= new Set();
  for (let done = 0, some = 0; done < count && removal.isOver?.() !== true; done += some) {
    if (done > 0) yield;
    const isThere = editExisting(call, key, collection);
    invariant(isThere, 'a key of a locked namespace was removed');
    some = nextStep(collection, removal, count - done, read === undefined ? 0 : done);
    (read ?? remove)(some, done);
    if (read === undefined) finish(call, key, collection, event);
    else if (done + some === count) removeWhole(call, key, collection, event);
    else collection.close();
  }
}
