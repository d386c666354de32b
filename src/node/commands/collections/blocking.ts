/** Blocking pops and moves of lists and sorted sets. */
import { writeArrayHeader, writeBulk, writeNullArray } from '../../../base/resp/index.ts';
import type { OutputBuffer } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import type { KeyPositions } from '../../exec/command.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { nextMarked, type Marks } from '../../notifications/index.ts';
import { TYPE, type CollectionType } from '../../../engine/index.ts';
import type { Rest, Work } from '../../exec/work.ts';
import { editExisting, isOfType, withFirstKey } from './access.ts';
import { countedKeys } from './counted-keys.ts';
import { endIn, MOVE_KEYS, moveElement } from './list-moves.ts';
import { extendedOf } from '../algorithms/extended-precision.ts';
import { popElements, type End } from './lists.ts';
import { doubleIn } from './scores.ts';
import { countAfter, namedHead, popMembers } from './sorted-set-pops.ts';

const MS_PER_SECOND = 1000;
/** Redis keeps the deadline in a signed 64-bit integer. */
const DEADLINE_MS_MAX = 2 ** 63;

/** The timeout in an argument, in milliseconds, rounded up; NaN after an error reply. */
function timeoutIn(call: Call, index: number): number {
  const ms = Math.ceil(doubleIn(call, index) * MS_PER_SECOND);
  const overflows =
    Math.abs(ms) === Infinity &&
    extendedOf(call.bytes, call.starts[index], call.ends[index]) === undefined;
  if (Number.isNaN(ms) || overflows) call.fail('ERR timeout is not a float or out of range');
  else if (ms < 0) call.fail('ERR timeout is negative');
  else if (ms >= DEADLINE_MS_MAX - call.nowMs) call.fail('ERR timeout is out of range');
  else return ms;
  return NaN;
}

interface Blocking {
  /** The arguments that are keys: `[first, end)`. */
  readonly first: number;
  readonly end: number;
  readonly type: CollectionType;
  readonly timeoutMs: number;
  /** Whether a transaction or script gets a null string if there is no element, and not a null array. */
  readonly isMove?: boolean;
  /** Takes from the key, which exists, and replies. */
  readonly pop: (call: Call, key: number) => Rest;
}

/** Serves the client now or blocks it. In a transaction or script, replies null instead. */
function takeOrWait(call: Call, node: NodeParts, blocking: Blocking): Rest {
  const { first, end, type, timeoutMs, pop } = blocking;
  const { version, engine } = call;
  const mayBlock = !node.atomic.isRunning;
  return withFirstKey(call, first, end, (key) => {
    if (key < end) return pop(call, key);
    if (!mayBlock && blocking.isMove === true) return call.null();
    if (!mayBlock) return writeNullArray(call.out, version);
    return node.waiting.wait(call, {
      ...{ first, end, timeoutMs, from: engine.collections.of(type) },
      take: (its, marks) => takeWoken(its, blocking, marks),
      giveUp: (out) => writeNullArray(out, version),
    });
  });
}

/** For a client that is already blocked, keys of another type are skipped instead of causing an error. */
function takeWoken(call: Call, { first, end, type, pop }: Blocking, marks: Marks): boolean | Work {
  for (let key = nextMarked(marks, first); key < end; key = nextMarked(marks, key + 1)) {
    if (isOfType(call, key, call.engine.collections.of(type))) return pop(call, key) ?? true;
  }
  return false;
}

function popList(call: Call, node: NodeParts, end: End): Rest {
  const last = call.count - 1;
  const timeoutMs = timeoutIn(call, last);
  if (Number.isNaN(timeoutMs)) return;
  const pop = (its: Call, key: number): Rest => {
    const { list } = its.engine.collections;
    if (!editExisting(its, key, list)) return;
    const head = (): void => {
      writeArrayHeader(its.out, 2);
      writeBulk(its.out, its.bytes, its.starts[key], its.ends[key]);
    };
    return popElements(its, node, { key, end, count: 1, head });
  };
  return takeOrWait(call, node, { first: 1, end: last, type: TYPE.list, timeoutMs, pop });
}

function popSet(call: Call, node: NodeParts, end: 'min' | 'max'): Rest {
  const last = call.count - 1;
  const timeoutMs = timeoutIn(call, last);
  if (Number.isNaN(timeoutMs)) return;
  const pop = (its: Call, key: number): Rest => {
    const { sortedSet: set } = its.engine.collections;
    const head = (out: OutputBuffer): void => {
      writeArrayHeader(out, 3);
      writeBulk(out, its.bytes, its.starts[key], its.ends[key]);
    };
    editExisting(its, key, set);
    return popMembers(its, node, set, { key, end, count: 1, isNested: false, head });
  };
  return takeOrWait(call, node, { first: 1, end: last, type: TYPE.sortedSet, timeoutMs, pop });
}

function moveOrWait(call: Call, node: NodeParts, from: End | undefined, to: End | undefined): Rest {
  if (from === undefined || to === undefined) return call.fail(ERRORS.syntax);
  const timeoutMs = timeoutIn(call, call.count - 1);
  if (Number.isNaN(timeoutMs)) return;
  const pop = (its: Call): void => moveElement(its, node, from, to);
  return takeOrWait(call, node, {
    first: 1,
    end: 2,
    type: TYPE.list,
    timeoutMs,
    pop,
    isMove: true,
  });
}

/** `BLMPOP` and `BZMPOP`: several elements, from the first of several keys. */
function popMany(call: Call, node: NodeParts, isOfLists: boolean): Rest {
  const keyCount = countedKeys(call, 2, undefined, 1);
  if (keyCount === 0) return;
  const end = 3 + keyCount;
  const side = isOfLists ? endIn(call, end) : scoreEndIn(call, end);
  const count = side && countAfter(call, end + 1);
  if (side === undefined) call.fail(ERRORS.syntax);
  if (side === undefined || count === undefined) return;
  const timeoutMs = timeoutIn(call, 1);
  if (Number.isNaN(timeoutMs)) return;
  const pop = (its: Call, key: number): Rest => {
    const { list, sortedSet } = its.engine.collections;
    const head = namedHead(its, key);
    editExisting(its, key, isOfLists ? list : sortedSet);
    if (side === 'min' || side === 'max') {
      return popMembers(its, node, sortedSet, { key, end: side, count, isNested: true, head });
    }
    return popElements(its, node, { key, end: side, count, head });
  };
  const type = isOfLists ? TYPE.list : TYPE.sortedSet;
  return takeOrWait(call, node, { first: 3, end, type, timeoutMs, pop });
}

function scoreEndIn(call: Call, index: number): 'min' | 'max' | undefined {
  if (call.is(index, 'min')) return 'min';
  return call.is(index, 'max') ? 'max' : undefined;
}

const TIMEOUT_LAST: NonNullable<NodeCommand['timeout']> = {
  unit: 'seconds',
  indexIn: ({ count }) => count - 1,
};
const TIMEOUT_FIRST: NonNullable<NodeCommand['timeout']> = { unit: 'seconds', indexIn: () => 1 };

const LISTS = {
  group: 'list',
  complexity: 'O(N) with N keys',
  proxy: 'blocking',
  timeout: TIMEOUT_LAST,
} as const;
const SETS = {
  group: 'sorted-set',
  complexity: 'O(log(N)) with N members in the set',
  proxy: 'blocking',
  timeout: TIMEOUT_LAST,
} as const;
const WAITS = '; blocks until one is available';

const popKeys: readonly KeyPositions[] = [
  { first: 1, last: -2, step: 1, access: 'RW access delete' },
];
const countedPopKeys: readonly KeyPositions[] = [
  { first: 3, last: 3, step: 1, countAt: 2, access: 'RW access delete' },
];

export const BLOCKING_COMMANDS: readonly NodeCommand[] = [
  {
    ...LISTS,
    name: 'blpop',
    arity: -3,
    flags: ['write', 'blocking'],
    keys: popKeys,
    summary: `Removes and returns the first element of the first non-empty list${WAITS}.`,
    since: '2.0.0',
    syntax: 'key [key ...] timeout',
    run: (call, node) => popList(call, node, 'left'),
  },
  {
    ...LISTS,
    name: 'brpop',
    arity: -3,
    flags: ['write', 'blocking'],
    keys: popKeys,
    summary: `Removes and returns the last element of the first non-empty list${WAITS}.`,
    since: '2.0.0',
    syntax: 'key [key ...] timeout',
    run: (call, node) => popList(call, node, 'right'),
  },
  {
    ...LISTS,
    name: 'blmove',
    arity: 6,
    flags: ['write', 'denyoom', 'blocking'],
    keys: MOVE_KEYS,
    summary: `Does what LMOVE does${WAITS}.`,
    since: '6.2.0',
    complexity: 'O(1)',
    syntax: 'source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout',
    run: (call, node) => moveOrWait(call, node, endIn(call, 3), endIn(call, 4)),
  },
  {
    ...LISTS,
    name: 'brpoplpush',
    arity: 4,
    flags: ['write', 'denyoom', 'blocking'],
    keys: MOVE_KEYS,
    summary: `Does what RPOPLPUSH does${WAITS}.`,
    since: '2.2.0',
    complexity: 'O(1)',
    syntax: 'source destination timeout',
    run: (call, node) => moveOrWait(call, node, 'right', 'left'),
  },
  {
    ...LISTS,
    name: 'blmpop',
    arity: -5,
    flags: ['write', 'blocking', 'movablekeys'],
    keys: countedPopKeys,
    summary: `Does what LMPOP does${WAITS}.`,
    since: '7.0.0',
    syntax: 'timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]',
    timeout: TIMEOUT_FIRST,
    run: (call, node) => popMany(call, node, true),
  },
  {
    ...SETS,
    name: 'bzpopmin',
    arity: -3,
    flags: ['write', 'blocking', 'fast'],
    keys: popKeys,
    summary: `Removes and returns the lowest-scored member of the first non-empty sorted set${WAITS}.`,
    since: '5.0.0',
    syntax: 'key [key ...] timeout',
    run: (call, node) => popSet(call, node, 'min'),
  },
  {
    ...SETS,
    name: 'bzpopmax',
    arity: -3,
    flags: ['write', 'blocking', 'fast'],
    keys: popKeys,
    summary: `Removes and returns the highest-scored member of the first non-empty sorted set${WAITS}.`,
    since: '5.0.0',
    syntax: 'key [key ...] timeout',
    run: (call, node) => popSet(call, node, 'max'),
  },
  {
    ...SETS,
    name: 'bzmpop',
    arity: -5,
    flags: ['write', 'blocking', 'movablekeys'],
    keys: countedPopKeys,
    summary: `Does what ZMPOP does${WAITS}.`,
    since: '7.0.0',
    syntax: 'timeout numkeys key [key ...] <MIN | MAX> [COUNT count]',
    timeout: TIMEOUT_FIRST,
    run: (call, node) => popMany(call, node, false),
  },
];
