/** Union, intersection and difference of sorted sets and plain sets, with scores. */
import { TYPE, type FieldTable, type SortedSet } from '../../../engine/index.ts';
import {
  writeArrayHeader,
  writeDouble,
  writeInteger,
  type RespVersion,
} from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { HashIndex } from '../../exec/hash-index.ts';
import type { LongReply } from '../../exec/long-reply.ts';
import type { Workspace } from '../../exec/working-memory.ts';
import { WrongTypeError } from '../../exec/wrong-type.ts';
import { COMBINE, combinedSize, numberAt } from '../../exec/growth.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import type { Rest, Work } from '../../exec/work.ts';
import { replyInSteps } from '../../exec/reading.ts';
import { countedKeys } from './counted-keys.ts';
import { countedAt, ManySets, withManySets } from './many-sets.ts';
import { MEMBER_BYTES, ScoredMembers } from './scored-members.ts';
import {
  countOf,
  hasMemberOf,
  indexBytesOf,
  isInAll,
  isInAny,
  isInNone,
  putSmallestFirst,
  thereIn,
} from './set-operations.ts';
import { eachOf } from './walks.ts';
import { parseScore } from './scores.ts';
import { SETS_SEARCHED, Sources } from './sources.ts';
import { storeWhole } from './storing.ts';
import type { Maker } from './maker.ts';

type Operation = 'union' | 'inter' | 'diff';
type Source = SortedSet | FieldTable;
type Opened = ReadonlyArray<Source | undefined> | ManySets;

const cursorsOf = (sources: Opened): Source[] =>
  sources instanceof ManySets ? [] : thereIn(sources);

/** The score of a plain set's members. */
const SCORE_OF_SET = 1;

/** Opens a cursor on the set or sorted set at a key; undefined if the key is missing. */
function openSource(call: Call, index: number, sources: Sources<Source>): Source | undefined {
  const ref = call.read(index);
  if (ref === 0) return undefined;
  const { arena, collections } = call.engine;
  const type = arena.isCollection(ref) ? collections.typeOf(ref) : undefined;
  if (type !== TYPE.set && type !== TYPE.sortedSet) throw new WrongTypeError();
  return sources.open(ref, (place) =>
    type === TYPE.set ? collections.anotherSet(place) : collections.anotherSortedSet(place),
  );
}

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

function aggregated(one: number, other: number, { aggregate }: Options): number {
  if (aggregate === 'min') return Math.min(one, other);
  return aggregate === 'max' ? Math.max(one, other) : finite(one + other);
}

function* combine(
  { operation, sources, options }: Combined,
  space: Workspace,
): Generator<undefined, ScoredMembers> {
  const members = new ScoredMembers(space);
  if (sources instanceof ManySets) {
    yield* combineMany(members, operation, sources, options, space);
    return members;
  }
  const weighted = sources.map((source, at) => ({ source, weight: options.weights[at] }));
  if (operation === 'union') {
    const there = weighted.filter((each): each is Weighted => each.source !== undefined);
    if (there.length <= SETS_SEARCHED) yield* unite(members, there, options);
    else yield* uniteMany(members, there, options, new HashIndex(space, countOf(sources)));
    return members;
  }
  if (operation === 'inter') {
    if (sources.includes(undefined)) return members;
    weighted.sort((one, other) => (one.source?.count ?? 0) - (other.source?.count ?? 0));
  }
  const [{ source: first, weight }, ...others] = weighted;
  if (first === undefined) return members;
  const there = thereIn(others.map(({ source }) => source));
  if (operation === 'diff') {
    const isWanted = yield* isInNone(first, there, space);
    const addWanted = (): void => {
      if (isWanted(first)) members.add(first, scoreOf(first));
    };
    yield* eachOf(first, addWanted, there.length + 1);
    return members;
  }
  const addCommon = (): void => {
    if (!isInAll(there, first)) return;
    let score = finite(weight * scoreOf(first));
    for (const { source = first, weight: factor } of others) {
      score = aggregated(score, finite(factor * scoreOf(source)), options);
    }
    members.add(first, score);
  };
  yield* eachOf(first, addCommon, sources.length);
  return members;
}

function combineMany(
  members: ScoredMembers,
  operation: Operation,
  many: ManySets,
  options: Options,
  space: Workspace,
): Work {
  const { weights } = options;
  if (operation === 'union') {
    return uniteMany(members, many.weighted(weights), options, new HashIndex(space, many.members));
  }
  let score = 0;
  const add = (source: Source): boolean => {
    members.add(source, operation === 'diff' ? scoreOf(source) : score);
    return true;
  };
  if (operation === 'diff') return many.eachOnlyInFirst(space, add);
  return many.eachInAll(add, (source, at, isFirst) => {
    const own = finite(weights[at] * scoreOf(source));
    score = isFirst ? own : aggregated(score, own, options);
  });
}

interface Weighted {
  readonly source: Source;
  readonly weight: number;
}

function* unite(members: ScoredMembers, sources: readonly Weighted[], options: Options): Work {
  const before: Source[] = [];
  for (const { source, weight } of sources) {
    const after = sources.slice(before.length + 1);
    yield* eachOf(source, () => {
      if (isInAny(before, source)) return;
      let score = finite(weight * scoreOf(source));
      for (const other of after) {
        if (!hasMemberOf(other.source, source)) continue;
        score = aggregated(score, finite(other.weight * scoreOf(other.source)), options);
      }
      members.add(source, score);
    });
    before.push(source);
  }
}

/** Tracks members in an index instead of looking each up in every set. */
function* uniteMany(
  members: ScoredMembers,
  sources: Iterable<Weighted>,
  options: Options,
  places: HashIndex,
): Work {
  for (const { source, weight } of sources) {
    const isSame = (place: number): boolean => members.isNamedLike(place, source);
    yield* eachOf(source, () => {
      const hash = places.hashOf(source);
      const score = finite(weight * scoreOf(source));
      const place = places.find(hash, isSame);
      if (place === undefined) {
        places.add(hash, members.count);
        members.add(source, score);
      } else {
        members.setScoreAt(place, aggregated(members.scoreAt(place), score, options));
      }
    });
    yield;
  }
}

interface Combined {
  readonly sources: Opened;
  readonly options: Options;
  readonly operation: Operation;
}

function workingBytesOf({ operation, sources }: Combined): number {
  const [first = 0, ...others] = cursorsOf(sources).map(
    ({ bytes, count }) => bytes + count * MEMBER_BYTES,
  );
  const membersBytes = others.reduce(COMBINE[operation], first);
  return membersBytes + indexBytesOf(operation, sources);
}

/** Parses `numkeys` at argument `at`, then the keys and options. */
function combined(
  call: Call,
  operation: Operation,
  at: number,
  many?: ManySets,
): Combined | undefined {
  const keys = keysFrom(call, at);
  if (keys === 0) return undefined;
  const sources = many?.checked(true) ?? openSources(call, at, keys);
  const options = parseOptions(call, at + keys + 1, keys, operation, at > 1);
  return options && { sources, options, operation };
}

function keysFrom(call: Call, at: number): number {
  if (Number.isNaN(call.integer(at))) return 0;
  return countedKeys(call, at, {
    notPositive: `ERR at least 1 input key is needed for '${call.commandName}' command`,
    tooMany: ERRORS.syntax,
  });
}

function openSources(call: Call, at: number, keys: number): Array<Source | undefined> {
  const sources = new Sources<Source>();
  const opened: Array<Source | undefined> = [];
  for (let key = 1; key <= keys; key++) opened.push(openSource(call, at + key, sources));
  return opened;
}

function reply(call: Call, node: NodeParts, operation: Operation, many?: ManySets): Rest {
  const found = combined(call, operation, 1, many);
  if (found === undefined) return;
  const { version } = call;
  return replyInSteps(call, node, {
    collections: cursorsOf(found.sources),
    workingBytes: workingBytesOf(found),
    write: (to, space) => writeAll(to, found, space, version),
  });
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

function store(call: Call, node: NodeParts, operation: Operation, many?: ManySets): Rest {
  const found = combined(call, operation, 2, many);
  if (found === undefined) return;
  return storeWhole(call, node, {
    key: 1,
    type: TYPE.sortedSet,

    event: `z${operation}store`,
    workingBytes: workingBytesOf(found),
    make: (maker, space) => putAll(maker, found, space),
  });
}

function* putAll(maker: Maker, found: Combined, space: Workspace): Work {
  const members = yield* combine(found, space);

  yield* members.giveTo(maker);
}

function zintercard(call: Call, node: NodeParts, many?: ManySets): Rest {
  const keys = keysFrom(call, 1);
  if (keys === 0) return;
  const sources = many?.checked(true) ?? openSources(call, 1, keys);
  let limit = Infinity;
  for (let at = keys + 2; at < call.count; at += 2) {
    if (!call.is(at, 'limit') || at + 1 === call.count) {
      call.fail(ERRORS.syntax);
      return;
    }
    const wrong = "ERR LIMIT can't be negative";
    const given = call.integer(at + 1, wrong);
    if (Number.isNaN(given)) return;
    if (given < 0) {
      call.fail(wrong);
      return;
    }
    limit = given || Infinity;
  }
  return replyInSteps(call, node, {
    collections: cursorsOf(sources),
    write: (to) => writeCount(to, sources, limit),
  });
}

function* writeCount({ out }: LongReply, sources: Opened, limit: number): Work {
  let count = 0;
  if (sources instanceof ManySets) {
    yield* sources.eachInAll(() => ++count < limit);
  } else if (!sources.includes(undefined)) {
    const there = thereIn(sources);
    putSmallestFirst(there);
    const [first, ...others] = there;
    const countCommon = (): boolean => {
      if (isInAll(others, first)) count++;
      return count < limit;
    };
    yield* eachOf(first, countCommon, others.length + 1);
  }
  writeInteger(out, count);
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
    run: withManySets(
      (call, node, many) => reply(call, node, operation, many),
      countedAt(1),
      operation !== 'diff',
    ),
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
    extraBytesOf: (call) => combinedSize(call, operation, 3, 3 + numberAt(call, 2)),
    run: withManySets(
      (call, node, many) => store(call, node, operation, many),
      countedAt(2),
      operation !== 'diff',
    ),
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
    run: withManySets(zintercard, countedAt(1)),
  },
];
