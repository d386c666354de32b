/** Union, intersection and difference of sorted sets and plain sets, with scores. */
import { HashIndex, TYPE } from '../../../engine/index.ts';
import { writeArrayHeader, writeDouble, type RespVersion } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { LongReply } from '../../exec/long-reply.ts';
import type { Workspace } from '../../exec/working-memory.ts';
import { COMBINE } from '../../exec/growth.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import type { Rest, Work } from '../../exec/work.ts';
import { replyInSteps } from '../../exec/reading.ts';
import { countedKeys } from './counted-keys.ts';
import { SETS_SEARCHED, withOperands, type Operands, type Source } from './operands.ts';
import { MEMBER_BYTES, ScoredMembers } from './scored-members.ts';
import {
  eachInAll,
  eachOnlyInFirst,
  hashOfMember,
  indexBytesOf,
  isInEarlier,
  parseLimit,
  placesBySize,
  replyCommonCount,
} from './set-operations.ts';
import { eachOf } from './walks.ts';
import { parseScore } from './scores.ts';
import { storeWhole } from './storing.ts';
import type { Maker } from './maker.ts';

type Operation = 'union' | 'inter' | 'diff';

/** The score of a plain set's members. */
const SCORE_OF_SET = 1;

const scoreOf = (source: Source): number => ('score' in source ? source.score : SCORE_OF_SET);

interface Options {
  readonly weights: number[];
  aggregate: 'sum' | 'min' | 'max';
  hasScores: boolean;
}

/** Parses the options after the keys. Returns undefined after an error reply. */
function parseOptions(
  call: Call,
  from: number,
  keys: number,
  operation: Operation,
  isStored: boolean,
): Options | undefined {
  const weights: number[] = [];
  while (weights.length < keys) weights.push(1);
  const options: Options = { weights, aggregate: 'sum', hasScores: false };
  const isAggregating = operation !== 'diff';
  for (let at = from; at < call.count; at++) {
    if (isAggregating && call.is(at, 'weights') && at + keys < call.count) {
      for (let key = 0; key < keys; key++) {
        weights[key] = parseScore(call, ++at);
        if (!Number.isNaN(weights[key])) continue;
        call.fail('ERR weight value is not a float');
        return undefined;
      }
    } else if (isAggregating && call.is(at, 'aggregate') && at + 1 < call.count) {
      const word = call.word(++at);
      if (word !== 'sum' && word !== 'min' && word !== 'max') {
        call.fail(ERRORS.syntax);
        return undefined;
      }
      options.aggregate = word;
    } else if (!isStored && call.is(at, 'withscores')) {
      options.hasScores = true;
    } else {
      call.fail(ERRORS.syntax);
      return undefined;
    }
  }
  return options;
}

/** Infinity times 0, and infinity minus infinity, count as 0. */
const finite = (score: number): number => (Number.isNaN(score) ? 0 : score);

/** As in Redis, `MIN` and `MAX` ignore an `other` that is NaN. */
function aggregated(one: number, other: number, { aggregate }: Options): number {
  if (aggregate === 'sum') return finite(one + other);
  return (aggregate === 'min' ? other < one : other > one) ? other : one;
}

function* combine({ operation, sets, options }: Combined, space: Workspace): Work<ScoredMembers> {
  const members = new ScoredMembers(space);
  const weighted: Weighted = (source, place) =>
    options.weights[sets.positions[place]] * scoreOf(source);
  let score = 0;
  const add = (source: Source): boolean => {
    members.add(source, operation === 'diff' ? scoreOf(source) : score);
    return true;
  };
  if (operation === 'diff') {
    yield* eachOnlyInFirst(sets, space, add);
  } else if (operation === 'inter') {
    yield* eachInAll(sets, add, (source, place, isFirst) => {
      const own = weighted(source, place);
      score = isFirst ? finite(own) : aggregated(score, own, options);
    });
  } else if (sets.counts.length <= SETS_SEARCHED) {
    yield* unite(members, sets, weighted, options);
  } else {
    yield* uniteByIndex(members, sets, weighted, options, space);
  }
  return members;
}

/** The weighted score of a source's current member. Scores are added in order of size, as in Redis. */
type Weighted = (source: Source, place: number) => number;

function* unite(
  members: ScoredMembers,
  sets: Operands,
  weighted: Weighted,
  options: Options,
): Work {
  const order = yield* placesBySize(sets);
  for (let place = 0; place < order.length; place++) {
    const source = sets.walked(place);
    yield* eachOf(source, () => {
      if (isInEarlier(sets, place, source)) return;
      let score = NaN;
      for (let at = 0; at < order.length; at++) {
        const next = order[at];
        const other = next > place ? sets.find(next, source) : source;
        if (next < place || other === undefined) continue;
        const own = finite(weighted(other, next));
        score = Number.isNaN(score) ? own : aggregated(score, own, options);
      }
      members.add(source, score);
    });
  }
}

/** Tracks members in an index instead of looking each up in every set. */
function* uniteByIndex(
  members: ScoredMembers,
  sets: Operands,
  weighted: Weighted,
  options: Options,
  space: Workspace,
): Work {
  const index = new HashIndex(sets.members, space);
  const order = yield* placesBySize(sets);
  for (let done = 0; done < order.length; done++) {
    const place = order[done];
    const source = sets.walked(place);
    const isSame = (at: number): boolean => members.isNamedLike(at, source);
    yield* eachOf(source, () => {
      const score = finite(weighted(source, place));
      const at = index.findOrAdd(hashOfMember(space, source), members.count, isSame);
      if (at === undefined) members.add(source, score);
      else members.setScoreAt(at, aggregated(members.scoreAt(at), score, options));
    });
    yield;
  }
}

interface Combined {
  readonly sets: Operands;
  readonly options: Options;
  readonly operation: Operation;
}

function workingBytesOf({ operation, sets }: Combined): number {
  const [first = 0, ...others] = sets.cursors.map(
    ({ bytes, count }) => bytes + count * MEMBER_BYTES,
  );
  return others.reduce(COMBINE[operation], first) + indexBytesOf(operation, sets);
}

/** Parses `numkeys` at argument `at`, then the keys and options, and calls `next`. */
function withCombined(
  call: Call,
  operation: Operation,
  at: number,
  next: (found: Combined) => Rest,
): Rest {
  const count = keysFrom(call, at);
  if (count === 0) return;
  const [first, end] = [at + 1, at + 1 + count];
  const keys = { first, end, allowsSorted: true, isWeighted: operation !== 'diff' };
  return withOperands(call, keys, (sets) => {
    const options = parseOptions(call, end, count, operation, at > 1);
    return options && next({ sets, options, operation });
  });
}

function keysFrom(call: Call, at: number): number {
  if (Number.isNaN(call.integer(at))) return 0;
  return countedKeys(call, at, {
    notPositive: `ERR at least 1 input key is needed for '${call.commandName}' command`,
    tooMany: ERRORS.syntax,
  });
}

function reply(call: Call, node: NodeParts, operation: Operation): Rest {
  const { version } = call;
  return withCombined(call, operation, 1, (found) =>
    replyInSteps(call, node, {
      collections: found.sets.cursors,
      workingBytes: workingBytesOf(found),
      write: (to, space) => writeAll(to, found, space, version),
    }),
  );
}

function* writeAll(
  { out }: LongReply,
  found: Combined,
  space: Workspace,
  version: RespVersion,
): Work {
  const { hasScores } = found.options;
  const isNested = hasScores && version === 3;
  const members = yield* combine(found, space);
  const places = yield* members.inOrder();
  writeArrayHeader(out, members.count * (hasScores && !isNested ? 2 : 1));
  yield* members.each(places, (place) => {
    if (isNested) writeArrayHeader(out, 2);
    members.writeName(out, place);
    if (hasScores) writeDouble(out, members.scoreAt(place), version);
  });
}

function store(call: Call, node: NodeParts, operation: Operation): Rest {
  return withCombined(call, operation, 2, (found) =>
    storeWhole(call, node, {
      key: 1,
      type: TYPE.sortedSet,
      event: `z${operation}store`,
      workingBytes: workingBytesOf(found),
      make: (maker, space) => putAll(maker, found, space),
    }),
  );
}

function* putAll(maker: Maker, found: Combined, space: Workspace): Work {
  const members = yield* combine(found, space);
  yield* members.giveTo(maker);
}

function zintercard(call: Call, node: NodeParts): Rest {
  const count = keysFrom(call, 1);
  if (count === 0) return;
  return withOperands(call, { first: 2, end: 2 + count, allowsSorted: true }, (sets): Rest => {
    const limit = parseLimit(call, 2 + count);
    if (limit !== undefined) return replyCommonCount(call, node, sets, limit);
  });
}

const COST = 'O(N*log(N)) with N members in total';
const AGGREGATE = '[WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>]';
const SYNTAX: Readonly<Record<Operation, string>> = {
  union: `numkeys key [key ...] ${AGGREGATE}`,
  inter: `numkeys key [key ...] ${AGGREGATE}`,
  diff: 'numkeys key [key ...]',
};

function replying(operation: Operation, summary: string): NodeCommand {
  return {
    name: `z${operation}`,
    scans: 'sources',
    arity: -3,
    flags: ['readonly', 'movablekeys'],
    keys: [{ first: 2, last: 2, step: 1, countAt: 1, access: 'RO access' }],
    isStateless: true,
    group: 'sorted-set',
    summary,
    since: '6.2.0',
    complexity: COST,
    syntax: `${SYNTAX[operation]} [WITHSCORES]`,
    mayBeSlow: true,
    run: (call, node) => reply(call, node, operation),
  };
}

function storing(operation: Operation, since: string, summary: string): NodeCommand {
  return {
    name: `z${operation}store`,
    scans: 'sources',
    arity: -4,
    flags: ['write', 'denyoom', 'movablekeys'],
    keys: [
      { first: 1, last: 1, step: 1, access: 'OW update' },
      { first: 3, last: 3, step: 1, countAt: 2, access: 'RO access' },
    ],
    isStateless: true,
    group: 'sorted-set',
    summary,
    since,
    complexity: COST,
    syntax: `destination ${SYNTAX[operation]}`,
    mayBeSlow: true,
    storesResult: true,
    extraBytesOf: (_call, sizes) => sizes.combined(operation, true),
    run: (call, node) => store(call, node, operation),
  };
}

export const SORTED_SET_OPERATION_COMMANDS: readonly NodeCommand[] = [
  replying('union', 'Returns the union of sets.'),
  replying('inter', 'Returns the intersection of sets.'),
  replying('diff', 'Returns the difference between the first set and the others.'),
  storing('union', '2.0.0', 'Stores the union of sets as a sorted set.'),
  storing('inter', '2.0.0', 'Stores the intersection of sets as a sorted set.'),
  storing(
    'diff',
    '6.2.0',
    'Stores the difference between the first set and the others as a sorted set.',
  ),
  {
    name: 'zintercard',
    scans: 'sources',
    arity: -3,
    flags: ['readonly', 'movablekeys'],
    keys: [{ first: 2, last: 2, step: 1, countAt: 1, access: 'RO access' }],
    isStateless: true,
    group: 'sorted-set',
    summary: 'Returns the size of the intersection of sets, up to a limit.',
    since: '7.0.0',
    complexity: COST,
    syntax: 'numkeys key [key ...] [LIMIT limit]',
    mayBeSlow: true,
    run: zintercard,
  },
];
