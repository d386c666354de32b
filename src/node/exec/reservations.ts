/**
 * Settles the memory of a large request before its first change: it is reserved, or the request is
 * refused whole. See `engine/memory-claim.ts`.
 *
 * An estimate is an upper bound, so eviction frees ahead only the part that is certain. The rest is
 * evicted as it is needed, and never from the request's own keys.
 */
import type { Call } from './call.ts';
import { ERRORS } from './errors.ts';
import { growthOf } from './growth.ts';
import type { Transaction } from './transaction.ts';
import { STEP_BYTES, STEP_ITEMS, type Work } from './work.ts';

/** Returns false after an error reply. */
export function* reserveMemory(call: Call, bytes: number, certainBytes = 0): Work<boolean> {
  if (yield* reserve(call, bytes, certainBytes)) return true;
  call.fail(ERRORS.outOfMemory);
  return false;
}

function* reserve({ engine, domain }: Call, bytes: number, certainBytes: number): Work<boolean> {
  const { allocator } = engine;
  if (bytes <= 0) return true;
  if (!allocator.claimBytes(domain, Math.ceil(bytes))) return false;
  for (let freed = STEP_BYTES; freed <= certainBytes; freed += STEP_BYTES) {
    if (allocator.isFreeFor(domain, certainBytes) || !allocator.makeRoom(domain, freed)) break;
    yield;
  }
  return true;
}

/** Pins the keys of all its commands, and reserves what they add. Leaves another request in `call`. */
export function* reserveForTransaction(call: Call, transaction: Transaction): Work<boolean> {
  const { engine, domain } = call;
  const { pins } = engine.allocator.claim;
  let [bytes, certainBytes, keysSeen] = [0, 0, 0];
  /** The largest value that has been written to each key, by the key's hash. */
  const sizes = new Map<number, number>();
  for (let index = 0; index < transaction.count; index++) {
    transaction.seek(index);
    const { command } = transaction;
    const keys = command.keysOf(call.load(transaction));
    const [pinsBefore, pinnedBytes] = [pins.count, pins.bytes];
    const places = Array.from({ length: keys.count }, (_, key) => keys.at(key));
    for (const at of places) {
      engine.pin(domain, transaction.argumentBytes, transaction.starts[at], call.length(at));
      if (++keysSeen % STEP_ITEMS !== 0) continue;
      yield;
      call.load(transaction);
    }
    if (index % STEP_ITEMS === 0 && places.length === 0) yield;
    const growth = growthOf(call.load(transaction), command, call.valueBytesMax);
    const existingBytes = pins.bytes - pinnedBytes;
    const isNew = pins.count > pinsBefore && existingBytes === 0;
    if (isNew && command.deniesOom) certainBytes += call.ends[call.count - 1] - call.starts[1];
    if (!command.replacesValues) {
      bytes += growth;
      continue;
    }
    const isRepeated = pins.count === pinsBefore && places.length === 1;
    const hash = engine.hash.of(call.bytes, call.starts[1], call.length(1));
    bytes += Math.max(0, growth - (isRepeated ? (sizes.get(hash) ?? 0) : existingBytes));
    if (isRepeated && growth > (sizes.get(hash) ?? 0)) sizes.set(hash, growth);
  }
  return yield* reserve(call, bytes, Math.min(bytes, certainBytes));
}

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
