/**
 * Copies a tree part by part. This is many times faster than reinserting the elements, and valid
 * because all collections of an engine use the same hash function.
 */
import { copyBytes, viewOf } from '../../base/runtime/index.ts';
import { MEMBER_ENTRY_BYTES, MEMBER_PART_AT } from './member-index.ts';
import { ENTRY_BYTES } from './part-tree.ts';
import type { Parts } from './parts.ts';

/** What is copied between two yields, besides one part. */
const STEP_BYTES = 128 * 1024;
/** The cost of allocating a part, in bytes. */
const PART_BYTES = 2048;

interface Tree {
  readonly top: number;
  readonly depth: number;
}

/** Makes space for a large part. */
type Prepare = (bytes: number) => Generator<undefined, void>;

/** The parts of a copy that has no record yet. */
export interface CopiedTrees {
  readonly trees: readonly [Tree, Tree];
  readonly bytes: number;
  /** Frees them, if they will get none. */
  drop(): void;
}

/**
 * Copies a collection's two trees, which must not change meanwhile. If it is ended early, it frees
 * what it has copied.
 */
export function* copyTrees(
  parts: Parts,
  [first, second]: readonly [Tree, Tree],
  isSortedSet: boolean,
  prepare: Prepare,
): Generator<undefined, CopiedTrees> {
  const copied = new Map<number, number>();
  let bytes = 0;
  let isDone = false;
  const copyOne = (part: number): number => {
    parts.balance = 0;
    const copy = copyPart(parts, part);
    bytes += parts.balance;
    parts.balance = 0;
    copied.set(part, copy);
    return copy;
  };
  const drop = (): void => copied.forEach((copy) => parts.drop(copy));
  try {
    const top = yield* copyTree(parts, first, copyOne, prepare);
    const secondTop = yield* copyTree(
      parts,
      second,
      copyOne,
      prepare,
      isSortedSet ? copied : undefined,
    );
    isDone = true;
    return {
      trees: [
        { ...first, top },
        { ...second, top: secondTop },
      ],
      bytes,
      drop,
    };
  } finally {
    if (!isDone) drop();
  }
}

/** Returns the root of the copy. With `renamed`, its leaves are a member index. */
function* copyTree(
  parts: Parts,
  { top, depth }: Tree,
  copyOne: (part: number) => number,
  prepare: Prepare,
  renamed?: ReadonlyMap<number, number>,
): Generator<undefined, number> {
  if (top === 0) return 0;
  yield* prepare(parts.used(top));
  const root = copyOne(top);
  /** Copies whose entries still name the original's parts. */
  const left: Tree[] = [{ top: root, depth }];
  for (let next = left.pop(), bytes = 0; next !== undefined; next = left.pop()) {
    const copy = next.top;
    if (next.depth === 0 && renamed !== undefined) renameParts(parts, copy, renamed);
    for (let at = 0; next.depth > 0 && at < parts.used(copy); at += ENTRY_BYTES) {
      parts.select(copy);
      const original = viewOf(parts.octets).getInt32(parts.start + at, true);
      if (parts.used(original) > STEP_BYTES) yield* prepare(parts.used(original));
      const below = copyOne(original);
      parts.select(copy);
      viewOf(parts.octets).setInt32(parts.start + at, below, true);
      left.push({ top: below, depth: next.depth - 1 });
      if ((bytes += PART_BYTES + parts.used(below)) < STEP_BYTES) continue;
      bytes = 0;
      yield;
    }
  }
  return root;
}

/** Rewrites a copied member index leaf to point to the copied parts. */
function renameParts(parts: Parts, leaf: number, copied: ReadonlyMap<number, number>): void {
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
