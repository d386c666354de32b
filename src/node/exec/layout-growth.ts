/**
 * Bounds what an edit adds to a collection beyond its elements: a larger size class, a split, or the
 * large encoding. That is little for one key, but keys that are written alike grow at the same time.
 */
import { TYPE } from '../../engine/index.ts';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import type { KeySize, Sources } from './key-sizes.ts';

const LAYOUT_BYTES_MIN = 4096;
const RESIZED_SHARE = 0.3;
const RESIZED_BYTES_MAX = 2048;
/** What the large encoding adds for each element. */
const INDEXED_BYTES = 26;
const HASHED_BYTES = 4;
/** What a fractional score takes more than a small integer. */
const SCORE_BYTES = 8;
const STRING_GROUPS: ReadonlySet<string> = new Set(['string', 'bitmap', 'hyperloglog']);

/** No edit adds more than this by its layout. */
export function layoutBytesMaxOf({ engine }: Call): number {
  const { sortedSetEntriesMax, setIntegersMax, hashEntriesMax } = engine.collections.store.limits;
  const hashedBytes = Math.max(setIntegersMax, hashEntriesMax) * HASHED_BYTES;
  return Math.max(LAYOUT_BYTES_MIN, sortedSetEntriesMax * INDEXED_BYTES, hashedBytes);
}

export const mayGrowLayout = ({ mayGrow, deniesOom, hasOneKey, spec }: Command): boolean =>
  mayGrow && (deniesOom || !hasOneKey) && !STRING_GROUPS.has(spec.group);

/** A longer collection has the large encoding, under the default limits. */
const SMALL_COUNT_MAX = 512;

/** The elements of a key that may have a small encoding. */
export const smallCountOf = ({ isLarge, count }: KeySize): number =>
  isLarge ? 0 : Math.min(count, SMALL_COUNT_MAX);

/** The most that `resultGrowthOf` adds for a key's elements. A plain set is sized as a sorted one. */
export const resultGrowthMaxOf = (type: number | undefined, size: KeySize): number =>
  type === TYPE.sortedSet ? smallCountOf(size) * INDEXED_BYTES + size.count * SCORE_BYTES : 0;

/**
 * What a union or an intersection can take beyond its sources: the large encoding, and longer scores.
 *
 * @param bytes the size of its elements in the sources
 */
export function resultGrowthOf(
  call: Call,
  { fullName, spec }: Command,
  sources: Sources,
  bytes: number,
): number {
  const { limits } = call.engine.collections.store;
  const { count, smallCount } = sources;
  const isSorted = spec.group === 'sorted-set';
  if (fullName === 'zinterstore') return sources.countIn(bytes) * SCORE_BYTES;
  if (!fullName.endsWith('unionstore')) return 0;
  const scoreBytes = isSorted && call.hasOption('weights') ? count * SCORE_BYTES : 0;
  const countMax = isSorted ? limits.sortedSetEntriesMax : limits.setEntriesMax;
  if (count <= countMax && smallCount === count) return scoreBytes;
  return scoreBytes + smallCount * (isSorted ? INDEXED_BYTES : HASHED_BYTES);
}

/** What a command that adds this many elements to the key can add beyond the earlier edits. */
export function layoutGrowthOf(
  call: Call,
  { spec }: Command,
  size: KeySize,
  added: number,
): number {
  // The spare capacity of all strings together fits into the headroom.
  if (STRING_GROUPS.has(spec.group)) return 0;
  const baseBytes = size.isOriginal ? size.origin.bytes : size.bytesMax;
  const resizedBytes = Math.min(RESIZED_BYTES_MAX, baseBytes * RESIZED_SHARE);
  const convertedBytes = size.isLarge ? 0 : convertedBytesOf(call, spec.group, size.count, added);
  const bytes = Math.max(0, Math.max(resizedBytes, convertedBytes) - size.layoutBytes);
  size.layoutBytes += bytes;
  return bytes;
}

function convertedBytesOf(call: Call, group: string, count: number, added: number): number {
  const { limits } = call.engine.collections.store;
  const isExceeded = (countMax: number, lengthMax: number): boolean => {
    let isLarge = added > 0 && count + added > countMax;
    for (let at = 2; at < call.count && !isLarge; at++) isLarge = call.length(at) > lengthMax;
    return isLarge;
  };
  if (group === 'sorted-set' || group === 'geo') {
    const { sortedSetEntriesMax: countMax, sortedSetValueBytesMax } = limits;
    return isExceeded(countMax, sortedSetValueBytesMax)
      ? Math.min(count, countMax) * INDEXED_BYTES
      : 0;
  }
  // A set of integers can be longer, until it gets another member.
  const isConverted =
    (group === 'set' && isExceeded(limits.setEntriesMax, limits.setValueBytesMax)) ||
    (group === 'hash' && isExceeded(limits.hashEntriesMax, limits.hashValueBytesMax));
  const countMax = Math.max(limits.setIntegersMax, limits.hashEntriesMax);
  return isConverted ? Math.min(count, countMax) * HASHED_BYTES : 0;
}
