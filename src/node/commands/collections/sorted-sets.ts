/** Sorted set commands. */
import {
  writeArrayHeader,
  writeDouble,
  writeInteger,
  writeNullArray,
} from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { Handler, NodeCommand, NodeParts } from '../../node-parts.ts';
import { itemsFrom, newElementBytes, overItems, replyTotal, type Items } from '../../exec/items.ts';
import { bytesFrom, edit, editExisting, finish, leave, open, openToWrite } from './access.ts';
import { parseScore, scoreIn } from './scores.ts';

/** `ZADD` options, as bit flags. */
const OPTION = { nx: 1, xx: 2, gt: 4, lt: 8, ch: 16, incr: 32 } as const;
const OPTIONS = Object.entries(OPTION);
const LETTER_FIRST = 0x41;

/** The flag for an argument; 0 if it is not an option. */
function optionIn(call: Call, index: number): number {
  // Fast path: the first byte rules out most scores.
  if (index >= call.count || call.bytes[call.starts[index]] < LETTER_FIRST) return 0;
  return OPTIONS.find(([word]) => call.is(index, word))?.[1] ?? 0;
}

function contradictionIn(given: number, pairs: number): string | undefined {
  const isNew = (given & OPTION.nx) !== 0;
  const compares = given & (OPTION.gt | OPTION.lt);
  if (isNew && (given & OPTION.xx) !== 0) {
    return 'ERR XX and NX options at the same time are not compatible';
  }
  if (compares === (OPTION.gt | OPTION.lt) || (isNew && compares !== 0)) {
    return 'ERR GT, LT, and/or NX options at the same time are not compatible';
  }
  return (given & OPTION.incr) !== 0 && pairs > 1
    ? 'ERR INCR option supports a single increment-element pair'
    : undefined;
}

interface Additions extends Items {
  /** The flags of `OPTION`. */
  readonly given: number;
}

const PLAIN: Additions = { first: 2, width: 2, given: 0 };
const INCREMENT: Additions = { ...PLAIN, given: OPTION.incr };

function parseAdditions(call: Call): Additions | undefined {
  let given = 0;
  let first = 2;
  for (let option = optionIn(call, first); option !== 0; option = optionIn(call, first)) {
    given |= option;
    first++;
  }
  const left = call.count - first;
  const problem = left === 0 || left % 2 !== 0 ? ERRORS.syntax : contradictionIn(given, left / 2);
  if (problem !== undefined) return call.fail(problem);
  return given === 0 ? PLAIN : { first, width: 2, given };
}

/** Redis parses `ZINCRBY` as a `ZADD`, so an option in place of the increment is a syntax error. */
const parseIncrement = (call: Call): Additions | undefined =>
  optionIn(call, 2) === 0 ? INCREMENT : call.fail(ERRORS.syntax);

/** `add` parses the scores again, to avoid an array per call. It checks a single one itself. */
function areScores(call: Call, from: number, to: number, { first }: Additions): boolean {
  const start = call.count === first + 2 ? to : from;
  for (let at = start; at < to; at += 2) if (Number.isNaN(scoreIn(call, at))) return false;
  return true;
}

function adding(parse: typeof parseAdditions): Handler {
  return overItems({
    parse,
    check: areScores,
    bytesOf: (call, from, to, { given }) =>
      (given & OPTION.xx) !== 0 && call.find(1) === 0 ? 0 : newElementBytes(call, from, to),
    run: add,
    reply(call, total, { given }) {
      if ((given & OPTION.incr) === 0) writeInteger(call.out, total);
      else if (Number.isNaN(total)) call.null();
      else writeDouble(call.out, total, call.version);
    },
  });
}

const NOT_A_NUMBER = 'ERR resulting score is not a number (NaN)';

/** Returns the count for the reply, or with `INCR` the new score; NaN if the options allow none. */
function add(call: Call, node: NodeParts, first: number, to: number, { given }: Additions): number {
  let score = scoreIn(call, first);
  if (Number.isNaN(score)) return 0;
  const { sortedSet: set } = call.engine.collections;
  const increments = (given & OPTION.incr) !== 0;
  if ((given & OPTION.xx) !== 0 && !openToWrite(call, 1, set)) return increments ? NaN : 0;
  if (!edit(call, node, 1, set, bytesFrom(call, first, to))) return 0;
  let added = 0;
  let updated = 0;
  /** Stays NaN if the options allow no update. */
  let result = NaN;
  for (let at = first; at < to; at += 2) {
    if (at !== first) score = parseScore(call, at);
    const start = call.starts[at + 1];
    const length = call.length(at + 1);
    const isThere = set.find(call.bytes, start, length);
    const before = isThere ? set.score : 0;
    const wanted = increments ? before + score : score;
    if (given !== 0 && !isAllowed(given, isThere, before, wanted)) continue;
    if (Number.isNaN(wanted)) {
      leave(call, set);
      call.fail(NOT_A_NUMBER);
      return 0;
    }
    result = wanted;
    if (!isThere) added++;
    else if (before !== wanted) updated++;
    set.give(call.bytes, start, length, wanted, isThere);
  }
  if (added + updated > 0) finish(call, 1, set, increments ? 'zincr' : 'zadd');
  else leave(call, set);
  if (increments) return result;
  return (given & OPTION.ch) !== 0 ? added + updated : added;
}

/** @param before the current score, if the member exists */
function isAllowed(given: number, isThere: boolean, before: number, score: number): boolean {
  if (!isThere) return (given & OPTION.xx) === 0;
  if ((given & OPTION.nx) !== 0 || ((given & OPTION.gt) !== 0 && score <= before)) return false;
  return !((given & OPTION.lt) !== 0 && score >= before);
}

function zrem(call: Call, _node: NodeParts, from: number, to: number): number {
  const { sortedSet: set } = call.engine.collections;
  if (!editExisting(call, 1, set)) return 0;
  let removed = 0;
  for (let i = from; i < to && set.count > 0; i++) {
    if (set.cut(call.bytes, call.starts[i], call.length(i))) removed++;
  }
  if (removed > 0) finish(call, 1, set, 'zrem');
  else leave(call, set);
  return removed;
}

function zcard(call: Call): void {
  const { sortedSet: set } = call.engine.collections;
  writeInteger(call.out, open(call, 1, set) ? set.count : 0);
}

function zscore(call: Call): void {
  const { sortedSet: set } = call.engine.collections;
  const isThere = open(call, 1, set) && set.find(call.bytes, call.starts[2], call.length(2));
  if (isThere) writeDouble(call.out, set.score, call.version);
  else call.null();
}

function zmscore(call: Call, _node: NodeParts, from: number, to: number): number {
  const { sortedSet: set } = call.engine.collections;
  const isThere = open(call, 1, set);
  for (let i = from; i < to; i++) {
    if (isThere && set.find(call.bytes, call.starts[i], call.length(i))) {
      writeDouble(call.out, set.score, call.version);
    } else {
      call.null();
    }
  }
  return 0;
}

function rank(call: Call, isReverse: boolean): void {
  const hasScore = call.count === 4;
  if (call.count > 4 || (hasScore && !call.is(3, 'withscore'))) {
    call.fail(ERRORS.syntax);
    return;
  }
  const { sortedSet: set } = call.engine.collections;
  const start = call.starts[2];
  const length = call.length(2);
  if (!open(call, 1, set) || !set.find(call.bytes, start, length)) {
    if (hasScore) writeNullArray(call.out, call.version);
    else call.null();
    return;
  }
  const { score } = set;
  const before = set.rankOf(call.bytes, start, length);
  if (hasScore) writeArrayHeader(call.out, 2);
  writeInteger(call.out, isReverse ? set.count - 1 - before : before);
  if (hasScore) writeDouble(call.out, score, call.version);
}

type Row = Omit<NodeCommand, 'group' | 'keys' | 'isStateless'> & { readonly access: string };

/** A command with one key, which is a sorted set. */
export function ofSortedSet({ access, ...rest }: Row): NodeCommand {
  const keys = [{ first: 1, last: 1, step: 1, access }];
  return { ...rest, keys, isStateless: true, group: 'sorted-set' };
}

const ONE = 'O(log(N)) with N members in the set';
const EACH = 'O(M*log(N)) with M members given and N in the set';

export const SORTED_SET_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'zadd',
    arity: -4,
    flags: ['write', 'denyoom', 'fast'] as const,
    access: 'RW update',
    summary: 'Adds members to a sorted set, or updates their scores; returns how many are new.',
    since: '1.2.0',
    complexity: EACH,
    syntax: 'key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]',
    run: adding(parseAdditions),
  },
  {
    name: 'zincrby',
    arity: 4,
    flags: ['write', 'denyoom', 'fast'] as const,
    access: 'RW access update',
    summary: 'Adds to the score of a member; a missing one counts as 0.',
    since: '1.2.0',
    complexity: ONE,
    syntax: 'key increment member',
    run: adding(parseIncrement),
  },
  {
    name: 'zrem',
    arity: -3,
    flags: ['write', 'fast'] as const,
    access: 'RW delete',
    summary: 'Removes members of a sorted set; returns how many existed.',
    since: '1.2.0',
    complexity: EACH,
    syntax: 'key member [member ...]',
    run: overItems({ parse: itemsFrom(2), run: zrem, reply: replyTotal }),
  },
  {
    name: 'zcard',
    arity: 2,
    flags: ['readonly', 'fast'] as const,
    access: 'RO',
    summary: 'Returns how many members a sorted set has.',
    since: '1.2.0',
    complexity: 'O(1)',
    syntax: 'key',
    run: zcard,
  },
  {
    name: 'zscore',
    arity: 3,
    flags: ['readonly', 'fast'] as const,
    access: 'RO access',
    summary: 'Returns the score of a member.',
    since: '1.2.0',
    complexity: ONE,
    syntax: 'key member',
    run: zscore,
  },
  {
    name: 'zmscore',
    arity: -3,
    flags: ['readonly', 'fast'] as const,
    access: 'RO access',
    summary: 'Returns the scores of members.',
    since: '6.2.0',
    complexity: EACH,
    syntax: 'key member [member ...]',
    run: overItems({ parse: itemsFrom(2), run: zmscore, reply: 'array' }),
  },
  {
    name: 'zrank',
    arity: -3,
    flags: ['readonly', 'fast'] as const,
    access: 'RO access',
    summary: "Returns a member's rank, counted from the lowest score.",
    since: '2.0.0',
    complexity: ONE,
    syntax: 'key member [WITHSCORE]',
    run: (call: Call) => rank(call, false),
  },
  {
    name: 'zrevrank',
    arity: -3,
    flags: ['readonly', 'fast'] as const,
    access: 'RO access',
    summary: "Returns a member's rank, counted from the highest score.",
    since: '2.0.0',
    complexity: ONE,
    syntax: 'key member [WITHSCORE]',
    run: (call: Call) => rank(call, true),
  },
].map(ofSortedSet);
