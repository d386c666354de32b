/**
 * Base class of the collection cursors. A collection is a record whose value points to its parts;
 * see `root.ts`.
 *
 * A cursor is reused for many collections: `open` to read one, `edit` and `close` to change it.
 * Only one collection is edited at a time, and its record may move during the edit.
 */
import { invariant } from '../../base/runtime/index.ts';
import type { Domain } from '../domain.ts';
import { ROOT_BYTES } from '../record-sizes.ts';
import type { Journal } from './journal.ts';
import { extendRoot } from './root-extension.ts';
import { Root } from './root.ts';
import type { CollectionStore } from './store.ts';
import { PartTree, type LeafRules } from './part-tree.ts';

export const TYPE = { hash: 1, set: 2, sortedSet: 3, list: 4, stream: 5 } as const;
export type CollectionType = (typeof TYPE)[keyof typeof TYPE];

/** The collection has outgrown the limits of the compact encoding. */
export const IS_LARGE = 1;
/** All of a set's elements are integers. */
export const IS_OF_INTEGERS = 2;
/** A replica's collection that has not received all its elements. Hidden from clients. */
export const IS_PARTIAL = 4;

const NO_BYTES = new Uint8Array(0);
/** A removal reserves no memory for the elements that it copies. */
const KEPT_BYTES_MAX = 128 * 1024;

/** The record value of an empty collection. */
export function emptyRoot(type: CollectionType): Uint8Array {
  const root = new Uint8Array(ROOT_BYTES);
  root[0] = type;
  return root;
}

export abstract class Collection {
  readonly type: CollectionType;
  /** The buffer that holds the current element's name. */
  octets: Uint8Array = NO_BYTES;
  nameStart = 0;
  nameLength = 0;
  /** Identifies an uninterrupted stretch of an iteration: `begin` and `resume` change it. */
  pass = 0;
  readonly tree: PartTree;
  protected readonly store: CollectionStore;
  protected readonly root: Root;
  /** The current leaf's offset in `octets`, and its length. */
  protected leafStart = 0;
  protected leafBytes = 0;
  /** The current element's start and end, relative to the leaf. */
  protected at = 0;
  protected end = 0;
  /** Element offsets of a leaf that is being walked backwards. */
  readonly #starts: number[] = [];

  constructor(store: CollectionStore, type: CollectionType, rules?: LeafRules) {
    this.store = store;
    this.type = type;
    this.tree = new PartTree(store.parts, rules);
    this.root = new Root(store, this.tree);
  }

  /** The record that it was opened at. */
  get ref(): number {
    return this.root.ref;
  }

  get flags(): number {
    return this.root.flags;
  }

  set flags(flags: number) {
    this.root.flags = flags;
  }

  /** The number of visible elements; see `isHidden`. */
  get count(): number {
    return this.tree.count;
  }

  /** Whether the current element has expired and awaits removal. */
  get isHidden(): boolean {
    return false;
  }

  get isLarge(): boolean {
    return (this.flags & IS_LARGE) !== 0;
  }

  /** Opens a collection for reading. */
  open(ref: number): void {
    this.root.read(ref);
    invariant(this.root.type === this.type, 'the cursor has the wrong collection type');
    this.opened();
  }

  /** Opens a collection for changes, until `close`. */
  edit(domain: Domain, ref: number): void {
    this.open(ref);
    this.root.edit(domain);
  }

  /** Edits the open collection, which must not have changed or moved. Look up elements again. */
  editOpen(domain: Domain): void {
    this.root.edit(domain);
  }

  /** Total size of its parts, in bytes. */
  get bytes(): number {
    const { partBytes, domain } = this.root;
    return partBytes + (domain === undefined ? 0 : this.store.parts.balance);
  }

  /** How many elements of average size, from 1 to `countMax`, take these bytes. For a walk in hash order. */
  countOfAverage(bytes: number, countMax: number): number {
    return Math.max(
      1,
      Math.min(countMax, Math.floor((bytes * this.tree.count) / (this.bytes || 1))),
    );
  }

  /** Ends the edit, writes the header back, and returns the record. */
  close(): number {
    const { root } = this;
    const { domain } = root;
    invariant(domain !== undefined, 'close was called without edit');
    this.sized();
    const { second } = this;
    root.secondDepth = second === undefined ? 0 : second.depth;
    root.secondTop = second === undefined ? 0 : second.top;
    return root.write(domain);
  }

  protected assertOpen(): void {
    invariant(this.root.ref !== 0, 'the cursor is not open');
  }

  protected assertEditing(): void {
    invariant(this.root.domain !== undefined, 'the collection is not being edited');
  }

  /** Extends the record's value, keeping its contents. */
  protected extendRoot(valueLength: number): void {
    const { domain } = this.root;
    invariant(domain !== undefined, 'extendRoot was called without edit');
    extendRoot(this.store, domain, valueLength);
  }

  /** Whether the elements outside this range are small enough to rebuild the collection from. */
  protected mayCopyOthers(rank: number, count: number): boolean {
    if (this.count - count > KEPT_BYTES_MAX) return false;
    let bytes = 0;
    const add = (): void => void (bytes += this.elementBytes);
    this.walk(0, rank, 1, add);
    this.walk(rank + count, this.count - rank - count, 1, add);
    return bytes <= KEPT_BYTES_MAX;
  }

  /** Empties the collection. The old parts are uncharged at once and freed incrementally. */
  protected abandon(): void {
    const { store, tree, second } = this;
    store.journal.begin(this.type, this.flags);
    for (const each of second === undefined ? [tree] : [tree, second]) {
      store.leave(store.editedRef, each.top, each.depth, each === tree);
      each.top = each.depth = each.count = 0;
    }
    store.parts.balance = -this.root.partBytes;
  }

  /** Inserts or replaces an element. Returns whether it is new. */
  abstract put(
    name: Uint8Array,
    start: number,
    length: number,
    value: Uint8Array,
    valueStart: number,
    valueLength: number,
  ): boolean;

  /** Removes an element. Returns whether it existed. */
  abstract cut(name: Uint8Array, start: number, length: number): boolean;

  /** Writes all elements to a journal. */
  abstract describe(journal: Journal): void;

  /** Writes some elements to a journal and returns the next cursor; 0 after the last. */
  abstract describeSome(cursor: number, journal: Journal): number;

  /** Moves to the element of this rank, counting hidden ones. Ranks hold until the next change. */
  seek(rank: number): void {
    this.assertOpen();
    let left = this.tree.seekRank(rank);
    this.enter();
    do this.read(this.end);
    while (left-- > 0);
  }

  /** Starts an iteration; call `next` for each element. */
  begin(): void {
    this.assertOpen();
    this.pass = ++this.store.passes;
    this.leafBytes = this.end = 0;
    if (this.tree.count === 0) return;
    this.tree.seekRank(0);
    this.enter();
  }

  /** The current element's packed size. */
  get elementBytes(): number {
    return this.end - this.at;
  }

  /** Resumes an iteration after the current element, after yielding to other work. */
  resume(): void {
    const { end } = this;
    this.pass = ++this.store.passes;
    this.enter();
    this.end = end;
  }

  /** Moves to the next element; false after the last. */
  next(): boolean {
    return this.nextStored();
  }

  /** The same, with hidden elements. */
  nextStored(): boolean {
    while (this.end >= this.leafBytes) {
      if (this.tree.count === 0 || !this.tree.step(1)) return false;
      this.enter();
    }
    this.read(this.end);
    return true;
  }

  /** Like `begin` and `next`, but within the tree's current leaf, and with hidden elements. */
  beginLeaf(): void {
    this.enter();
  }

  nextInLeaf(): boolean {
    if (this.end >= this.leafBytes) return false;
    this.read(this.end);
    return true;
  }

  /** Counts the leading elements that pass a monotonic test of the current element. */
  countPassing(passes: () => boolean): number {
    const { tree } = this;
    if (tree.count === 0) return 0;
    tree.seekLast((leaf) => {
      tree.leaf = leaf;
      this.beginLeaf();
      return this.nextInLeaf() && passes();
    });
    let { rank } = tree;
    for (this.beginLeaf(); this.nextInLeaf() && passes();) rank++;
    return rank;
  }

  /**
   * How many of `count` elements from this rank take about `bytes`; at least one. It adds up whole
   * leaves, and leaves the cursor anywhere.
   */
  countWithin(rank: number, count: number, by: 1 | -1, bytes: number): number {
    if (count <= 1 || this.bytes <= bytes) return count;
    const { tree } = this;
    const { parts } = this.store;
    const before = tree.seekRank(rank);
    let found = by === 1 ? tree.leafCount - before : before + 1;
    for (let left = bytes; found < count; found += tree.leafCount) {
      parts.select(tree.leaf);
      left -= parts.end - parts.start;
      if (left <= 0 || !tree.step(by)) return found;
    }
    return count;
  }

  /** Visits up to `count` elements, forwards or backwards from this rank. */
  walk(rank: number, count: number, by: 1 | -1, visit: () => void): void {
    if (by === 1) {
      let left = Math.min(count, this.count - rank);
      if (left <= 0) return;
      this.seek(rank);
      for (;;) {
        visit();
        if (--left === 0) return;
        this.next();
      }
    }
    let left = Math.min(count, rank + 1);
    if (left <= 0) return;
    const starts = this.#starts;
    let last = this.tree.seekRank(rank);
    for (;;) {
      // Elements can only be decoded forwards, so collect their offsets first.
      let found = 0;
      for (this.enter(); found <= last; this.read(this.end)) starts[found++] = this.end;
      for (let at = last; at >= 0; at--) {
        this.read(starts[at]);
        visit();
        if (--left === 0) return;
      }
      this.tree.step(-1);
      last = this.tree.leafCount - 1;
    }
  }

  /**
   * Visits at least `count` elements, if that many remain, and returns the next cursor; 0 after the
   * last. A full scan visits each element that was present throughout exactly once. A small
   * collection is visited whole, whatever the cursor.
   */
  abstract scan(cursor: number, count: number, visit: () => void): number;

  /** Positions the cursor before the first element of the current leaf. */
  protected enter(): void {
    const { parts } = this.store;
    parts.select(this.tree.leaf);
    this.octets = parts.octets;
    this.leafStart = parts.start;
    this.leafBytes = parts.end - parts.start;
    this.end = 0;
  }

  /** Decodes the element at this offset in the current leaf. */
  protected abstract read(from: number): void;

  /** Hook at the end of an edit, to update `IS_LARGE`. */
  protected sized(): void {}

  /** Hook after the header was read, to load further state such as a second tree. */
  protected opened(): void {}

  /** A second tree, where there is one. */
  protected get second(): PartTree | undefined {
    return undefined;
  }
}
