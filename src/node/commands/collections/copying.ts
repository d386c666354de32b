/** Copies, moves and renames whole collections. */
import { EDIT, type Domain } from '../../../engine/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { sizeAt } from '../../exec/growth.ts';
import { evictFor, reserveMemory } from '../../exec/reservations.ts';
import { type Work } from '../../exec/work.ts';
import type { NodeParts } from '../../node-parts.ts';
import { DESCRIBED_BYTES } from '../../replication/index.ts';
import { writeEncoded } from '../../../base/resp/index.ts';
import { mayCreate } from './access.ts';

/** Memory for a collection's record, plus the cleaner's needs. */
const RECORD_BYTES = 256;
/** Above this size, a rename or copy is replicated as the source's name, not its contents. */
const BY_NAME_BYTES = 64 * 1024;

/** The record of the key in an argument. It may move, but is not evicted. */
const pinned = ({ engine, bytes, starts, ends }: Call, domain: Domain, index: number): number =>
  engine.pin(domain, bytes, starts[index], ends[index] - starts[index]);

/** Copies the collection at key 1 of `source`, with its TTL, to key 2 of the call's database. Replies with 1. */
export function* copyCollection(call: Call, node: NodeParts, source: Domain): Work {
  const { engine, domain, bytes, starts } = call;
  const { collections } = engine;
  if (!call.fitsLimits(2, 0) || !mayCreate(call, node)) return;
  const partBytes = engine.arena.partBytes(pinned(call, source, 1));
  const growthBytes = Math.max(0, partBytes - sizeAt(call, 2));
  if (
    !(yield* reserveMemory(
      call,
      node,
      growthBytes + 2 * (call.length(2) + RECORD_BYTES),
      growthBytes,
    ))
  )
    return;
  evictFor(call, growthBytes);
  if (sizeAt(call, 2) > BY_NAME_BYTES) {
    // Only the difference is reserved, so the old value goes first, also on followers.
    node.atomic.join();
    engine.remove(domain, pinned(call, domain, 2));
    call.replicateOnly(2, 0);
    const { leftovers } = collections.store;
    while (!engine.allocator.hasRoomFor(domain, partBytes) && leftovers.reclaim()) yield;
  }
  const copying = collections.copyParts(pinned(call, source, 1));
  const copied = yield* partBytes > BY_NAME_BYTES ? charged(call, copying, partBytes) : copying;
  engine.reserve(domain, call.length(2), RECORD_BYTES);
  const from = pinned(call, source, 1);
  const isByName = canReplicateByName(call, node, from);
  const record = engine.allocator.asReserved(() =>
    collections.copyRecord(domain, from, bytes, starts[2], call.length(2)),
  );
  collections.attach(domain, record, copied);
  if (isByName) collections.store.journal.becomes(EDIT.same, bytes, starts[1], call.length(1));
  else replicateContents(call, 2);
  call.changed(2, pinned(call, domain, 2));
  call.replyInteger(1);
}

/** Counts the parts of a copy against its database until they have a record, or others would pay for them. */
function* charged<Result>(call: Call, copying: Work<Result>, partBytes: number): Work<Result> {
  const { engine, domain } = call;
  const { arena } = engine;
  using steps = copying;
  let chargedBytes = 0;
  try {
    for (;;) {
      const bytesBefore = arena.bytesLive;
      const next = steps.next();
      if (next.done === true) return next.value;
      const bytes = Math.max(0, Math.min(arena.bytesLive - bytesBefore, partBytes - chargedBytes));
      chargedBytes += bytes;
      domain.addBytes(bytes);
      // A read may keep the old value, and others may have taken the memory that was free.
      evictFor(call, 0);
      yield;
    }
  } finally {
    domain.addBytes(-chargedBytes);
  }
}

/** Moves the collection at key 1 of `source` to the call's database without copying it. Replies with 1. */
export function moveCollection(call: Call, node: NodeParts, source: Domain): void {
  const { domain } = call;
  if (rename(call, node, source, 1) === undefined) return;
  call.domain = source;
  call.remove(1, pinned(call, source, 1));
  call.domain = domain;
  replicateContents(call, 1);
  call.changed(1, pinned(call, domain, 1));
  call.replyInteger(1);
}

/** Renames the collection at key 1 to key 2 without copying it, and replies. */
export function renameCollection(call: Call, node: NodeParts, reply: Uint8Array): void {
  const { engine, domain, bytes, starts } = call;
  const { journal } = engine.collections.store;
  const isByName = canReplicateByName(call, node, pinned(call, domain, 1));
  if (rename(call, node, domain, 2) === undefined) return;
  if (isByName) journal.becomes(EDIT.take, bytes, starts[1], call.length(1));
  else replicateContents(call, 2);
  call.changed(2, pinned(call, domain, 2));
  call.remove(1, pinned(call, domain, 1));
  writeEncoded(call.out, reply);
}

/** Returns the new record, and leaves an empty one at key 1 of `source`; undefined after an error reply. */
function rename(call: Call, node: NodeParts, source: Domain, to: number): number | undefined {
  const { engine, domain, bytes, starts } = call;
  if (!call.fitsLimits(to, 0) || !mayCreate(call, node)) return undefined;
  node.atomic.join();
  pinned(call, source, 1);
  if (!engine.reserve(domain, call.length(to), RECORD_BYTES)) return call.fail(ERRORS.outOfMemory);
  const from = pinned(call, source, 1);
  return engine.allocator.asReserved(() =>
    engine.collections.rename(domain, from, bytes, starts[to], call.length(to), source),
  );
}

/** Only a large collection within a database and a shard is. */
function canReplicateByName(call: Call, { cluster }: NodeParts, ref: number): boolean {
  const { arena } = call.engine;
  if (arena.partBytes(ref) <= BY_NAME_BYTES || arena.domain(ref) !== call.domain.number)
    return false;
  const [held, other] = [1, 2].map((key) => cluster?.replication.ofSlot(call.slotOf(key)));
  // A follower in a full sync may not have the source yet.
  return (
    held === other && [...(held?.followers.values() ?? [])].every(({ isCaughtUp }) => isCaughtUp)
  );
}

/** Fills the journal with the collection at a key. A large one is left to the request's block. */
function replicateContents(call: Call, key: number): void {
  const { arena, collections } = call.engine;
  const { journal } = collections.store;
  if (!journal.isOn) return;
  const ref = pinned(call, call.domain, key);
  journal.out.clear();
  if (arena.partBytes(ref) <= DESCRIBED_BYTES) collections.describe(ref, journal);
  else journal.whole();
}
