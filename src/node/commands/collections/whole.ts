/** Operations on whole collections: storing a command's result, copying, renaming and dumping. */
import {
  EDIT,
  Journal,
  nextFieldMs,
  SortedSet,
  TYPE,
  type Collection,
  ExpiringFields,
  type Stream,
} from '../../../engine/index.ts';
import { writeBulkHeader, writeInteger } from '../../../base/resp/index.ts';
import { makeRoom, runAtomically } from '../../exec/atomic-command.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { LongReply } from '../../exec/long-reply.ts';
import { WorkInSteps, type Work } from '../../exec/work-in-steps.ts';
import type { Maker } from '../../exec/maker.ts';
import { removeOld, type Plan } from '../../exec/store-in-steps.ts';
import type { NodeParts } from '../../node-parts.ts';
import { DumpWriter, type CollectionName } from '../../../base/rdb/index.ts';
import { writeStreamDump } from '../streams/dump-writing.ts';
import { create, reservedFor, reserveElements, mayCreate } from './access.ts';
import { putScored } from './scored-members.ts';
import { eachOf } from './walks.ts';

const LINE_END = Buffer.from('\r\n');
/** Memory for a collection's record, plus the cleaner's needs. */
const RECORD_BYTES = 256;
/** Free memory for a second version of a collection, as a multiple of its size. */
const REBUILD_MEMORY_FACTOR = 1.5;

/**
 * Whether a large removal can be done in steps, by building what remains as a new collection.
 * Otherwise it is done in place: a removal must work when memory is full.
 */
export function canRebuild(call: Call, node: NodeParts, { bytes }: Collection): boolean {
  if (node.atomic.isRunning || node.waiting.isServing) return false;
  const hasBegun = node.longCommands.stores.isStoring(call.session);
  return hasBegun || call.engine.allocator.canHold(call.domain, bytes * REBUILD_MEMORY_FACTOR);
}

/** Stores what the plan makes, at once or in steps, and replies. */
export function storeWhole(call: Call, node: NodeParts, plan: Plan): void {
  if (!mayCreate(call, node)) return;
  node.longCommands.stores.store(call, plan, (maker) => storeAtOnce(call, node, plan, maker));
}

function storeAtOnce(call: Call, node: NodeParts, plan: Plan, maker: Maker): boolean {
  const { collections } = call.engine;
  const { key, type, event, deadlineMs = 0 } = plan;
  if (maker.elements === 0) {
    removeOld(call, plan);
    return true;
  }
  const collection = collections.of(type);
  const isMade =
    reserveElements(call, key, maker.bytes, maker.elements) && create(call, node, key, collection);
  if (!isMade) return false;
  const { out } = maker.journal;
  collections.fill(collection, out.bytes, out.length);
  const ref = collection.close();
  if (deadlineMs !== 0) call.engine.setDeadline(call.domain, ref, deadlineMs);
  if (event === undefined) call.changed(key, ref);
  else call.changedBy(key, ref, event);
  return true;
}

/** Larger collections are copied in steps, so that other clients do not stall. */
const COPIED_AT_ONCE_BYTES = 256 * 1024;
/** The same between databases, where each element is copied on its own. */
const REBUILT_AT_ONCE_BYTES = 32 * 1024;

/** Whether `copyInSteps` should copy this record to the call's database. */
export function isCopiedInSteps({ engine, domain }: Call, node: NodeParts, ref: number): boolean {
  const { arena } = engine;
  if (!arena.isCollection(ref)) return false;
  if (arena.domain(ref) !== domain.number) return arena.partBytes(ref) > REBUILT_AT_ONCE_BYTES;
  // A transaction would have to hold the whole copy, while `copyParts` needs no working memory.
  return !node.atomic.isRunning && arena.partBytes(ref) > COPIED_AT_ONCE_BYTES;
}

/** Copies a collection to the key at argument `to`, and replies with 1. */
export function copyInSteps(call: Call, node: NodeParts, ref: number, to: number): void {
  const { arena, collections } = call.engine;
  const collection = collections.of(collections.typeOf(ref));
  collection.open(ref);
  storeWhole(call, node, {
    key: to,
    type: collection.type,
    reads: [collection],
    deadlineMs: arena.deadline(ref),
    *make(maker) {
      writeInteger(maker.reply.out, 1);
      if (collection instanceof SortedSet) {
        // In order of score, each member is appended.
        yield* eachOf(collection, () => {
          const { octets, nameStart, nameLength, score } = collection;
          putScored(maker, octets, nameStart, nameLength, score);
        });
        return;
      }
      let cursor = 0;
      do {
        cursor = collection.describeSome(cursor, maker.journal);
        maker.added(1);
        yield;
      } while (cursor !== 0);
    },
  });
}

/** Copies a collection, with its TTL, to the key at argument `to`. False after an error reply. */
export function copyCollection(call: Call, node: NodeParts, ref: number, to: number): boolean {
  const { engine } = call;
  if (engine.arena.domain(ref) === call.domain.number) return copyParts(call, node, ref);
  const { collections } = engine;
  const refusal = node.longCommands.memory.refusalOf(engine.arena.partBytes(ref));
  if (refusal !== undefined) {
    call.fail(refusal);
    return false;
  }
  const journal = new Journal();
  journal.isOn = true;
  collections.describe(ref, journal);
  const collection = collections.of(collections.typeOf(ref));
  const { count } = collection;
  const deadlineMs = engine.arena.deadline(ref);
  // From here on the source record may be moved or evicted.
  if (!reserveElements(call, to, journal.out.length, count) || !create(call, node, to, collection))
    return false;
  collections.fill(collection, journal.out.bytes, journal.out.length);
  stored(call, to, collection, deadlineMs);
  return true;
}

/** Above this size, a rename or copy is replicated as the source's name, not its contents. */
const BY_NAME_BYTES = 64 * 1024;

/** Whether a rename or copy can be replicated by name: only a large one within a database. */
function canReplicateByName({ engine, domain, slot }: Call, node: NodeParts, ref: number): boolean {
  const { arena } = engine;
  if (arena.partBytes(ref) <= BY_NAME_BYTES || arena.domain(ref) !== domain.number) return false;
  // A follower in a full sync may not have the source yet, and only learns the end state of a step.
  const held = node.atomic.isRunning ? node.cluster?.replication.ofSlot(slot) : undefined;
  return [...(held?.followers.values() ?? [])].every(({ isCaughtUp }) => isCaughtUp);
}

/** `copyParts` takes about a millisecond for each megabyte. */
const PARTS_AT_ONCE_BYTES = 4 * 1024 * 1024;
/** A follower copies by name in one step, so it is sent the elements, unless they are too many. */
const BY_CONTENTS_BYTES_MAX = 64 * 1024 * 1024;
const DESCRIBED_BYTES = 32 * 1024;

/** Whether `copyPartsInSteps` should copy this record, if `copyInSteps` does not. */
export function hasManyParts({ engine: { arena } }: Call, ref: number): boolean {
  return arena.isCollection(ref) && arena.partBytes(ref) > PARTS_AT_ONCE_BYTES;
}

/** Like `copyParts`, as a part of a transaction or script that may be suspended. Replies with 1. */
export function copyPartsInSteps(call: Call, node: NodeParts, ref: number): void {
  if (!call.fitsLimits(2, 0) || !mayCreate(call, node)) return;
  // Touch it so that other keys are evicted first.
  call.engine.touch(call.domain, ref);
  runAtomically(call, node, copyAllParts(call, node, call.engine.arena.partBytes(ref)));
}

function* copyAllParts(call: Call, node: NodeParts, partBytes: number): Work {
  const { engine, domain } = call;
  const { collections } = engine;
  const hasRoom = yield* makeRoom(call, reservedFor(partBytes + RECORD_BYTES, call.count));
  // Freeing memory may have moved or evicted the source.
  const copied = hasRoom && call.find(1) !== 0 && (yield* collections.copyParts(call.find(1)));
  const from = copied && engine.reserve(domain, call.length(2), RECORD_BYTES) ? call.find(1) : 0;
  if (!copied || from === 0) {
    for (const { top, depth } of copied ? copied.trees : [])
      collections.store.leftovers.add(top, depth);
    call.fail(ERRORS.outOfMemory);
    return;
  }
  const isFollowed = node.cluster?.replication.ofSlot(call.slot)?.isWatched === true;
  const isByName =
    canReplicateByName(call, node, from) && (!isFollowed || partBytes > BY_CONTENTS_BYTES_MAX);
  const { bytes, starts } = call;
  const record = collections.copyRecord(domain, from, bytes, starts[2], call.length(2));
  const ref = collections.attach(domain, record, copied);
  const { journal } = collections.store;
  if (isByName) journal.becomes(EDIT.same, bytes, starts[1], call.length(1));
  else if (journal.isOn) yield* replicateContents(call, ref);
  call.changed(2, call.find(2));
  call.replyInteger(1);
}

/** Replicates the collection at key 2, except for its last elements, which stay in the journal. */
function* replicateContents(call: Call, ref: number): Work {
  const { collections } = call.engine;
  const { journal } = collections.store;
  journal.begin(collections.typeOf(ref), collections.flagsOf(ref));
  for (let cursor = 0; ;) {
    cursor = collections.describeSome(call.find(2), cursor, journal, DESCRIBED_BYTES);
    if (cursor === 0) return;
    call.replicateOnly(2, call.find(2));
    yield;
  }
}

/** Copies a collection within one database, part by part. */
function copyParts(call: Call, node: NodeParts, ref: number): boolean {
  const { engine, domain, bytes, starts } = call;
  const { collections } = engine;
  // Touch it so that other keys are evicted first.
  engine.touch(domain, ref);
  if (
    !reserveElements(call, 2, engine.arena.partBytes(ref) + RECORD_BYTES) ||
    !mayCreate(call, node)
  ) {
    return false;
  }
  // Freeing memory may have moved or evicted the source.
  const from = call.find(1);
  if (from === 0) {
    call.fail(ERRORS.outOfMemory);
    return false;
  }
  const { journal } = collections.store;
  const isByName = canReplicateByName(call, node, from);
  const copy = collections.copy(domain, from, bytes, starts[2], call.length(2));
  if (isByName) journal.becomes(EDIT.same, bytes, starts[1], call.length(1));
  else if (journal.isOn) collections.describe(copy, journal);
  call.changed(2, copy);
  return true;
}

/** Renames the collection at key 1 to key 2 without copying it. False after an error reply. */
export function renameCollection(call: Call, node: NodeParts): boolean {
  const { engine, domain, bytes, starts } = call;
  const { collections } = engine;
  if (!call.fitsLimits(2, 0) || !mayCreate(call, node)) return false;
  // Freeing memory may have moved or evicted the source.
  const from = engine.reserve(domain, call.length(2), RECORD_BYTES) ? call.find(1) : 0;
  if (from === 0) {
    call.fail(ERRORS.outOfMemory);
    return false;
  }
  const { journal } = collections.store;
  const isByName = canReplicateByName(call, node, from);
  const to = collections.rename(domain, from, bytes, starts[2], call.length(2));
  if (isByName) journal.becomes(EDIT.take, bytes, starts[1], call.length(1));
  else if (journal.isOn) collections.describe(to, journal);
  call.changed(2, to);
  return true;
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

/** Replies with a record's collection in the format of Redis. */
export function replyDump(call: Call, node: NodeParts, ref: number): void {
  const { arena, collections } = call.engine;
  const type = collections.typeOf(ref);
  const collection = collections.of(type);
  const stream = type === TYPE.stream ? collections.stream : undefined;
  collection.open(ref);
  const earliestMs = type === TYPE.hash ? nextFieldMs(arena, ref) : Infinity;
  const work = new WorkInSteps(node, [collection], (to) =>
    writeDump(to, collection, stream, earliestMs),
  );
  node.longCommands.start(call, work);
}

function* writeDump(
  { head, out }: LongReply,
  collection: Collection,
  stream: Stream | undefined,
  earliestMs: number,
): Work {
  const writer = new DumpWriter(stream ? 'stream' : dumpedType(collection, earliestMs), out);
  if (earliestMs !== Infinity) writer.time(earliestMs);
  if (stream === undefined) writer.length(collection.count);
  const walk = stream
    ? writeStreamDump(writer, stream)
    : eachOf(collection, () => writeElement(writer, collection, earliestMs));
  while (walk.next().done !== true) {
    writer.pause();
    yield;
    writer.resume();
  }
  writer.finish();
  writeBulkHeader(head, writer.bytes);
  out.append(LINE_END);
}

function dumpedType(collection: Collection, earliestMs: number): CollectionName {
  if (collection instanceof SortedSet) return 'sorted set';
  if (collection.type === TYPE.list) return 'list';
  if (collection.type === TYPE.set) return 'set';
  return earliestMs === Infinity ? 'hash' : 'timed hash';
}

/**
 * Writes the current element.
 *
 * @param earliestMs the earliest expiry time of a hash's fields; Infinity if none has one
 */
function writeElement(writer: DumpWriter, collection: Collection, earliestMs: number): void {
  const { octets, nameStart, nameLength } = collection;
  if (collection instanceof ExpiringFields && earliestMs !== Infinity) {
    const { deadlineMs } = collection;
    writer.length(deadlineMs === 0 ? 0 : deadlineMs - earliestMs + 1);
  }
  writer.string(octets, nameStart, nameStart + nameLength);
  if (collection instanceof SortedSet) writer.double(collection.score);
  if (!(collection instanceof ExpiringFields)) return;
  const { valueStart, valueLength } = collection;
  writer.string(octets, valueStart, valueStart + valueLength);
}
