/**
 * The source keys of a set operation. Each has a cursor, so that they can be read from a snapshot. A
 * cursor takes kilobytes, so very many sources share two, which are reopened under the namespace lock.
 */
import { FieldTable, TYPE, type SortedSet } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import { firstMentions } from '../../request/first-mentions.ts';
import {
  andThen,
  atOnce,
  ITEMS_AT_ONCE,
  STEP_ITEMS,
  type Rest,
  type Work,
} from '../../exec/work.ts';
import { WrongTypeError } from '../../exec/wrong-type.ts';

/** With up to this many sources, members are looked up in each instead of tracked in an index. */
export const SETS_SEARCHED = 4;

export type Source = FieldTable | SortedSet;

export interface OperandKeys {
  /** The arguments that are sources: `[first, end)`. */
  readonly first: number;
  readonly end: number;
  readonly allowsSorted?: boolean;
  /** Whether every mention of a key counts. */
  readonly isWeighted?: boolean;
}

/** Reads the keys, and calls `next`. Throws `WrongTypeError`. */
export function withOperands(call: Call, keys: OperandKeys, next: (sets: Operands) => Rest): Rest {
  const sets = new Operands(call, keys);
  if (sets.areShared) return openInSteps(sets, next);
  atOnce(sets.open());
  return next(sets);
}

function* openInSteps(sets: Operands, next: (sets: Operands) => Rest): Work {
  yield* sets.open();
  yield* andThen(next(sets));
}

/** A source's _place_ counts only those that exist. */
export class Operands {
  /** By place: the position among the request's keys, and the number of members. */
  readonly positions: number[] = [];
  readonly counts: number[] = [];
  /** By place; none if they are shared. */
  readonly cursors: Source[] = [];
  readonly areShared: boolean;
  /** The totals of all sources. */
  members = 0;
  bytes = 0;
  hasMissing = false;
  readonly #call: Call;
  readonly #keys: OperandKeys;
  /** By role and type. */
  readonly #shared: Source[] = [];

  constructor(call: Call, keys: OperandKeys) {
    this.#call = call;
    this.#keys = keys;
    this.areShared = keys.end - keys.first > ITEMS_AT_ONCE;
  }

  /** A later mention of the first key is always kept: it empties a difference. */
  *open(): Work {
    const call = this.#call;
    const { first, end, allowsSorted = false, isWeighted = false } = this.#keys;
    const { collections, hash } = call.engine;
    const firstOf =
      isWeighted || end - first <= SETS_SEARCHED ? undefined : firstMentions(call, hash);
    for (let key = first; key < end; key++) {
      if (key % STEP_ITEMS === 0) yield;
      const ref = call.read(key);
      this.hasMissing ||= ref === 0;
      if (ref === 0 || (key > first && firstOf !== undefined && firstOf(key) !== key)) continue;
      const isSorted = allowsSorted && collections.isOfType(ref, TYPE.sortedSet);
      if (!isSorted && !collections.isOfType(ref, TYPE.set)) throw new WrongTypeError();
      const place = this.positions.push(key - first) - 1;
      if (!this.areShared) (this.cursors[place] = this.#cursorFor(ref, place)).open(ref);
      const { count, bytes } = this.walked(place);
      this.counts.push(count);
      this.members += count;
      this.bytes += bytes;
    }
  }

  /** The cursor for iterating over a source. It is valid until the next call. */
  walked(place: number): Source {
    return this.areShared ? this.#reopen(place, 0) : this.cursors[place];
  }

  /** The source's cursor if it has `walked`'s current member. A sorted set is left positioned on it. */
  find(place: number, walked: Source): Source | undefined {
    const set = this.areShared ? this.#reopen(place, 1) : this.cursors[place];
    const isThere = this.areShared ? hasName(set, walked) : hasMemberOf(set, walked);
    return isThere ? set : undefined;
  }

  #reopen(place: number, role: number): Source {
    const ref = this.#call.find(this.#keys.first + this.positions[place]);
    const at = 2 * role + Number(this.#call.engine.collections.isOfType(ref, TYPE.set));
    const source = (this.#shared[at] ??= this.#cursorFor(ref, Infinity));
    source.open(ref);
    return source;
  }

  #cursorFor(ref: number, place: number): Source {
    const { collections } = this.#call.engine;
    const isSet = collections.isOfType(ref, TYPE.set);
    return isSet ? collections.anotherSet(place) : collections.anotherSortedSet(place);
  }
}

const hasName = (set: Source, { octets, nameStart, nameLength }: Source): boolean =>
  set.find(octets, nameStart, nameLength);

/** Faster than `hasName`, for a cursor that stays on its set. */
function hasMemberOf(set: Source, walked: Source): boolean {
  if (set instanceof FieldTable) {
    if (walked instanceof FieldTable) return set.hasMemberOf(walked);
  } else if (!(walked instanceof FieldTable)) {
    return set.findMemberOf(walked);
  }
  return hasName(set, walked);
}
