/** The name under which a value is built before `RENAME` makes it replace its key. */
import { SLOT_COUNT, slotOfKey } from '../../cluster/index.ts';

const MARKER = Buffer.from(':partial:');
/** Four of these 32 characters can move a key to any slot. */
const ALPHABET = Buffer.from('abcdefghijklmnopqrstuvwxyz234567');
const SUFFIX_BYTES = 4;

/** By the slot of the suffix alone. */
let suffixes: Uint8Array | undefined;

function findSuffixes(): Uint8Array {
  const found = new Uint8Array(SLOT_COUNT * SUFFIX_BYTES);
  const suffix = new Uint8Array(SUFFIX_BYTES);
  for (let number = 0, left = SLOT_COUNT; left > 0; number++) {
    for (let at = 0; at < SUFFIX_BYTES; at++) suffix[at] = ALPHABET[(number >>> (5 * at)) & 31];
    const start = slotOfKey(suffix, 0, SUFFIX_BYTES) * SUFFIX_BYTES;
    if (found[start] !== 0) continue;
    found.set(suffix, start);
    left--;
  }
  return found;
}

/**
 * It has the key's slot, and starts with the key, so that the same namespace and rules apply. It is the same
 * in every run, so a repeated transfer replaces what a killed one left.
 */
export function stagingKeyOf(key: Buffer): Buffer {
  const staging = Buffer.concat([key, MARKER, Buffer.alloc(SUFFIX_BYTES)]);
  // The checksum is linear: a suffix in place of the zeros changes the slot by its own slot.
  const change = slotOfKey(key, 0, key.length) ^ slotOfKey(staging, 0, staging.length);
  suffixes ??= findSuffixes();
  const start = change * SUFFIX_BYTES;
  staging.set(suffixes.subarray(start, start + SUFFIX_BYTES), staging.length - SUFFIX_BYTES);
  return staging;
}
