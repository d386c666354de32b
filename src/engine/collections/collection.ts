/**
 * What all collections have in common: a record, whose value leads to the parts. See `root.ts`.
 *
 * An object of this kind stands for one collection after another: `open` for reading, `edit` for
 * changes, which end with `close`. One is edited at a time; its record may move meanwhile.
 */
import { invariant } from '../../runtime/index.ts';
import type { Domain } from '../domain.ts';
import { ROOT_BYTES } from '../record-sizes.ts';
import type { Journal } from './journal.ts';
import { extendRoot } from './root-extension.ts';
import { Root } from './root.ts';
import type { CollectionStore } from './store.ts';
import { PartTree, type LeafRules } from './part-tree.ts';

export const TYPE = { hash: 1, set: 2, sortedSet: 3, list: 4, stream: 5 } as const;
export type CollectionType = (typeof TYPE)[keyof typeof TYPE];

/** It has outgrown the limits for small ones, and stays large. */
export const IS_LARGE = 1;
/** All of a set's elements are integers. */
export const IS_OF_INTEGERS = 2;
/** A copy of which some elements are still to come: nobody may see it. */
export const IS_PARTIAL = 4;

const NO_BYTES = new Uint8Array(0);

/** The value that a record of a new collection begins with. */
export function emptyRoot(type: CollectionType): Uint8Array {
  const root = new Uint8Array(ROOT_BYTES);
  root[0] = type;
  return root;
}

export abstract class Collection {
  readonly type: CollectionType;
  /** The name of the element that was found last is in `octets`. */
  octets: Uint8Array = NO_BYTES;
  nameStart = 0;
  nameLength = 0;
  /** Unique for each part of a walk without a pause: `begin` and `resume` change it. */
  pass = 0;
  readonly tree: PartTree;
  protected readonly store: CollectionStore;
  protected readonly root: Root;
  /** Where the present leaf's elements begin in `octets`, and how many bytes they are. */
  protected leafStart = 0;
  protected leafBytes = 0;
  /** Where among them the element that was read last begins and ends. */
  protected at = 0;
  protected end = 0;
  /** Where the elements of a leaf begin, while it is walked backwards. */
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

  /** Those that can be seen: see `isHidden`. */
  get count(): number {
    return this.tree.count;
  }

  /** Whether the element that was read last is to be removed, and there for nobody any more. */
  get isHidden(): boolean {
    return false;
  }

  get isLarge(): boolean {
    return (this.flags & IS_LARGE) !== 0;
  }

  /** Looks at the collection of this record. */
  open(ref: number): void {
    this.root.read(ref);
    invariant(this.root.type === this.type, 'a cursor opens a collection of its type');
    this.opened();
  }

  /** The same, to change it; until `close`. */
  edit(domain: Domain, ref: number): void {
    this.open(ref);
    this.root.edit(domain);
  }

  /** The same for the collection that is open; nothing has changed or moved since. Elements must be looked up again. */
  editOpen(domain: Domain): void {
    this.root.edit(domain);
  }

  /** What its parts take, in bytes. */
  get bytes(): number {
    const { partBytes, domain } = this.root;
    return partBytes + (domain === undefined ? 0 : this.store.parts.balance);
  }

  /** Notes in the record what has become of the collection; gives the record. */
  close(): number {
    const { root } = this;
    const { domain } = root;
    invariant(domain !== undefined, 'what is closed was to be changed');
    this.sized();
    const { second } = this;
    root.secondDepth = second === undefined ? 0 : second.depth;
    root.secondTop = second === undefined ? 0 : second.top;
    return root.write(domain);
  }

  protected assertOpen(): void {
    invariant(this.root.ref !== 0, 'a cursor is open before it is used');
  }

  protected assertEditing(): void {
    invariant(this.root.domain !== undefined, 'elements change only between edit and close');
  }

  /** Gives the record a longer value, which begins with the one that it has. */
  protected extendRoot(valueLength: number): void {
    const { domain } = this.root;
    invariant(domain !== undefined, 'what is extended is being changed');
    extendRoot(this.store, domain, valueLength);
  }

  /** Begins anew, with no element. The parts of those that there were are freed in steps, and count no more. */
  protected abandon(): void {
    const { store, tree, second } = this;
    store.journal.begin(this.type, this.flags);
    for (const each of second === undefined ? [tree] : [tree, second]) {
      store.leave(store.editedRef, each.top, each.depth);
      each.top = each.depth = each.count = 0;
    }
    store.parts.balance = -this.root.partBytes;
  }

  /** An element of this name is so from now on. */
  abstract put(
    name: Uint8Array,
    start: number,
    length: number,
    value: Uint8Array,
    valueStart: number,
    valueLength: number,
  ): boolean;

  /** There is no element of this name any more; false where there was none. */
  abstract cut(name: Uint8Array, start: number, length: number): boolean;

  /** Notes all elements. */
  abstract describe(journal: Journal): void;

  /** Notes some elements from a cursor on, and gives that of the next; 0 after the last. */
  abstract describeSome(cursor: number, journal: Journal): number;

  /** Goes to the element of this rank, hidden ones included, in an order that holds until something changes. */
  seek(rank: number): void {
    this.assertOpen();
    let left = this.tree.seekRank(rank);
    this.enter();
    do this.read(this.end);
    while (left-- > 0);
  }

  /** Begins to go through all elements: each `next` finds one. */
  begin(): void {
    this.assertOpen();
    this.pass = ++this.store.passes;
    this.leafBytes = this.end = 0;
    if (this.tree.count === 0) return;
    this.tree.seekRank(0);
    this.enter();
  }

  /** What the element takes that was found last. */
  get elementBytes(): number {
    return this.end - this.at;
  }

  /** Goes on after the element that was found last, when others have had a turn. */
  resume(): void {
    const { end } = this;
    this.pass = ++this.store.passes;
    this.enter();
    this.end = end;
  }

  /** Finds the next element; false after the last. */
  next(): boolean {
    while (this.end >= this.leafBytes) {
      if (this.tree.count === 0 || !this.tree.step(1)) return false;
      this.enter();
    }
    this.read(this.end);
    return true;
  }

  /** Like `begin` and `next`, for the leaf that the tree has sought, with hidden elements. */
  beginLeaf(): void {
    this.enter();
  }

  nextInLeaf(): boolean {
    if (this.end >= this.leafBytes) return false;
    this.read(this.end);
    return true;
  }

  /** How many elements pass a test of the one that was found last. All before one that passes do too. */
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

  /** Finds up to `count` elements one after the other, from this rank on or back; calls `visit` at each. */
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
      // Elements are read forwards alone: first is noted where each begins.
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
   * Visits some elements, at least `count` if there are so many from the cursor on, and gives the cursor
   * of those that follow; 0 after the last. Elements that are there all the time are seen once by who
   * goes from 0 to 0. A small collection comes whole, whatever the cursor is.
   */
  abstract scan(cursor: number, count: number, visit: () => void): number;

  /** Looks at the present leaf, before its first element. */
  protected enter(): void {
    const { parts } = this.store;
    parts.look(this.tree.leaf);
    this.octets = parts.octets;
    this.leafStart = parts.start;
    this.leafBytes = parts.end - parts.start;
    this.end = 0;
  }

  /** Reads the element that begins there in the present leaf. */
  protected abstract read(from: number): void;

  /** To be called when changes are done: the collection may have become large, or small. */
  protected sized(): void {}

  /** The root was read, and may say more: of a second tree. */
  protected opened(): void {}

  /** A second tree, where there is one. */
  protected get second(): PartTree | undefined {
    return undefined;
  }
}
