/** Set intersection, union and difference. */
import { FieldTable, TYPE, type SortedSet } from '../../../engine/index.ts';
import { writeInteger, writeSetHeader, type RespVersion } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { HashIndex, INDEXED_BYTES } from '../../exec/hash-index.ts';
import type { LongReply } from '../../exec/long-reply.ts';
import type { Workspace } from '../../exec/working-memory.ts';
import { combinedSize } from '../../exec/growth.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import type { Rest, Work } from '../../exec/work.ts';
import { replyInSteps } from '../../exec/reading.ts';
import { open } from './access.ts';
import { countedKeys } from './counted-keys.ts';
import { countedAt, keysFrom, ManySets, withManySets } from './many-sets.ts';
import { writeName } from './replies.ts';
import { eachOf } from './walks.ts';
import { SETS_SEARCHED, Sources } from './sources.ts';
import { storeWhole } from './storing.ts';
import type { Maker } from './maker.ts';

type Operation = 'inter' | 'union' | 'diff';
type Sets = ReadonlyArray<FieldTable | undefined> | ManySets;

const cursorsOf = (sets: Sets): FieldTable[] => (sets instanceof ManySets ? [] : thereIn(sets));

/** Opens a cursor on each set at arguments `[first, end)`; undefined for a missing key. */
function openAll(call: Call, first: number, end: number): Array<FieldTable | undefined> {
  const sets: Array<FieldTable | undefined> = [];
  const { collections } = call.engine;
  const { set } = collections;
  const sources = new Sources<FieldTable>();
  for (let key = first; key < end; key++) {
    const isThere = open(call, key, set);
    sets.push(
      isThere ? sources.open(set.ref, (place) => collections.anotherSet(place)) : undefined,
    );
  }
  return sets;
}

/** Visits each member of the result once, until `visit` returns false. */
function* combine(
  operation: Operation,
  sets: Sets,
  space: Workspace,
  visit: (set: FieldTable | SortedSet) => boolean,
): Work {
  if (sets instanceof ManySets) {
    if (operation === 'inter') yield* sets.eachInAll(visit);
    else if (operation === 'diff') yield* sets.eachOnlyInFirst(space, visit);
    else yield* sets.eachInAny(space, visit);
    return;
  }
  const there = thereIn(sets);
  if (operation === 'inter' && sets.includes(undefined)) return;
  if (operation === 'diff' && sets[0] === undefined) return;
  // Walking the smallest set needs the fewest lookups.
  if (operation === 'inter') putSmallestFirst(there);
  const others = there.slice(1);
  const isWanted: Test =
    operation === 'inter'
      ? (set) => isInAll(others, set)
      : operation === 'diff'
        ? yield* isInNone(there[0], others, space)
        : isNew(there, space);
  let isEnough = false;
  for (const set of operation === 'union' ? there : there.slice(0, 1)) {
    const visitWanted = (): boolean => {
      isEnough = isWanted(set) && !visit(set);
      return !isEnough;
    };
    yield* eachOf(set, visitWanted, operation === 'union' ? 1 : there.length);
    if (isEnough) return;
    if (there.length > SETS_SEARCHED) yield;
  }
}

export function putSmallestFirst(sets: Array<FieldTable | SortedSet>): void {
  for (let at = 1; at < sets.length; at++) {
    if (sets[at].count < sets[0].count) [sets[0], sets[at]] = [sets[at], sets[0]];
  }
}

/** A predicate on a set's current member. */
type Test = (set: FieldTable | SortedSet) => boolean;

/** Whether `set` has `walked`'s current member. A sorted set is left positioned on it. */
export function hasMemberOf(set: FieldTable | SortedSet, walked: FieldTable | SortedSet): boolean {
  if (set instanceof FieldTable) {
    if (walked instanceof FieldTable) return set.hasMemberOf(walked);
  } else if (!(walked instanceof FieldTable)) {
    return set.findMemberOf(walked);
  }
  return set.find(walked.octets, walked.nameStart, walked.nameLength);
}

export function isInAll(
  sets: ReadonlyArray<FieldTable | SortedSet>,
  walked: FieldTable | SortedSet,
): boolean {
  for (let at = 0; at < sets.length; at++) if (!hasMemberOf(sets[at], walked)) return false;
  return true;
}

export function isInAny(
  sets: ReadonlyArray<FieldTable | SortedSet>,
  walked: FieldTable | SortedSet,
): boolean {
  for (let at = 0; at < sets.length; at++) if (hasMemberOf(sets[at], walked)) return true;
  return false;
}

type Counted = ReadonlyArray<{ readonly count: number } | undefined>;

export const countOf = (sets: Counted): number =>
  sets.reduce((sum, set) => sum + (set?.count ?? 0), 0);

/** The most working memory for the index that an operation on many sets uses. */
export function indexBytesOf(operation: Operation, sets: Counted | ManySets): number {
  // An atomic command claims no memory in advance.
  if (sets instanceof ManySets) return 0;
  if (sets.length <= SETS_SEARCHED || operation === 'inter') return 0;
  return countOf(operation === 'diff' ? sets.slice(0, 1) : thereIn(sets)) * INDEXED_BYTES;
}

/** For walking the sets in order: tests that no earlier set has the member. */
function isNew(sets: readonly FieldTable[], space: Workspace): Test {
  if (sets.length <= SETS_SEARCHED) {
    return (set) => {
      for (const other of sets) {
        if (other === set) return true;
        if (hasMemberOf(other, set)) return false;
      }
      return true;
    };
  }
  const seen = new HashIndex(space, countOf(sets));
  let walked = 0;
  const hasMember = (place: number): boolean =>
    place !== walked && hasMemberOf(sets[place], sets[walked]);
  return (set) => {
    while (sets[walked] !== set) walked++;
    const hash = seen.hashOf(set);
    if (seen.find(hash, hasMember) !== undefined) return false;
    seen.add(hash, walked);
    return true;
  };
}

/** Tests that none of `others` has a member of `first`. The cost is bounded by their total size. */
export function* isInNone(
  first: FieldTable | SortedSet,
  others: ReadonlyArray<FieldTable | SortedSet>,
  space: Workspace,
): Generator<undefined, Test> {
  const total = others.reduce((sum, { bytes }) => sum + bytes, 0);
  if (others.length <= SETS_SEARCHED || first.bytes * others.length <= total) {
    return (set) => !isInAny(others, set);
  }
  // For each member of `first` that another set has, the place of that set.
  const common = new HashIndex(space, first.count);
  for (const [place, other] of others.entries()) {
    const hasMember = (earlier: number): boolean =>
      earlier !== place && hasMemberOf(others[earlier], other);
    yield* eachOf(other, () => {
      if (!hasMemberOf(first, other)) return;
      const hash = common.hashOf(other);
      if (common.find(hash, hasMember) === undefined) common.add(hash, place);
    });
    yield;
  }
  const hasFirst = (place: number): boolean => hasMemberOf(others[place], first);
  return () => common.find(common.hashOf(first), hasFirst) === undefined;
}

function reply(call: Call, node: NodeParts, operation: Operation, many?: ManySets): Rest {
  const { version } = call;
  const sets = many?.checked(false) ?? openAll(call, 1, call.count);
  return replyInSteps(call, node, {
    collections: cursorsOf(sets),
    workingBytes: indexBytesOf(operation, sets),
    write: (to, space) => writeAll(to, operation, sets, space, version),
  });
}

function* writeAll(
  { head, out }: LongReply,
  operation: Operation,
  sets: Sets,
  space: Workspace,
  version: RespVersion,
): Work {
  let count = 0;
  yield* combine(operation, sets, space, (set) => {
    writeName(out, set);
    count++;
    return true;
  });
  writeSetHeader(head, count, version);
}

/** The distinct cursors, without missing keys. */
export function thereIn<Of>(sets: ReadonlyArray<Of | undefined>): Of[] {
  if (sets.length > SETS_SEARCHED) return [...new Set(sets)].filter((set) => set !== undefined);
  return sets.filter((set, at): set is Of => set !== undefined && sets.indexOf(set) === at);
}

/** Replaces key 1 with the result, or deletes it if the result is empty. */
function store(call: Call, node: NodeParts, operation: Operation, many?: ManySets): Rest {
  const sets = many?.checked(false) ?? openAll(call, 2, call.count);
  return storeWhole(call, node, {
    key: 1,
    type: TYPE.set,

    event: `s${operation}store`,
    workingBytes: indexBytesOf(operation, sets),
    make: (maker, space) => putAll(maker, operation, sets, space),
  });
}

function* putAll(maker: Maker, operation: Operation, sets: Sets, space: Workspace): Work {
  yield* combine(operation, sets, space, ({ octets, nameStart, nameLength }) => {
    maker.put(octets, nameStart, nameLength);
    return true;
  });
}

function sintercard(call: Call, node: NodeParts, many?: ManySets): Rest {
  const keys = countedKeys(call, 1);
  if (keys === 0) return;
  let limit = 0;
  const after = keys + 2;
  for (let at = after; at < call.count; at += 2) {
    if (!call.is(at, 'limit') || at + 1 === call.count) {
      call.fail(ERRORS.syntax);
      return;
    }
    const wrong = "ERR LIMIT can't be negative";
    limit = call.integer(at + 1, wrong);
    if (Number.isNaN(limit)) return;
    if (limit < 0) {
      call.fail(wrong);
      return;
    }
  }
  const sets = many?.checked(false) ?? openAll(call, 2, after);
  return replyInSteps(call, node, {
    collections: cursorsOf(sets),
    write: (to, space) => writeCount(to, sets, space, limit),
  });
}

function* writeCount({ out }: LongReply, sets: Sets, space: Workspace, limit: number): Work {
  let count = 0;
  yield* combine('inter', sets, space, () => ++count !== limit);
  writeInteger(out, count);
}

const COST = 'O(N) with N members in total';

function replying(operation: Operation, summary: string): NodeCommand {
  return {
    name: `s${operation}`,
    scans: 'sources',
    arity: -2,
    flags: ['readonly'],
    keys: [{ first: 1, last: -1, step: 1, access: 'RO access' }],
    isStateless: true,
    tips: ['nondeterministic_output_order'],
    group: 'set',
    summary,
    since: '1.0.0',
    complexity: COST,
    syntax: 'key [key ...]',
    mayBeSlow: true,
    run: withManySets((call, node, many) => reply(call, node, operation, many), keysFrom(1)),
  };
}

function storing(operation: Operation, summary: string): NodeCommand {
  return {
    name: `s${operation}store`,
    scans: 'sources',
    arity: -3,
    flags: ['write', 'denyoom'],
    keys: [
      { first: 1, last: 1, step: 1, access: operation === 'inter' ? 'RW update' : 'OW update' },
      { first: 2, last: -1, step: 1, access: 'RO access' },
    ],
    isStateless: true,
    group: 'set',
    summary,
    since: '1.0.0',
    complexity: COST,
    syntax: 'destination key [key ...]',
    mayBeSlow: true,
    extraBytesOf: (call) => combinedSize(call, operation, 2),
    run: withManySets((call, node, many) => store(call, node, operation, many), keysFrom(2)),
  };
}

export const SET_OPERATION_COMMANDS: readonly NodeCommand[] = [
  replying('inter', 'Returns the intersection of sets.'),
  replying('union', 'Returns the union of sets.'),
  replying('diff', 'Returns the difference between the first set and the others.'),
  storing('inter', 'Stores the intersection of sets.'),
  storing('union', 'Stores the union of sets.'),
  storing('diff', 'Stores the difference between the first set and the others.'),
  {
    name: 'sintercard',
    scans: 'sources',
    arity: -3,
    flags: ['readonly', 'movablekeys'],
    keys: [{ first: 2, last: 2, step: 1, countAt: 1, access: 'RO access' }],
    isStateless: true,
    group: 'set',
    summary: 'Returns the size of the intersection of sets, up to a limit.',
    since: '7.0.0',
    complexity: COST,
    syntax: 'numkeys key [key ...] [LIMIT limit]',
    mayBeSlow: true,
    run: withManySets(sintercard, countedAt(1)),
  },
];
