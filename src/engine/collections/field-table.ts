/**
 * Cursor for sets, and for hashes without field TTLs. A small collection is one part, in insertion
 * order. In a large one, each part holds a range of name hashes and is split when it grows too
 * long.
 *
 * See `packed-fields.ts` for the element format, and `expiring-fields.ts` for TTLs. The cursor's
 * position is valid until the next change.
 */
import { copyBytes, haveSameBytes, moveBytes, viewOf } from '../../base/runtime/index.ts';
import { Collection, IS_LARGE, IS_OF_INTEGERS, TYPE } from './collection.ts';
import { isInteger64 } from './integer.ts';
import type { Journal } from './journal.ts';
import { longLength, SHORT_MAX } from './lengths.ts';
import { MemberWindow } from './member-window.ts';
import {
  DEADLINE_BYTES,
  HAS_DEADLINE,
  HASH_BYTES,
  LONG_BYTES,
  nameHeadBytes,
  putNameHead,
  putValueHead,
  tagOf,
  valueHeadBytes,
} from './packed-fields.ts';
import { BY_HASH } from './part-tree.ts';
import type { CollectionStore } from './store.ts';

/** A large collection's part is split above this size, unless it has only one element. */
export const FIELD_PART_BYTES_MAX = 1024;
/** It is also split above this many elements, because lookups scan it linearly. */
export const FIELD_PART_ELEMENTS_MAX = 24;
/** A part with fewer elements is merged with a neighbor if the result is within these limits. */
const PART_ELEMENTS_FEW = 6;
const PART_BYTES_JOINED = 768;
const PART_ELEMENTS_JOINED = 18;
/** Spare capacity in a large collection's parts. */
const SPARE_BYTES = 32;
/** About what a search reads of a leaf with short elements. */
const PREFETCHED_BYTES = 384;
const HASHES = 2 ** 32;

export class FieldTable extends Collection {
  /** The current element's value, in `octets`. */
  valueStart = 0;
  valueLength = 0;
  /** Whether the last lookup found the name, even if hidden. */
  protected isFound = false;
  readonly #hasValues: boolean;
  /** Tag and hash of the last lookup. The hash is set only for several parts or a long name. */
  #tag = 0;
  #hash = 0;
  /** Element hashes of the leaf being split. */
  readonly #hashes: number[] = [];
  #window: MemberWindow | undefined;

  constructor(store: CollectionStore, type: typeof TYPE.hash | typeof TYPE.set) {
    super(store, type, BY_HASH);
    this.#hasValues = type === TYPE.hash;
  }

  /** Moves to the element of this name, and returns whether it exists. */
  find(bytes: Uint8Array, start: number, length: number): boolean {
    this.assertOpen();
    return (this.isFound = this.#find(bytes, start, length));
  }

  /** Whether this set has `walked`'s current member, during an iteration. Does not move to it. */
  hasMemberOf(walked: FieldTable): boolean {
    return (this.#window ??= new MemberWindow(this)).has(walked);
  }

  /** The current element's tag. */
  get tag(): number {
    return this.octets[this.leafStart + this.at];
  }

  /** Preallocates an empty collection's part for the elements that are about to be added. */
  prepare(elements: number, contentBytes: number): void {
    const { tree } = this;
    const bytes = contentBytes + elements * (this.#hasValues ? 3 : 2);
    if (tree.top === 0) tree.top = this.store.parts.make(0, Math.min(bytes, FIELD_PART_BYTES_MAX));
  }

  /** Adds an element, or replaces a field's value and clears its TTL. Returns whether it is new. */
  put(
    bytes: Uint8Array,
    start: number,
    length: number,
    value: Uint8Array,
    valueStart: number,
    valueLength: number,
  ): boolean {
    this.assertEditing();
    this.isFound = this.#find(bytes, start, length);
    if (this.isFound && !this.#hasValues) return false;
    return this.give(bytes, start, length, value, valueStart, valueLength, 0);
  }

  /**
   * Like `put`, directly after `find` for the same name.
   *
   * @param deadlineMs the field's expiry time; 0 for none
   */
  give(
    bytes: Uint8Array,
    start: number,
    length: number,
    value: Uint8Array,
    valueStart: number,
    valueLength: number,
    deadlineMs: number,
  ): boolean {
    const { store, tree, isFound: isThere } = this;
    const { parts } = store;
    store.journal.put(bytes, start, length, value, valueStart, valueLength);
    const headBytes =
      nameHeadBytes(length) + (this.#hasValues ? valueHeadBytes(valueLength, deadlineMs) : 0);
    const packedBytes = headBytes + length + valueLength;
    if (isThere && this.valueLength === valueLength && this.end - this.at === packedBytes) {
      parts.willChange(tree.leaf);
      if (deadlineMs !== 0) {
        viewOf(this.octets).setFloat64(this.nameStart - DEADLINE_BYTES, deadlineMs, true);
      }
      copyBytes(value, valueStart, this.octets, this.valueStart, valueLength);
      return false;
    }
    if (isThere) parts.splice(tree.leaf, this.at, this.end - this.at, packedBytes);
    else this.#append(bytes, start, length, packedBytes);
    const { octets } = parts;
    const at = parts.start + this.at;
    const valueHeadAt = putNameHead(octets, at, this.#tag, length, this.#hash);
    if (this.#hasValues) putValueHead(octets, valueHeadAt, valueLength, deadlineMs);
    copyBytes(bytes, start, octets, at + headBytes, length);
    copyBytes(value, valueStart, octets, at + headBytes + length, valueLength);
    this.flags = this.flagsWith(this.flags, tree.count, bytes, start, length, valueLength);
    this.halve();
    return !isThere;
  }

  /** Opens a gap for the element that the lookup missed, at `at` in the current part. */
  #append(bytes: Uint8Array, start: number, length: number, packedBytes: number): void {
    const { tree } = this;
    const { parts } = this.store;
    if (tree.top === 0) tree.leaf = tree.top = parts.make(0, packedBytes);
    const used = parts.used(tree.leaf);
    const isApart =
      used + packedBytes > FIELD_PART_BYTES_MAX && this.isLarge && tree.leafCount === 1;
    tree.counted(1);
    if (isApart && this.#addPart(this.soughtHash(bytes, start, length) >>> 0, packedBytes)) return;
    this.at = used;
    parts.splice(tree.leaf, used, 0, packedBytes, tree.depth > 0 ? SPARE_BYTES : 0);
  }

  /** Opens the gap in a new part, to avoid copying the current part's one large element. */
  #addPart(hash: number, packedBytes: number): boolean {
    const { tree } = this;
    const { parts } = this.store;
    this.read(0);
    const other = this.nameHash();
    if (other === hash) return false;
    const leaf = parts.make(packedBytes);
    if (hash > other) tree.insertAfter(leaf, 1, middleOf(other, hash));
    else tree.insertBefore(leaf, 1, middleOf(hash, other));
    tree.seekHash(hash);
    parts.select(leaf);
    return true;
  }

  cut(bytes: Uint8Array, start: number, length: number): boolean {
    this.assertEditing();
    if (!this.find(bytes, start, length)) return false;
    this.cutFound();
    return true;
  }

  /** Removes the current element. */
  cutFound(): void {
    this.assertEditing();
    const { store, tree } = this;
    const used = this.leafBytes - (this.end - this.at);
    store.journal.cut(this.octets, this.nameStart, this.nameLength);
    if (used > 0)
      store.parts.splice(
        tree.leaf,
        this.at,
        this.end - this.at,
        0,
        tree.depth > 0 ? SPARE_BYTES : 0,
      );
    tree.counted(-1);
    if (tree.leafCount < PART_ELEMENTS_FEW) tree.shrunk(PART_BYTES_JOINED, PART_ELEMENTS_JOINED);
  }

  describe(journal: Journal): void {
    for (this.begin(); this.next();) this.note(journal);
  }

  describeSome(cursor: number, journal: Journal): number {
    return this.scan(cursor, 1, () => this.note(journal));
  }

  /** Writes the current element to a journal. */
  protected note(journal: Journal): void {
    const { octets, nameStart, nameLength, valueStart, valueLength } = this;
    journal.put(octets, nameStart, nameLength, octets, valueStart, valueLength);
  }

  scan(cursor: number, count: number, visit: () => void): number {
    this.assertOpen();
    if (this.tree.count === 0) return 0;
    const { tree } = this;
    const from = tree.depth === 0 ? 0 : cursor;
    tree.seekKey(from);
    for (let seen = 0; ;) {
      const isCut = tree.keyFirst < from;
      this.enter();
      while (this.end < this.leafBytes) {
        this.read(this.end);
        if (isCut && this.nameHash() < from) continue;
        visit();
        seen++;
      }
      const next = tree.keyEnd;
      if (next === Infinity) return 0;
      if (seen >= count) return next;
      tree.step(1);
    }
  }

  protected read(from: number): void {
    const { octets } = this;
    let at = this.leafStart + from + 1;
    let nameLength = octets[at];
    if (nameLength > SHORT_MAX) {
      nameLength = longLength(octets, at);
      at += LONG_BYTES + HASH_BYTES - 1;
    }
    at++;
    let valueLength = 0;
    if (this.#hasValues) {
      valueLength = octets[at];
      if (valueLength > SHORT_MAX) {
        valueLength = longLength(octets, at);
        at += 3;
        if (valueLength >= HAS_DEADLINE) {
          valueLength -= HAS_DEADLINE;
          at += DEADLINE_BYTES;
        }
      }
      at++;
    }
    this.at = from;
    this.nameStart = at;
    this.nameLength = nameLength;
    this.valueStart = at + nameLength;
    this.valueLength = valueLength;
    this.end = this.valueStart + valueLength - this.leafStart;
  }

  /** The hash of the current element's name. */
  protected nameHash(): number {
    const { octets, nameLength } = this;
    if (nameLength <= SHORT_MAX)
      return this.store.hash.of(octets, this.nameStart, nameLength) >>> 0;
    return viewOf(octets).getUint32(this.leafStart + this.at + 1 + LONG_BYTES, true);
  }

  /** The hash of the name last looked up. Call before any change. */
  protected soughtHash(bytes: Uint8Array, start: number, length: number): number {
    const isKnown = this.tree.depth > 0 || length > SHORT_MAX;
    return isKnown ? this.#hash : this.store.hash.of(bytes, start, length);
  }

  #find(bytes: Uint8Array, start: number, length: number): boolean {
    const { tree } = this;
    const tag = tagOf(bytes, start, length);
    this.#tag = tag;
    if (tree.depth > 0 || length > SHORT_MAX) {
      this.#hash = this.store.hash.of(bytes, start, length);
      tree.seekHash(this.#hash);
      if (tree.depth > 1) this.store.parts.prefetch(tree.leaf, PREFETCHED_BYTES);
    } else {
      tree.leaf = tree.top;
    }
    if (tree.count === 0) return false;
    this.enter();
    const { octets, leafStart } = this;
    const leafEnd = (leafStart + this.leafBytes) | 0;
    const hasValues = this.#hasValues;
    for (let at = leafStart | 0; at < leafEnd;) {
      const isTagged = octets[at] === tag;
      const nameLength = octets[(at + 1) | 0];
      const valueLength = hasValues ? octets[(at + 2) | 0] : 0;
      if (!isTagged && (nameLength | valueLength) <= SHORT_MAX) {
        at = (at + (hasValues ? 3 : 2) + nameLength + valueLength) | 0;
        continue;
      }
      this.read(at - leafStart);
      const isAlike = isTagged && this.nameLength === length;
      if (isAlike && haveSameBytes(bytes, start, octets, this.nameStart, length)) return true;
      at = (leafStart + this.end) | 0;
    }
    return false;
  }

  /** The flags after adding an element, which brings the collection to `count` elements. */
  flagsWith(
    flags: number,
    count: number,
    bytes: Uint8Array,
    start: number,
    length: number,
    valueLength: number,
  ): number {
    const { limits } = this.store;
    if (this.#hasValues) {
      const longest = Math.max(length, valueLength);
      const isLarge = count > limits.hashEntriesMax || longest > limits.hashValueBytesMax;
      return isLarge ? flags | IS_LARGE : flags;
    }
    const mayBeOfIntegers = count === 1 || (flags & IS_OF_INTEGERS) !== 0;
    if (mayBeOfIntegers && isInteger64(bytes, start, length)) {
      return flags | IS_OF_INTEGERS | (count > limits.setIntegersMax ? IS_LARGE : 0);
    }
    const isLarge = count > limits.setEntriesMax || length > limits.setValueBytesMax;
    return (flags & ~IS_OF_INTEGERS) | (isLarge ? IS_LARGE : 0);
  }

  /** The highest hash of its names; -1 if it has none. */
  highestHash(): number {
    let highest = -1;
    if (this.tree.count === 0) return highest;
    this.tree.seekRank(this.tree.count - 1);
    for (this.beginLeaf(); this.nextInLeaf();) highest = Math.max(highest, this.nameHash());
    return highest;
  }

  /** Recursively splits a large collection's current leaf while it is too long. */
  protected halve(): void {
    if (!this.isLarge) return;
    const { tree } = this;
    const { parts } = this.store;
    while (
      tree.leafCount > (parts.used(tree.leaf) > FIELD_PART_BYTES_MAX ? 1 : FIELD_PART_ELEMENTS_MAX)
    ) {
      const middle = this.#middle();
      if (middle === undefined) return;
      const next = parts.make(this.#lengthFrom(middle));
      tree.insertAfter(next, this.#moveFrom(middle, next), middle);
      tree.seekHash(middle);
      this.halve();
      tree.seekHash(middle - 1);
    }
  }

  /**
   * Stores the hashes of the leaf's elements in `#hashes`.
   *
   * @returns a hash at which to split them; undefined if all are equal
   */
  #middle(): number | undefined {
    let least = HASHES;
    let most = 0;
    this.enter();
    for (let place = 0; this.end < this.leafBytes; place++) {
      this.read(this.end);
      const hash = this.nameHash();
      this.#hashes[place] = hash;
      if (hash < least) least = hash;
      if (hash > most) most = hash;
    }
    return least === most ? undefined : middleOf(least, most);
  }

  #lengthFrom(middle: number): number {
    let length = 0;
    this.enter();
    for (let place = 0; this.end < this.leafBytes; place++) {
      this.read(this.end);
      if (this.#hashes[place] >= middle) length += this.end - this.at;
    }
    return length;
  }

  /** Moves the elements with hashes from `middle` on to part `next`, and returns their count. */
  #moveFrom(middle: number, next: number): number {
    const { parts } = this.store;
    parts.willChange(this.tree.leaf);
    parts.select(next);
    const target = parts.octets;
    let targetAt = parts.start;
    let kept = 0;
    let moved = 0;
    this.enter();
    const { octets } = this;
    const start = this.leafStart;
    for (let place = 0; this.end < this.leafBytes; place++) {
      this.read(this.end);
      const length = this.end - this.at;
      if (this.#hashes[place] >= middle) {
        copyBytes(octets, start + this.at, target, targetAt, length);
        targetAt += length;
        moved++;
      } else {
        if (kept !== this.at) moveBytes(octets, start + this.at, start + kept, length);
        kept += length;
      }
    }
    parts.splice(this.tree.leaf, kept, this.leafBytes - kept, 0);
    return moved;
  }
}

/** A hash above `least`, and not above `most`. */
function middleOf(least: number, most: number): number {
  return Math.floor((least + most) / 2) + 1;
}
