/**
 * In which part of a large sorted set each member is, by its hash: so members are stored once, where their
 * scores put them, and are found without these.
 *
 * An entry is a hash and a part, in four bytes each. Entries are in the order of their unsigned hashes, and those
 * of one hash are in one leaf.
 */
import { InvariantError } from '../../runtime/index.ts';
import { BY_HASH, PartTree, POSITIONS } from './part-tree.ts';
import type { Parts } from './parts.ts';

export const MEMBER_ENTRY_BYTES = 8;
export const MEMBER_PART_AT = 4;
const PART_BYTES_MAX = 1024;
const PART_BYTES_FEW = 256;
const PART_BYTES_JOINED = 768;
const SPARE_BYTES = 64;

export class MemberIndex {
  readonly tree: PartTree;
  readonly #parts: Parts;
  /** The hash that was sought, and where in the present leaf the entry is that `next` reads. */
  #hash = 0;
  #at = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.tree = new PartTree(parts, BY_HASH);
  }

  /** Begins to look for members of this hash: each `next` gives a part. */
  seek(hash: number): void {
    const { tree } = this;
    const parts = this.#parts;
    const position = tree.seekHash(hash);
    parts.look(tree.leaf);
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

  /** The next part where a member of the hash sought is; 0: there is none. */
  next(): number {
    const parts = this.#parts;
    parts.look(this.tree.leaf);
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

  /** Adds an entry for the hash that was sought last. */
  addSought(part: number): void {
    const { tree } = this;
    const parts = this.#parts;
    tree.counted(1);
    parts.splice(tree.leaf, this.#at, 0, MEMBER_ENTRY_BYTES, SPARE_BYTES);
    parts.view.setInt32(parts.start + this.#at, this.#hash, true);
    parts.view.setInt32(parts.start + this.#at + MEMBER_PART_AT, part, true);
    if (parts.end - parts.start > PART_BYTES_MAX) this.#halve();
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

  /** A member has gone from one part to another. */
  replace(hash: number, from: number, to: number): void {
    this.#find(hash, from);
    this.#parts.view.setInt32(this.#foundPartAt(), to, true);
  }

  /** The same for the member that `next` has found; no entry was added or removed since. */
  move(hash: number, from: number, to: number): void {
    this.#parts.look(this.tree.leaf);
    const { view } = this.#parts;
    const at = this.#foundPartAt();
    // If parts were joined meanwhile, other members were sought.
    if (this.#hash === hash && view.getInt32(at, true) === from) view.setInt32(at, to, true);
    else this.replace(hash, from, to);
  }

  /** Where the part is of the entry that `next` has read, in the leaf that is looked at. */
  #foundPartAt(): number {
    return this.#parts.start + this.#at - MEMBER_ENTRY_BYTES + MEMBER_PART_AT;
  }

  /**
   * Visits `count` entries of the leaf that was sought, from an unsigned hash on, and all others of the last hash.
   *
   * @param visit `before`: how many earlier entries have the same hash and part
   * @returns the hash of the next entry; undefined at the leaf's end
   */
  visitFrom(
    from: number,
    count: number,
    visit: (hash: number, part: number, before: number) => void,
  ): number | undefined {
    const parts = this.#parts;
    parts.look(this.tree.leaf);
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

  /** Reads an entry that is there. */
  #find(hash: number, part: number): void {
    this.seek(hash);
    for (let found = this.next(); found !== part; found = this.next()) {
      if (found === 0) throw new InvariantError('each member is in the index');
    }
  }

  /** Moves the upper half of the present leaf's hashes to a new one. */
  #halve(): void {
    const { tree } = this;
    const parts = this.#parts;
    parts.look(tree.leaf);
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
