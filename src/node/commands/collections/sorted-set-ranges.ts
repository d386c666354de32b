/** Commands that read, count, store or remove sorted set ranges by rank, score or member. */
import { TYPE, type SortedSet } from '../../../engine/index.ts';
import {
  writeArrayHeader,
  writeDouble,
  writeInteger,
  type RespVersion,
} from '../../../base/resp/index.ts';
import type { OutputBuffer } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { STEP_ITEMS, type Rest, type Work } from '../../exec/work.ts';
import { removeInPlace } from './removals.ts';
import { ERRORS } from '../../exec/errors.ts';
import { openToMeasure } from '../../exec/scan-size.ts';
import { limitOf } from '../../exec/growth.ts';
import { parseInteger } from '../../request/numbers.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { editExisting, finish, leave, open, removeWhole } from './access.ts';
import { NO_RANKS, ranksBetween, ranksOfMembers, ranksOfScores, type Ranks } from './ranks.ts';
import { writeName } from './replies.ts';
import { memberRange, scoreRange } from './scores.ts';
import { ofSortedSet } from './sorted-sets.ts';
import { putScored } from './scored-members.ts';
import { eachFrom, replyRange, type ReplyForm } from './walks.ts';
import { storeWhole } from './storing.ts';
import type { Maker } from './maker.ts';

type By = 'rank' | 'score' | 'member';
type RanksOf = (set: SortedSet) => Ranks;

/** Parses the two bounds at argument `at`. Returns undefined after an error reply. */
function parseRange(call: Call, by: By, at: number, isReverse = false): RanksOf | undefined {
  const isSwapped = isReverse && by !== 'rank';
  const least = isSwapped ? at + 1 : at;
  const most = isSwapped ? at : at + 1;
  if (by === 'score') {
    const range = scoreRange(call, least, most);
    return range && ((set) => ranksOfScores(set, range));
  }
  if (by === 'member') {
    const range = memberRange(call, least, most);
    return range && ((set) => ranksOfMembers(set, range));
  }
  const start = call.integer(least);
  const stop = Number.isNaN(start) ? NaN : call.integer(most);
  if (Number.isNaN(stop)) return undefined;
  return ({ count }) => {
    const { first, end } = ranksBetween(count, start, stop);
    // Reversed ranks count from the highest score.
    return isReverse ? { first: count - end, end: count - first } : { first, end };
  };
}

interface RangeOptions {
  by: By | undefined;
  isReverse: boolean | undefined;
  hasScores: boolean;
  offset: number;
  /** Negative for no limit. */
  limit: number;
}

/**
 * Parses the options after the range.
 *
 * @param given the options implied by the command's name
 * @returns undefined after an error reply
 */
function parseOptions(
  call: Call,
  from: number,
  given: Pick<RangeOptions, 'by' | 'isReverse'>,
  isStored: boolean,
): RangeOptions | undefined {
  const options: RangeOptions = {
    by: given.by,
    isReverse: given.isReverse,
    hasScores: false,
    offset: 0,
    limit: -1,
  };
  for (let at = from; at < call.count; at++) {
    if (!isStored && call.is(at, 'withscores')) {
      options.hasScores = true;
    } else if (call.is(at, 'limit') && at + 2 < call.count) {
      options.offset = call.integer(at + 1);
      if (Number.isNaN(options.offset)) return undefined;
      options.limit = call.integer(at + 2);
      if (Number.isNaN(options.limit)) return undefined;
      at += 2;
    } else if (options.isReverse === undefined && call.is(at, 'rev')) {
      options.isReverse = true;
    } else if (options.by === undefined && call.is(at, 'bylex')) {
      options.by = 'member';
    } else if (options.by === undefined && call.is(at, 'byscore')) {
      options.by = 'score';
    } else {
      call.fail(ERRORS.syntax);
      return undefined;
    }
  }
  const { by = 'rank', limit, hasScores } = options;
  if (limit !== -1 && by === 'rank') {
    call.fail(
      `${ERRORS.syntax}, LIMIT is only supported in combination with either BYSCORE or BYLEX`,
    );
    return undefined;
  }
  if (hasScores && by === 'member') {
    call.fail(`${ERRORS.syntax}, WITHSCORES not supported in combination with BYLEX`);
    return undefined;
  }
  return options;
}

function lengthOf({ first, end }: Ranks, offset: number, limit: number): number {
  if (offset < 0) return 0;
  const left = Math.max(0, end - first - offset);
  return limit < 0 ? left : Math.min(left, limit);
}

const writeScored = (out: OutputBuffer, set: SortedSet, version: RespVersion): void => {
  if (version === 3) writeArrayHeader(out, 2);
  writeName(out, set);
  writeDouble(out, set.score, version);
};
const MEMBERS: ReplyForm<SortedSet> = { head: writeArrayHeader, write: writeName };
/** In RESP3 each member is in an array with its score. */
const SCORED: ReplyForm<SortedSet> = {
  head: (out, count, version) => writeArrayHeader(out, version === 3 ? count : count * 2),
  write: writeScored,
};

function reply(call: Call, node: NodeParts, given: Pick<RangeOptions, 'by' | 'isReverse'>): Rest {
  const options = parseOptions(call, 4, given, false);
  if (options === undefined) return;
  const ranksOf = parseRange(call, options.by ?? 'rank', 2, options.isReverse);
  if (ranksOf === undefined) return;
  const { sortedSet: set } = call.engine.collections;
  const ranks = open(call, 1, set) ? ranksOf(set) : NO_RANKS;
  const { hasScores, offset, limit, isReverse } = options;
  const count = lengthOf(ranks, offset, limit);
  const form = hasScores ? SCORED : MEMBERS;
  if (isReverse === true)
    return replyRange(call, node, set, ranks.end - 1 - offset, count, -1, form);
  return replyRange(call, node, set, ranks.first + offset, count, 1, form);
}

/** The number of members in the range, for the key at argument `key`. */
function sizeOfRange(
  call: Call,
  key: number,
  given: Pick<RangeOptions, 'by' | 'isReverse'>,
): number {
  const options = parseOptions(call, key + 3, given, key > 1);
  const ranksOf = options && parseRange(call, options.by ?? 'rank', key + 1, options.isReverse);
  const { sortedSet: set } = call.engine.collections;
  if (options === undefined || ranksOf === undefined || !openToMeasure(call, key, set)) return 0;
  return lengthOf(ranksOf(set), options.offset, options.limit);
}

const sizeOfStored = (call: Call): number =>
  sizeOfRange(call, 2, { by: undefined, isReverse: undefined });

/** The most members that `ZRANGESTORE` stores, whatever its source has. */
function storedMax(call: Call): number | undefined {
  if (call.hasOption('byscore') || call.hasOption('bylex')) {
    const isOpen = [3, 4].some((at) => ['-inf', '+inf', '-', '+'].some((end) => call.is(at, end)));
    return limitOf(call, 5, 'limit', 2) ?? (isOpen ? Infinity : undefined);
  }
  const [start, stop] = [3, 4].map((at) =>
    parseInteger(call.bytes, call.starts[at], call.ends[at]),
  );
  if (start >= 0 && stop < 0) return Infinity;
  return Math.max(0, start < 0 && stop >= 0 ? -start : stop - start + 1) || 0;
}

function zrangestore(call: Call, node: NodeParts): Rest {
  const options = parseOptions(call, 5, { by: undefined, isReverse: undefined }, true);
  if (options === undefined) return;
  const ranksOf = parseRange(call, options.by ?? 'rank', 3, options.isReverse);
  if (ranksOf === undefined) return;
  const { sortedSet: set } = call.engine.collections;
  const ranks = open(call, 2, set) ? ranksOf(set) : NO_RANKS;
  const { offset, limit, isReverse } = options;
  const count = lengthOf(ranks, offset, limit);
  const first = isReverse === true ? ranks.end - offset - count : ranks.first + offset;
  return storeWhole(call, node, {
    key: 1,
    type: TYPE.sortedSet,
    event: 'zrangestore',
    make: (maker) => putRange(maker, set, first, count),
  });
}

function* putRange(maker: Maker, set: SortedSet, first: number, count: number): Work {
  if (count > 0) yield* eachFrom(set, first, count, 1, () => keep(maker, set));
}

function keep(maker: Maker, { octets, nameStart, nameLength, score }: SortedSet): void {
  putScored(maker, octets, nameStart, nameLength, score + 0);
}

function replyCount(call: Call, by: By): void {
  const ranksOf = parseRange(call, by, 2);
  if (ranksOf === undefined) return;
  const { sortedSet: set } = call.engine.collections;
  const { first, end } = open(call, 1, set) ? ranksOf(set) : NO_RANKS;
  writeInteger(call.out, end - first);
}

function remove(call: Call, node: NodeParts, by: By, event: string): Rest {
  const ranksOf = parseRange(call, by, 2);
  if (ranksOf === undefined) return;
  const { sortedSet: set } = call.engine.collections;
  if (!editExisting(call, 1, set)) {
    writeInteger(call.out, 0);
    return;
  }
  const { first, end } = ranksOf(set);
  const count = Math.max(0, end - first);
  const kept = set.count - count;
  writeInteger(call.out, count);
  if (kept === 0) {
    removeWhole(call, 1, set, event);
  } else if (count === 0) {
    leave(call, set);
  } else if (kept <= STEP_ITEMS && set.keepsLittle(first, count)) {
    set.removeRange(first, count);
    finish(call, 1, set, event);
  } else {
    const removeSome = (some: number): void => set.removeRange(first, some);
    return removeInPlace(call, node, set, {
      key: 1,
      count,
      event,
      from: first,
      remove: removeSome,
    });
  }
}

const COST = 'O(log(N)+M) with N members in the set and M in the range';

function reading(
  name: string,
  syntax: string,
  since: string,
  summary: string,
  given: Pick<RangeOptions, 'by' | 'isReverse'>,
): NodeCommand {
  return ofSortedSet({
    name,
    arity: -4,
    flags: ['readonly'],
    access: 'RO access',
    summary,
    since,
    complexity: COST,
    syntax,
    mayBeSlow: true,
    scans: (call) => sizeOfRange(call, 1, given),
    run: (call, node) => reply(call, node, given),
  });
}

function counting(name: string, since: string, summary: string, by: By): NodeCommand {
  return ofSortedSet({
    name,
    arity: 4,
    flags: ['readonly', 'fast'],
    access: 'RO access',
    summary,
    since,
    complexity: 'O(log(N)) with N members in the set',
    syntax: 'key min max',
    run: (call) => replyCount(call, by),
  });
}

function removing(name: string, since: string, summary: string, by: By): NodeCommand {
  return ofSortedSet({
    name,
    arity: 4,
    flags: ['write'],
    access: 'RW delete',
    summary,
    since,
    complexity: 'O(M*log(N)) with N members in the set and M in the range',
    syntax: by === 'rank' ? 'key start stop' : 'key min max',
    mayBeSlow: true,
    run: (call, node) => remove(call, node, by, name),
  });
}

const LIMIT = '[LIMIT offset count]';

export const SORTED_SET_RANGE_COMMANDS: readonly NodeCommand[] = [
  reading(
    'zrange',
    `key start stop [BYSCORE | BYLEX] [REV] ${LIMIT} [WITHSCORES]`,
    '1.2.0',
    'Returns the members in a rank, score or lexicographic range.',
    { by: undefined, isReverse: undefined },
  ),
  reading(
    'zrangebyscore',
    `key min max [WITHSCORES] ${LIMIT}`,
    '1.0.5',
    'Returns the members whose scores are in a range.',
    { by: 'score', isReverse: false },
  ),
  reading(
    'zrevrangebyscore',
    `key max min [WITHSCORES] ${LIMIT}`,
    '2.2.0',
    'Returns the members whose scores are in a range, the highest score first.',
    { by: 'score', isReverse: true },
  ),
  reading(
    'zrangebylex',
    `key min max ${LIMIT}`,
    '2.8.9',
    'Returns the members in a lexicographic range. All scores must be equal.',
    { by: 'member', isReverse: false },
  ),
  reading(
    'zrevrangebylex',
    `key max min ${LIMIT}`,
    '2.8.9',
    'Returns the members in a lexicographic range, in reverse order. All scores must be equal.',
    { by: 'member', isReverse: true },
  ),
  reading(
    'zrevrange',
    'key start stop [WITHSCORES]',
    '1.2.0',
    'Returns the members of a range of ranks, the highest score first.',
    { by: 'rank', isReverse: true },
  ),
  {
    name: 'zrangestore',
    arity: -5,
    flags: ['write', 'denyoom'],
    keys: [
      { first: 1, last: 1, step: 1, access: 'OW update' },
      { first: 2, last: 2, step: 1, access: 'RO access' },
    ],
    isStateless: true,
    group: 'sorted-set',
    summary: 'Stores the members of a range as a sorted set.',
    since: '6.2.0',
    complexity: COST,
    syntax: `dst src min max [BYSCORE | BYLEX] [REV] ${LIMIT}`,
    mayBeSlow: true,
    scans: sizeOfStored,
    storesResult: true,
    rangeLengthOf: storedMax,
    extraBytesOf: (call, sizes) => sizes.most(call, 2),
    run: zrangestore,
  },
  counting('zcount', '2.0.0', 'Returns how many members have scores in a range.', 'score'),
  counting('zlexcount', '2.8.9', 'Counts the members in a lexicographic range.', 'member'),
  removing('zremrangebyrank', '2.0.0', 'Removes the members of a range of ranks.', 'rank'),
  removing(
    'zremrangebyscore',
    '1.2.0',
    'Removes the members whose scores are in a range.',
    'score',
  ),
  removing('zremrangebylex', '2.8.9', 'Removes the members in a lexicographic range.', 'member'),
];
