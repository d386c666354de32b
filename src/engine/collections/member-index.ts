/**
 * Maps the hash of each member of a large sorted set to the part that holds it. Members are thus
 * stored once, in score order, and can still be found by name.
 *
 * An entry is a 4-byte hash and a 4-byte part number. Entries are sorted by unsigned hash, and
 * equal hashes are always in one leaf.
 */
import { InvariantError } from '../../base/runtime/index.ts';
import { BY_HASH, PartTree, POSITIONS } from './part-tree.ts';
import type { Parts } from './parts.ts';

export const MEMBER_ENTRY_BYTES = 8;
export const MEMBER_PART_AT = 4;
const PART_BYTES_MAX = 1024;
const PART_BYTES_FEW = 256;
const PART_BYTES_JOINED = 768;
const SPARE_BYTES = 64;
const PREFETCHED_MIN = 4;

/** Scratch space for `removeAll`. */
const [leaves, positions, paths]: number[][] = [[], [], []];

export class MemberIndex {
  readonly tree: PartTree;
  readonly #parts: Parts;
  /** The hash being searched for, and the leaf offset of the entry that `next` will read. */
  #hash = 0;
  #at = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.tree = new PartTree(parts, BY_HASH);
  }

  /** Starts a search for this hash; `next` returns the candidate parts. */
  seek(hash: number): void {
    const position = this.tree.seekHash(hash);
    this.#seekIn(this.tree.leaf, hash, position);
  }

  /** Selects the leaf. */
  #seekIn(leaf: number, hash: number, position: number): void {
    const parts = this.#parts;
    parts.select(leaf);
    const { view, start, end } = parts;
    const key = hash >>> 0;
    let at = start + ((((end - start) * position) / POSITIONS) & -MEMBER_ENTRY_BYTES);
    while (at < end && view.getUint32(at, true) < key) at += MEMBER_ENTRY_BYTES;
    while (at > start && view.getUint32(at - MEMBER_ENTRY_BYTES, true) >= key) {
      at -= MEMBER_ENTRY_BYTES;
    }
    this.#hash = hash;
    this.#at = at - start;
  }

  /** The next part that holds a member with this hash; 0 after the last. */
  next(): number {
    const parts = this.#parts;
    parts.select(this.tree.leaf);
    const at = parts.start + this.#at;
    if (at >= parts.end || parts.view.getInt32(at, true) !== this.#hash) return 0;
    this.#at += MEMBER_ENTRY_BYTES;
    return parts.view.getInt32(at + MEMBER_PART_AT, true);
  }

  add(hash: number, part: number): void {
    const { tree } = this;
    if (tree.top === 0) tree.top = this.#parts.make(0);
    this.seek(hash);
    this.addSought(part);
  }

  /** Adds an entry for the hash of the last `seek`. */
  addSought(part: number): void {
    const { tree } = this;
    const parts = this.#parts;
    tree.counted(1);
    parts.splice(tree.leaf, this.#at, 0, MEMBER_ENTRY_BYTES, SPARE_BYTES);
    parts.view.setInt32(parts.start + this.#at, this.#hash, true);
    parts.view.setInt32(parts.start + this.#at + MEMBER_PART_AT, part, true);
    if (parts.end - parts.start > PART_BYTES_MAX) this.#halve();
  }

  /**
   * Removes the entries of `count` members of one part. Each is in another leaf, so the leaves are
   * loaded together first: waiting for one cache miss after another took most of the time.
   */
  removeAll(hashes: ArrayLike<number>, count: number, part: number): void {
    const isWorthIt = count >= PREFETCHED_MIN && this.tree.depth > 1;
    let at = isWorthIt ? this.#removeTogether(hashes, count, part) : 0;
    for (; at < count; at++) this.remove(hashes[at], part);
  }

  /** Stops at a hash collision, or where leaves may be merged. Returns how many it removed. */
  #removeTogether(hashes: ArrayLike<number>, count: number, part: number): number {
    const { tree } = this;
    const parts = this.#parts;
    const pathLength = 2 * tree.depth;
    for (let at = 0; at < count; at++) {
      positions[at] = tree.seekHash(hashes[at]);
      leaves[at] = tree.leaf;
      tree.savePath(paths, at * pathLength);
    }
    for (let at = 0; at < count; at++) parts.prefetch(leaves[at], 1);
    for (let at = 0; at < count; at++) {
      this.#seekIn(leaves[at], hashes[at], positions[at]);
      const { view, start, end } = parts;
      const entry = start + this.#at;
      if (end - start - MEMBER_ENTRY_BYTES < PART_BYTES_FEW || entry === end) return at;
      const isFound =
        view.getInt32(entry, true) === hashes[at] &&
        view.getInt32(entry + MEMBER_PART_AT, true) === part;
      if (!isFound) return at;
      parts.splice(leaves[at], this.#at, MEMBER_ENTRY_BYTES, 0, SPARE_BYTES);
      tree.countedAlong(paths, at * pathLength, -1);
    }
    return count;
  }

  remove(hash: number, part: number): void {
    this.#find(hash, part);
    this.removeFound();
  }

  /** Removes the entry that `next` has read. */
  removeFound(): void {
    const { tree } = this;
    const parts = this.#parts;
    parts.splice(tree.leaf, this.#at - MEMBER_ENTRY_BYTES, MEMBER_ENTRY_BYTES, 0, SPARE_BYTES);
    const used = parts.end - parts.start;
    tree.counted(-1);
    if (used < PART_BYTES_FEW) tree.shrunk(PART_BYTES_JOINED);
  }

  /** Records that a member moved to another part. */
  replace(hash: number, from: number, to: number): void {
    this.#find(hash, from);
    this.#parts.view.setInt32(this.#foundPartAt(), to, true);
  }

  /** Like `replace`, for the entry that `next` read. No entry was added or removed since. */
  move(hash: number, from: number, to: number): void {
    this.#parts.select(this.tree.leaf);
    const { view } = this.#parts;
    const at = this.#foundPartAt();
    // A merge of parts in between has moved the search to other members.
    if (this.#hash === hash && view.getInt32(at, true) === from) view.setInt32(at, to, true);
    else this.replace(hash, from, to);
  }

  /** The offset of the part number in the entry that `next` read. */
  #foundPartAt(): number {
    return this.#parts.start + this.#at - MEMBER_ENTRY_BYTES + MEMBER_PART_AT;
  }

  /**
   * Visits `count` entries of the current leaf from an unsigned hash on, plus all further entries
   * with the last hash.
   *
   * @param visit `before` is the number of earlier entries with the same hash and part
   * @returns the hash of the next entry; undefined at the leaf's end
   */
  visitFrom(
    from: number,
    count: number,
    visit: (hash: number, part: number, before: number) => void,
  ): number | undefined {
    const parts = this.#parts;
    parts.select(this.tree.leaf);
    const { view, start, end } = parts;
    let left = count;
    let last = -1;
    for (let at = start, sameAt = start; at < end; at += MEMBER_ENTRY_BYTES) {
      const hash = view.getUint32(at, true);
      if (hash < from) continue;
      if (hash !== last && left <= 0) return hash;
      if (hash !== last) sameAt = at;
      const part = view.getInt32(at + MEMBER_PART_AT, true);
      let before = 0;
      for (let other = sameAt; other < at; other += MEMBER_ENTRY_BYTES) {
        if (view.getInt32(other + MEMBER_PART_AT, true) === part) before++;
      }
      visit(hash | 0, part, before);
      last = hash;
      left--;
    }
    return undefined;
  }

  /** Moves to an entry, which must exist. */
  #find(hash: number, part: number): void {
    this.seek(hash);
    for (let found = this.next(); found !== part; found = this.next()) {
      if (found === 0) throw new InvariantError('the member is missing from the index');
    }
  }

  /** Splits the current leaf between two different hashes. */
  #halve(): void {
    const { tree } = this;
    const parts = this.#parts;
    parts.select(tree.leaf);
    const { view, start, end } = parts;
    let at = start + (((end - start) >>> 1) & -MEMBER_ENTRY_BYTES);
    const last = view.getUint32(at - MEMBER_ENTRY_BYTES, true);
    while (at < end && view.getUint32(at, true) === last) at += MEMBER_ENTRY_BYTES;
    if (at === end) return;
    const key = view.getUint32(at, true);
    const next = parts.make(end - at);
    parts.move(tree.leaf, at - start, next, 0, end - at);
    tree.insertAfter(next, (end - at) / MEMBER_ENTRY_BYTES, key);
  }
}
