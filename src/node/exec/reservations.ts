/**
 * Settles the memory of a large request before its first change: it is reserved, or the request is
 * refused whole. See `engine/memory-claim.ts`.
 *
 * An estimate is an upper bound, so eviction frees ahead only the part that is certain. The rest is
 * evicted as it is needed, and never from the request's own keys.
 */
import { DEFERRED_BYTES_MAX } from '../../engine/index.ts';
import type { Call } from './call.ts';
import { ERRORS } from './errors.ts';
import { andThen, BYTES_AT_ONCE, ITEMS_AT_ONCE, STEP_BYTES, type Rest, type Work } from './work.ts';
import type { WorkHost } from './work-host.ts';

type ReservingHost = Pick<WorkHost, 'atomic' | 'suspensions' | 'cluster'>;

/** It may first wait for locks that keep memory from it. Returns false after an error reply. */
export function* reserveMemory(
  call: Call,
  node: ReservingHost,
  bytes: number,
  certainBytes = 0,
): Work<boolean> {
  if (node.suspensions.isUsed) yield* node.suspensions.memory.awaitRoom(call, bytes);
  if (yield* reserve(call, node, bytes, certainBytes)) return true;
  call.fail(ERRORS.outOfMemory);
  return false;
}

/** The same without a reply, and without waiting first. */
export function* reserve(
  call: Call,
  { atomic, suspensions, cluster }: ReservingHost,
  bytes: number,
  certainBytes: number,
): Work<boolean> {
  const { domain } = call;
  const { allocator } = call.engine;
  if (bytes <= 0) return true;
  allocator.claim.pinCommandKeys();
  // That is the node's work, so no time limit may cut a transaction or script for it.
  for (; call.engine.uncoverVictims(domain, bytes); yield) atomic.budget.restartTime();
  while (allocator.expireFor(domain, bytes + allocator.claim.keptBytes)) yield;
  const isFirst = !allocator.claim.hasReserved;
  if (!allocator.claimBytes(domain, Math.ceil(bytes), certainBytes)) return false;
  if (certainBytes < STEP_BYTES) return true;
  // Only a request's first reservation can still be refused whole.
  const shards = isFirst ? cluster?.replication.shards : undefined;
  const led = [...(shards ?? [])].filter(({ role }) => role === 'primary');
  for (let freed = STEP_BYTES; freed <= certainBytes; freed += STEP_BYTES) {
    if (allocator.isFreeFor(domain, certainBytes)) break;
    if (!allocator.makeRoom(domain, freed)) {
      // The keys that it counted on may be in a shard that has been frozen or handed over since.
      const isLost = led.some(({ role, isFrozen }) => role !== 'primary' || isFrozen);
      if (!isLost) break;
      allocator.claim.cancel();
      return false;
    }
    yield;
    // A lock may have begun on its victims. After that one it evicts the rest at once.
    if (suspensions.isUsed && (yield* suspensions.memory.awaitRoom(call, certainBytes, true)))
      freed = Math.max(freed, certainBytes - STEP_BYTES);
  }
  return true;
}

/** Whether a write that adds this much in one piece needs `makeRoom`: evicting for it would take long. */
export function lacksRoom({ engine, domain }: Call, bytes: number): boolean {
  if (bytes <= DEFERRED_BYTES_MAX) return false;
  const { recordsLive, bytesLive } = engine.arena;
  const isLong = bytes > BYTES_AT_ONCE || bytes * recordsLive > ITEMS_AT_ONCE * bytesLive;
  return isLong && !engine.allocator.hasRoomFor(domain, bytes);
}

/**
 * Evicts and cleans in steps. If the write cannot fit, nothing is evicted, and it reports that itself.
 *
 * @param askedBytes what the write asks for, with its margin. That is reserved too if it fits.
 */
export function* makeRoom(
  call: Call,
  node: ReservingHost,
  bytes: number,
  write?: () => Rest,
  askedBytes = bytes,
): Work {
  yield;
  if (node.suspensions.isUsed) yield* node.suspensions.memory.awaitRoom(call, bytes);
  const hasMargin = askedBytes > bytes && (yield* reserve(call, node, askedBytes, bytes));
  if (hasMargin || (yield* reserve(call, node, bytes, bytes)))
    yield* call.engine.allocator.prepare(bytes);
  yield* andThen(write?.());
}

/** Runs a write that adds `bytes` in one piece. It must look up its keys again. */
export const withRoom = (
  call: Call,
  node: ReservingHost,
  bytes: number,
  write: () => Rest,
  askedBytes = bytes,
): Rest => (lacksRoom(call, bytes) ? makeRoom(call, node, bytes, write, askedBytes) : write());

/**
 * For a command that has its whole result in working memory: if that cannot fit beside the sources, they
 * may be evicted for it, as if right after the command. A transaction or script may use them again.
 */
export function releaseSources(
  { engine, domain }: Call,
  atomic: { readonly hasParts: boolean },
  bytes: number,
): void {
  const { allocator } = engine;
  if (!atomic.hasParts && !allocator.claimBytes(domain, bytes)) allocator.claim.pins.clear();
}

/** Evicts for a part of a write that was reserved as a whole, and so goes ahead in any case. */
export function evictFor({ engine, domain }: Call, bytes: number): void {
  const { claim } = engine.allocator;
  const { headroomFailures } = claim;
  engine.reserveParts(domain, Math.ceil(bytes));
  claim.headroomFailures = headroomFailures;
}

/**
 * Like `evictFor`, for the first part of a collection that replaces the key's value. A large value
 * is freed first, so the collection must be created next.
 */
export function evictInsteadOf(call: Call, key: number, bytes: number): void {
  const { engine, domain } = call;
  const old = engine.arena.isLarge(bytes) ? call.find(key) : 0;
  if (old !== 0 && engine.arena.isLarge(engine.arena.recordBytes(old))) engine.remove(domain, old);
  evictFor(call, bytes);
}
