import type { Domain } from './domain.ts';
import type { Engine } from './engine.ts';

/**
 * Fast path of `Engine.set` for a replica record whose key was prefetched and whose size stays the
 * same. Not for this node's own records, whose accesses must be counted.
 *
 * @param place the key's position in the batch; see `PrefetchedKeys.add`
 * @returns false if the caller must fall back to `Engine.set`
 */
export function overwriteCopy(
  engine: Engine,
  domain: Domain,
  place: number,
  value: Uint8Array,
  start: number,
  length: number,
  deadlineMs: number,
): boolean {
  const ref = engine.prefetched.recordAt(place);
  if (ref === 0) return false;
  const lengthBefore = engine.arena.overwrite(ref, value, start, length);
  if (lengthBefore === -1) return false;
  domain.payloadBytes += length - lengthBefore;
  engine.setDeadline(domain, ref, deadlineMs);
  return true;
}
