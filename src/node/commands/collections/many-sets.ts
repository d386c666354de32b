/**
 * The sources of a set operation that has very many. A cursor takes kilobytes, so two
 * are reopened for all of them. That needs no snapshot, because the command holds the lock.
 */
import { TYPE, type FieldTable, type SortedSet } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import { HashIndex } from '../../exec/hash-index.ts';
import { placesInOrder } from '../../exec/sort-in-steps.ts';
import type { Workspace } from '../../exec/working-memory.ts';
import { WrongTypeError } from '../../exec/wrong-type.ts';
import type { Handler, NodeParts } from '../../node-parts.ts';
import { KeyTable } from '../../notifications/key-table.ts';
import { numberAt } from '../../exec/growth.ts';
import { andThen, ITEMS_AT_ONCE, type Rest, type Work } from '../../exec/work.ts';
import { eachOf } from './walks.ts';

type Source = FieldTable | SortedSet;
/** Gets a cursor at a member, and returns whether to continue. */
type Visit = (source: Source) => boolean;

const SOURCES_TOGETHER = 128;

/** The arguments with a request's source keys: `[first, end)`. */
type SourceKeys = (call: Call) => { readonly first: number; readonly end: number };

/** The keys from an argument to the end of the request. */
export const keysFrom =
  (first: number): SourceKeys =>
  ({ count }) => ({ first, end: count });

/** The keys that follow their number in an argument. */
export const countedAt =
  (at: number): SourceKeys =>
  (call) => ({ first: at + 1, end: at + 1 + numberAt(call, at) });

/**
 * The handler gets `many` if it must not open the sources itself.
 *
 * @param isWeighted whether every mention of a key counts
 */
export function withManySets(
  run: (call: Call, node: NodeParts, many?: ManySets) => Rest,
  keysOf: SourceKeys,
  isWeighted = false,
): Handler {
  function* surveyAndRun(call: Call, node: NodeParts, first: number, end: number): Work {
    const many = new ManySets(call, first);
    yield* many.survey(end, isWeighted);
    yield* andThen(run(call, node, many));
  }
  return (call, node) => {
    if (call.count <= ITEMS_AT_ONCE) return run(call, node);
    const { first, end } = keysOf(call);
    return end > first && end <= call.count
      ? surveyAndRun(call, node, first, end)
      : run(call, node);
  };
}

/** A source's place counts only those that exist. */
export class ManySets {
  /** The number of members of all sources together. */
  members = 0;
  readonly #call: Call;
  readonly #first: number;
  /** By place: the argument, and the number of members. */
  readonly #keys: number[] = [];
  readonly #counts: number[] = [];
  #hasMissing = false;
  #hasSorted = false;
  #hasWrongType = false;
  readonly #walked: Cursors;
  readonly #searched: Cursors;

  constructor(call: Call, first: number) {
    this.#call = call;
    this.#first = first;
    this.#walked = new Cursors(call);
    this.#searched = new Cursors(call);
  }

  /** Reads each key. A later mention of the first is always kept: it empties a difference. */
  *survey(end: number, isWeighted: boolean): Work {
    const call = this.#call;
    const { arena, collections, hash } = call.engine;
    const mentioned = new KeyTable();
    for (let key = this.#first; key < end; key++) {
      if (key % SOURCES_TOGETHER === 0) yield;
      const ref = call.read(key);
      this.#hasMissing ||= ref === 0;
      if (ref === 0) continue;
      const type = arena.isCollection(ref) ? collections.typeOf(ref) : undefined;
      this.#hasSorted ||= type === TYPE.sortedSet;
      this.#hasWrongType = type !== TYPE.set && type !== TYPE.sortedSet;
      if (this.#hasWrongType) return;
      if (!isWeighted && key > this.#first) {
        const [start, length] = [call.starts[key], call.length(key)];
        const code = hash.of(call.bytes, start, length);
        if (mentioned.set(code, call.bytes, start, start + length, 1) !== 0) continue;
      }
      const { count } = this.#walked.open(key);
      this.#keys.push(key);
      this.#counts.push(count);
      this.members += count;
    }
  }

  /** Aborts the command with `WRONGTYPE` unless all sources are of an allowed type. */
  checked(allowsSorted: boolean): this {
    if (this.#hasWrongType || (this.#hasSorted && !allowsSorted)) throw new WrongTypeError();
    return this;
  }

  /** Opens each source in turn. There is a weight for each key of the request. */
  *weighted(weights: readonly number[]): Generator<{ source: Source; weight: number }> {
    for (const key of this.#keys) {
      yield { source: this.#walked.open(key), weight: weights[key - this.#first] };
    }
  }

  /** Visits each member of the union once. */
  *eachInAny(space: Workspace, visit: Visit): Work {
    const seen = new HashIndex(space, this.members);
    for (const [place, key] of this.#keys.entries()) {
      const walked = this.#walked.open(key);
      const hasMember = (other: number): boolean => other !== place && this.#has(other, walked);
      yield* eachOf(walked, () => {
        const hash = seen.hashOf(walked);
        if (seen.find(hash, hasMember) !== undefined) return true;
        seen.add(hash, place);
        return visit(walked);
      });
      yield;
    }
  }

  /** Visits the members of the first source that no other has. */
  *eachOnlyInFirst(space: Workspace, visit: Visit): Work {
    if (this.#keys[0] !== this.#first) return;
    // For each member of the first that another source has, the place of that source.
    const common = new HashIndex(space, this.#counts[0]);
    for (let place = 1; place < this.#keys.length; place++) {
      const walked = this.#walked.open(this.#keys[place]);
      const hasMember = (other: number): boolean => other !== place && this.#has(other, walked);
      yield* eachOf(walked, () => {
        if (!this.#has(0, walked)) return;
        const hash = common.hashOf(walked);
        if (common.find(hash, hasMember) === undefined) common.add(hash, place);
      });
      yield;
    }
    const first = this.#walked.open(this.#first);
    const hasMember = (other: number): boolean => this.#has(other, first);
    const isCommon = (): boolean => common.find(common.hashOf(first), hasMember) !== undefined;
    yield* eachOf(first, () => isCommon() || visit(first));
  }

  /**
   * Visits the members that all sources have.
   *
   * @param onFound gets each source at a candidate member, from the smallest source to the largest
   */
  *eachInAll(visit: Visit, onFound?: (source: Source, at: number, isFirst: boolean) => void): Work {
    if (this.#hasMissing) return;
    const [keys, counts] = [this.#keys, this.#counts];
    const order = yield* placesInOrder(keys.length, (one, other) => counts[one] - counts[other]);
    const walked = this.#walked.open(keys[order[0]]);
    let lookups = 0;
    walked.begin();
    for (let rank = 0; walked.next(); rank++) {
      onFound?.(walked, keys[order[0]] - this.#first, true);
      let found = 1;
      for (; ; found++) {
        if (++lookups % SOURCES_TOGETHER === 0) {
          yield;
          walked.seek(rank);
        }
        if (found === order.length) break;
        const source = this.#searched.open(keys[order[found]]);
        if (!source.find(walked.octets, walked.nameStart, walked.nameLength)) break;
        onFound?.(source, keys[order[found]] - this.#first, false);
      }
      if (found === order.length && !visit(walked)) return;
    }
  }

  #has(place: number, { octets, nameStart, nameLength }: Source): boolean {
    return this.#searched.open(this.#keys[place]).find(octets, nameStart, nameLength);
  }
}

/** A cursor of each type, which no other command shares. */
class Cursors {
  readonly #call: Call;
  readonly #set: FieldTable;
  readonly #sortedSet: SortedSet;

  constructor(call: Call) {
    this.#call = call;
    this.#set = call.engine.collections.anotherSet(Infinity);
    this.#sortedSet = call.engine.collections.anotherSortedSet(Infinity);
  }

  open(key: number): Source {
    const ref = this.#call.find(key);
    const isSet = this.#call.engine.collections.typeOf(ref) === TYPE.set;
    const source = isSet ? this.#set : this.#sortedSet;
    source.open(ref);
    return source;
  }
}
