/** Finds the elements of a list that equal an argument, for `LPOS`, `LINSERT` and `LREM`. */
import { haveSameBytes } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { andThen, STEP_ITEMS, type Rest, type Work } from '../../exec/work.ts';

export interface ListSearch {
  /** The argument with the element. */
  readonly element: number;
  readonly by: 1 | -1;
  /** It skips this many elements, and stops after that many. */
  readonly skipped?: number;
  readonly comparisonsMax?: number;
  /** Gets the rank of each match, and returns whether to go on. */
  readonly onMatch: (rank: number) => boolean;
}

/**
 * Searches the list at key 1, which is open.
 *
 * @param then is called with the list open
 */
export function searchList(call: Call, search: ListSearch, then: () => Rest): Rest {
  return compare(call, search, search.skipped ?? 0) ? then() : searchRest(call, search, then);
}

function* searchRest(call: Call, search: ListSearch, then: () => Rest): Work {
  let done = search.skipped ?? 0;
  do {
    yield;
    call.engine.collections.list.open(call.find(1));
  } while (!compare(call, search, (done += STEP_ITEMS)));
  yield* andThen(then());
}

/** Compares a step of elements after the first `done`. Returns whether the search is over. */
function compare(
  call: Call,
  { element, by, onMatch, comparisonsMax = Infinity }: ListSearch,
  done: number,
): boolean {
  const { list } = call.engine.collections;
  const [start, length] = [call.starts[element], call.length(element)];
  const total = Math.min(list.count, comparisonsMax);
  const end = Math.min(total, done + STEP_ITEMS);
  if (done === end) return true;
  let rank = by === 1 ? done : list.count - 1 - done;
  list.seek(rank);
  for (let left = end - done; ; rank += by) {
    const isEqual =
      list.nameLength === length &&
      haveSameBytes(call.bytes, start, list.octets, list.nameStart, length);
    if (isEqual && !onMatch(rank)) return true;
    if (--left === 0) return end === total;
    if (by === 1) list.next();
    else list.previous();
  }
}
