/** `SORT` and `SORT_RO`. */
import {
  KEY_LENGTH_MAX,
  TYPE,
  type Collection,
  type Domain,
  type Engine,
} from '../../../engine/index.ts';
import {
  writeArrayHeader,
  writeBulk,
  writeNull,
  type RespVersion,
} from '../../../base/resp/index.ts';
import { copyBytes } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { LongReply } from '../../exec/long-reply.ts';
import type { Workspace } from '../../exec/working-memory.ts';
import { announceStall } from '../../exec/stalls.ts';
import { WrongTypeError } from '../../exec/wrong-type.ts';
import { destinationOfSort } from '../options/key-options.ts';
import { limitOf, UNKNOWN_BYTES, type Sizes } from '../../exec/growth.ts';
import { runEnd, SPACES } from '../../request/doubles.ts';
import type { Arguments } from '../../request/request.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import type { Rest, Work } from '../../exec/work.ts';
import { replyInSteps } from '../../exec/reading.ts';
import { FirstMembers, type MemberOrder } from './first-members.ts';
import { doubleOf } from './scores.ts';
import type { Maker } from './maker.ts';
import { storeWhole } from './storing.ts';

interface Options {
  isDescending: boolean;
  isByText: boolean;
  offset: number;
  /** Negative for no limit. */
  limit: number;
  /** The `BY` pattern; undefined to sort by the elements themselves. */
  by: Buffer | undefined;
  readonly gets: Buffer[];
  /** The index of the `STORE` key; undefined to reply with the result. */
  storeAt: number | undefined;
}

const STAR = '*';
const FIELD_ARROW = '->';
const SELF = Buffer.from('#');
const EMPTY = Buffer.alloc(0);
const NO_NUMBER = "ERR One or more scores can't be converted into double";
/** Elements processed between two yields. */
const TOGETHER = 128;
const SHORT_VALUE_BYTES = 256;

/** Undefined after an error reply. */
function parseOptions(call: Call, node: NodeParts, mayStore: boolean): Options | undefined {
  const options: Options = {
    isDescending: false,
    isByText: false,
    offset: 0,
    limit: -1,
    by: undefined,
    gets: [],
    storeAt: undefined,
  };
  // A pattern may name keys of any shard, unless the namespace has a single slot.
  const areApart = node.cluster !== undefined && call.domain.slot < 0;
  for (let at = 2; at < call.count; at++) {
    const hasValue = at + 1 < call.count;
    if (call.is(at, 'asc')) options.isDescending = false;
    else if (call.is(at, 'desc')) options.isDescending = true;
    else if (call.is(at, 'alpha')) options.isByText = true;
    else if (call.is(at, 'limit') && at + 2 < call.count) {
      options.offset = call.integer(at + 1);
      options.limit = Number.isNaN(options.offset) ? NaN : call.integer(at + 2);
      if (Number.isNaN(options.limit)) return undefined;
      at += 2;
    } else if (mayStore && hasValue && call.is(at, 'store')) {
      options.storeAt = ++at;
    } else if (hasValue && call.is(at, 'by')) {
      options.by = call.copy(++at);
      if (options.by.includes(STAR) && areApart) return refuse(call, 'BY');
    } else if (hasValue && call.is(at, 'get')) {
      if (areApart) return refuse(call, 'GET');
      options.gets.push(call.copy(++at));
    } else {
      call.fail(ERRORS.syntax);
      return undefined;
    }
  }
  return options;
}

function refuse(call: Call, option: string): undefined {
  call.fail(`ERR ${option} option of SORT denied in Cluster mode.`);
}

interface Keys {
  readonly engine: Engine;
  readonly domain: Domain;
}

/** The key that a pattern names for one element. */
const patternKey = new Uint8Array(KEY_LENGTH_MAX);

/** Resolves a pattern for an element to a string or hash field value; undefined if missing. */
function lookUp({ engine, domain }: Keys, pattern: Buffer, element: Buffer): Buffer | undefined {
  if (pattern === SELF || pattern.equals(SELF)) return element;
  const star = pattern.indexOf(STAR);
  if (star === -1) return undefined;
  const arrow = pattern.indexOf(FIELD_ARROW, star + 1);
  const hasField = arrow !== -1 && arrow + FIELD_ARROW.length < pattern.length;
  const end = hasField ? arrow : pattern.length;
  const length = end - 1 + element.length;
  if (length > KEY_LENGTH_MAX) return undefined;
  copyBytes(pattern, 0, patternKey, 0, star);
  copyBytes(element, 0, patternKey, star, element.length);
  copyBytes(pattern, star + 1, patternKey, star + element.length, end - star - 1);
  const ref = engine.find(domain, patternKey, 0, length);
  if (ref === 0) return undefined;
  const { arena, collections } = engine;
  const isHash = arena.isCollection(ref) && collections.typeOf(ref) === TYPE.hash;
  if (!hasField) {
    if (arena.isCollection(ref)) return undefined;
    const start = arena.valueStart(ref);
    return copyOf(arena.octets(ref), start, arena.valueLength(ref));
  }
  const field = pattern.subarray(arrow + FIELD_ARROW.length);
  const { hash } = collections;
  if (!isHash) return undefined;
  hash.open(ref);
  if (!hash.find(field, 0, field.length)) return undefined;
  return copyOf(hash.octets, hash.valueStart, hash.valueLength);
}

function copyOf(bytes: Uint8Array, start: number, length: number): Buffer {
  const copy = Buffer.allocUnsafe(length);
  copyBytes(bytes, start, copy, 0, length);
  return copy;
}

/** Opens the list, set or sorted set at key 1. */
function openElements(call: Call): Collection | undefined {
  const ref = call.read(1);
  if (ref === 0) return undefined;
  const { arena, collections } = call.engine;
  const type = arena.isCollection(ref) ? collections.typeOf(ref) : TYPE.hash;
  if (type === TYPE.hash || type === TYPE.stream) throw new WrongTypeError();
  const collection = collections.of(type);
  collection.open(ref);
  return collection;
}

/** Says when to pause: after `TOGETHER` short values, or fewer long ones. */
class Pace {
  #left = TOGETHER;

  isDue(bytes = 0): boolean {
    this.#left -= 1 + bytes / SHORT_VALUE_BYTES;
    if (this.#left > 0) return false;
    this.#left = TOGETHER;
    return true;
  }
}

/** NaN if it is not a number. */
function numberIn(bytes: Uint8Array, start: number, length: number): number {
  if (length === 0) return 0;
  const end = start + length;
  return doubleOf(bytes, runEnd(bytes, start, end, SPACES), end, true);
}

interface Sorting {
  readonly keys: Keys;
  readonly options: Options;
  readonly collection: Collection | undefined;
  /** `storage`: not sorted. */
  readonly order: 'storage' | 'number' | 'text';
  /** The pattern that gives the weights; undefined if the elements are their own. */
  readonly by: Buffer | undefined;
  /** Whether only the result's size is wanted. Earlier commands may still repair an invalid weight. */
  readonly isMeasured: boolean;
  /** The range of the result. */
  readonly from: number;
  readonly end: number;
}

function sortingOf(call: Call, node: NodeParts, options: Options): Sorting {
  const { engine, domain } = call;
  const collection = openElements(call);
  const { by, isByText, storeAt, offset, limit } = options;
  const count = collection?.count ?? 0;
  const from = Math.min(count, Math.max(0, offset));
  const end = limit < 0 ? count : Math.min(count, from + limit);
  const range = {
    keys: { engine, domain },
    options,
    collection,
    isMeasured: call.measured !== undefined,
    from,
    end: end > from ? end : from,
  };
  if (by === undefined || by.includes(STAR)) {
    return { ...range, by, order: isByText ? 'text' : 'number' };
  }
  // A set's storage order differs between nodes, so sort it for `STORE` and for scripts.
  const mustAgree = storeAt !== undefined || node.scripts.isRunning;
  const order = collection?.type === TYPE.set && mustAgree ? 'text' : 'storage';
  return { ...range, by: undefined, order };
}

/** Whether each member is a text weight followed by the element. Its score is the weight's length. */
const hasPrefixes = ({ order, by }: Sorting): boolean => order === 'text' && by !== undefined;

const byScore: MemberOrder = (members, one, other) => members.compare(one, other);

const byPrefix: MemberOrder = (members, one, other) => {
  const split = members.scoreAt(one);
  const otherSplit = members.scoreAt(other);
  return (
    members.compareNames(one, 0, split, other, 0, otherSplit) ||
    members.compareNames(
      one,
      split,
      members.lengthAt(one),
      other,
      otherSplit,
      members.lengthAt(other),
    )
  );
};

/** Adds the current element. Returns the bytes that were read, or NaN if its weight is invalid. */
function weigh(
  { keys, by, order, isMeasured }: Sorting,
  collection: Collection,
  first: FirstMembers,
): number {
  const { octets, nameStart, nameLength } = collection;
  let weight: Buffer | undefined;
  if (by !== undefined) weight = lookUp(keys, by, copyOf(octets, nameStart, nameLength)) ?? EMPTY;
  if (order === 'text') {
    first.members.addName(octets, nameStart, nameLength, weight?.length ?? 0, weight);
  } else {
    const number = weight
      ? numberIn(weight, 0, weight.length)
      : numberIn(octets, nameStart, nameLength);
    if (Number.isNaN(number) && !isMeasured) return NaN;
    first.members.add(collection, Number.isNaN(number) ? 0 : number);
  }
  first.added();
  return nameLength + (weight?.length ?? 0) + (by?.length ?? 0);
}

/** The number of elements that are kept. */
const keptOf = ({ order, from, end }: Sorting): number =>
  order === 'storage' || from === end ? end - from : end;

function workingBytesOf(sorting: Sorting): number {
  const { collection } = sorting;
  if (collection === undefined) return 0;
  return FirstMembers.bytesFor(
    keptOf(sorting),
    collection.count,
    collection.bytes / collection.count,
  );
}

/** Collects the candidates for the result. Returns undefined if a weight is not a number. */
function* collect(
  sorting: Sorting,
  collection: Collection,
  space: Workspace,
): Generator<undefined, FirstMembers | undefined> {
  const { options, from, end } = sorting;
  const { count } = collection;
  const isUnsorted = sorting.order === 'storage';
  const isReversed = options.isDescending && !(isUnsorted && collection.type === TYPE.set);
  const ascending = hasPrefixes(sorting) ? byPrefix : byScore;
  const order: MemberOrder = isReversed
    ? (members, one, other) => ascending(members, other, one)
    : ascending;
  const first = new FirstMembers(space, order, keptOf(sorting), isUnsorted ? 0 : count);
  const pace = new Pace();
  const wanted = isReversed ? [count - end, count - from] : [from, end];
  const [firstRank, endRank] = isUnsorted ? wanted : [0, count];
  collection.begin();
  if (firstRank > 0) collection.seek(firstRank - 1);
  for (let rank = firstRank; rank < endRank && collection.next(); rank++) {
    if (isUnsorted) first.members.add(collection, rank);
    const bytes = isUnsorted ? collection.nameLength : weigh(sorting, collection, first);
    if (Number.isNaN(bytes)) return undefined;
    if (first.needsTrim) yield* first.trim();
    else if (pace.isDue(bytes)) yield;
    else continue;
    collection.resume();
  }
  return first;
}

/** Visits each result, with undefined for a missing value. False if a weight is not a number. */
function* eachResult(
  sorting: Sorting,
  space: Workspace,

  visit: (bytes: Uint8Array | undefined, start: number, length: number) => void,
): Generator<undefined, boolean> {
  const { keys, options, collection, from, order } = sorting;
  if (collection === undefined) return true;
  const first = yield* collect(sorting, collection, space);
  if (first === undefined) return false;

  const places = yield* first.inOrder();
  const { members } = first;
  const pace = new Pace();
  for (let at = order === 'storage' ? 0 : from; at < places.length; at++) {
    const place = places[at];
    const skipped = hasPrefixes(sorting) ? members.scoreAt(place) : 0;
    const [page, start] = [members.pageAt(place), members.startAt(place) + skipped];
    const length = members.lengthAt(place) - skipped;
    if (options.gets.length === 0) {
      visit(page, start, length);
      if (pace.isDue(length)) yield;
      continue;
    }
    const element = copyOf(page, start, length);
    for (const pattern of options.gets) {
      const result = lookUp(keys, pattern, element);
      visit(result, 0, result?.length ?? 0);
      if (pace.isDue(pattern.length + length + (result?.length ?? 0))) yield;
    }
  }
  return true;
}

function* putResults(maker: Maker, sorting: Sorting, space: Workspace): Work {
  // A missing value is stored as an empty string.
  const put = (bytes: Uint8Array | undefined, start: number, length: number): void =>
    maker.put(bytes ?? EMPTY, start, length);
  if (!(yield* eachResult(sorting, space, put))) maker.failure = NO_NUMBER;
}

function* writeResults(
  reply: LongReply,
  sorting: Sorting,
  space: Workspace,
  version: RespVersion,
): Work {
  let count = 0;
  const isSorted = yield* eachResult(sorting, space, (result, start, length) => {
    count++;
    if (result === undefined) writeNull(reply.out, version);
    else writeBulk(reply.out, result, start, start + length);
  });
  if (isSorted) writeArrayHeader(reply.head, count);
  else reply.failure = NO_NUMBER;
}

function sort(call: Call, node: NodeParts, mayStore: boolean): Rest {
  announceStall(node, call.count);
  const options = parseOptions(call, node, mayStore);
  if (options === undefined) return;
  const { by, gets, storeAt } = options;
  const { version } = call;
  const sorting = sortingOf(call, node, options);
  const { collection } = sorting;
  if (storeAt !== undefined) {
    return storeWhole(call, node, {
      key: storeAt,
      type: TYPE.list,
      event: 'sortstore',
      workingBytes: workingBytesOf(sorting),
      make: (maker, space) => putResults(maker, sorting, space),
    });
  }
  return replyInSteps(call, node, {
    collections: collection === undefined ? [] : [collection],
    // Patterns must see other keys at a single point in time.
    needsLock: [by, ...gets].some((pattern) => pattern?.includes(STAR) === true),
    workingBytes: workingBytesOf(sorting),
    write: (reply, space) => writeResults(reply, sorting, space, version),
  });
}

function storedBytesOf(call: Call, sizes: Sizes): number {
  if (destinationOfSort(call) === 0) return 0;
  return call.hasOption('get') ? UNKNOWN_BYTES : sizes.most(call, 1);
}

const COST = 'O(N*log(N)) with N elements';
const OPTIONS =
  '[BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]';

/** `GET`, and a `BY` pattern with a `*`, refer to further keys. */
function hasKeyPattern(request: Arguments): boolean {
  for (let at = 2; at + 1 < request.count; at++) {
    if (request.is(at, 'get') || (request.is(at, 'by') && request.copy(at + 1).includes(STAR)))
      return true;
  }
  return false;
}

export const SORT_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'sort',
    scans: 'sources',
    arity: -2,
    flags: ['write', 'denyoom', 'movablekeys'],
    keys: [{ first: 1, last: 1, step: 1, access: 'RO access' }],
    destinationOf: destinationOfSort,
    isStateless: true,
    group: 'generic',
    categories: ['set', 'sortedset', 'list', 'dangerous'],
    summary:
      'Returns the elements of a list, a set or a sorted set in order, or stores them as a list.',
    since: '1.0.0',
    complexity: COST,
    syntax: `key ${OPTIONS} [STORE destination]`,
    mayBeSlow: true,
    needsAllKeys: hasKeyPattern,
    storesResult: true,
    rangeLengthOf: (call) => limitOf(call, 2, 'limit', 2) ?? Infinity,
    extraBytesOf: storedBytesOf,
    run: (call, node) => sort(call, node, true),
  },
  {
    name: 'sort_ro',
    scans: 'sources',
    arity: -2,
    flags: ['readonly', 'movablekeys'],
    keys: [{ first: 1, last: 1, step: 1, access: 'RO access' }],
    isStateless: true,
    group: 'generic',
    categories: ['set', 'sortedset', 'list', 'dangerous'],
    summary: 'Returns the elements of a list, a set or a sorted set in order.',
    since: '7.0.0',
    complexity: COST,
    syntax: `key ${OPTIONS}`,
    mayBeSlow: true,
    needsAllKeys: hasKeyPattern,
    run: (call, node) => sort(call, node, false),
  },
];
