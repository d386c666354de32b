/** `SORT` and `SORT_RO`. */
import { TYPE, type Collection, type Domain, type Engine } from '../../../engine/index.ts';
import {
  writeArrayHeader,
  writeBulk,
  writeInteger,
  writeNull,
  type RespVersion,
} from '../../../base/resp/index.ts';
import { compareBytes, copyBytes } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { LongReply } from '../../exec/long-reply.ts';
import type { Maker } from '../../exec/maker.ts';
import { placesInOrder } from '../../exec/sort-in-steps.ts';
import { WorkInSteps, type Work } from '../../exec/work-in-steps.ts';
import { WrongTypeError } from '../../exec/wrong-type.ts';
import { destinationOfSort } from '../options/key-options.ts';
import { sizeAt } from '../../exec/growth.ts';
import type { Arguments } from '../../exec/request.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { doubleOf, parseDouble } from './scores.ts';
import { eachOf } from './walks.ts';
import { storeWhole } from './whole.ts';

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

/** Resolves a pattern for an element to a string or hash field value; undefined if missing. */
function lookUp({ engine, domain }: Keys, pattern: Buffer, element: Buffer): Buffer | undefined {
  if (pattern === SELF || pattern.equals(SELF)) return element;
  const star = pattern.indexOf(STAR);
  if (star === -1) return undefined;
  const arrow = pattern.indexOf(FIELD_ARROW, star + 1);
  const hasField = arrow !== -1 && arrow + FIELD_ARROW.length < pattern.length;
  const end = hasField ? arrow : pattern.length;
  const key = Buffer.concat([pattern.subarray(0, star), element, pattern.subarray(star + 1, end)]);
  const ref = engine.find(domain, key, 0, key.length);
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

/** The native comparison takes longer to call than short values take to compare. */
function compare(one: Buffer, other: Buffer): number {
  if (one.length > SHORT_VALUE_BYTES) return Buffer.compare(one, other);
  return compareBytes(one, 0, one.length, other, 0, other.length);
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

/** Copies the elements in storage order. */
function* elementsOf(collection: Collection): Generator<undefined, Buffer[]> {
  const elements: Buffer[] = [];
  yield* eachOf(collection, () => {
    const { octets, nameStart, nameLength } = collection;
    elements.push(copyOf(octets, nameStart, nameLength));
  });
  return elements;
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

interface Weighed {
  readonly element: Buffer;
  readonly number: number;
  readonly text: Buffer;
}

/** Returns undefined if a numeric sort meets a weight that is not a number. */
function weigh(
  keys: Keys,
  element: Buffer,
  by: Buffer | undefined,
  isByText: boolean,
): Weighed | undefined {
  const weight = by === undefined ? element : lookUp(keys, by, element);
  if (isByText) return { element, number: 0, text: weight ?? EMPTY };
  const number = weight === undefined || weight.length === 0 ? 0 : numberIn(weight);
  return Number.isNaN(number) ? undefined : { element, number, text: EMPTY };
}

function numberIn(weight: Buffer): number {
  const number = doubleOf(weight, 0, weight.length);
  return Number.isNaN(number) ? parseDouble(weight.toString('latin1').trimStart()) : number;
}

/** Returns undefined if a weight is not a number. */
function* sortedElements(
  keys: Keys,
  collection: Collection | undefined,
  options: Options,
  isScript: boolean,
  onWeighed: () => void,
): Generator<undefined, Buffer[] | undefined> {
  if (collection === undefined) return [];
  const elements = yield* elementsOf(collection);
  const isSet = collection.type === TYPE.set;
  const { isDescending, storeAt, offset, limit } = options;
  let { by, isByText } = options;
  let isUnsorted = by !== undefined && !by.includes(STAR);
  // A set's storage order differs between nodes, so sort it for `STORE` and for scripts.
  if (isUnsorted && isSet && (storeAt !== undefined || isScript)) {
    isUnsorted = false;
    isByText = true;
    by = undefined;
  }
  if (isUnsorted) return isDescending && !isSet ? elements.toReversed() : elements;
  const weighed: Weighed[] = [];
  const pace = new Pace();
  for (const element of elements) {
    const one = weigh(keys, element, by, isByText);
    if (one === undefined) return undefined;
    weighed.push(one);
    if (pace.isDue(one.text.length)) yield;
  }
  onWeighed();
  const sign = isDescending ? -1 : 1;
  const compareAt = (at: number, otherAt: number): number => {
    const one = weighed[at];
    const other = weighed[otherAt];
    return (
      sign *
      (one.number - other.number ||
        compare(one.text, other.text) ||
        compare(one.element, other.element))
    );
  };
  const wanted = limit < 0 ? undefined : Math.max(0, offset) + limit;
  const places = yield* placesInOrder(weighed.length, compareAt, wanted);
  elements.length = places.length;
  for (let at = 0; at < places.length; at++) {
    elements[at] = weighed[places[at]].element;
    if (at % TOGETHER === TOGETHER - 1) yield;
  }
  return elements;
}

interface Sorting {
  readonly keys: Keys;
  readonly options: Options;
  readonly collection: Collection | undefined;
  readonly isScript: boolean;
}

/** Visits each result, undefined for a missing value. False if a weight is not a number. */
function* eachResult(
  { keys, options, collection, isScript }: Sorting,
  onWeighed: () => void,
  visit: (result: Buffer | undefined) => void,
): Generator<undefined, boolean> {
  const all = yield* sortedElements(keys, collection, options, isScript, onWeighed);
  if (all === undefined) return false;
  const { gets, limit, offset } = options;
  const patterns = gets.length === 0 ? [SELF] : gets;
  const pace = new Pace();
  const from = Math.max(0, offset);
  for (const element of all.slice(from, limit < 0 ? undefined : from + limit)) {
    for (const pattern of patterns) {
      const result = lookUp(keys, pattern, element);
      visit(result);
      if (pace.isDue(result?.length)) yield;
    }
  }
  return true;
}

function* putResults(maker: Maker, sorting: Sorting): Work {
  // A missing value is stored as an empty string.
  const put = (result: Buffer = EMPTY): void => maker.put(result, 0, result.length);
  if (yield* eachResult(sorting, () => {}, put)) writeInteger(maker.reply.out, maker.elements);
  else maker.reply.failure = NO_NUMBER;
}

function* writeResults(
  reply: LongReply,
  sorting: Sorting,
  version: RespVersion,
  onWeighed: () => void,
): Work {
  let count = 0;
  const isSorted = yield* eachResult(sorting, onWeighed, (result) => {
    count++;
    if (result === undefined) writeNull(reply.out, version);
    else writeBulk(reply.out, result);
  });
  if (isSorted) writeArrayHeader(reply.head, count);
  else reply.failure = NO_NUMBER;
}

function sort(call: Call, node: NodeParts, mayStore: boolean): void {
  const options = parseOptions(call, node, mayStore);
  if (options === undefined) return;
  const { by, gets, storeAt } = options;
  const { engine, domain, version } = call;
  const collection = openElements(call);
  const sorting = {
    keys: { engine, domain },
    options,
    collection,
    isScript: node.scripts.isRunning,
  };
  // Patterns must see other keys at a single point in time.
  const getsOthers = gets.some((pattern) => pattern.includes(STAR));
  const isAtOnce = by?.includes(STAR) === true || getsOthers;
  const reads = collection === undefined ? [] : [collection];
  if (storeAt !== undefined) {
    storeWhole(call, node, {
      key: storeAt,
      type: TYPE.list,
      reads,
      event: 'sortstore',
      isAtOnce,
      make: (maker) => putResults(maker, sorting),
    });
    return;
  }
  const work = new WorkInSteps(node, reads, (reply, self) =>
    writeResults(reply, sorting, version, () => {
      self.isAtOnce = getsOthers;
    }),
  );
  work.isAtOnce = isAtOnce;
  node.longCommands.start(call, work);
}

const COST = 'O(N*log(N)) with N elements';
const OPTIONS =
  '[BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]';

/** `BY` and `GET` patterns refer to further keys. */
const hasKeyPattern = (request: Arguments): boolean =>
  request.hasOption('by') || request.hasOption('get');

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
    maySlow: true,
    needsAllKeys: hasKeyPattern,
    extraBytesOf: (call) =>
      call.hasOption('store') && !call.hasOption('limit') ? sizeAt(call, 1) : 0,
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
    maySlow: true,
    needsAllKeys: hasKeyPattern,
    run: (call, node) => sort(call, node, false),
  },
];
