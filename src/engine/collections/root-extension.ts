import { Arena, STREAM_WRITES } from '../arena.ts';
import type { Domain } from '../domain.ts';
import { inherit } from '../successor.ts';
import type { CollectionStore } from './store.ts';

/**
 * Replaces the record of the collection being edited with one that has a longer value and the same
 * contents. Does not evict, since that could remove this very collection.
 */
export function extendRoot(store: CollectionStore, domain: Domain, valueLength: number): void {
  const { arena, hash, parts, records } = store;
  const keyLength = arena.keyLength(store.editedRef);
  const bytes = Arena.bytesFor(keyLength, valueLength);
  parts.provide(bytes);
  // `provide` may have moved the record.
  const old = store.editedRef;
  const octets = arena.octets(old);
  const start = arena.keyStart(old);
  const { number: of } = domain;
  const ref = arena.append(octets, start, keyLength, valueLength, of, STREAM_WRITES);
  inherit(arena, old, ref, true);
  arena.markCollection(ref);
  arena.setCopy(ref, arena.isCopy(old));
  const keyHash = hash.ofRecord(arena, old);
  domain.index.replace(keyHash, old, ref);
  domain.policy.relocated(old, ref);
  domain.resized(arena, ref, arena.recordBytes(old), arena.recordBytes(ref));
  domain.addBytes(bytes - arena.placeBytes(old));
  domain.payloadBytes += valueLength - arena.valueLength(old);
  records?.added(domain, ref);
  records?.removed(domain, old);
  store.moved(old, ref);
  // Free only the record: its parts now belong to the replacement.
  arena.free(old);
}
