/**
 * Renames a large string, or moves it to another database, without copying its value.
 *
 * Such a record has a segment to itself, whose size is rounded up. Some of that slack becomes a gap
 * before the value, where a longer key fits later:
 *
 *     header | key, for lookups | unused | key | value
 *            |<---------- gap ---------->|
 *
 * With the second copy, the value follows its key as in every other record. So a gap is either 0 or
 * at least as long as the key.
 */
import { copyBytes, viewOf } from '../base/runtime/index.ts';
import type { Arena } from './arena.ts';
import type { Domain } from './domain.ts';
import type { Engine } from './engine.ts';
import { HEADER_BYTES, keyTag } from './key-search.ts';
import { placeBytesOf, segmentHead } from './record-sizes.ts';

/** Lets a key grow by about half of this. */
const GAP_BYTES = 2048;
/** The offsets of the header's words 3 and 4. */
const VALUE_LENGTH_AT = 12;
const KEY_LENGTH_AT = 16;

/** Call on a new large record, before its value is written. */
export function leaveKeyGap(arena: Arena, ref: number): void {
  const segment = arena.segmentOf(ref);
  const keyLength = arena.keyLength(ref);
  // A rename may add a unit of padding.
  const slack = arena.segmentSize(segment) - arena.filled[segment] - 8;
  const gap = Math.min(slack, keyLength + GAP_BYTES) & ~7;
  if (gap < keyLength) return;
  const start = arena.keyStart(ref);
  arena.octets(ref).copyWithin(start + gap, start, start + keyLength);
  arena.keyGaps[segment] = gap;
}

/** Whether `renameInPlace` can give this string a key of this length. */
export function canRenameInPlace(arena: Arena, ref: number, keyLength: number): boolean {
  if (keyLength === 0 || arena.keyLength(ref) === 0) return false;
  if (!arena.isLarge(arena.placeBytes(ref))) return false;
  const segment = arena.segmentOf(ref);
  const gap = arena.keyGaps[segment] + arena.keyLength(ref) - keyLength;
  const bytes = arena.placeBytes(ref) + grownByRename(arena, ref, keyLength);
  const fits = segmentHead(segment) + gap + bytes <= arena.segmentSize(segment);
  return (gap === 0 || gap >= keyLength) && fits && arena.isLarge(bytes);
}

/** By how much a large record grows with a key of this length; negative if it shrinks. */
export function grownByRename(arena: Arena, ref: number, keyLength: number): number {
  const at = segmentHead(arena.segmentOf(ref)) + VALUE_LENGTH_AT;
  const stored = viewOf(arena.octets(ref)).getInt32(at, true);
  return placeBytesOf(stored, keyLength) - arena.placeBytes(ref);
}

/**
 * Gives a string a key that does not exist in `domain`. It keeps its ref and its TTL, and counts as new
 * for eviction. The caller has reserved memory for its growth.
 *
 * @param source its domain so far
 */
export function renameInPlace(
  engine: Engine,
  domain: Domain,
  ref: number,
  key: Uint8Array,
  source = domain,
): void {
  const { arena, collections } = engine;
  const { records } = collections.store;
  const deadlineMs = arena.deadline(ref);
  const valueLength = arena.valueLength(ref);
  engine.setDeadline(source, ref, 0);
  const hashBefore = engine.hash.ofRecord(arena, ref);
  source.index.remove(hashBefore, ref);
  source.policy.removed(ref, hashBefore);
  records?.removed(source, ref);
  source.payloadBytes -= arena.keyLength(ref) + valueLength;
  source.addBytes(-arena.placeBytes(ref));

  replaceKey(arena, ref, key, domain.number);

  const bytes = arena.placeBytes(ref);
  const hash = engine.hash.ofRecord(arena, ref);
  domain.addBytes(bytes);
  domain.payloadBytes += key.length + valueLength;
  records?.added(domain, ref);
  domain.index.insert(hash, ref);
  domain.policy.inserted(ref, hash);
  engine.setDeadline(domain, ref, deadlineMs);
  domain.ghost.wrote(hash, bytes, deadlineMs);
  if (engine.allocator.claim.isPinning) engine.allocator.pin(domain, hash, 0);
}

/** Leaves the header as that of a new record. */
function replaceKey(arena: Arena, ref: number, key: Uint8Array, domain: number): void {
  const segment = arena.segmentOf(ref);
  const octets = arena.octets(ref);
  const view = viewOf(octets);
  const at = segmentHead(segment);
  const bytesBefore = arena.placeBytes(ref);
  arena.setCopy(ref, false);
  arena.keyGaps[segment] += arena.keyLength(ref) - key.length;
  view.setInt32(at + KEY_LENGTH_AT, keyTag(key.length, domain), true);
  copyBytes(key, 0, octets, at + HEADER_BYTES, key.length);
  copyBytes(key, 0, octets, arena.keyStart(ref), key.length);
  arena.setNext(ref, 0);
  arena.setOlder(ref, 0);
  arena.setNewer(ref, 0);
  arena.setQueue(ref, 0);
  arena.setAccessBits(ref, 0);
  const grownBytes = arena.placeBytes(ref) - bytesBefore;
  arena.filled[segment] += grownBytes;
  arena.live[segment] += grownBytes;
  arena.bytesLive += grownBytes;
  // Prefetched lookups of the old key are stale.
  arena.freed++;
}
