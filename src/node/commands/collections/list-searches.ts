/** Finds the elements of a list that equal an argument, for `LPOS`, `LINSERT` and `LREM`. */
import { haveSameBytes } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { andThen, STEP_ITEMS, type Rest, type Work } from '../../exec/work.ts';

export interface ListSearch {
  /** The argument with the element. */
  readonly element: number;
  readonly by: 1 | -1;
  /** It stops after this many matches, or this many elements. */
  readonly countMax: number;
  readonly comparisonsMax?: number;
}

/**
 * Searches the list at key 1, which is open.
 *
 * @param then gets the ranks in search order, with the list open
 */
export function searchList(call: Call, search: ListSearch, then: (ranks: number[]) => Rest): Rest {
  const ranks: number[] = [];
  return compare(call, search, ranks, 0) ? then(ranks) : searchRest(call, search, ranks, then);
}

function* searchRest(
  call: Call,
  search: ListSearch,
  ranks: number[],
  then: (ranks: number[]) => Rest,
): Work {
  let done = 0;
  do {
    yield;
    call.engine.collections.list.open(call.find(1));
  } while (!compare(call, search, ranks, (done += STEP_ITEMS)));
  yield* andThen(then(ranks));
}

/** Compares a step of elements after the first `done`. Returns whether the search is over. */
function compare(
  call: Call,
  { element, by, countMax, comparisonsMax = Infinity }: ListSearch,
  ranks: number[],
  done: number,
): boolean {
  const { list } = call.engine.collections;
  const [start, length] = [call.starts[element], call.length(element)];
  const total = Math.min(list.count, comparisonsMax);
  const end = Math.min(total, done + STEP_ITEMS);
  let rank = by === 1 ? done : list.count - 1 - done;
  list.seek(rank);
  for (let left = end - done; ; rank += by) {
    const isEqual =
      list.nameLength === length &&
      haveSameBytes(call.bytes, start, list.octets, list.nameStart, length);
    if (isEqual && ranks.push(rank) >= countMax) return true;
    if (--left === 0) return end === total;
    if (by === 1) list.next();
    else list.previous();
  }
}
