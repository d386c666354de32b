/**
 * Copies a tree part by part. This is many times faster than reinserting the elements, and valid
 * because all collections of an engine use the same hash function.
 */
import { copyBytes, viewOf } from '../../base/runtime/index.ts';
import { MEMBER_ENTRY_BYTES, MEMBER_PART_AT } from './member-index.ts';
import { ENTRY_BYTES } from './part-tree.ts';
import type { Parts } from './parts.ts';

/**
 * @param onLeaf called with each leaf's copy
 * @returns the root of the copy
 */
export function copyTree(
  parts: Parts,
  top: number,
  depth: number,
  onLeaf: (copy: number, leaf: number) => void,
): number {
  if (top === 0) return 0;
  const copy = copyPart(parts, top);
  if (depth === 0) {
    onLeaf(copy, top);
    return copy;
  }
  for (let at = 0; at < parts.used(copy); at += ENTRY_BYTES) {
    parts.select(copy);
    const below = viewOf(parts.octets).getInt32(parts.start + at, true);
    const copyBelow = copyTree(parts, below, depth - 1, onLeaf);
    parts.select(copy);
    viewOf(parts.octets).setInt32(parts.start + at, copyBelow, true);
  }
  return copy;
}

/** Rewrites a copied member index leaf to point to the copied parts. */
export function renameParts(parts: Parts, leaf: number, copied: ReadonlyMap<number, number>): void {
  parts.select(leaf);
  const { octets, start, end } = parts;
  const view = viewOf(octets);
  for (let at = start + MEMBER_PART_AT; at < end; at += MEMBER_ENTRY_BYTES) {
    view.setInt32(at, copied.get(view.getInt32(at, true)) ?? 0, true);
  }
}

function copyPart(parts: Parts, part: number): number {
  const length = parts.used(part);
  const copy = parts.make(length);
  parts.select(part);
  const { octets, start } = parts;
  parts.select(copy);
  copyBytes(octets, start, parts.octets, parts.start, length);
  return copy;
}
