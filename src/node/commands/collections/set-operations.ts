/** Set intersection, union and difference. */
import { HashIndex, INDEXED_BYTES, TYPE } from '../../../engine/index.ts';
import { writeInteger, writeSetHeader, type RespVersion } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { LongReply } from '../../exec/long-reply.ts';
import { placesInOrder } from '../../exec/sort-in-steps.ts';
import type { Workspace } from '../../exec/working-memory.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import type { Rest, Work } from '../../exec/work.ts';
import { replyInSteps } from '../../exec/reading.ts';
import { countedKeys } from './counted-keys.ts';
import {
  SETS_SEARCHED,
  withOperands,
  type OperandKeys,
  type Operands,
  type Source,
} from './operands.ts';
import { writeName } from './replies.ts';
import { eachOf, ELEMENT_BYTES, PIECE_BYTES } from './walks.ts';
import { storeWhole } from './storing.ts';
import type { Maker } from './maker.ts';

type Operation = 'inter' | 'union' | 'diff';
/** Gets a cursor at a member, and returns whether to continue. */
type Visit = (source: Source) => boolean;
/** Gets a source's cursor at a candidate member. */
type OnFound = (source: Source, place: number, isFirst: boolean) => void;

/** The hash of a source's current member. */
export const hashOfMember = ({ memory }: Workspace, source: Source): number =>
  memory.hash.of(source.octets, source.nameStart, source.nameLength);

/** Visits each member of the result once. */
function combine(operation: Operation, sets: Operands, space: Workspace, visit: Visit): Work {
  if (operation === 'inter') return eachInAll(sets, visit);
  return operation === 'diff' ? eachOnlyInFirst(sets, space, visit) : eachInAny(sets, space, visit);
}

/** Walking the smallest source needs the fewest lookups. `onFound` gets them in order of size. */
export function* eachInAll(sets: Operands, visit: Visit, onFound?: OnFound): Work {
  if (sets.hasMissing) return;
  yield* eachTested(sets, yield* placesBySize(sets), true, visit, onFound);
}

export const placesBySize = ({ counts }: Operands): Work<ArrayLike<number>> =>
  placesInOrder(counts.length, (one, other) => counts[one] - counts[other]);

/** Visits the members of the source at `order[0]` that all the others have, or that none has. */
function* eachTested(
  sets: Operands,
  order: ArrayLike<number>,
  isInOthers: boolean,
  visit: Visit,
  onFound?: OnFound,
): Work {
  const walked = sets.walked(order[0]);
  let left = PIECE_BYTES;
  walked.begin();
  for (let rank = 0; walked.next(); rank++) {
    onFound?.(walked, order[0], true);
    let at = 1;
    for (; ; at++) {
      if ((left -= walked.elementBytes + ELEMENT_BYTES) <= 0) {
        yield;
        left = PIECE_BYTES;
        walked.resume();
        walked.seek(rank);
      }
      if (at === order.length) break;
      const found = sets.find(order[at], walked);
      if ((found !== undefined) !== isInOthers) break;
      if (found !== undefined) onFound?.(found, order[at], false);
    }
    if (at === order.length && !visit(walked)) return;
  }
}

/** Whether a source before `place` has `walked`'s current member. */
export function isInEarlier(sets: Operands, place: number, walked: Source): boolean {
  for (let at = 0; at < place; at++) if (sets.find(at, walked) !== undefined) return true;
  return false;
}

function* eachInAny(sets: Operands, space: Workspace, visit: Visit): Work {
  const { length } = sets.counts;
  // For each member so far, the place of a source that has it.
  const seen = length > SETS_SEARCHED ? new HashIndex(sets.members, space) : undefined;
  for (let place = 0; place < length; place++) {
    const walked = sets.walked(place);
    const has = (other: number): boolean =>
      other !== place && sets.find(other, walked) !== undefined;
    const isSeen = (): boolean =>
      seen === undefined
        ? isInEarlier(sets, place, walked)
        : seen.findOrAdd(hashOfMember(space, walked), place, has) !== undefined;
    yield* eachOf(walked, () => isSeen() || visit(walked));
    if (seen !== undefined) yield;
  }
}

/** The cost is bounded by the total size of the sources. */
export function* eachOnlyInFirst(sets: Operands, space: Workspace, visit: Visit): Work {
  if (sets.positions[0] !== 0) return;
  const others = sets.counts.length - 1;
  const { bytes } = sets.walked(0);
  if (others <= SETS_SEARCHED || bytes * others <= sets.bytes - bytes) {
    const places = sets.counts.map((_, place) => place);
    return yield* eachTested(sets, places, false, visit);
  }
  // For each member of the first source that another has, the place of that one.
  const common = new HashIndex(sets.counts[0], space);
  for (let place = 1; place <= others; place++) {
    const walked = sets.walked(place);
    const has = (other: number): boolean =>
      other !== place && sets.find(other, walked) !== undefined;
    yield* eachOf(walked, () => {
      if (sets.find(0, walked) !== undefined)
        common.findOrAdd(hashOfMember(space, walked), place, has);
    });
    yield;
  }
  const first = sets.walked(0);
  const hasFirst = (other: number): boolean => sets.find(other, first) !== undefined;
  const isCommon = (): boolean => common.find(hashOfMember(space, first), hasFirst) !== undefined;
  yield* eachOf(first, () => isCommon() || visit(first));
}

/** The most working memory for an operation's index. Under the lock it claims none in advance. */
export function indexBytesOf(operation: Operation, { cursors, counts, members }: Operands): number {
  if (cursors.length <= SETS_SEARCHED || operation === 'inter') return 0;
  return (operation === 'diff' ? counts[0] : members) * INDEXED_BYTES;
}

function reply(call: Call, node: NodeParts, operation: Operation): Rest {
  const { version } = call;
  return withOperands(call, { first: 1, end: call.count }, (sets) =>
    replyInSteps(call, node, {
      collections: sets.cursors,
      workingBytes: indexBytesOf(operation, sets),
      write: (to, space) => writeAll(to, operation, sets, space, version),
    }),
  );
}

function* writeAll(
  { head, out }: LongReply,
  operation: Operation,
  sets: Operands,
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

/** Replaces key 1 with the result, or deletes it if the result is empty. */
function store(call: Call, node: NodeParts, operation: Operation): Rest {
  return withOperands(call, { first: 2, end: call.count }, (sets) =>
    storeWhole(call, node, {
      key: 1,
      type: TYPE.set,
      event: `s${operation}store`,
      workingBytes: indexBytesOf(operation, sets),
      make: (maker, space) => putAll(maker, operation, sets, space),
    }),
  );
}

function* putAll(maker: Maker, operation: Operation, sets: Operands, space: Workspace): Work {
  yield* combine(operation, sets, space, ({ octets, nameStart, nameLength }) => {
    maker.put(octets, nameStart, nameLength);
    return true;
  });
}

function sintercard(call: Call, node: NodeParts): Rest {
  const count = countedKeys(call, 1);
  const keys: OperandKeys = { first: 2, end: 2 + count };
  const limit = count === 0 ? undefined : parseLimit(call, keys.end);
  if (limit === undefined) return;
  return withOperands(call, keys, (sets) => replyCommonCount(call, node, sets, limit));
}

/** Parses the options of an `INTERCARD` command; 0: no limit. Undefined after an error reply. */
export function parseLimit(call: Call, from: number): number | undefined {
  const wrong = "ERR LIMIT can't be negative";
  let limit = 0;
  for (let at = from; at < call.count && !call.failed; at += 2) {
    if (!call.is(at, 'limit') || at + 1 === call.count) call.fail(ERRORS.syntax);
    else if ((limit = call.integer(at + 1, wrong)) < 0) call.fail(wrong);
  }
  return call.failed ? undefined : limit;
}

export function replyCommonCount(call: Call, node: NodeParts, sets: Operands, limit: number): Rest {
  return replyInSteps(call, node, {
    collections: sets.cursors,
    write: (to) => writeCount(to, sets, limit),
  });
}

function* writeCount({ out }: LongReply, sets: Operands, limit: number): Work {
  let count = 0;
  yield* eachInAll(sets, () => ++count !== limit);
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
    run: (call, node) => reply(call, node, operation),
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
    storesResult: true,
    extraBytesOf: (_call, sizes) => sizes.combined(operation),
    run: (call, node) => store(call, node, operation),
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
    run: sintercard,
  },
];
