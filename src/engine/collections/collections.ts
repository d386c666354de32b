/**
 * The engine's entry point for collections: one reusable cursor per type, creation, renaming,
 * copying and release, and the application of a primary's journal on a replica.
 */
import { invariant, viewOf } from '../../base/runtime/index.ts';
import type { Domain } from '../domain.ts';
import { FLAGS_AT, PART_UNITS_AT } from '../record-sizes.ts';
import { nextFieldMs } from '../timed-root.ts';
import { emptyRoot, IS_PARTIAL, TYPE, type Collection, type CollectionType } from './collection.ts';
import { ElementRun } from './element-run.ts';
import { ExpiringFields } from './expiring-fields.ts';
import { FieldTable } from './field-table.ts';
import { deadlineOf, EDIT, JournalReader, type Journal } from './journal.ts';
import { List } from './list.ts';
import { loadFields, loadList, loadSortedSet, putOne } from './loaders.ts';
import { DEPTH_AT, SECOND_DEPTH_AT, SECOND_TOP_AT, TOP_AT } from './root.ts';
import { Sequence } from './sequence.ts';
import { SortedSet } from './sorted-set.ts';
import { copyTrees, type CopiedTrees } from './tree-copy.ts';
import type { CollectionStore } from './store.ts';
import { emptyStreamRoot, Stream } from './streams/index.ts';

/** What creating a collection needs from the engine. */
export interface CollectionHost {
  /** Whether the write is replicated. It can then fail although its memory was reserved. */
  readonly isApplying: boolean;
  readonly allocator: { prepare(bytes: number): Generator<undefined, void> };
  /** See `Engine.set`. */
  set(
    domain: Domain,
    keyBytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    valueBytes: Uint8Array,
    valueStart: number,
    valueLength: number,
    deadlineMs: number,
  ): number;
}

const ROOTS = Object.values(TYPE).map((type) =>
  type === TYPE.stream ? emptyStreamRoot() : emptyRoot(type),
);
/** Indexed by type number. */
const TYPES: ReadonlyArray<CollectionType | undefined> = [undefined, ...Object.values(TYPE)];

/** Extra cursors cached per type, for commands that read several collections. */
const OTHERS_KEPT = 8;
const journalRun = new ElementRun();

export class Collections {
  readonly store: CollectionStore;
  hash: ExpiringFields;
  set: FieldTable;
  sortedSet: SortedSet;
  list: List;
  stream: Stream;
  readonly #engine: CollectionHost;
  readonly #reader = new JournalReader();
  #otherSets: FieldTable[] = [];
  #otherSortedSets: SortedSet[] = [];

  constructor(engine: CollectionHost, store: CollectionStore) {
    this.#engine = engine;
    this.store = store;
    this.hash = new ExpiringFields(store);
    this.set = new FieldTable(store, TYPE.set);
    this.sortedSet = new SortedSet(store);
    this.list = new List(store);
    this.stream = new Stream(store);
  }

  /** An additional set cursor, distinct for each `place`. */
  anotherSet(place: number): FieldTable {
    const set = this.#otherSets[place] ?? new FieldTable(this.store, TYPE.set);
    if (place < OTHERS_KEPT) this.#otherSets[place] = set;
    return set;
  }

  anotherSortedSet(place: number): SortedSet {
    const set = this.#otherSortedSets[place] ?? new SortedSet(this.store);
    if (place < OTHERS_KEPT) this.#otherSortedSets[place] = set;
    return set;
  }

  anotherStream(): Stream {
    return new Stream(this.store);
  }

  /** Hands cursors to a command that runs over several turns, and replaces them here. Default: all. */
  giveAway(collections?: readonly Collection[]): void {
    const { store } = this;
    const isTaken = (cursor: Collection): boolean => collections?.includes(cursor) ?? true;
    this.#otherSets = [];
    this.#otherSortedSets = [];
    if (isTaken(this.hash)) this.hash = new ExpiringFields(store);
    if (isTaken(this.set)) this.set = new FieldTable(store, TYPE.set);
    if (isTaken(this.sortedSet)) this.sortedSet = new SortedSet(store);
    if (isTaken(this.list)) this.list = new List(store);
    if (isTaken(this.stream)) this.stream = new Stream(store);
  }

  /** The type of a collection record. */
  typeOf(ref: number): CollectionType {
    const { arena } = this.store;
    const type = TYPES.at(arena.octets(ref)[arena.valueStart(ref)]);
    invariant(type !== undefined, 'the collection type is invalid');
    return type;
  }

  isOfType(ref: number, type: CollectionType): boolean {
    const { arena } = this.store;
    return arena.isCollection(ref) && arena.octets(ref)[arena.valueStart(ref)] === type;
  }

  /** A collection record's flags, such as `IS_LARGE`. */
  flagsOf(ref: number): number {
    const { arena } = this.store;
    return arena.octets(ref)[arena.valueStart(ref) + FLAGS_AT];
  }

  /** The shared cursor for a type. */
  of(type: CollectionType): Collection {
    if (type === TYPE.hash) return this.hash;
    if (type === TYPE.set) return this.set;
    if (type === TYPE.stream) return this.stream;
    return type === TYPE.list ? this.list : this.sortedSet;
  }

  /**
   * Creates an empty collection, replacing any value at the key, and opens it for editing.
   *
   * @returns false if out of memory
   */
  create(
    domain: Domain,
    keyBytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    collection: Collection,
  ): boolean {
    const { arena, journal } = this.store;
    const root = ROOTS[collection.type - 1];
    const { length } = root;
    const ref = this.#engine.set(domain, keyBytes, keyStart, keyLength, root, 0, length, 0);
    if (ref === 0) return false;
    arena.markCollection(ref);
    collection.edit(domain, ref);
    journal.begin(collection.type, 0);
    return true;
  }

  /**
   * Moves a collection to another key in O(1), replacing any value there. Memory for the new record
   * must have been reserved.
   *
   * @param source the domain of `from`
   * @returns the new record, or 0 on a full replica; the caller removes the empty one at the old key
   */
  rename(
    domain: Domain,
    from: number,
    keyBytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    source = domain,
  ): number {
    const { store } = this;
    const { arena } = store;
    const start = arena.valueStart(from);
    const rootBytes = arena.valueLength(from);
    const root = arena.octets(from).slice(start, start + rootBytes);
    const partBytes = arena.partBytes(from);
    const deadlineMs = arena.deadline(from);
    root.fill(0, PART_UNITS_AT, PART_UNITS_AT + 4);
    // The cleaner may move the record during `set`.
    store.editedRef = from;
    const to = this.#engine.set(
      domain,
      keyBytes,
      keyStart,
      keyLength,
      root,
      0,
      rootBytes,
      deadlineMs,
    );
    const old = store.editedRef;
    store.editedRef = 0;
    if (to === 0 && this.#engine.isApplying) return 0;
    invariant(to !== 0 && to !== old, 'out of memory, or renamed to the same key');
    arena.markCollection(to);
    arena.deadlines.lowerFields(to, nextFieldMs(arena, to));
    store.account(domain, to, partBytes);
    store.account(source, old, -partBytes);
    const view = viewOf(arena.octets(old));
    view.setInt32(arena.valueStart(old) + TOP_AT, 0, true);
    view.setInt32(arena.valueStart(old) + SECOND_TOP_AT, 0, true);
    if (store.snapshots.areTaken) store.snapshots.moved(old, to);
    return to;
  }

  /**
   * Copies a collection to another key, replacing any value there. Memory for the record and its
   * parts must have been reserved.
   *
   * @returns the new record, or 0 on a full replica
   */
  copy(
    domain: Domain,
    from: number,
    keyBytes: Uint8Array,
    keyStart: number,
    keyLength: number,
  ): number {
    const { store } = this;
    const copying = this.copyParts(from);
    // The cleaner may move the record while parts are allocated.
    store.editedRef = this.copyRecord(domain, from, keyBytes, keyStart, keyLength);
    if (store.editedRef === 0) return 0;
    let next = copying.next();
    while (next.done !== true) next = copying.next();
    const ref = store.editedRef;
    store.editedRef = 0;
    return this.attach(domain, ref, next.value);
  }

  /** One half of `copy`, in steps: see `copyTrees`. The record may move meanwhile. */
  copyParts(from: number): Generator<undefined, CopiedTrees> {
    const { arena, parts } = this.store;
    const [view, at] = [viewOf(arena.octets(from)), arena.valueStart(from)];
    const first = { top: view.getInt32(at + TOP_AT, true), depth: view.getUint8(at + DEPTH_AT) };
    const second = {
      top: view.getInt32(at + SECOND_TOP_AT, true),
      depth: view.getUint8(at + SECOND_DEPTH_AT),
    };
    return copyTrees(parts, [first, second], this.typeOf(from) === TYPE.sortedSet, (bytes) =>
      this.#engine.allocator.prepare(bytes),
    );
  }

  /** The other half: a record without parts, which needs `attach` before anything else runs. */
  copyRecord(
    domain: Domain,
    from: number,
    keyBytes: Uint8Array,
    keyStart: number,
    keyLength: number,
  ): number {
    const { arena } = this.store;
    const start = arena.valueStart(from);
    const root = arena.octets(from).slice(start, start + arena.valueLength(from));
    for (const at of [TOP_AT, SECOND_TOP_AT, PART_UNITS_AT]) root.fill(0, at, at + 4);
    const deadlineMs = arena.deadline(from);
    const to = this.#engine.set(
      domain,
      keyBytes,
      keyStart,
      keyLength,
      root,
      0,
      root.length,
      deadlineMs,
    );
    if (to === 0 && this.#engine.isApplying) return 0;
    invariant(to !== 0, 'out of memory for a copied collection');
    arena.markCollection(to);
    return to;
  }

  attach(domain: Domain, ref: number, { trees: [first, second], bytes }: CopiedTrees): number {
    const { store } = this;
    const { arena } = store;
    const written = viewOf(arena.octets(ref));
    written.setInt32(arena.valueStart(ref) + TOP_AT, first.top, true);
    written.setInt32(arena.valueStart(ref) + SECOND_TOP_AT, second.top, true);
    store.account(domain, ref, bytes);
    arena.deadlines.lowerFields(ref, nextFieldMs(arena, ref));
    return ref;
  }

  /** Frees a collection's parts, at once or incrementally. Call before freeing its record. */
  release(ref: number): void {
    const { store } = this;
    const { arena } = store;
    const view = viewOf(arena.octets(ref));
    const at = arena.valueStart(ref);
    store.leave(ref, view.getInt32(at + TOP_AT, true), view.getUint8(at + DEPTH_AT), true);
    store.leave(
      ref,
      view.getInt32(at + SECOND_TOP_AT, true),
      view.getUint8(at + SECOND_DEPTH_AT),
      false,
    );
    if (store.snapshots.areTaken) store.snapshots.released(ref);
  }

  /** Resets the state after the arena was cleared. */
  clear(): void {
    this.store.leftovers.clear();
    this.store.parts.clear();
  }

  /** Writes a whole collection to a journal, starting with `BEGIN`. */
  describe(ref: number, journal: Journal): void {
    const collection = this.of(this.typeOf(ref));
    collection.open(ref);
    journal.begin(collection.type, collection.flags);
    collection.describe(journal);
  }

  /**
   * Writes about `bytesMax` of a large collection's elements to a journal, from the cursor on.
   *
   * @returns the next cursor; 0 after the last element
   */
  describeSome(ref: number, cursor: number, journal: Journal, bytesMax: number): number {
    const collection = this.of(this.typeOf(ref));
    collection.open(ref);
    // A sorted set's scan order has poor locality, so its pieces are smaller.
    const wantedBytes = collection.type === TYPE.sortedSet ? bytesMax / 8 : bytesMax;
    // Each piece is sent with the key, which must not outweigh it.
    const pieceBytes = Math.max(wantedBytes, 2 * this.store.arena.keyLength(ref));
    let next = cursor;
    do next = collection.describeSome(next, journal);
    while (next !== 0 && journal.out.length < pieceBytes);
    return next;
  }

  /**
   * Applies a primary's journal to the replica's collection at a key.
   *
   * @param ref the record at the key, or 0
   * @returns the record; 0 if the collection is missing or memory is exhausted
   */
  apply(
    domain: Domain,
    bytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    editsStart: number,
    editsEnd: number,
    ref: number,
  ): number {
    const { journal } = this.store;
    const wasOn = journal.isOn;
    journal.isOn = false;
    this.#reader.begin(bytes, editsStart, editsEnd);
    const applied = this.#apply(domain, bytes, keyStart, keyLength, ref);
    journal.isOn = wasOn;
    return applied;
  }

  /** Fills a new collection from the journal of another of the same type. */
  fill(collection: Collection, bytes: Uint8Array, length: number): void {
    const reader = this.#reader;
    const { journal } = this.store;
    const wasOn = journal.isOn;
    if (wasOn && bytes[0] === EDIT.begin) journal.out.length = 0;
    if (wasOn) journal.out.append(bytes, 0, length);
    journal.isOn = false;
    reader.begin(bytes, 0, length);
    try {
      while (reader.next()) {
        const { kind, nameStart, nameLength } = reader;
        if (kind === EDIT.begin) collection.flags = reader.flags;
        else if (kind === EDIT.put) this.#putRun(collection, bytes);
        else if (collection instanceof ExpiringFields) {
          collection.setDeadline(bytes, nameStart, nameLength, deadlineOf(reader, bytes));
        }
      }
    } finally {
      journal.isOn = wasOn;
    }
  }

  /** Adds the elements of a run to a collection that is being edited. */
  putAll(collection: Collection, run: ElementRun): void {
    const { journal } = this.store;
    const { bytes, starts, nameLengths, valueLengths, count } = run;
    const wasOn = journal.isOn;
    for (let at = 0; wasOn && at < count; at++) {
      const valueStart = starts[at] + nameLengths[at];
      journal.put(bytes, starts[at], nameLengths[at], bytes, valueStart, valueLengths[at]);
    }
    journal.isOn = false;
    try {
      if (this.#load(collection, run)) return;
      for (let element = 0; element < count; element++) putOne(collection, run, element);
    } finally {
      journal.isOn = wasOn;
    }
  }

  /** Applies the reader's current `PUT` and the consecutive ones after it. */
  #putRun(collection: Collection, bytes: Uint8Array): void {
    journalRun.read(this.#reader, bytes);
    this.putAll(collection, journalRun);
  }

  #load(collection: Collection, run: ElementRun): boolean {
    const { store } = this;
    if (collection instanceof FieldTable) return loadFields(store, collection, run);
    if (collection instanceof SortedSet) return loadSortedSet(store, collection, run);
    return collection instanceof List && loadList(store, collection, run);
  }

  #apply(
    domain: Domain,
    bytes: Uint8Array,
    keyStart: number,
    keyLength: number,
    ref: number,
  ): number {
    const reader = this.#reader;
    let collection: Collection | undefined;
    if (ref !== 0 && this.store.arena.isCollection(ref)) {
      collection = this.of(this.typeOf(ref));
      collection.edit(domain, ref);
    }
    while (reader.next()) {
      if (reader.kind === EDIT.begin) {
        collection?.close();
        const type = TYPES.at(reader.type);
        collection = type && this.of(type);
        const isMade = collection && this.create(domain, bytes, keyStart, keyLength, collection);
        if (collection === undefined || isMade !== true) return 0;
        collection.flags = reader.flags;
      } else if (collection === undefined) {
        return 0;
      } else if (reader.kind === EDIT.whole) {
        collection.flags &= ~IS_PARTIAL;
      } else if (reader.kind === EDIT.put) {
        this.#putRun(collection, bytes);
      } else if (reader.kind === EDIT.cut) {
        collection.cut(bytes, reader.nameStart, reader.nameLength);
      } else if (collection instanceof ExpiringFields) {
        const { nameStart, nameLength } = reader;
        collection.setDeadline(bytes, nameStart, nameLength, deadlineOf(reader, bytes));
      } else if (collection instanceof Sequence) {
        collection.apply(reader, bytes);
      }
    }
    return collection?.close() ?? 0;
  }
}
