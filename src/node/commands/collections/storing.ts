/**
 * Stores a command's result collection. The result is computed first, and its memory is reserved as
 * it grows. So the destination changes only once nothing can fail, and may be one of the sources.
 */
import { TYPE, type CollectionType } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { bytesOfArguments, sizeAt } from '../../exec/growth.ts';
import {
  evictFor,
  evictInsteadOf,
  releaseSources,
  reserveMemory,
} from '../../exec/reservations.ts';
import { STEP_BYTES, type Rest, type Work } from '../../exec/work.ts';
import type { Workspace } from '../../exec/working-memory.ts';
import type { NodeParts } from '../../node-parts.ts';
import { create, mayCreate } from './access.ts';
import { Maker } from './maker.ts';

export interface Plan {
  /** The argument with the key. */
  readonly key: number;
  readonly type: CollectionType;
  /** The keyspace event; undefined: the command's default. */
  readonly event?: string;
  readonly deadlineMs?: number;
  /** The most working memory that `make` may reserve. */
  readonly workingBytes?: number;
  /** Default: the number of elements. */
  readonly reply?: 'ok';
  make(maker: Maker, space: Workspace): Work;
}

/** For a collection's record, and for parts that are split. */
const OVERHEAD_BYTES = 4096;
/** Parts are rounded up, and are not full. */
const SPARE_FACTOR = 9 / 8;
/** An element's index entry. */
const INDEX_BYTES: Partial<Record<CollectionType, number>> = {
  [TYPE.hash]: 8,
  [TYPE.set]: 8,
  [TYPE.sortedSet]: 16,
};

/** Reused from the last command: allocating costs more than a small one. */
let spareMaker: Maker | undefined;

/** Replaces the key's value with the plan's result, or deletes it if that is empty, and replies. */
export function storeWhole(call: Call, node: NodeParts, plan: Plan): Rest {
  if (!mayCreate(call, node)) return;
  const space = node.workingMemory.takeOrBlock(call, plan.workingBytes ?? 0);
  if (space === undefined) return;
  return call.measured ? measure(plan, space, call.measured) : store(call, node, plan, space);
}

function* measure(plan: Plan, space: Workspace, size: NonNullable<Call['measured']>): Work {
  const maker = new Maker();
  const add = (): void => {
    size.bytes += bytesOf(plan, maker);
    size.elementBytesMax = Math.max(size.elementBytesMax, bytesOfArguments(maker.nameLengthMax, 1));
    maker.reset();
  };
  try {
    for (const _ of plan.make(maker, space)) {
      add();
      yield;
    }
  } finally {
    space.end();
    add();
  }
}

function* store(call: Call, node: NodeParts, plan: Plan, space: Workspace): Work {
  const maker = spareMaker ?? new Maker();
  spareMaker = undefined;
  try {
    for (const _ of plan.make(maker, space)) {
      const bytes = growthOf(call, node, plan, maker);
      yield* node.suspensions.memory.awaitRoom(call, bytes);
      releaseSources(call, node.atomic, bytes);
      if (!call.engine.allocator.claimBytes(call.domain, bytes))
        return call.fail(ERRORS.outOfMemory);
      yield;
    }
    space.end();
    if (maker.failure !== undefined) return call.fail(maker.failure);
    if (maker.elements > 0) {
      if (!(yield* fill(call, node, plan, maker))) return;
    } else {
      const old = call.find(plan.key);
      if (old !== 0) call.remove(plan.key, old);
    }
    if (plan.reply === 'ok') call.ok();
    else call.replyInteger(maker.elements);
  } finally {
    space.end();
    maker.reset();
    spareMaker = maker;
  }
}

const bytesOf = ({ type }: Plan, { bytes, elements }: Maker): number =>
  bytes * SPARE_FACTOR + elements * (INDEX_BYTES[type] ?? 0);

/** The memory that the result adds, as far as it is known. */
function growthOf(call: Call, { atomic }: NodeParts, plan: Plan, maker: Maker): number {
  const { key } = plan;
  const { claim, memory } = atomic;
  // A transaction has reserved what its sources take, which lacks the margins below.
  const leastBytes = memory.isEstimated ? Math.max(0, maker.bytes - sizeAt(call, key)) : Infinity;
  if (claim.covers(call.domain.account, leastBytes)) return leastBytes;
  const ownBytes = Math.max(maker.expectedBytes, bytesOf(plan, maker));
  return Math.ceil(Math.max(0, ownBytes - sizeAt(call, key))) + call.length(key) + OVERHEAD_BYTES;
}

/** Short elements take up to twice their length. A long piece has only one long element. */
const bytesOfPiece = ({ length }: Uint8Array): number =>
  length + Math.min(length, STEP_BYTES) + OVERHEAD_BYTES;

/** Returns false after an error reply. */
function* fill(call: Call, node: NodeParts, plan: Plan, maker: Maker): Work<boolean> {
  const { engine, domain } = call;
  const { collections } = engine;
  const { key, type, event, deadlineMs = 0 } = plan;
  if (!call.fitsLimits(key, 0)) return false;
  const bytes = growthOf(call, node, plan, maker);
  if (node.suspensions.isUsed) yield* node.suspensions.memory.awaitRoom(call, bytes);
  releaseSources(call, node.atomic, bytes);
  if (!(yield* reserveMemory(call, node, bytes, maker.bytes - sizeAt(call, key)))) return false;
  let ref = 0;
  for (const piece of maker.pieces()) {
    if (ref !== 0) {
      call.replicateOnly(key, ref);
      yield;
    }
    const pieceBytes = bytesOfPiece(piece);
    if (ref !== 0) evictFor(call, pieceBytes);
    else if (mayCreate(call, node)) evictInsteadOf(call, key, pieceBytes);
    else return false;
    const collection = collections.of(type);
    // Its fields so far may all have expired, which would hide it from `find`.
    if (ref !== 0)
      collection.edit(domain, engine.pin(domain, call.bytes, call.starts[key], call.length(key)));
    else if (!create(call, node, key, collection)) return false;
    collections.fill(collection, piece, piece.length);
    ref = collection.close();
  }
  if (deadlineMs !== 0) engine.setDeadline(domain, ref, deadlineMs);
  if (event === undefined) call.changed(key, ref);
  else call.changedBy(key, ref, event);
  return true;
}
