/** Converts index, score and lexicographic ranges to half-open rank ranges, `[first, end)`. */
import type { SortedSet } from '../../../engine/index.ts';
import { compareBytes } from '../../../base/runtime/index.ts';
import type { MemberBound, MemberRange, ScoreRange } from './scores.ts';

export interface Ranks {
  readonly first: number;
  readonly end: number;
}

export const NO_RANKS: Ranks = Object.freeze({ first: 0, end: 0 });

/** Redis indexes: inclusive at both ends, and negative from the end. */
export function ranksBetween(count: number, start: number, stop: number): Ranks {
  const first = Math.max(0, start < 0 ? start + count : start);
  const last = Math.min(count - 1, stop < 0 ? stop + count : stop);
  return first > last ? NO_RANKS : { first, end: last + 1 };
}

export function ranksOfScores(set: SortedSet, { least, most }: ScoreRange): Ranks {
  const first = set.rankOfScore(least.score, least.isOpen);
  const end = set.rankOfScore(most.score, !most.isOpen);
  return end <= first ? NO_RANKS : { first, end };
}

/** Meaningful only if all scores are equal; otherwise members are not in byte order. */
export function ranksOfMembers(set: SortedSet, { least, most }: MemberRange): Ranks {
  const first = rankOfBound(set, least, least.isOpen);
  const end = rankOfBound(set, most, !most.isOpen);
  return end <= first ? NO_RANKS : { first, end };
}

/** The number of members below a bound, or with `isAfter`, at or below it. */
function rankOfBound(set: SortedSet, bound: MemberBound, isAfter: boolean): number {
  if (bound.kind !== 'member') return bound.kind === 'before all' ? 0 : set.count;
  const { bytes, start, length } = bound;
  return set.countPassing(() => {
    const order = compareBytes(set.octets, set.nameStart, set.nameLength, bytes, start, length);
    return order < 0 || (isAfter && order === 0);
  });
}
