/** List commands. */
import { writeArrayHeader, writeInteger, writeNullArray } from '../../../base/resp/index.ts';
import type { OutputBuffer } from '../../../base/runtime/index.ts';
import type { List } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { openToMeasure } from '../../exec/scan-size.ts';
import type { Handler, NodeCommand, NodeParts } from '../../node-parts.ts';
import { itemsFrom, newElementBytes, overItems, replyTotal } from '../../exec/items.ts';
import { STEP_BYTES, STEP_ITEMS, type Rest } from '../../exec/work.ts';
import {
  bytesFrom,
  edit,
  editExisting,
  finish,
  reserveElements,
  leave,
  open,
  openToWrite,
  removeWhole,
  withRoomForElement,
} from './access.ts';
import { lrem } from './list-removal.ts';
import { searchList } from './list-searches.ts';
import { removeInPlace } from './removals.ts';
import { NO_RANKS, ranksBetween } from './ranks.ts';
import { replaceHeader, writeName } from './replies.ts';
import { replyRange, type ReplyForm } from './walks.ts';
import { countIn } from './sorted-set-pops.ts';
import { fitsReply, popIfFits } from './reply-sizes.ts';

export type End = 'left' | 'right';
const LETTERS = { left: 'l', right: 'r' } as const;

/** Keyspace event names. */
export const pushEvent = (end: End): string => (end === 'left' ? 'lpush' : 'rpush');
export const popEvent = (end: End): string => (end === 'left' ? 'lpop' : 'rpop');

function push(end: End, isOnlyExisting: boolean): Handler {
  return overItems({
    parse: itemsFrom(2),
    bytesOf: (call, from, to) =>
      isOnlyExisting && call.find(1) === 0 ? 0 : newElementBytes(call, from, to),
    run(call, node: NodeParts, from, to) {
      const { list } = call.engine.collections;
      if (isOnlyExisting && !openToWrite(call, 1, list)) return 0;
      if (!edit(call, node, 1, list, bytesFrom(call, from, to))) return 0;
      const before = from === 2 ? list.count : 0;
      for (let i = from; i < to; i++) {
        list.insert(end === 'left' ? 0 : list.count, call.bytes, call.starts[i], call.length(i));
      }
      finish(call, 1, list, pushEvent(end));
      return before + to - from;
    },
    reply: replyTotal,
  });
}

function pop(call: Call, node: NodeParts, end: End): Rest {
  if (call.count > 3) {
    call.failArity();
    return;
  }
  const isCounted = call.count === 3;
  const count = isCounted ? countIn(call, 2, 0) : 1;
  if (Number.isNaN(count)) return;
  const { list } = call.engine.collections;
  if (!editExisting(call, 1, list)) {
    if (isCounted) writeNullArray(call.out, call.version);
    else call.null();
    return;
  }
  return popElements(call, node, {
    key: 1,
    end,
    count,
    head: isCounted ? writeArrayHeader : undefined,
  });
}

interface ListPop {
  /** The argument with the key. */
  readonly key: number;
  readonly end: End;
  readonly count: number;
  /** Writes what comes before the elements. */
  readonly head: ((out: OutputBuffer, popped: number) => void) | undefined;
}

/** Pops elements from the list being edited, replies with them, and ends the edit. */
export function popElements(call: Call, node: NodeParts, wanted: ListPop): Rest {
  const { list } = call.engine.collections;
  const { key, end, count } = wanted;
  return popIfFits(call, node, list, { key, count, isAtStart: end === 'left' }, () =>
    takeElements(call, node, list, wanted),
  );
}

function takeElements(call: Call, node: NodeParts, list: List, wanted: ListPop): Rest {
  const { key, end, head } = wanted;
  const count = Math.min(wanted.count, list.count);
  const event = popEvent(end);
  head?.(call.out, count);
  if (count === 0) return leave(call, list);
  if (count > 1) {
    const [from, remove] = [end === 'left' ? 0 : 'last', popper(call, list, end)] as const;
    return removeInPlace(call, node, list, { key, count, event, from, remove });
  }
  popSome(call, list, end, count);
  finish(call, key, list, event);
}

const popper = (call: Call, list: List, end: End) => (count: number) =>
  popSome(call, list, end, count);

/** Replies with elements from an end of a list that is being edited, and removes them. */
function popSome(call: Call, list: List, end: End, count: number): void {
  const first = end === 'left' ? 0 : list.count - 1;
  list.seek(first);
  writeName(call.out, list);
  if (count === 1) {
    list.removeFound(first);
    return;
  }
  for (let left = count - 1; left > 0; left--) {
    if (end === 'left') list.next();
    else list.previous();
    writeName(call.out, list);
  }
  list.remove(end === 'left' ? 0 : list.count - count, count);
}

function llen(call: Call): void {
  const { list } = call.engine.collections;
  writeInteger(call.out, open(call, 1, list) ? list.count : 0);
}

const ELEMENTS: ReplyForm<List> = { head: writeArrayHeader, write: writeName };

function lrange(call: Call, node: NodeParts): Rest {
  const start = call.integer(2);
  const stop = Number.isNaN(start) ? NaN : call.integer(3);
  if (Number.isNaN(stop)) return;
  const { list } = call.engine.collections;
  const { first, end } = open(call, 1, list) ? ranksBetween(list.count, start, stop) : NO_RANKS;
  return replyRange(call, node, list, first, end - first, 1, ELEMENTS);
}

function sizeOfRange(call: Call): number {
  const [start, stop] = [call.integer(2), call.integer(3)];
  const { list } = call.engine.collections;
  if (!openToMeasure(call, 1, list)) return 0;
  const { first, end } = ranksBetween(list.count, start, stop);
  return end - first;
}

/** Resolves an index, negative from the end, to a rank. Undefined if out of range. */
function rankAt({ count }: List, index: number): number | undefined {
  const rank = index < 0 ? index + count : index;
  return rank >= 0 && rank < count ? rank : undefined;
}

function lindex(call: Call): void {
  const { list } = call.engine.collections;
  if (!open(call, 1, list)) {
    call.null();
    return;
  }
  const index = call.integer(2);
  if (Number.isNaN(index)) return;
  const rank = rankAt(list, index);
  if (rank === undefined) {
    call.null();
    return;
  }
  list.seek(rank);
  writeName(call.out, list);
}

function lset(call: Call, node: NodeParts): Rest {
  const { list } = call.engine.collections;
  if (!openToWrite(call, 1, list)) {
    call.fail(ERRORS.noSuchKey);
    return;
  }
  const index = call.integer(2);
  if (Number.isNaN(index)) return;
  const rank = rankAt(list, index);
  if (rank === undefined) {
    call.fail('ERR index out of range');
    return;
  }
  return withRoomForElement(call, node, call.length(3), () => {
    if (!reserveElements(call, 1, call.length(3))) return;
    editExisting(call, 1, list);
    list.replace(rank, call.bytes, call.starts[3], call.length(3));
    finish(call, 1, list, 'lset');
    call.ok();
  });
}

function ltrim(call: Call, node: NodeParts): Rest {
  const start = call.integer(2);
  const stop = Number.isNaN(start) ? NaN : call.integer(3);
  if (Number.isNaN(stop)) return;
  const { list } = call.engine.collections;
  const isThere = editExisting(call, 1, list);
  call.ok();
  if (!isThere) return;
  const { first, end } = ranksBetween(list.count, start, stop);
  if (end <= first) return removeWhole(call, 1, list, 'ltrim');
  const behind = list.count - end;
  const remove = (count: number, done: number): void => {
    const ofTail = Math.max(0, Math.min(count, behind - done));
    if (ofTail > 0) list.remove(list.count - ofTail, ofTail);
    if (count > ofTail) list.remove(0, count - ofTail);
  };
  const count = first + behind;
  // Whole parts are freed, so many small elements cost no more than a few large ones.
  const together =
    list.keepsLittle(0, first) || list.keepsLittle(end, behind)
      ? count
      : Math.max(STEP_ITEMS, list.countOfAverage(STEP_BYTES, count));
  return removeInPlace(call, node, list, { key: 1, count, event: 'ltrim', together, remove });
}

function linsert(call: Call, node: NodeParts): Rest {
  const isBefore = call.is(2, 'before');
  if (!isBefore && !call.is(2, 'after')) {
    call.fail(ERRORS.syntax);
    return;
  }
  if (!openToWrite(call, 1, call.engine.collections.list)) {
    writeInteger(call.out, 0);
    return;
  }
  let pivot = -1;
  const onMatch = (rank: number): boolean => (pivot = rank) < 0;
  return searchList(call, { element: 3, by: 1, onMatch }, () => {
    if (pivot < 0) return writeInteger(call.out, -1);
    return withRoomForElement(call, node, call.length(4), () =>
      insertAt(call, isBefore ? pivot : pivot + 1),
    );
  });
}

function insertAt(call: Call, rank: number): void {
  const { list } = call.engine.collections;
  if (!reserveElements(call, 1, call.length(4))) return;
  editExisting(call, 1, list);
  list.insert(rank, call.bytes, call.starts[4], call.length(4));
  const { count } = list;
  finish(call, 1, list, 'linsert');
  writeInteger(call.out, count);
}

interface Search {
  rank: number;
  /** 0 for all matches; undefined for a single match, returned without an array. */
  count: number | undefined;
  maxLength: number;
}

const RANK_ZERO =
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use " +
  'negative to start from the end of the list';

/** NaN after an error reply. */
function parseRank(call: Call, index: number): number {
  const rank = call.integer(index);
  if (rank === 0) call.fail(RANK_ZERO);
  else if (rank === -(2 ** 63)) call.fail(ERRORS.leastInteger);
  else return rank;
  return NaN;
}

/** Undefined after an error reply. */
function parseSearch(call: Call): Search | undefined {
  const search: Search = { rank: 1, count: undefined, maxLength: 0 };
  for (let at = 3; at < call.count; at += 2) {
    const hasValue = at + 1 < call.count;
    if (hasValue && call.is(at, 'rank')) {
      search.rank = parseRank(call, at + 1);
      if (Number.isNaN(search.rank)) return undefined;
    } else if (hasValue && call.is(at, 'count')) {
      search.count = countIn(call, at + 1, 0, "ERR COUNT can't be negative");
      if (Number.isNaN(search.count)) return undefined;
    } else if (hasValue && call.is(at, 'maxlen')) {
      search.maxLength = countIn(call, at + 1, 0, "ERR MAXLEN can't be negative");
      if (Number.isNaN(search.maxLength)) return undefined;
    } else {
      call.fail(ERRORS.syntax);
      return undefined;
    }
  }
  return search;
}

function lpos(call: Call, node: NodeParts): Rest {
  const search = parseSearch(call);
  if (search === undefined) return;
  const { rank, count, maxLength } = search;
  const { out } = call;
  const { list } = call.engine.collections;
  if (!open(call, 1, list)) return count === undefined ? call.null() : writeArrayHeader(out, 0);
  const countMax = count === undefined ? 1 : Math.min(count || Infinity, list.count);
  const headerStart = out.length;
  if (count !== undefined) writeArrayHeader(out, countMax);
  const headerEnd = out.length;
  let found = 1 - Math.abs(rank);
  const onMatch = (place: number): boolean => {
    if (++found > 0) writeInteger(out, place);
    return found < countMax && out.length - headerEnd <= node.clientMemory.replyBytesMax;
  };
  const by = rank < 0 ? -1 : 1;
  return searchList(
    call,
    { element: 2, by, onMatch, comparisonsMax: maxLength || Infinity },
    () => {
      const bytes = out.length - headerEnd;
      if (bytes > node.clientMemory.replyBytesMax) {
        out.length = headerStart;
        return void fitsReply(call, node, bytes);
      }
      if (found === countMax) return;
      if (count === undefined) return call.null();
      replaceHeader(out, headerStart, headerEnd, () => writeArrayHeader(out, Math.max(0, found)));
    },
  );
}

type Row = Omit<NodeCommand, 'group' | 'keys' | 'isStateless'> & { readonly access: string };

/** A command with one key, which is a list. */
function ofList({ access, ...rest }: Row): NodeCommand {
  const keys = [{ first: 1, last: 1, step: 1, access }];
  return { ...rest, keys, isStateless: true, group: 'list' };
}

const EACH = 'O(N) with N elements given';
const WALKED = 'O(N) with N elements in the list';

function pushing(end: End, isOnlyExisting: boolean): NodeCommand {
  const where = end === 'left' ? 'at the head of' : 'at the tail of';
  return ofList({
    name: `${LETTERS[end]}push${isOnlyExisting ? 'x' : ''}`,
    arity: -3,
    flags: ['write', 'denyoom', 'fast'],
    access: 'RW insert',
    summary: `Inserts elements ${where} a list${isOnlyExisting ? ' that exists' : ''}; returns its length.`,
    since: isOnlyExisting ? '2.2.0' : '1.0.0',
    complexity: EACH,
    syntax: 'key element [element ...]',
    run: push(end, isOnlyExisting),
  });
}

function popping(end: End): NodeCommand {
  return ofList({
    name: `${LETTERS[end]}pop`,
    arity: -2,
    flags: ['write', 'fast'],
    access: 'RW access delete',
    summary: `Removes the ${end === 'left' ? 'first' : 'last'} elements of a list, and returns them.`,
    since: '1.0.0',
    complexity: 'O(N) with N elements returned',
    syntax: 'key [count]',
    run: (call, node) => pop(call, node, end),
  });
}

export const LIST_COMMANDS: readonly NodeCommand[] = [
  pushing('left', false),
  pushing('right', false),
  pushing('left', true),
  pushing('right', true),
  popping('left'),
  popping('right'),
  ...[
    {
      name: 'llen',
      arity: 2,
      flags: ['readonly', 'fast'] as const,
      access: 'RO',
      summary: 'Returns the length of a list.',
      since: '1.0.0',
      complexity: 'O(1)',
      syntax: 'key',
      run: llen,
    },
    {
      name: 'lrange',
      scans: sizeOfRange,
      arity: 4,
      flags: ['readonly'] as const,
      access: 'RO access',
      summary: 'Returns the elements of a range of a list.',
      since: '1.0.0',
      complexity: 'O(log(N)+M) with N elements in the list and M in the range',
      syntax: 'key start stop',
      mayBeSlow: true,
      run: lrange,
    },
    {
      name: 'lindex',
      arity: 3,
      flags: ['readonly'] as const,
      access: 'RO access',
      summary: 'Returns the element at an index of a list.',
      since: '1.0.0',
      complexity: 'O(log(N)) with N elements in the list',
      syntax: 'key index',
      run: lindex,
    },
    {
      name: 'lset',
      arity: 4,
      flags: ['write', 'denyoom'] as const,
      access: 'RW update',
      summary: 'Replaces the element at an index of a list.',
      since: '1.0.0',
      complexity: 'O(log(N)) with N elements in the list',
      syntax: 'key index element',
      run: lset,
    },
    {
      name: 'lrem',
      arity: 4,
      flags: ['write'] as const,
      access: 'RW delete',
      summary: 'Removes occurrences of an element from a list; returns how many.',
      since: '1.0.0',
      complexity: WALKED,
      syntax: 'key count element',
      mayBeSlow: true,
      run: lrem,
    },
    {
      name: 'ltrim',
      arity: 4,
      flags: ['write'] as const,
      access: 'RW delete',
      summary: 'Removes all elements of a list that are not in a range.',
      since: '1.0.0',
      complexity: 'O(N) with N elements removed',
      syntax: 'key start stop',
      mayBeSlow: true,
      run: ltrim,
    },
    {
      name: 'linsert',
      arity: 5,
      flags: ['write', 'denyoom'] as const,
      access: 'RW insert',
      summary: 'Inserts an element before or after a pivot in a list; returns its length.',
      since: '2.2.0',
      complexity: 'O(N) with N elements before the pivot',
      syntax: 'key <BEFORE | AFTER> pivot element',
      mayBeSlow: true,
      run: linsert,
    },
    {
      name: 'lpos',
      arity: -3,
      flags: ['readonly'] as const,
      access: 'RO access',
      summary: 'Returns the indexes at which an element occurs in a list.',
      since: '6.0.6',
      complexity: WALKED,
      syntax: 'key element [RANK rank] [COUNT num-matches] [MAXLEN len]',
      mayBeSlow: true,
      run: lpos,
    },
  ].map(ofList),
];
