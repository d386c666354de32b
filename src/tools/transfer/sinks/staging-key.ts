/** The name under which a value is built before `RENAME` makes it replace its key. */
import { slotOfKey } from '../../../model/index.ts';
import { keyOfSlot, SLOT_KEY_BYTES } from '../servers/index.ts';

const MARKER = Buffer.from(':partial:');

/**
 * It has the key's slot, and starts with the key, so that the same namespace and rules apply. It is the same
 * in every run, so a repeated transfer replaces what a killed one left.
 */
export function stagingKeyOf(key: Buffer): Buffer {
  const staging = Buffer.concat([key, MARKER, Buffer.alloc(SLOT_KEY_BYTES)]);
  // The checksum is linear: a suffix in place of the zeros changes the slot by its own slot.
  const change = slotOfKey(key, 0, key.length) ^ slotOfKey(staging, 0, staging.length);
  staging.set(keyOfSlot(change), staging.length - SLOT_KEY_BYTES);
  return staging;
}
