import { STREAM_SURVIVORS, type Arena } from './arena.ts';
import type { Collections } from './collections/index.ts';
import type { Domain } from './domain.ts';
import type { KeyHash } from './hash.ts';
import { nextFieldMs } from './timed-root.ts';

interface RelocationHost {
  readonly arena: Arena;
  readonly hash: KeyHash;
  readonly collections: Pick<Collections, 'store'>;
}

/**
 * Moves a record for the cleaner, updates the references to it, and returns its size.
 *
 * @param domain undefined for a part of a collection
 */
export function relocate(host: RelocationHost, domain: Domain | undefined, ref: number): number {
  const { arena, hash, collections } = host;
  const bytes = arena.placeBytes(ref);
  if (!arena.hasHole(bytes) && !arena.fits(bytes, STREAM_SURVIVORS)) {
    arena.openSegment(bytes, STREAM_SURVIVORS);
  }
  const copy = arena.copyRecord(ref);
  if (domain === undefined) {
    collections.store.parts.moved(ref, copy);
  } else {
    domain.index.replace(hash.ofRecord(arena, ref), ref, copy);
    domain.policy.relocated(ref, copy);
    if (arena.isCollection(copy)) {
      arena.deadlines.lowerFields(copy, nextFieldMs(arena, copy));
    }
    collections.store.moved(ref, copy);
  }
  arena.free(ref);
  return bytes;
}
