/**
 * Settles the memory of a large request before its first change: it is reserved, or the request is
 * refused whole. See `engine/memory-claim.ts`.
 *
 * An estimate is an upper bound, so eviction frees ahead only the part that is certain. The rest is
 * evicted as it is needed, and never from the request's own keys.
 */
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { ERRORS } from './errors.ts';
import { growthOf } from './growth.ts';
import { heldBytesOf } from './held-items.ts';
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

/** What is known of a key after the commands so far. */
interface KeySize {
  /** The memory that its removal is certain to give back to the estimate. */
  bytes: number;
  /** Whether it still has the elements that it had before the transaction. */
  isOriginal: boolean;
}

/** Further keys get no credit when they are used again. */
const SIZES_MAX = 65_536;

/** Pins the keys of all its commands, and reserves their peak. Leaves another request in `call`. */
export function* reserveForTransaction(call: Call, transaction: Transaction): Work<boolean> {
  const { engine, domain } = call;
  const { pins } = engine.allocator.claim;
  const reload = (): void => void call.load(transaction);
  let [bytes, peakBytes, certainBytes, keysSeen] = [0, 0, 0, 0];
  /** By the key's hash. */
  const sizes = new Map<number, KeySize>();
  for (let index = 0; index < transaction.count; index++) {
    transaction.seek(index);
    const { command } = transaction;
    const keys = command.keysOf(call.load(transaction));
    const uses = Array.from({ length: keys.count }, (_, key) => ({
      at: keys.at(key),
      use: useOf(command, keys.accessAt(key, call).flags),
    }));
    const growth = growthOf(call, command);
    const replaced = uses.reduce((count, { use }) => count + Number(use === 'replace'), 0);
    let isNew = false;
    if (replaced === 0) bytes += growth;
    for (const { at, use } of uses) {
      const [pinsBefore, start, length] = [pins.count, call.starts[at], call.length(at)];
      const ref = engine.pin(domain, call.bytes, start, length);
      const isFirst = pins.count > pinsBefore;
      isNew = isFirst && ref === 0;
      const hash = engine.hash.of(call.bytes, start, length);
      const existingBytes = isFirst && ref !== 0 ? engine.arena.recordBytes(ref) : 0;
      const size = sizes.get(hash) ?? { bytes: existingBytes, isOriginal: isFirst };
      if (sizes.size < SIZES_MAX) sizes.set(hash, size);
      if (use === 'edit') {
        const heldBytes = size.isOriginal ? yield* heldBytesOf(call, command, reload) : 0;
        size.bytes += growth - heldBytes;
        bytes -= heldBytes;
      } else if (use !== 'read') {
        // A write with a condition may keep the larger value.
        const after = use === 'replace' ? Math.max(size.bytes, growth / replaced) : 0;
        if (use !== 'move') bytes += after - size.bytes;
        Object.assign(size, { bytes: after, isOriginal: false });
      }
      if (++keysSeen % STEP_ITEMS !== 0) continue;
      yield;
      reload();
    }
    peakBytes = Math.max(peakBytes, bytes);
    if (isNew && command.deniesOom) certainBytes += call.ends[call.count - 1] - call.starts[1];
    if (index % STEP_ITEMS === 0 && uses.length === 0) yield;
  }
  return yield* reserve(call, peakBytes, Math.min(peakBytes, certainBytes));
}

/** `move`: its data may go to another key. */
function useOf(command: Command, flags: readonly string[]) {
  if (flags.includes('RO') || !command.isWrite) return 'read';
  if (command.fullName === 'del' || command.fullName === 'unlink') return 'remove';
  if (command.replacesValues || flags.includes('OW')) return 'replace';
  return command.hasOneKey && !command.writesOtherDatabase ? 'edit' : 'move';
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
