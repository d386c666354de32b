/** `LREM`: finds and removes the matching elements in batches. */
import { writeInteger } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { andThen, ITEMS_AT_ONCE, type Rest, type Work } from '../../exec/work.ts';
import type { NodeParts } from '../../node-parts.ts';
import { editExisting, openToWrite } from './access.ts';
import { searchList } from './list-searches.ts';
import { removeInPlace } from './removals.ts';

export function lrem(call: Call, node: NodeParts): Rest {
  const count = call.integer(2);
  if (Number.isNaN(count)) return;
  if (!openToWrite(call, 1, call.engine.collections.list)) {
    writeInteger(call.out, 0);
    return;
  }
  const removal: Matches = {
    by: count < 0 ? -1 : 1,
    left: Math.abs(count) || Infinity,
    removed: 0,
    kept: 0,
  };
  const rest = removeBatch(call, node, removal);
  return rest === undefined
    ? writeInteger(call.out, removal.removed)
    : removeBatches(call, node, removal, rest);
}

/** The progress of `LREM`. */
interface Matches {
  readonly by: 1 | -1;
  /** The most that are still to be removed. */
  left: number;
  removed: number;
  /** The other elements that it has passed. */
  kept: number;
}

function* removeBatches(call: Call, node: NodeParts, matches: Matches, first: Work): Work {
  call.eventsSent ??= new Set();
  yield* first;
  while (matches.left > 0) {
    yield;
    if (!openToWrite(call, 1, call.engine.collections.list)) break;
    yield* andThen(removeBatch(call, node, matches));
  }
  writeInteger(call.out, matches.removed);
}

/** Removes the next matches from the open list. The ranks of all could take more memory than the list. */
function removeBatch(call: Call, node: NodeParts, matches: Matches): Rest {
  const { by, left, kept } = matches;
  const countMax = Math.min(left, ITEMS_AT_ONCE);
  const ranks: number[] = [];
  const onMatch = (rank: number): boolean => ranks.push(rank) < countMax;
  return searchList(call, { element: 3, by, skipped: kept, onMatch }, () => {
    const last = ranks.at(-1) ?? 0;
    const passed = by === 1 ? last + 1 : call.engine.collections.list.count - last;
    matches.kept = passed - ranks.length;
    matches.left = ranks.length < countMax ? 0 : left - countMax;
    matches.removed += ranks.length;
    return removeRanks(call, node, by === 1 ? ranks : ranks.toReversed());
  });
}

/** @param ranks in ascending order */
function removeRanks(call: Call, node: NodeParts, ranks: readonly number[]): Rest {
  const { list } = call.engine.collections;
  if (ranks.length === 0) return;
  // From the end, so that earlier ranks stay valid. Adjacent ranks go in one call.
  const remove = (count: number, done: number): void => {
    const first = ranks.length - done - count;
    for (let end = first + count, at = end - 1; at >= first; at--) {
      if (at > first && ranks[at - 1] === ranks[at] - 1) continue;
      list.remove(ranks[at], end - at);
      end = at;
    }
  };
  editExisting(call, 1, list);
  return removeInPlace(call, node, list, { key: 1, count: ranks.length, event: 'lrem', remove });
}
