/**
 * Cursor for lists, whose elements are found by rank. An element is packed as length, bytes and
 * length again, so a part can be read from either end.
 *
 * The cursor's position is valid until the next change.
 */
import { copyBytes, OutputBuffer } from '../../base/runtime/index.ts';
import { HEADER_BYTES } from '../key-search.ts';
import { IS_LARGE, TYPE } from './collection.ts';
import type { Journal } from './journal.ts';
import { lengthAt, lengthBefore, lengthBytes, putLength, putLengthReversed } from './lengths.ts';
import type { LeafRules } from './part-tree.ts';
import { DESCRIBED_BYTES, DESCRIBED_TOGETHER, Sequence } from './sequence.ts';
import type { CollectionStore } from './store.ts';

/** A part is split above this size (a 2 KiB record), unless it has only one element. */
export const LIST_PART_BYTES_MAX = 2048 - HEADER_BYTES;
/** A shorter part is merged with a neighbor if the result is within the second limit. */
const PART_BYTES_FEW = 512;
const PART_BYTES_JOINED = 1536;
/** From this many elements on, a list reserves a quarter more capacity, up to one part. */
const GROWING_ELEMENTS_MIN = 16;
const GROWTH_SHIFT = 2;
/** Inner parts are numerous, so each gets little spare capacity. */
const INNER_SPARE_BYTES_MAX = 256;
/** The most that is added to a part in one splice, so that one split usually restores its limit. */
const INSERTED_BYTES_MAX = 1536;
/** Reinserting one element costs as much as removing this many, which go by whole parts. */
const REMOVED_FOR_ONE_KEPT = 32;
const REMOVED_SINGLY_MAX = 4096;
const KIB = 1024;
/** Size limits for `listSizeMax` -1 to -5. */
const SMALL_KIBS = [4, 8, 16, 32, 64];

export class List extends Sequence {
  constructor(store: CollectionStore, rules?: LeafRules) {
    super(store, TYPE.list, rules);
  }

  insert(rank: number, bytes: Uint8Array, start: number, length: number): void {
    this.assertEditing();
    const { tree, store } = this;
    const { parts } = store;
    store.journal.insert(rank, bytes, start, length);
    const bytesAdded = packedBytes(length);
    const { count } = tree;
    const isAtEnd = rank === 0 || rank === count;
    if (count === 0) tree.leaf = tree.top = parts.make(0, bytesAdded);
    else if (!isAtEnd) this.seek(rank);
    // Before a large element it goes to the end of the previous part, so that the element is not copied.
    const isAtEdge = isAtEnd || (this.at === 0 && this.leafBytes > LIST_PART_BYTES_MAX);
    if (isAtEdge && count > 0) tree.seekRank(rank === 0 ? 0 : rank - 1);
    const { leaf } = tree;
    const used = parts.used(leaf);
    tree.counted(1);
    if (isAtEdge && used > 0 && used + bytesAdded > LIST_PART_BYTES_MAX) {
      this.#addPart(rank === 0, isAtEnd, bytes, start, length);
      return;
    }
    const at = isAtEdge ? (rank === 0 ? 0 : used) : this.at;
    const spare = spareFor(count, used + bytesAdded, bytesAdded);
    parts.splice(leaf, at, 0, bytesAdded, isAtEnd ? spare : Math.min(spare, INNER_SPARE_BYTES_MAX));
    pack(parts.octets, parts.start + at, bytes, start, length);
    if (used + bytesAdded > LIST_PART_BYTES_MAX) this.#split();
  }

  /** Puts an already counted element into a new part before or after the full current one. */
  #addPart(
    isFirst: boolean,
    isAtEnd: boolean,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): void {
    const { tree } = this;
    const { parts } = this.store;
    const bytesAdded = packedBytes(length);
    if (parts.used(tree.leaf) <= LIST_PART_BYTES_MAX) parts.trim(tree.leaf);
    const leaf = parts.make(bytesAdded, isAtEnd ? spareFor(tree.count, bytesAdded, bytesAdded) : 0);
    parts.select(leaf);
    pack(parts.octets, parts.start, bytes, start, length);
    if (isFirst) tree.insertBefore(leaf, 1, 0);
    else tree.insertAfter(leaf, 1, 0);
  }

  /**
   * Inserts `count` elements of equal length into a non-empty list, several per splice.
   *
   * @param prepare writes the element of that index into `bytes`
   */
  insertMany(
    rank: number,
    count: number,
    { bytes, length }: OutputBuffer,
    prepare: (index: number) => void,
  ): void {
    this.assertEditing();
    const { tree } = this;
    const { journal, parts } = this.store;
    const bytesEach = packedBytes(length);
    const together = Math.max(1, Math.floor(INSERTED_BYTES_MAX / bytesEach));
    for (let first = 0, added; first < count; first += added) {
      if (rank + first > 0) this.seek(rank + first - 1);
      else this.begin();
      const isBesideLarge = this.leafBytes > LIST_PART_BYTES_MAX;
      added = isBesideLarge ? 1 : Math.min(together, count - first);
      if (isBesideLarge) {
        prepare(first);
        this.insert(rank + first, bytes, 0, length);
        continue;
      }
      const { end } = this;
      tree.counted(added);
      const spare = spareFor(tree.count, this.leafBytes + added * bytesEach, bytesEach);
      parts.splice(tree.leaf, end, 0, added * bytesEach, Math.min(spare, INNER_SPARE_BYTES_MAX));
      for (let index = 0; index < added; index++) {
        prepare(first + index);
        journal.insert(rank + first + index, bytes, 0, length);
        pack(parts.octets, parts.start + end + index * bytesEach, bytes, 0, length);
      }
      if (parts.end - parts.start > LIST_PART_BYTES_MAX) this.#split();
    }
  }

  override seek(rank: number): void {
    this.assertOpen();
    const place = this.tree.seekRank(rank);
    this.enter();
    this.read(this.#offsetOf(place));
  }

  override walk(rank: number, count: number, by: 1 | -1, visit: () => void): void {
    let left = Math.min(count, by === 1 ? this.count - rank : rank + 1);
    if (left <= 0) return;
    this.seek(rank);
    for (visit(); --left > 0; visit()) {
      if (by === 1) this.next();
      else this.previous();
    }
  }

  /** Moves to the previous element, which must exist. */
  previous(): void {
    let end = this.at;
    if (end === 0) {
      this.tree.step(-1);
      this.enter();
      end = this.leafBytes;
    }
    this.read(end - packedBytes(lengthBefore(this.octets, this.leafStart + end)));
  }

  /** An element's offset in the current leaf, scanning from the nearer end. */
  #offsetOf(place: number): number {
    const { octets, leafStart } = this;
    const behind = this.tree.leafCount - place;
    if (place < behind) return this.#skip(0, place);
    let at = leafStart + this.leafBytes;
    for (let left = behind; left > 0; left--) at -= packedBytes(lengthBefore(octets, at));
    return at - leafStart;
  }

  /** The offset in the current leaf after `count` elements from `from`. */
  #skip(from: number, count: number): number {
    const { octets, leafStart } = this;
    let at = leafStart + from;
    for (let left = count; left > 0; left--) at += packedBytes(lengthAt(octets, at));
    return at - leafStart;
  }

  /** Removes the current element, whose rank is given. */
  removeFound(rank: number): void {
    this.assertEditing();
    this.store.journal.remove(rank, 1);
    this.#removeFromLeaf(rank, 1, this.at, this.end);
  }

  remove(rank: number, count: number): void {
    if (this.keepsLittle(rank, count)) this.#keepOthers(rank, count);
    else this.removeSingly(rank, count);
  }

  /** Whether so little is outside this range that it is removed at once, whatever its size. */
  keepsLittle(rank: number, count: number): boolean {
    const kept = this.count - count;
    if (count <= REMOVED_SINGLY_MAX || kept * REMOVED_FOR_ONE_KEPT >= count) return false;
    return this.mayCopyOthers(rank, count);
  }

  protected removeSingly(rank: number, count: number): void {
    this.assertEditing();
    const { tree, store } = this;
    store.journal.remove(rank, count);
    for (let left = count; left > 0;) {
      const place = tree.seekRank(rank);
      const removed = Math.min(left, tree.leafCount - place);
      this.enter();
      const from = this.#offsetOf(place);
      const isToEnd = place + removed === tree.leafCount;
      this.#removeFromLeaf(
        rank,
        removed,
        from,
        isToEnd ? this.leafBytes : this.#skip(from, removed),
      );
      left -= removed;
    }
  }

  /** Removes `count` elements from this rank on, which occupy `[from, end)` of the leaf. */
  #removeFromLeaf(rank: number, count: number, from: number, end: number): void {
    const { tree } = this;
    const used = this.leafBytes - (end - from);
    tree.counted(-count);
    // An end part will soon be emptied or refilled, so it is not merged or reallocated.
    const isAtEnd = rank === 0 || rank === tree.count;
    if (used > 0) {
      const spare = isAtEnd && tree.depth > 0 ? LIST_PART_BYTES_MAX : used >>> GROWTH_SHIFT;
      this.store.parts.splice(tree.leaf, from, end - from, 0, spare);
    }
    if (used === 0 || (!isAtEnd && used < PART_BYTES_FEW)) tree.shrunk(PART_BYTES_JOINED);
  }

  /** Removes a range that is nearly the whole list, by rebuilding the list from the rest. */
  #keepOthers(rank: number, count: number): void {
    const kept = new OutputBuffer(256);
    const ends: number[] = [];
    const keep = (): void => {
      kept.append(this.octets, this.nameStart, this.nameStart + this.nameLength);
      ends.push(kept.length);
    };
    this.walk(0, rank, 1, keep);
    this.walk(rank + count, this.count - rank - count, 1, keep);
    this.abandon();
    let start = 0;
    for (const end of ends) {
      this.insert(this.count, kept.bytes, start, end - start);
      start = end;
    }
  }

  replace(rank: number, bytes: Uint8Array, start: number, length: number): void {
    this.seek(rank);
    this.replaceFound(rank, bytes, start, length);
  }

  /** Replaces the current element, whose rank is given. */
  replaceFound(rank: number, bytes: Uint8Array, start: number, length: number): void {
    this.assertEditing();
    const { tree, store } = this;
    const { parts } = store;
    store.journal.replace(rank, bytes, start, length);
    const { at } = this;
    parts.splice(tree.leaf, at, this.end - at, packedBytes(length));
    pack(parts.octets, parts.start + at, bytes, start, length);
    if (parts.used(tree.leaf) > LIST_PART_BYTES_MAX) this.#split();
  }

  /** Appends an element, when loading a list from a journal. */
  put(name: Uint8Array, start: number, length: number): boolean {
    this.insert(this.count, name, start, length);
    return true;
  }

  describe(journal: Journal): void {
    for (this.begin(); this.next();) this.#note(journal);
  }

  /** The cursor is the next rank. `CopyItems` adjusts it for concurrent changes. */
  describeSome(cursor: number, journal: Journal): number {
    const end = journal.out.length + DESCRIBED_BYTES;
    let next = cursor;
    this.walk(cursor, DESCRIBED_TOGETHER, 1, () => {
      if (journal.out.length >= end) return;
      this.#note(journal);
      next++;
    });
    return next >= this.count ? 0 : next;
  }

  /** No command scans a list. */
  scan(): number {
    return 0;
  }

  /** Unlike other types, a list becomes small again, at half the limit. */
  protected override sized(): void {
    const { listSizeMax } = this.store.limits;
    const isCounted = listSizeMax >= 0;
    const limit = isCounted ? Math.max(1, listSizeMax) : (SMALL_KIBS[-listSizeMax - 1] ?? 64) * KIB;
    const size = isCounted ? this.count : this.bytes;
    if (size > limit) this.flags |= IS_LARGE;
    else if (size <= limit / 2) this.flags &= ~IS_LARGE;
  }

  protected read(from: number): void {
    const at = this.leafStart + from;
    const length = lengthAt(this.octets, at);
    this.at = from;
    this.nameStart = at + lengthBytes(length);
    this.nameLength = length;
    this.end = from + packedBytes(length);
  }

  #note(journal: Journal): void {
    const { octets, nameStart, nameLength } = this;
    journal.put(octets, nameStart, nameLength, octets, 0, 0);
  }

  /** Splits the current leaf, until each part is within the limit or has one element. */
  #split(): void {
    const { tree } = this;
    const { parts } = this.store;
    const { leaf, leafCount } = tree;
    const used = parts.used(leaf);
    if (leafCount < 2 || used <= LIST_PART_BYTES_MAX) return;
    const { rank } = tree;
    this.enter();
    let kept = 0;
    do {
      this.read(this.end);
      kept++;
    } while (kept < leafCount - 1 && this.end < used / 2);
    const cut = this.end;
    const next = parts.make(used - cut);
    parts.move(leaf, cut, next, 0, used - cut);
    parts.trim(leaf);
    tree.insertAfter(next, leafCount - kept, 0);
    if (Math.max(cut, used - cut) <= LIST_PART_BYTES_MAX) return;
    for (const first of [rank + kept, rank]) {
      tree.seekRank(first);
      this.#split();
    }
  }
}

/** The packed size of an element of this length. */
export function packedBytes(length: number): number {
  return length + 2 * lengthBytes(length);
}

export function pack(
  to: Uint8Array,
  at: number,
  bytes: Uint8Array,
  start: number,
  length: number,
): void {
  const dataAt = putLength(to, at, length);
  copyBytes(bytes, start, to, dataAt, length);
  putLengthReversed(to, dataAt + length, length);
}

/** Spare capacity for a part of `used` bytes, in a list of `count` elements of this size. */
function spareFor(count: number, used: number, elementBytes: number): number {
  if (count < GROWING_ELEMENTS_MIN || used + elementBytes > LIST_PART_BYTES_MAX) return 0;
  return Math.min(LIST_PART_BYTES_MAX - used, (count >>> GROWTH_SHIFT) * elementBytes);
}
