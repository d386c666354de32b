/** `LMOVE`, `RPOPLPUSH` and `LMPOP`. */
import { writeBulk, writeNullArray } from '../../../base/resp/index.ts';
import type { List } from '../../../engine/index.ts';
import { OutputBuffer } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import type { KeyPositions } from '../../exec/command.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import type { Rest } from '../../exec/work.ts';
import {
  create,
  editExisting,
  editOpened,
  finish,
  openToWrite,
  reserveElements,
  reservedFor,
  mayEdit,
  edit,
  withFirstKey,
} from './access.ts';
import { countedKeys } from './counted-keys.ts';
import { popElements, popEvent, pushEvent, type End } from './lists.ts';
import { countAfter, namedHead } from './sorted-set-pops.ts';
import { fitsReply } from './reply-sizes.ts';

/** A copy of the element being moved, because freeing memory may relocate its list. */
const moved = OutputBuffer.borrowing(1024, 256 * 1024);

/** Parses `LEFT` or `RIGHT`; undefined for anything else. */
export function endIn(call: Call, index: number): End | undefined {
  if (call.is(index, 'left')) return 'left';
  return call.is(index, 'right') ? 'right' : undefined;
}

function lmove(call: Call, node: NodeParts): void {
  const from = endIn(call, 3);
  const to = endIn(call, 4);
  if (from === undefined || to === undefined) call.fail(ERRORS.syntax);
  else moveElement(call, node, from, to);
}

/** The destination's type is checked only if the source exists. */
export function moveElement(call: Call, node: NodeParts, from: End, to: End): void {
  const { list } = call.engine.collections;
  if (!openToWrite(call, 1, list)) {
    call.null();
    return;
  }
  list.seek(from === 'left' ? 0 : list.count - 1);
  const { octets, nameStart, nameLength } = list;
  if (!fitsReply(call, node, nameLength)) return;
  moved.length = 0;
  moved.append(octets, nameStart, nameStart + nameLength);
  let isMoved: boolean;
  if (call.engine.arena.isLarge(nameLength) && !hasRoomForCopy(call))
    isMoved = moveRemovingFirst(call, node, from, to);
  else isMoved = call.isSameKey(1, 2) ? turn(call, list, from, to) : move(call, node, from, to);
  if (isMoved) writeBulk(call.out, moved.bytes, 0, nameLength);
  moved.clear();
}

/** Moves an element within one list, in a single edit. Returns false if it has replied. */
function turn(call: Call, list: List, from: End, to: End): boolean {
  if (!editOpened(call, 1, list, moved.length)) return false;
  removeAt(list, from);
  insertAt(list, to);
  call.emitEvent(1, pushEvent(to));
  finish(call, 1, list, popEvent(from));
  return true;
}

function move(call: Call, node: NodeParts, from: End, to: End): boolean {
  const { list } = call.engine.collections;
  openToWrite(call, 2, list);
  if (!reserveElements(call, 2, moved.length)) return false;
  node.atomic.join();
  if (!editExisting(call, 2, list) && !create(call, node, 2, list)) return false;
  insertAt(list, to);
  finish(call, 2, list, pushEvent(to));
  if (editExisting(call, 1, list)) {
    removeAt(list, from);
    finish(call, 1, list, popEvent(from));
  }
  return true;
}

const hasRoomForCopy = ({ engine, domain }: Call): boolean =>
  engine.allocator.isFreeFor(domain, reservedFor(moved.length, 1));

/** It needs no room for a copy, but the source's events come first. */
function moveRemovingFirst(call: Call, node: NodeParts, from: End, to: End): boolean {
  const { collections, allocator } = call.engine;
  const { list } = collections;
  const isUnchanged = call.isSameKey(1, 2) && (from === to || list.count === 1);
  openToWrite(call, 2, list);
  if (!mayEdit(call, node, 2, 0)) return false;
  node.atomic.join();
  if (editExisting(call, 1, list)) {
    if (isUnchanged) call.emitEvent(1, pushEvent(to));
    else removeAt(list, from);
    finish(call, 1, list, popEvent(from));
  }
  return (
    isUnchanged ||
    allocator.asReserved(() => {
      if (!edit(call, node, 2, list, moved.length)) return false;
      insertAt(list, to);
      finish(call, 2, list, pushEvent(to));
      return true;
    })
  );
}

function insertAt(list: List, end: End): void {
  list.insert(end === 'left' ? 0 : list.count, moved.bytes, 0, moved.length);
}

function removeAt(list: List, end: End): void {
  const rank = end === 'left' ? 0 : list.count - 1;
  list.seek(rank);
  list.removeFound(rank);
}

function lmpop(call: Call, node: NodeParts): Rest {
  const keys = countedKeys(call, 1, undefined, 1);
  if (keys === 0) return;
  const at = keys + 2;
  const end = endIn(call, at);
  const count = end && countAfter(call, at + 1);
  if (end === undefined) call.fail(ERRORS.syntax);
  if (end === undefined || count === undefined) return;
  return withFirstKey(call, 2, at, (key) => {
    const { list } = call.engine.collections;
    if (key === at || !editExisting(call, key, list)) return writeNullArray(call.out, call.version);
    return popElements(call, node, { key, end, count, head: namedHead(call, key) });
  });
}

export const MOVE_KEYS: readonly KeyPositions[] = [
  { first: 1, last: 1, step: 1, access: 'RW access delete' },
  { first: 2, last: 2, step: 1, access: 'RW insert' },
];

export const LIST_MOVE_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'lmove',
    arity: 5,
    flags: ['write', 'denyoom'],
    keys: MOVE_KEYS,
    isStateless: true,
    group: 'list',
    summary: 'Moves an element from one end of a list to one end of another, and returns it.',
    since: '6.2.0',
    complexity: 'O(1)',
    syntax: 'source destination <LEFT | RIGHT> <LEFT | RIGHT>',
    run: lmove,
  },
  {
    name: 'rpoplpush',
    arity: 3,
    flags: ['write', 'denyoom'],
    keys: MOVE_KEYS,
    isStateless: true,
    group: 'list',
    summary: 'Moves the last element of a list to the head of another, and returns it.',
    since: '1.2.0',
    complexity: 'O(1)',
    syntax: 'source destination',
    run: (call, node) => moveElement(call, node, 'right', 'left'),
  },
  {
    name: 'lmpop',
    arity: -4,
    flags: ['write', 'movablekeys'],
    keys: [{ first: 2, last: 2, step: 1, countAt: 1, access: 'RW access delete' }],
    isStateless: true,
    group: 'list',
    summary: 'Removes and returns elements from the first non-empty list.',
    since: '7.0.0',
    complexity: 'O(K+N) with K keys and N elements returned',
    syntax: 'numkeys key [key ...] <LEFT | RIGHT> [COUNT count]',
    run: lmpop,
  },
];
