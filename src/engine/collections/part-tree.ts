/**
 * A counted B+ tree over a collection's parts, searchable by key or by rank.
 *
 * The owner defines the leaf format. An inner node has one entry per child:
 *
 *     part u32 | elements in the subtree u32 | key f64: separates the child from the previous one
 *
 * The key of a node's first entry is ignored; the parent's key applies. A small collection is a
 * single leaf without inner nodes.
 *
 * `insertAfter` and `shrunk` restructure the tree, so seek again after calling them.
 */
import type { Parts } from './parts.ts';

const ENTRY_SHIFT = 4;
export const ENTRY_BYTES = 1 << ENTRY_SHIFT;
const COUNT_AT = 4;
const KEY_AT = 8;
const ENTRIES_MAX = 64;
/** A node with fewer entries is merged with a neighbor if they fit. */
const ENTRIES_FEW = 16;
/** Enough for more than 2^32 elements. */
const LEVELS_MAX = 12;
const HASHES = 2 ** 32;
export const POSITIONS = 1024;

/** The owner's hooks into the tree. */
export interface LeafRules {
  /** Fan-out of an inner node. */
  readonly entriesMax?: number;
  /**
   * Breaks ties if several leaves can hold the search key: whether this leaf's first element is at
   * or before the search target.
   */
  readonly isFrom?: (leaf: number, key: number) => boolean;
  /** Called after `other` was merged into `leaf` at offset `at`, before `other` is freed. */
  readonly joined?: (leaf: number, at: number, other: number) => void;
}

/** Hashed trees use wide nodes, because interpolation search does not slow down with width. */
export const BY_HASH: LeafRules = { entriesMax: 126 };

export class PartTree {
  /** Persisted by the owner: the root part, the number of inner levels, the element count. */
  top = 0;
  depth = 0;
  count = 0;
  /** The current leaf, as set by the last seek. */
  leaf = 0;
  /** The current leaf's element count, if `depth > 0`. */
  #leafCount = 0;
  readonly #parts: Parts;
  readonly #isLeafFrom: LeafRules['isFrom'];
  readonly #joined: LeafRules['joined'];
  readonly #entriesMax: number;
  /** The path to the current leaf, by level. Level 1 is just above the leaves. */
  readonly #nodes = new Int32Array(LEVELS_MAX);
  readonly #at = new Int32Array(LEVELS_MAX);

  constructor(parts: Parts, rules: LeafRules = {}) {
    this.#parts = parts;
    this.#isLeafFrom = rules.isFrom;
    this.#joined = rules.joined;
    this.#entriesMax = rules.entriesMax ?? ENTRIES_MAX;
  }

  /** Finds the leaf where an element with this key is, or belongs. */
  seekKey(key: number): void {
    const parts = this.#parts;
    let part = this.top;
    for (let level = this.depth; level > 0; level--) {
      parts.select(part);
      const { view, start } = parts;
      let low = 0;
      let high = ((parts.end - start) >>> ENTRY_SHIFT) - 1;
      while (low < high) {
        const middle = (low + high + 1) >>> 1;
        const at = start + (middle << ENTRY_SHIFT);
        const begins = view.getFloat64(at + KEY_AT, true);
        const isFrom =
          begins === key ? this.#isFrom(view.getInt32(at, true), level, key) : begins < key;
        if (isFrom) low = middle;
        else high = middle - 1;
      }
      part = this.#descend(level, part, low, view, start);
    }
    this.leaf = part;
  }

  /**
   * Like `seekKey` for unsigned hashes. They are uniform, so it uses interpolation search.
   *
   * @returns the hash's relative position in the leaf's range, in `[0, POSITIONS)`
   */
  seekHash(hash: number): number {
    const parts = this.#parts;
    const key = hash >>> 0;
    let least = 0;
    let end = HASHES;
    let part = this.top;
    for (let level = this.depth; level > 0; level--) {
      parts.select(part);
      const { view, start } = parts;
      const entries = (parts.end - start) >>> ENTRY_SHIFT;
      const keys = start + KEY_AT;
      let entry = (((key - least) * entries) / (end - least)) | 0;
      for (; entry > 0; entry--) {
        const begins = view.getFloat64(keys + (entry << ENTRY_SHIFT), true);
        if (begins > key) continue;
        least = begins;
        break;
      }
      for (; entry + 1 < entries; entry++) {
        const next = view.getFloat64(keys + ((entry + 1) << ENTRY_SHIFT), true);
        if (next > key) {
          end = next;
          break;
        }
        least = next;
      }
      part = this.#descend(level, part, entry, view, start);
    }
    this.leaf = part;
    return (((key - least) * POSITIONS) / (end - least)) | 0;
  }

  /** Finds the last leaf that passes a monotonic test, or the first leaf if none does. */
  seekLast(passes: (leaf: number) => boolean): void {
    const parts = this.#parts;
    let part = this.top;
    for (let level = this.depth; level > 0; level--) {
      let low = 0;
      let high = this.#entriesOf(part) - 1;
      while (low < high) {
        const middle = (low + high + 1) >>> 1;
        if (passes(this.#firstLeaf(this.#partOf(part, middle), level))) low = middle;
        else high = middle - 1;
      }
      parts.select(part);
      part = this.#descend(level, part, low, parts.view, parts.start);
    }
    this.leaf = part;
  }

  /** Finds the leaf with the element of this rank, and returns its index in that leaf. */
  seekRank(rank: number): number {
    const parts = this.#parts;
    let part = this.top;
    let left = rank | 0;
    let count = this.count | 0;
    for (let level = this.depth; level > 0; level--) {
      parts.select(part);
      const { view, start } = parts;
      const last = parts.end - ENTRY_BYTES;
      let at = start;
      // From the nearer end, so both ends of a list are found without a search.
      if (left < count >>> 1) {
        for (; at < last; at += ENTRY_BYTES) {
          const below = view.getInt32(at + COUNT_AT, true);
          if (below > left) break;
          left -= below;
        }
      } else {
        for (at = last, left -= count; ; at -= ENTRY_BYTES) {
          left += view.getInt32(at + COUNT_AT, true);
          if (left >= 0) break;
        }
      }
      part = this.#descend(level, part, (at - start) >>> ENTRY_SHIFT, view, start);
      count = this.#leafCount;
    }
    this.leaf = part;
    return left;
  }

  /** Saves the path to the current leaf, two numbers for each level. It stays valid until `insertAfter` or `shrunk`. */
  savePath(paths: number[], start: number): void {
    for (let level = 1, at = start; level <= this.depth; level++) {
      paths[at++] = this.#nodes[level];
      paths[at++] = this.#at[level];
    }
  }

  /** Like `counted`, along a saved path. */
  countedAlong(paths: readonly number[], start: number, elements: number): void {
    this.count += elements;
    for (let at = start; at < start + 2 * this.depth; at += 2)
      this.#count(paths[at], paths[at + 1], elements);
  }

  /** Records a node's entry in the path, and returns its child. */
  #descend(level: number, node: number, entry: number, view: DataView, start: number): number {
    const at = start + (entry << ENTRY_SHIFT);
    this.#nodes[level] = node;
    this.#at[level] = entry;
    this.#leafCount = view.getInt32(at + COUNT_AT, true);
    return view.getInt32(at, true);
  }

  /** Moves to the next or previous leaf; false if there is none. */
  step(by: 1 | -1): boolean {
    const parts = this.#parts;
    for (let level = 1; level <= this.depth; level++) {
      const node = this.#nodes[level];
      const entry = this.#at[level] + by;
      parts.select(node);
      if (entry < 0 || parts.start + (entry << ENTRY_SHIFT) >= parts.end) continue;
      let part = this.#descend(level, node, entry, parts.view, parts.start);
      for (let below = level - 1; below > 0; below--) {
        parts.select(part);
        const nearest = by === 1 ? 0 : ((parts.end - parts.start) >>> ENTRY_SHIFT) - 1;
        part = this.#descend(below, part, nearest, parts.view, parts.start);
      }
      this.leaf = part;
      return true;
    }
    return false;
  }

  /** The number of elements before the current leaf. */
  get rank(): number {
    const parts = this.#parts;
    let rank = 0;
    for (let level = 1; level <= this.depth; level++) {
      parts.select(this.#nodes[level]);
      const { view } = parts;
      const end = parts.start + (this.#at[level] << ENTRY_SHIFT);
      for (let at = parts.start; at < end; at += ENTRY_BYTES) {
        rank += view.getInt32(at + COUNT_AT, true);
      }
    }
    return rank;
  }

  /** The lower bound of the current leaf's keys. */
  get keyFirst(): number {
    for (let level = 1; level <= this.depth; level++) {
      if (this.#at[level] > 0) return this.#keyOf(this.#nodes[level], this.#at[level]);
    }
    return -Infinity;
  }

  /** The key at which the next leaf begins; Infinity for the last leaf. */
  get keyEnd(): number {
    for (let level = 1; level <= this.depth; level++) {
      const node = this.#nodes[level];
      const next = this.#at[level] + 1;
      if (next < this.#entriesOf(node)) return this.#keyOf(node, next);
    }
    return Infinity;
  }

  get leaves(): number {
    return this.count === 0 ? 0 : this.#leavesBelow(this.top, this.depth);
  }

  #leavesBelow(part: number, level: number): number {
    if (level <= 1) return level === 0 ? 1 : this.#entriesOf(part);
    return partsIn(this.#parts, part).reduce(
      (sum, node) => sum + this.#leavesBelow(node, level - 1),
      0,
    );
  }

  get leafCount(): number {
    return this.depth === 0 ? this.count : this.#leafCount;
  }

  /** Adds `elements`, which may be negative, to the counts along the current path. */
  counted(elements: number): void {
    this.count += elements;
    this.#leafCount += elements;
    for (let level = 1; level <= this.depth; level++) {
      this.#count(this.#nodes[level], this.#at[level], elements);
    }
  }

  /** Links a new leaf, starting at `key`, that took the current leaf's last `count` elements. */
  insertAfter(leaf: number, count: number, key: number): void {
    this.#insert(1, this.leaf, leaf, count, key);
  }

  /** Adds a last leaf with `count` new elements, which begin at `key`. */
  append(leaf: number, count: number, key: number): void {
    if (this.top === 0) {
      this.top = leaf;
      this.count = count;
      return;
    }
    this.seekRank(this.count - 1);
    this.counted(count);
    this.insertAfter(leaf, count, key);
  }

  /** Links a new leaf that took the current leaf's first `count`. The rest start at `key`. */
  insertBefore(leaf: number, count: number, key: number): void {
    const { leaf: next, leafCount } = this;
    if (this.depth > 0) {
      const at = this.#entryAt(this.#nodes[1], this.#at[1]);
      this.#parts.view.setInt32(at, leaf, true);
    }
    this.#insert(1, leaf, next, leafCount - count, key);
  }

  /** After a removal: frees the leaf if empty, else merges it with a neighbor within limits. */
  shrunk(bytesMax: number, countMax = Infinity): void {
    if (this.leafCount > 0) {
      this.#join(1, bytesMax, countMax);
      return;
    }
    this.#parts.free(this.leaf);
    if (this.depth === 0) this.top = 0;
    else this.#remove(1, this.#at[1]);
  }

  /** Tie-breaker for an entry with the search key: whether it starts at or before the target. */
  #isFrom(top: number, level: number, key: number): boolean {
    const isFrom = this.#isLeafFrom;
    return isFrom === undefined || isFrom(this.#firstLeaf(top, level), key);
  }

  /** The first leaf at or below the part of a level's entry. */
  #firstLeaf(top: number, level: number): number {
    let part = top;
    for (let below = level - 1; below > 0; below--) part = this.#partOf(part, 0);
    return part;
  }

  /** Inserts an entry after a level's current one, whose part `before` gave it `count` elements. */
  #insert(level: number, before: number, part: number, count: number, key: number): void {
    if (level > this.depth) {
      const top = this.#parts.make(0);
      this.#write(top, 0, before, this.count, -Infinity);
      this.top = top;
      this.depth = level;
      this.#nodes[level] = top;
      this.#at[level] = 0;
    }
    const node = this.#nodes[level];
    const entry = this.#at[level];
    this.#count(node, entry, -count);
    this.#write(node, entry + 1, part, count, key);
    const entries = this.#entriesOf(node);
    if (entries > this.#entriesMax)
      this.#split(level, entry + 2 === entries ? entries - 1 : entries >>> 1);
  }

  /** Moves the entries from `from` on out of a level's current node into a new one. */
  #split(level: number, from: number): void {
    const node = this.#nodes[level];
    const key = this.#keyOf(node, from);
    const entries = this.#entriesOf(node) - from;
    let count = 0;
    for (let entry = 0; entry < entries; entry++) count += this.#countOf(node, from + entry);
    const next = this.#parts.make(entries * ENTRY_BYTES);
    this.#parts.move(node, from * ENTRY_BYTES, next, 0, entries * ENTRY_BYTES);
    this.#insert(level + 1, node, next, count, key);
  }

  /** Removes an entry, whose part was freed or merged, from a level's current node. */
  #remove(level: number, entry: number): void {
    const node = this.#nodes[level];
    this.#parts.splice(node, entry * ENTRY_BYTES, ENTRY_BYTES, 0, this.#parts.used(node) >>> 1);
    const entries = this.#entriesOf(node);
    if (level === this.depth) {
      if (entries > 1) return;
      // At most one entry is left: the tree loses a level, or becomes empty.
      this.top = entries === 0 ? 0 : this.#partOf(node, 0);
      this.depth = entries === 0 ? 0 : level - 1;
      this.#parts.free(node);
      if (this.depth > 0 && this.#entriesOf(this.top) === 1) this.#lower();
    } else if (entries === 0) {
      this.#parts.free(node);
      this.#remove(level + 1, this.#at[level + 1]);
    } else if (entries < ENTRIES_FEW) {
      this.#join(level + 1, this.#entriesMax * ENTRY_BYTES, Infinity);
    }
  }

  /** Removes root nodes that have only one child. */
  #lower(): void {
    while (this.depth > 0 && this.#entriesOf(this.top) === 1) {
      const { top } = this;
      this.top = this.#partOf(top, 0);
      this.#parts.free(top);
      this.depth--;
    }
  }

  /** Merges the part of a level's current entry with its next or previous sibling, if they fit. */
  #join(level: number, bytesMax: number, countMax: number): void {
    if (level > this.depth) return;
    const node = this.#nodes[level];
    const present = this.#at[level];
    const last = this.#entriesOf(node) - 1;
    for (let first = Math.min(present, last - 1); first >= Math.max(0, present - 1); first--) {
      if (this.#countOf(node, first) + this.#countOf(node, first + 1) > countMax) continue;
      const part = this.#partOf(node, first);
      const next = this.#partOf(node, first + 1);
      const used = this.#parts.used(part);
      const added = this.#parts.used(next);
      if (used + added > bytesMax) continue;
      // The key of its first entry was stored only in the parent.
      if (level > 1) this.#setKey(next, 0, this.#keyOf(node, first + 1));
      this.#parts.move(next, 0, part, used, added);
      if (level === 1) this.#joined?.(part, used, next);
      this.#parts.free(next);
      this.#count(node, first, this.#countOf(node, first + 1));
      this.#remove(level, first + 1);
      return;
    }
  }

  #write(node: number, entry: number, part: number, count: number, key: number): void {
    const parts = this.#parts;
    parts.splice(node, entry * ENTRY_BYTES, 0, ENTRY_BYTES, parts.used(node) >>> 2);
    const { view } = parts;
    const at = parts.start + entry * ENTRY_BYTES;
    view.setInt32(at, part, true);
    view.setInt32(at + COUNT_AT, count, true);
    view.setFloat64(at + KEY_AT, key, true);
  }

  #entriesOf(node: number): number {
    return this.#parts.used(node) >>> ENTRY_SHIFT;
  }

  /** Selects a node, and returns an entry's offset in `parts.view`. */
  #entryAt(node: number, entry: number): number {
    this.#parts.select(node);
    return this.#parts.start + (entry << ENTRY_SHIFT);
  }

  #partOf(node: number, entry: number): number {
    const at = this.#entryAt(node, entry);
    return this.#parts.view.getInt32(at, true);
  }

  #countOf(node: number, entry: number): number {
    const at = this.#entryAt(node, entry) + COUNT_AT;
    return this.#parts.view.getInt32(at, true);
  }

  #count(node: number, entry: number, more: number): void {
    const at = this.#entryAt(node, entry) + COUNT_AT;
    const { view } = this.#parts;
    view.setInt32(at, view.getInt32(at, true) + more, true);
  }

  #keyOf(node: number, entry: number): number {
    const at = this.#entryAt(node, entry) + KEY_AT;
    return this.#parts.view.getFloat64(at, true);
  }

  #setKey(node: number, entry: number, key: number): void {
    const at = this.#entryAt(node, entry) + KEY_AT;
    this.#parts.view.setFloat64(at, key, true);
  }
}

/** The children of an inner node. */
export function partsIn(parts: Parts, node: number): number[] {
  parts.select(node);
  const { view, start, end } = parts;
  const below: number[] = [];
  for (let at = start; at < end; at += ENTRY_BYTES) below.push(view.getInt32(at, true));
  return below;
}
