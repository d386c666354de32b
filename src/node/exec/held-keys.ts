/**
 * Watching a key or blocking on it takes a few microseconds and several heap objects, and so does the
 * end of that. It cannot be suspended, so a cluster limits it: a million would outlast a lease.
 */
import type { Call } from './call.ts';

const HELD_KEYS_MAX = 10_000;

/** Whether a client may watch or block on this many keys; otherwise it replies with an error. */
export function mayHoldKeys(
  call: Call,
  { cluster }: { readonly cluster: unknown },
  count: number,
): boolean {
  if (count <= HELD_KEYS_MAX || cluster === undefined) return true;
  call.fail(
    `ERR a client can watch or block on at most ${HELD_KEYS_MAX} keys, not ${count}: use fewer at a time`,
  );
  return false;
}
