/** Opens, creates and closes the collections that commands read or edit. */
import type { Collection } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { withRoom } from '../../exec/reservations.ts';
import { WrongTypeError } from '../../exec/wrong-type.ts';
import type { NodeParts } from '../../node-parts.ts';
import { andThen, isLongRequest, STEP_ITEMS, type Rest, type Work } from '../../exec/work.ts';

/** Memory that an edit may need besides its elements, for split parts and their parent nodes. */
const CHANGE_BYTES = 4096;
/** Overhead per element: lengths, a score and an index entry. */
const ELEMENT_BYTES = 32;
/** Slack for rounding parts up to their size class. */
const SPARE_SHARE = 1 / 8;

/** Opens the collection at argument `index` for reading. False if the key does not exist. */
export function open(call: Call, index: number, collection: Collection): boolean {
  const ref = call.read(index);
  if (ref === 0) return false;
  checkType(call, ref, collection);
  collection.open(ref);
  return true;
}

/** Like `open`, for a write command: counts neither a hit nor a miss. */
export function openToWrite(call: Call, index: number, collection: Collection): boolean {
  const ref = use(call, index);
  if (ref === 0) return false;
  checkType(call, ref, collection);
  collection.open(ref);
  return true;
}

/** Like `openToWrite`, and starts an edit. End it with `finish` or `leave`. */
export function editExisting(call: Call, index: number, collection: Collection): boolean {
  const ref = use(call, index);
  if (ref === 0) return false;
  checkType(call, ref, collection);
  collection.edit(call.domain, ref);
  return true;
}

/**
 * Reserves memory for new elements and starts editing the collection that `openToWrite` has just
 * opened at the same argument.
 *
 * @returns false after an error reply
 */
export function editOpened(
  call: Call,
  index: number,
  collection: Collection,
  elementBytes: number,
): boolean {
  const { arena } = call.engine;
  const { freed } = arena;
  if (!reserveElements(call, index, elementBytes)) return false;
  if (arena.freed === freed) collection.editOpen(call.domain);
  else editExisting(call, index, collection);
  return true;
}

/**
 * Starts editing the collection at argument `index`, creating it if needed.
 *
 * @param elementBytes the size of the elements to be added
 * @param isOpen whether `openToWrite` has just opened it
 * @returns false after an error reply
 */
export function edit(
  call: Call,
  node: NodeParts,
  index: number,
  collection: Collection,
  elementBytes: number,
  isOpen = false,
): boolean {
  const { arena } = call.engine;
  const { freed } = arena;
  if (!reserveElements(call, index, elementBytes)) return false;
  if (isOpen && arena.freed === freed) {
    collection.editOpen(call.domain);
    return true;
  }
  if (editExisting(call, index, collection)) return true;
  return create(call, node, index, collection);
}

/**
 * Reserves memory for new elements at argument `index`. Returns false after an error reply.
 *
 * @param elementBytes their total size
 * @param elements their number; by default, an upper bound for the request, or one step of it
 */
export function reserveElements(
  call: Call,
  index: number,
  elementBytes: number,
  elements = isLongRequest(call) ? Math.min(call.count, 2 * STEP_ITEMS) : call.count,
): boolean {
  if (!call.fitsLimits(index, 0)) return false;
  if (call.engine.reserveParts(call.domain, reservedFor(elementBytes, elements))) return true;
  call.fail(ERRORS.outOfMemory);
  return false;
}

/** The memory that an edit needs to add `elements` of this total size. */
export function reservedFor(elementBytes: number, elements: number): number {
  return Math.ceil(elementBytes * (1 + SPARE_SHARE)) + elements * ELEMENT_BYTES + CHANGE_BYTES;
}

/** Runs an edit that adds one element, after making room for a large one. It must look up its key again. */
export const withRoomForElement = (
  call: Call,
  node: NodeParts,
  bytes: number,
  write: () => Rest,
): Rest => withRoom(call, node, bytes, write, reservedFor(bytes, call.count));

/** Checks that `edit` will succeed, before a move removes its source. False after an error. */
export function mayEdit(call: Call, node: NodeParts, index: number, elementBytes: number): boolean {
  if (!reserveElements(call, index, elementBytes + call.length(index))) return false;
  return use(call, index) !== 0 || mayCreate(call, node);
}

/** Whether all of the key's followers support collections. False after an error reply. */
export function mayCreate(call: Call, { cluster }: NodeParts): boolean {
  const refusal = cluster?.replication.refusalOfCollections(call.slot);
  if (refusal !== undefined) call.fail(refusal);
  return refusal === undefined;
}

/** Replaces the key with an empty collection and starts an edit. False after an error reply. */
export function create(
  call: Call,
  node: NodeParts,
  index: number,
  collection: Collection,
): boolean {
  if (!mayCreate(call, node)) return false;
  const { engine, domain, bytes, starts } = call;
  if (engine.collections.create(domain, bytes, starts[index], call.length(index), collection)) {
    return true;
  }
  call.fail(ERRORS.outOfMemory);
  return false;
}

/** Ends an edit and emits `event`. Deletes the key if the collection is now empty. */
export function finish(call: Call, index: number, collection: Collection, event: string): void {
  const ref = collection.close();
  if (collection.count > 0) {
    call.changedBy(index, ref, event);
    return;
  }
  call.emitEvent(index, event);
  call.remove(index, ref);
}

/** Ends an edit by deleting the whole collection, which is fast at any size, and emits `event`. */
export function removeWhole(
  call: Call,
  index: number,
  collection: Collection,
  event: string,
): void {
  const ref = collection.close();
  call.emitEvent(index, event);
  call.remove(index, ref);
}

/** Ends an edit that changed nothing. A collection created for it is silently removed. */
export function leave(call: Call, collection: Collection): void {
  const ref = collection.close();
  if (collection.count === 0) call.engine.remove(call.domain, ref);
}

/** Bytes of the arguments `[first, end)`. */
export function bytesFrom(call: Call, first: number, end = call.count): number {
  return first >= end ? 0 : call.ends[end - 1] - call.starts[first];
}

/** Like `bytesFrom`, without the RESP framing. */
export function lengthsFrom(call: Call, first: number, end: number): number {
  let bytes = 0;
  for (let index = first; index < end; index++) bytes += call.length(index);
  return bytes;
}

/** Whether there is a collection of this type at the key in an argument. */
export function isOfType(call: Call, index: number, { type }: Collection): boolean {
  const ref = call.find(index);
  return ref !== 0 && call.engine.collections.isOfType(ref, type);
}

function use(call: Call, index: number): number {
  return call.engine.use(call.domain, call.bytes, call.starts[index], call.length(index));
}

function checkType(call: Call, ref: number, { type }: Collection): void {
  if (!call.engine.collections.isOfType(ref, type)) throw new WrongTypeError();
}

/** Ends the edit of a new collection at the key in an argument. */
export function stored(
  call: Call,
  index: number,
  collection: Collection,
  deadlineMs: number,
): void {
  const ref = collection.close();
  if (deadlineMs !== 0) call.engine.setDeadline(call.domain, ref, deadlineMs);
  call.changed(index, ref);
}

/**
 * Calls `then` with the first of the keys in `[first, end)` that exists, or with `end`.
 */
export function withFirstKey(
  call: Call,
  first: number,
  end: number,
  then: (key: number) => Rest,
): Rest {
  return isLongRequest(call)
    ? findFirstKey(call, first, end, then)
    : then(firstKeyIn(call, first, end));
}

function* findFirstKey(call: Call, first: number, end: number, then: (key: number) => Rest): Work {
  let key = first;
  for (let to = first; key === to && to < end;) {
    to = Math.min(end, to + STEP_ITEMS);
    key = firstKeyIn(call, key, to);
    yield;
  }
  yield* andThen(then(key));
}

function firstKeyIn(call: Call, first: number, end: number): number {
  let key = first;
  while (key < end && call.find(key) === 0) key++;
  return key;
}
