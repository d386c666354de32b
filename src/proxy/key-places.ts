/** The slot of a request's keys. Pure. */
import { SLOT_COUNT } from '../model/index.ts';
import type { Call, Command } from '../node/index.ts';

/** The request has no keys, or a number of keys that is invalid. */
export const NO_KEYS = -2;
/** The keys of a request do not share a slot. */
export const APART = -1;

/** The slot of all its keys, `NO_KEYS` or `APART`. */
export function commonSlot(call: Call, command: Command): number {
  const keys = command.keysOf(call);
  if (keys.count === 0) return NO_KEYS;
  const slot = call.slotOf(keys.first);
  for (let key = 1; key < keys.count; key++) {
    if (call.slotOf(keys.at(key)) !== slot) return APART;
  }
  return slot;
}

/**
 * The slot for a script without keys. It is fixed per client, to keep that client's order. In a
 * single-slot namespace it is that slot, since the script may use undeclared keys.
 */
export function slotWithoutKeys({ domain, session }: Call): number {
  return domain.slot < 0 ? session.id % SLOT_COUNT : domain.slot;
}
