/** Blocking pops and moves of lists and sorted sets. */
import { writeArrayHeader, writeBulk, writeNullArray } from '../../../base/resp/index.ts';
import type { Collection } from '../../../engine/index.ts';
import type { OutputBuffer } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import type { KeyPositions } from '../../exec/command.ts';
import { ERRORS } from '../../exec/errors.ts';
import { numberAt } from '../../exec/growth.ts';
import { withManySources, type SourceKeys } from '../../exec/many-sources.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { nextMarked, type Marks } from '../../notifications/index.ts';
import { editExisting, isOfType, openToWrite } from './access.ts';
import { countedKeys } from './counted-keys.ts';
import { endIn, MOVE_KEYS, moveElement } from './list-moves.ts';
import { parseExtended } from '../algorithms/extended-precision.ts';
import { popElements, type End } from './lists.ts';
import { doubleIn } from './scores.ts';
import { countAfter, namedHead, popMembers } from './sorted-set-pops.ts';
import { mayPop } from './reply-sizes.ts';

const MS_PER_SECOND = 1000;

/** The timeout in an argument, in milliseconds, rounded up; NaN after an error reply. */
function timeoutIn(call: Call, index: number): number {
  const ms = Math.ceil(doubleIn(call, index) * MS_PER_SECOND);
  const overflows = Math.abs(ms) === Infinity && parseExtended(call.text(index)) === undefined;
  if (Number.isNaN(ms) || overflows) call.fail('ERR timeout is not a float or out of range');
  else if (ms < 0) call.fail('ERR timeout is negative');
  else if (ms > Number.MAX_SAFE_INTEGER) call.fail('ERR timeout is out of range');
  else return ms;
  return NaN;
}

interface Blocking {
  /** The arguments that are keys: `[first, end)`. */
  readonly first: number;
  readonly end: number;
  readonly from: Collection;
  readonly timeoutMs: number;
  /**
   * Tries to serve the client, and returns true if it replied. It fetches its cursor on each
   * attempt, because a long command may have taken over the previous one.
   */
  readonly take: (call: Call, marks: Marks) => boolean;
}

/** Serves the client now or blocks it. In a transaction or script, replies null instead. */
function takeOrWait(call: Call, node: NodeParts, blocking: Blocking): void {
  const awaited = node.waiting.prepare(call, blocking);
  if (awaited === 'later' || blocking.take(call, awaited?.marks)) return;
  const { version } = call;
  if (node.atomic.isRunning) writeNullArray(call.out, version);
  else
    node.waiting.wait(call, {
      ...blocking,
      awaited,
      giveUp: (out) => writeNullArray(out, version),
    });
}

/**
 * Starts an edit of the first key that exists, and calls `pop`. For a client that is already
 * blocked, keys of another type are skipped instead of causing an error.
 */
function fromFirst(
  call: Call,
  node: NodeParts,
  { first, end }: Pick<Blocking, 'first' | 'end'>,
  marks: Marks,
  collection: Collection,
  pop: (key: number) => void,
): boolean {
  const isWaiting = node.waiting.isServing;
  for (let key = nextMarked(marks, first); key < end; key = nextMarked(marks, key + 1)) {
    if (isWaiting && !isOfType(call, key, collection)) continue;
    if (!editExisting(call, key, collection)) continue;
    pop(key);
    return true;
  }
  return false;
}

function popList(call: Call, node: NodeParts, end: End): void {
  const last = call.count - 1;
  const timeoutMs = timeoutIn(call, last);
  if (Number.isNaN(timeoutMs)) return;
  const keys = { first: 1, end: last };
  const { collections } = call.engine;
  const take = (its: Call, marks: Marks, { list } = collections): boolean =>
    fromFirst(its, node, keys, marks, list, (key) => {
      if (!mayPop(its, node, list, 1, end === 'left')) return;
      writeArrayHeader(its.out, 2);
      writeBulk(its.out, its.bytes, its.starts[key], its.ends[key]);
      popElements(its, node, key, end, 1);
    });
  takeOrWait(call, node, {
    first: keys.first,
    end: keys.end,
    from: collections.list,
    timeoutMs,
    take,
  });
}

function popSet(call: Call, node: NodeParts, end: 'min' | 'max'): void {
  const last = call.count - 1;
  const timeoutMs = timeoutIn(call, last);
  if (Number.isNaN(timeoutMs)) return;
  const keys = { first: 1, end: last };
  const { collections } = call.engine;
  const take = (its: Call, marks: Marks, { sortedSet: set } = collections): boolean =>
    fromFirst(its, node, keys, marks, set, (key) => {
      const head = (out: OutputBuffer): void => {
        writeArrayHeader(out, 3);
        writeBulk(out, its.bytes, its.starts[key], its.ends[key]);
      };
      popMembers(its, node, set, { key, end, count: 1, isNested: false, head });
    });
  takeOrWait(call, node, {
    first: keys.first,
    end: keys.end,
    from: collections.sortedSet,
    timeoutMs,
    take,
  });
}

function moveOrWait(call: Call, node: NodeParts, from: End | undefined, to: End | undefined): void {
  if (from === undefined || to === undefined) {
    call.fail(ERRORS.syntax);
    return;
  }
  const timeoutMs = timeoutIn(call, call.count - 1);
  if (Number.isNaN(timeoutMs)) return;
  const { collections } = call.engine;
  const take = (its: Call): boolean => {
    const { list } = collections;
    if (node.waiting.isServing && !isOfType(its, 1, list)) return false;
    if (!openToWrite(its, 1, list)) return false;
    moveElement(its, node, from, to);
    return true;
  };
  takeOrWait(call, node, { first: 1, end: 2, from: collections.list, timeoutMs, take });
}

/** `BLMPOP` and `BZMPOP`: several elements, from the first of several keys. */
function popMany(call: Call, node: NodeParts, isOfLists: boolean): void {
  const keyCount = countedKeys(call, 2, undefined, 1);
  if (keyCount === 0) return;
  const keys = { first: 3, end: 3 + keyCount };
  const side = isOfLists ? endIn(call, keys.end) : scoreEndIn(call, keys.end);
  const count = side && countAfter(call, keys.end + 1);
  if (side === undefined) call.fail(ERRORS.syntax);
  if (side === undefined || count === undefined) return;
  const timeoutMs = timeoutIn(call, 1);
  if (Number.isNaN(timeoutMs)) return;
  const { collections } = call.engine;
  const collection = isOfLists ? collections.list : collections.sortedSet;
  const take = (its: Call, marks: Marks, { list, sortedSet } = collections): boolean =>
    fromFirst(its, node, keys, marks, isOfLists ? list : sortedSet, (key) => {
      const head = namedHead(its, key);
      if (side === 'min' || side === 'max') {
        popMembers(its, node, sortedSet, { key, end: side, count, isNested: true, head });
      } else if (mayPop(its, node, list, count, side === 'left')) {
        const popped = Math.min(count, list.count);
        head(its.out, popped);
        popElements(its, node, key, side, popped);
      }
    });
  takeOrWait(call, node, { first: keys.first, end: keys.end, from: collection, timeoutMs, take });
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

/** A transaction or script does not block, so there its missing keys can be skipped. */
function sourcesOf(call: Call, { atomic }: NodeParts): SourceKeys | undefined {
  if (!atomic.isRunning) return undefined;
  if (call.command?.spec.timeout === TIMEOUT_LAST) return { first: 1, end: call.count - 1 };
  return { first: 3, end: 3 + numberAt(call, 2), isCounted: true };
}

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
    run: withManySources((call, node) => popList(call, node, 'left'), sourcesOf),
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
    run: withManySources((call, node) => popList(call, node, 'right'), sourcesOf),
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
    run: withManySources((call, node) => popMany(call, node, true), sourcesOf),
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
    run: withManySources((call, node) => popSet(call, node, 'min'), sourcesOf),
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
    run: withManySources((call, node) => popSet(call, node, 'max'), sourcesOf),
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
    run: withManySources((call, node) => popMany(call, node, false), sourcesOf),
  },
];
