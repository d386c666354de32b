/**
 * The decoded header of a collection's record:
 *
 *     type u8 | tree depth u8 | flags u8 | second tree's depth u8
 *     elements u32 | size of all parts in 8-byte units u32 | root part u32 | second root part u32
 *
 * Every command reads it, so all types share this one class to keep the code monomorphic. V8 took
 * 0.2 µs longer to open a hash when the code had also seen sets, sorted sets and lists.
 */
import { viewOf } from '../../base/runtime/index.ts';
import type { Domain } from '../domain.ts';
import { FLAGS_AT, PART_UNITS_AT } from '../record-sizes.ts';
import type { PartTree } from './part-tree.ts';
import type { CollectionStore } from './store.ts';

export const DEPTH_AT = 1;
export const SECOND_DEPTH_AT = 3;
const COUNT_AT = 4;
export const TOP_AT = 12;
export const SECOND_TOP_AT = 16;

export class Root {
  /** The record that the collection was opened at. */
  ref = 0;
  type = 0;
  flags = 0;
  /** The size of its parts when it was opened, in bytes. */
  partBytes = 0;
  secondDepth = 0;
  secondTop = 0;
  /** Set only during an edit. */
  domain: Domain | undefined;
  readonly #store: CollectionStore;
  readonly #tree: PartTree;

  constructor(store: CollectionStore, tree: PartTree) {
    this.#store = store;
    this.#tree = tree;
  }

  read(ref: number): void {
    const { arena } = this.#store;
    const view = viewOf(arena.octets(ref));
    const at = arena.valueStart(ref) | 0;
    const tree = this.#tree;
    this.ref = ref;
    this.domain = undefined;
    this.type = view.getUint8(at);
    this.flags = view.getUint8(at + FLAGS_AT);
    this.partBytes = view.getUint32(at + PART_UNITS_AT, true) * 8;
    tree.depth = view.getUint8(at + DEPTH_AT);
    tree.count = view.getUint32(at + COUNT_AT, true);
    tree.top = view.getInt32(at + TOP_AT, true);
    this.secondDepth = view.getUint8(at + SECOND_DEPTH_AT);
    this.secondTop = view.getInt32(at + SECOND_TOP_AT, true);
  }

  /** Starts an edit of the collection just read, until `write`. */
  edit(domain: Domain): void {
    const store = this.#store;
    const { ref } = this;
    this.domain = domain;
    store.parts.balance = 0;
    store.journal.out.clear();
    store.editedRef = ref;
    if (store.snapshots.areTaken) store.snapshots.guard(ref);
  }

  /** Ends the edit, writes the header back, and returns the record. */
  write(domain: Domain): number {
    const store = this.#store;
    const tree = this.#tree;
    const ref = store.editedRef;
    const { arena, parts } = store;
    const view = viewOf(arena.octets(ref));
    const at = arena.valueStart(ref) | 0;
    view.setUint8(at + DEPTH_AT, tree.depth);
    view.setUint8(at + FLAGS_AT, this.flags);
    view.setUint32(at + COUNT_AT, tree.count, true);
    view.setInt32(at + TOP_AT, tree.top, true);
    view.setUint8(at + SECOND_DEPTH_AT, this.secondDepth);
    view.setInt32(at + SECOND_TOP_AT, this.secondTop, true);
    if (parts.balance !== 0) store.account(domain, ref, parts.balance);
    parts.balance = 0;
    store.editedRef = 0;
    if (store.snapshots.areTaken) store.snapshots.leave();
    this.domain = undefined;
    return ref;
  }
}
