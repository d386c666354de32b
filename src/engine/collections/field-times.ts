/**
 * A sorted index of a hash's field expiry times, to find and count expired fields quickly.
 *
 * An entry is an 8-byte expiry time and the 4-byte hash of the field's name. Fields store their
 * expiry time too, so an entry and its field can each be found from the other.
 */
import { InvariantError, viewOf } from '../../base/runtime/index.ts';
import { PartTree } from './part-tree.ts';
import type { Parts } from './parts.ts';

const ENTRY_BYTES = 12;
const HASH_AT = 8;
const PART_BYTES_MAX = 1020;
const PART_BYTES_FEW = 252;
const PART_BYTES_JOINED = 768;
const SPARE_BYTES = 96;
/** New expiry times are usually the latest, so splitting the last leaf leaves it nearly full. */
const KEPT_SHARE_LAST = 0.9;
/** Sorts after every entry with the same expiry time. */
const AFTER_ALL = Infinity;

export class FieldTimes {
  readonly tree: PartTree;
  /** The entry last read by `first` or `last`. */
  deadlineMs = Infinity;
  hash = 0;
  readonly #parts: Parts;
  /** The tie-breaker of the current search, among entries with equal expiry times. */
  #soughtHash = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.tree = new PartTree(parts, { isFrom: (leaf, key) => this.#isFrom(leaf, key) });
  }

  add(deadlineMs: number, hash: number): void {
    const { tree } = this;
    const parts = this.#parts;
    if (tree.top === 0) tree.leaf = tree.top = parts.make(0);
    else this.#seek(deadlineMs, hash >>> 0);
    tree.counted(1);
    const at = this.#placeOf(deadlineMs, hash >>> 0);
    parts.splice(tree.leaf, at, 0, ENTRY_BYTES, tree.depth > 0 ? SPARE_BYTES : 0);
    const view = viewOf(parts.octets);
    view.setFloat64(parts.start + at, deadlineMs, true);
    view.setInt32(parts.start + at + HASH_AT, hash, true);
    if (parts.used(tree.leaf) > PART_BYTES_MAX) this.#split();
  }

  /** Removes an entry, which must exist. */
  remove(deadlineMs: number, hash: number): void {
    const { tree } = this;
    const parts = this.#parts;
    this.#seek(deadlineMs, hash >>> 0);
    const at = this.#placeOf(deadlineMs, hash >>> 0);
    const entryAt = parts.start + at;
    const view = viewOf(parts.octets);
    const isThere =
      entryAt < parts.end &&
      view.getFloat64(entryAt, true) === deadlineMs &&
      view.getInt32(entryAt + HASH_AT, true) === hash;
    if (!isThere) throw new InvariantError('the field is missing from the expiry index');
    parts.splice(tree.leaf, at, ENTRY_BYTES, 0, tree.depth > 0 ? SPARE_BYTES : 0);
    tree.counted(-1);
    if (parts.used(tree.leaf) < PART_BYTES_FEW) tree.shrunk(PART_BYTES_JOINED);
  }

  /** Reads the first entry and returns its expiry time; Infinity if empty. */
  first(): number {
    this.#readEntry(0);
    return this.deadlineMs;
  }

  /** The latest expiry time; -Infinity if empty. */
  last(): number {
    if (this.tree.count === 0) return -Infinity;
    this.#readEntry(this.tree.count - 1);
    return this.deadlineMs;
  }

  /** The number of entries that expire at or before this time. */
  countUntil(deadlineMs: number): number {
    if (this.first() > deadlineMs) return 0;
    this.#seek(deadlineMs, AFTER_ALL);
    const { rank } = this.tree;
    return rank + this.#placeOf(deadlineMs, AFTER_ALL) / ENTRY_BYTES;
  }

  #readEntry(rank: number): void {
    this.deadlineMs = Infinity;
    if (this.tree.count === 0) return;
    const place = this.tree.seekRank(rank);
    const parts = this.#parts;
    parts.select(this.tree.leaf);
    const at = parts.start + place * ENTRY_BYTES;
    const view = viewOf(parts.octets);
    this.deadlineMs = view.getFloat64(at, true);
    this.hash = view.getInt32(at + HASH_AT, true);
  }

  #seek(deadlineMs: number, hash: number): void {
    this.#soughtHash = hash;
    this.tree.seekKey(deadlineMs);
  }

  /** Whether a leaf whose key equals the search key starts at or before the search target. */
  #isFrom(leaf: number, deadlineMs: number): boolean {
    const parts = this.#parts;
    parts.select(leaf);
    const view = viewOf(parts.octets);
    // The leaf's first entries with this time may have been removed.
    if (view.getFloat64(parts.start, true) !== deadlineMs) return this.#soughtHash === AFTER_ALL;
    return view.getInt32(parts.start + HASH_AT, true) >>> 0 <= this.#soughtHash;
  }

  /** The offset of the current leaf's first entry that is not before this one. */
  #placeOf(deadlineMs: number, hash: number): number {
    const parts = this.#parts;
    parts.select(this.tree.leaf);
    const { octets, start, end } = parts;
    const view = viewOf(octets);
    let low = 0;
    let high = (end - start) / ENTRY_BYTES;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const at = start + middle * ENTRY_BYTES;
      const found = view.getFloat64(at, true);
      const isBefore =
        found < deadlineMs ||
        (found === deadlineMs && view.getInt32(at + HASH_AT, true) >>> 0 < hash);
      if (isBefore) low = middle + 1;
      else high = middle;
    }
    return low * ENTRY_BYTES;
  }

  /** Splits the current leaf. */
  #split(): void {
    const { tree } = this;
    const parts = this.#parts;
    const { leaf, leafCount } = tree;
    const share = tree.keyEnd === Infinity ? KEPT_SHARE_LAST : 0.5;
    const kept = Math.floor(leafCount * share);
    const moved = leafCount - kept;
    const next = parts.make(moved * ENTRY_BYTES);
    parts.move(leaf, kept * ENTRY_BYTES, next, 0, moved * ENTRY_BYTES);
    parts.select(next);
    const firstMs = viewOf(parts.octets).getFloat64(parts.start, true);
    tree.insertAfter(next, moved, firstMs);
  }
}
