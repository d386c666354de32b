/** Rules for strings that are changed in parts: by `APPEND`, `SETRANGE`, `SETBIT` or a new TTL. */
import { Arena } from './arena.ts';
import { placeBytesOf, OVERALLOCATED, VALUE_LENGTH_MASK } from './record-sizes.ts';

/** A shorter string is cheap enough to copy whenever it grows. */
export const OVERALLOCATED_BYTES_MIN = 512;

/** Replicas are sent only the changed part of a string of this length or more. */
export const PATCHED_BYTES_MIN = 1024;

/**
 * The length to store when a string is resized: see `OVERALLOCATED`.
 *
 * @param ref its record; 0: it is new
 */
export function storedLength(arena: Arena, ref: number, valueLength: number): number {
  if (ref === 0 || valueLength < OVERALLOCATED_BYTES_MIN) return valueLength;
  const keyLength = arena.keyLength(ref);
  const isExact = Arena.bytesFor(keyLength, valueLength) === arena.placeBytes(ref);
  const canOverallocate = keyLength > 0 && OVERALLOCATED + valueLength <= VALUE_LENGTH_MASK;
  return canOverallocate && !isExact ? OVERALLOCATED + valueLength : valueLength;
}

/** The size of the string's record once it is resized. */
export const resizedBytes = (arena: Arena, ref: number, valueLength: number): number =>
  placeBytesOf(storedLength(arena, ref, valueLength), arena.keyLength(ref));

/** Whether the string can be resized without a new record. */
export const fitsInPlace = (arena: Arena, ref: number, valueLength: number): boolean =>
  resizedBytes(arena, ref, valueLength) === arena.placeBytes(ref);

/**
 * Whether an expired replica record is kept, hidden, until its primary deletes it. The primary may
 * have just extended the TTL, and its later patches need the rest of the value.
 */
export const isReplicatedInParts = (arena: Arena, ref: number): boolean =>
  arena.isCollection(ref) || arena.valueLength(ref) >= PATCHED_BYTES_MIN;
