/**
 * Maps a key to the slot that stores it. That is usually its hash slot, but some namespaces keep
 * all keys in one slot, so that multi-key commands work as on a standalone Redis.
 *
 * Always use `slotIn` to find a key's shard: a key filed under another slot is lost when its shard
 * moves. `npm run check` forbids importing `slotOfKey` elsewhere in nodes and proxies.
 */
import { slotOfKey } from '../model/index.ts';
import type { Domain } from '../engine/index.ts';

/** The slot in which this domain keeps the key in `bytes[start, end)`. */
export function slotIn(domain: Domain, bytes: Uint8Array, start: number, end: number): number {
  return domain.slot < 0 ? slotOfKey(bytes, start, end) : domain.slot;
}

/** The slot of a channel. Channels belong to a tenant, not to a namespace. */
export function slotOfChannel(bytes: Uint8Array, start = 0, end = bytes.length): number {
  return slotOfKey(bytes, start, end);
}

/**
 * The slot that a cluster client computes for a key, wherever it is stored. Use it only in replies
 * to such clients, which see a single-slot namespace as one node with all slots.
 */
export function slotForClients(bytes: Uint8Array, start = 0, end = bytes.length): number {
  return slotOfKey(bytes, start, end);
}
