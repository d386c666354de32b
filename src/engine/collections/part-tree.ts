/**
 * The elements of one collection, in parts that are found by a key or by rank: a B+ tree that counts.
 *
 * The leaves are the caller's: it knows what elements look like. Above them are nodes, one entry for
 * each part below:
 *
 *     part u32 | elements in it and below u32 | key f64: none before it is here, none from it on before
 *
 * The key of a node's first entry is not looked at: that of the node above counts. A small collection
 * is one leaf, with nothing above.
 *
 * `insertAfter` and `shrunk` change the nodes: to go on from the present leaf is to seek it again.
 */
import type { Parts } from './parts.ts';

const ENTRY_SHIFT = 4;
export const ENTRY_BYTES = 1 << ENTRY_SHIFT;
const COUNT_AT = 4;
const KEY_AT = 8;
const ENTRIES_MAX = 64;
/** A node with fewer is joined with a neighbour that has room. */
const ENTRIES_FEW = 16;
/** More than 2^32 elements would need. */
const LEVELS_MAX = 12;
const HASHES = 2 ** 32;
export const POSITIONS = 1024;

/** What only the owner knows of the leaves. */
export interface LeafRules {
  /** Of a node. */
  readonly entriesMax?: number;
  /**
   * Where several leaves may have elements of one key, that of what is sought: whether this leaf's first one
   * is at or before it.
   */
  readonly isFrom?: (leaf: number, key: number) => boolean;
  /** The elements of a leaf from `at` on were in another, which is about to go. */
  readonly joined?: (leaf: number, at: number, other: number) => void;
}

/** Nodes that are searched by hash are wide: their width does not slow the search. */
export const BY_HASH: LeafRules = { entriesMax: 126 };

export class PartTree {
  /** What its owner keeps: where it begins, the nodes above each leaf, the number of elements. */
  top = 0;
  depth = 0;
  count = 0;
  /** The leaf that was sought. */
  leaf = 0;
  /** The elements in it, if there are nodes. */
  #leafCount = 0;
  readonly #parts: Parts;
  readonly #isLeafFrom: LeafRules['isFrom'];
  readonly #joined: LeafRules['joined'];
  readonly #entriesMax: number;
  /** The way to the leaf, by level: 1 is above the leaves. */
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
      parts.look(part);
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
   * The same where keys are unsigned hashes. They are evenly spread, so an entry's place can be estimated.
   *
   * @returns the hash's position among those that belong in the leaf, from 0 to below `POSITIONS`
   */
  seekHash(hash: number): number {
    const parts = this.#parts;
    const key = hash >>> 0;
    let least = 0;
    let end = HASHES;
    let part = this.top;
    for (let level = this.depth; level > 0; level--) {
      parts.look(part);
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

  /** Finds the last leaf that passes a test, or else the first. All leaves before one that passes do too. */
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
      parts.look(part);
      part = this.#descend(level, part, low, parts.view, parts.start);
    }
    this.leaf = part;
  }

  /** Finds the leaf with the element of this rank, and gives its place there. */
  seekRank(rank: number): number {
    const parts = this.#parts;
    let part = this.top;
    let left = rank | 0;
    let count = this.count | 0;
    for (let level = this.depth; level > 0; level--) {
      parts.look(part);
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

  /** Notes the entry of a node that leads on, and returns its part. */
  #descend(level: number, node: number, entry: number, view: DataView, start: number): number {
    const at = start + (entry << ENTRY_SHIFT);
    this.#nodes[level] = node;
    this.#at[level] = entry;
    this.#leafCount = view.getInt32(at + COUNT_AT, true);
    return view.getInt32(at, true);
  }

  /** Goes on to the next leaf, or back by one; false where there is none. */
  step(by: 1 | -1): boolean {
    const parts = this.#parts;
    for (let level = 1; level <= this.depth; level++) {
      const node = this.#nodes[level];
      const entry = this.#at[level] + by;
      parts.look(node);
      if (entry < 0 || parts.start + (entry << ENTRY_SHIFT) >= parts.end) continue;
      let part = this.#descend(level, node, entry, parts.view, parts.start);
      for (let below = level - 1; below > 0; below--) {
        parts.look(part);
        const nearest = by === 1 ? 0 : ((parts.end - parts.start) >>> ENTRY_SHIFT) - 1;
        part = this.#descend(below, part, nearest, parts.view, parts.start);
      }
      this.leaf = part;
      return true;
    }
    return false;
  }

  /** How many elements are in leaves before the present one. */
  get rank(): number {
    const parts = this.#parts;
    let rank = 0;
    for (let level = 1; level <= this.depth; level++) {
      parts.look(this.#nodes[level]);
      const { view } = parts;
      const end = parts.start + (this.#at[level] << ENTRY_SHIFT);
      for (let at = parts.start; at < end; at += ENTRY_BYTES) {
        rank += view.getInt32(at + COUNT_AT, true);
      }
    }
    return rank;
  }

  /** No element of a key below is in the present leaf. */
  get keyFirst(): number {
    for (let level = 1; level <= this.depth; level++) {
      if (this.#at[level] > 0) return this.#keyOf(this.#nodes[level], this.#at[level]);
    }
    return -Infinity;
  }

  /** Elements from this key on are in the leaves that follow; Infinity: there are none. */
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

  /** How many elements are in the present leaf. */
  get leafCount(): number {
    return this.depth === 0 ? this.count : this.#leafCount;
  }

  /** The present leaf has so many elements more. */
  counted(elements: number): void {
    this.count += elements;
    this.#leafCount += elements;
    for (let level = 1; level <= this.depth; level++) {
      this.#count(this.#nodes[level], this.#at[level], elements);
    }
  }

  /** The last `count` elements of the present leaf are in a new one now, which begins at `key`. */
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

  /** The first `count` elements of the present leaf are in a new one now; the others begin at `key`. */
  insertBefore(leaf: number, count: number, key: number): void {
    const { leaf: next, leafCount } = this;
    if (this.depth > 0) {
      const at = this.#entryAt(this.#nodes[1], this.#at[1]);
      this.#parts.view.setInt32(at, leaf, true);
    }
    this.#insert(1, leaf, next, leafCount - count, key);
  }

  /** Elements have gone from the present leaf: joins it with a neighbour if both are within these limits. */
  shrunk(bytesMax: number, countMax = Infinity): void {
    if (this.leafCount > 0) {
      this.#join(1, bytesMax, countMax);
      return;
    }
    this.#parts.free(this.leaf);
    if (this.depth === 0) this.top = 0;
    else this.#remove(1, this.#at[1]);
  }

  /** Whether the part of a level's entry, which has the key sought, begins at or before what is sought. */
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

  /** Adds an entry after the present one of a level, whose part `before` has given `count` elements to it. */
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

  /** Moves the entries of a level's present node from `from` on to a new one. */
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

  /** Takes an entry out of a level's present node. Its part is gone, or in another. */
  #remove(level: number, entry: number): void {
    const node = this.#nodes[level];
    this.#parts.splice(node, entry * ENTRY_BYTES, ENTRY_BYTES, 0, this.#parts.used(node) >>> 1);
    const entries = this.#entriesOf(node);
    if (level === this.depth) {
      if (entries > 1) return;
      // Its one entry, or none: the tree is lower by a level, or empty.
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

  /** A top with one entry is of no use. */
  #lower(): void {
    while (this.depth > 0 && this.#entriesOf(this.top) === 1) {
      const { top } = this;
      this.top = this.#partOf(top, 0);
      this.#parts.free(top);
      this.depth--;
    }
  }

  /** Joins the part of a level's present entry with the next, or the one before, if both go into one. */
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
      // What its first entry begins at was known one level up.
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

  /** Looks at a node; returns where one of its entries is in the view of the parts. */
  #entryAt(node: number, entry: number): number {
    this.#parts.look(node);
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

/** The parts right below a node. */
export function partsIn(parts: Parts, node: number): number[] {
  parts.look(node);
  const { view, start, end } = parts;
  const below: number[] = [];
  for (let at = start; at < end; at += ENTRY_BYTES) below.push(view.getInt32(at, true));
  return below;
}
