/**
 * The delta of a long string, as the body of a PATCH effect (`effects.ts`):
 *
 *     length of the string u32 | any number of: offset u32 | count u32 | bytes
 *
 * The string is extended with zeros to that length, and never shortened. A patch without ranges
 * changes only the expiry time. Patches are idempotent.
 */
import { type Domain, type Engine, fitsInPlace } from '../../engine/index.ts';
import { copyBytes, viewOf } from '../../base/runtime/index.ts';

/** The start and the end of each written range of a string, in turn. */
export type Ranges = readonly number[];

const LENGTH_BYTES = 4;
const RANGE_HEADER_BYTES = 8;

export function bytesOfPatch(ranges: Ranges): number {
  let bytes = LENGTH_BYTES;
  for (let at = 0; at < ranges.length; at += 2) {
    bytes += RANGE_HEADER_BYTES + ranges[at + 1] - ranges[at];
  }
  return bytes;
}

/** Writes the current contents of a value's ranges at `start`: `bytesOfPatch` bytes. */
export function writePatch(
  bytes: Uint8Array,
  start: number,
  arena: Engine['arena'],
  ref: number,
  ranges: Ranges,
): void {
  const view = viewOf(bytes);
  view.setInt32(start, arena.valueLength(ref));
  let to = start + LENGTH_BYTES;
  for (let at = 0; at < ranges.length; at += 2) {
    const count = ranges[at + 1] - ranges[at];
    view.setInt32(to, ranges[at]);
    view.setInt32(to + 4, count);
    to += RANGE_HEADER_BYTES;
    copyBytes(arena.octets(ref), arena.valueStart(ref) + ranges[at], bytes, to, count);
    to += count;
  }
}

/** The length of the string after the valid patch at `start`. */
export const lengthOfPatched = (bytes: Uint8Array, start: number): number =>
  viewOf(bytes).getInt32(start);

/** The string's new length if the patch writes to its end, and so may extend it; otherwise 0. */
export function lengthIfExtended(bytes: Uint8Array, start: number, end: number): number {
  const view = viewOf(bytes);
  for (let at = start + LENGTH_BYTES; at + RANGE_HEADER_BYTES <= end;) {
    const count = view.getUint32(at + 4);
    if (view.getUint32(at) + count === view.getUint32(start)) return view.getUint32(start);
    at += RANGE_HEADER_BYTES + count;
  }
  return 0;
}

/** Whether `bytes[start, end)` is a patch whose ranges fit a string of at most `lengthMax`. */
export function isValidPatch(
  bytes: Uint8Array,
  start: number,
  end: number,
  lengthMax: number,
): boolean {
  if (end - start < LENGTH_BYTES) return false;
  const view = viewOf(bytes);
  const length = view.getUint32(start);
  let at = start + LENGTH_BYTES;
  while (at + RANGE_HEADER_BYTES <= end) {
    const count = view.getUint32(at + 4);
    if (view.getUint32(at) + count > length) return false;
    at += RANGE_HEADER_BYTES + count;
  }
  return at === end && length <= lengthMax;
}

/**
 * Applies a valid patch to the string in `found`, and clears its expiry time.
 *
 * @returns the record; 0 if memory is full, or the patch does not match this string
 */
export function applyPatch(
  engine: Engine,
  domain: Domain,
  found: number,
  bytes: Uint8Array,
  effect: { keyStart: number; keyLength: number; valueStart: number; valueLength: number },
): number {
  const { keyStart, keyLength, valueStart, valueLength } = effect;
  const { arena } = engine;
  const view = viewOf(bytes);
  const length = lengthOfPatched(bytes, valueStart);
  if (arena.isCollection(found) || arena.valueLength(found) > length) return 0;
  // It may have expired by this node's clock.
  engine.setDeadline(domain, found, 0);
  let ref = found;
  if (arena.valueLength(found) < length) {
    if (!fitsInPlace(arena, found, length)) {
      if (!engine.reserve(domain, keyLength, length, found)) return 0;
      if (engine.findCopy(domain, bytes, keyStart, keyLength) === 0) return 0;
    }
    ref = engine.resize(domain, bytes, keyStart, keyLength, length);
  }
  for (let at = valueStart + LENGTH_BYTES; ref !== 0 && at < valueStart + valueLength;) {
    const to = arena.valueStart(ref) + view.getInt32(at);
    const count = view.getInt32(at + 4);
    copyBytes(bytes, at + RANGE_HEADER_BYTES, arena.octets(ref), to, count);
    at += RANGE_HEADER_BYTES + count;
  }
  return ref;
}
