/** A short key for each hash slot. */
import { SLOT_COUNT, slotOfKey } from '../../../model/index.ts';

/** Four of these 32 characters can reach any slot. */
const ALPHABET = Buffer.from('abcdefghijklmnopqrstuvwxyz234567');
export const SLOT_KEY_BYTES = 4;

/** In the order of their slots. */
let keys: Buffer | undefined;

function findKeys(): Buffer {
  const found = Buffer.alloc(SLOT_COUNT * SLOT_KEY_BYTES);
  const key = new Uint8Array(SLOT_KEY_BYTES);
  for (let number = 0, left = SLOT_COUNT; left > 0; number++) {
    for (let at = 0; at < SLOT_KEY_BYTES; at++) key[at] = ALPHABET[(number >>> (5 * at)) & 31];
    const start = slotOfKey(key, 0, SLOT_KEY_BYTES) * SLOT_KEY_BYTES;
    if (found[start] !== 0) continue;
    found.set(key, start);
    left--;
  }
  return found;
}

export function keyOfSlot(slot: number): Buffer {
  keys ??= findKeys();
  return keys.subarray(slot * SLOT_KEY_BYTES, (slot + 1) * SLOT_KEY_BYTES);
}
