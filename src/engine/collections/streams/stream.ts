/**
 * Cursor for streams: entries in blocks, plus the consumer groups' rows.
 *
 * The rows take the first ranks and the entries follow, so both replicate as one `Sequence`.
 */
import { copyBytes, OutputBuffer, viewOf, withView } from '../../../base/runtime/index.ts';
import { ROOT_BYTES } from '../../record-sizes.ts';
import { emptyRoot, TYPE } from '../collection.ts';
import { EntryBlocks } from './entry-blocks.ts';
import { copyId, ID_BYTES, newId } from './entry-ids.ts';
import type { Journal } from '../journal.ts';
import { lengthBytes, putLength } from '../lengths.ts';
import type { PartTree } from '../part-tree.ts';
import { SortedRows } from './sorted-rows.ts';
import type { CollectionStore } from '../store.ts';
import { DESCRIBED_BYTES, DESCRIBED_TOGETHER } from '../sequence.ts';

/** Offsets of the stream's metadata, which follows the common collection header. */
const NUMBERS = { lastId: 0, deletedIdMax: 16, added: 32, rows: 40, groupsMade: 44 } as const;
const NUMBERS_BYTES = 48;

/** The first byte of an entry element. Rows start with their `ROW` kind instead. */
const ENTRY = 0;
const HEAD_BYTES = 1 + ID_BYTES;
/** Entries up to this size are assembled without an allocation. */
const ELEMENT_BYTES_KEPT = 256 * 1024;
const NO_BYTES = new Uint8Array(0);

/** A request's arguments, or an equivalent list of byte ranges. */
interface Arguments {
  readonly bytes: Uint8Array;
  /** Argument i is `bytes[starts[i], ends[i])`. */
  readonly starts: ArrayLike<number>;
  readonly ends: ArrayLike<number>;
}

/** The record value of an empty stream. */
export function emptyStreamRoot(): Uint8Array {
  const root = new Uint8Array(ROOT_BYTES + NUMBERS_BYTES);
  root.set(emptyRoot(TYPE.stream));
  return root;
}

export class Stream extends EntryBlocks {
  /** Consumer group state. */
  readonly rows: SortedRows;
  readonly #numbers = withView(new Uint8Array(NUMBERS_BYTES));
  /** The highest id ever added. */
  readonly lastId = withView(this.#numbers.subarray(NUMBERS.lastId, NUMBERS.lastId + ID_BYTES));
  /** The highest id that was deleted individually, rather than by trimming. */
  readonly deletedIdMax = withView(
    this.#numbers.subarray(NUMBERS.deletedIdMax, NUMBERS.deletedIdMax + ID_BYTES),
  );
  /** Scratch buffer for an element in journal format. */
  readonly #element = OutputBuffer.borrowing(256, ELEMENT_BYTES_KEPT);
  readonly #id = newId();

  constructor(store: CollectionStore) {
    super(store);
    this.rows = new SortedRows(store);
  }

  /** Entries that were ever added. */
  get added(): number {
    return viewOf(this.#numbers).getFloat64(NUMBERS.added, true);
  }

  set added(count: number) {
    viewOf(this.#numbers).setFloat64(NUMBERS.added, count, true);
  }

  /** Groups ever created, which is also the next group's number. */
  get groupsMade(): number {
    return viewOf(this.#numbers).getUint32(NUMBERS.groupsMade, true);
  }

  set groupsMade(count: number) {
    viewOf(this.#numbers).setUint32(NUMBERS.groupsMade, count, true);
  }

  override get size(): number {
    return this.rows.count + this.count;
  }

  override close(): number {
    viewOf(this.#numbers).setUint32(NUMBERS.rows, this.rows.count, true);
    const ref = super.close();
    const { arena } = this.store;
    const to = arena.valueStart(ref) + ROOT_BYTES;
    copyBytes(this.#numbers, 0, arena.octets(ref), to, NUMBERS_BYTES);
    return ref;
  }

  protected override opened(): void {
    const { arena } = this.store;
    const { ref } = this;
    const from = arena.valueStart(ref) + ROOT_BYTES;
    copyBytes(arena.octets(ref), from, this.#numbers, 0, NUMBERS_BYTES);
    const { tree } = this.rows;
    tree.depth = this.root.secondDepth;
    tree.top = this.root.secondTop;
    tree.count = viewOf(this.#numbers).getUint32(NUMBERS.rows, true);
  }

  protected override get second(): PartTree {
    return this.rows.tree;
  }

  /** Appends an entry with a new highest id. Arguments `[first, end)` are its fields and values. */
  add(id: Uint8Array, { bytes, starts, ends }: Arguments, first: number, end: number): void {
    let fieldsBytes = 0;
    let valuesBytes = 0;
    for (let at = first; at < end; at += 2) {
      const nameLength = ends[at] - starts[at];
      const valueLength = ends[at + 1] - starts[at + 1];
      fieldsBytes += lengthBytes(nameLength) + nameLength;
      valuesBytes += lengthBytes(valueLength) + valueLength;
    }
    const elementBytes = HEAD_BYTES + lengthBytes(fieldsBytes) + fieldsBytes + valuesBytes;
    this.#beginElement();
    this.#element.reserve(elementBytes);
    const element = this.#element.bytes;
    copyId(id, 0, element, 1);
    let to = putLength(element, HEAD_BYTES, fieldsBytes);
    for (let from = first; from <= first + 1; from++) {
      for (let at = from; at < end; at += 2) {
        const length = ends[at] - starts[at];
        to = putLength(element, to, length);
        copyBytes(bytes, starts[at], element, to, length);
        to += length;
      }
    }
    this.insert(this.size, element, 0, elementBytes);
  }

  /** Journals the metadata. Call after changing it. */
  noteNumbers(journal = this.store.journal): void {
    journal.put(NO_BYTES, 0, 0, this.#numbers, 0, NUMBERS_BYTES);
  }

  insert(rank: number, bytes: Uint8Array, start: number, length: number): void {
    this.assertEditing();
    if (bytes[start] !== ENTRY) {
      this.rows.insert(rank, bytes, start, length);
      return;
    }
    this.store.journal.insert(rank, bytes, start, length);
    this.#add(bytes, start + 1, bytes, start + HEAD_BYTES, length - HEAD_BYTES);
  }

  /** Appends the next element, when loading a stream from a journal. */
  put(
    name: Uint8Array,
    start: number,
    length: number,
    value: Uint8Array,
    valueStart: number,
    valueLength: number,
  ): boolean {
    if (length === 0) {
      copyBytes(value, valueStart, this.#numbers, 0, NUMBERS_BYTES);
      this.noteNumbers();
    } else if (name[start] === ENTRY) {
      this.store.journal.put(name, start, length, value, valueStart, valueLength);
      this.#add(name, start + 1, value, valueStart, valueLength);
    } else {
      this.rows.insert(this.rows.count, name, start, length);
    }
    return true;
  }

  remove(rank: number, count: number): void {
    this.assertEditing();
    const { rows } = this;
    const ofRows = Math.max(0, Math.min(count, rows.count - rank));
    if (ofRows > 0) rows.remove(rank, ofRows);
    if (count === ofRows) return;
    const before = Math.max(0, rank - rows.count);
    this.store.journal.remove(rows.count + before, count - ofRows);
    this.removeEntries(before, count - ofRows);
  }

  replace(rank: number, bytes: Uint8Array, start: number, length: number): void {
    this.rows.replace(rank, bytes, start, length);
  }

  describe(journal: Journal): void {
    this.#describe(0, Infinity, journal);
    this.noteNumbers(journal);
  }

  /** The cursor is the next rank. */
  describeSome(cursor: number, journal: Journal): number {
    const next = cursor + this.#describe(cursor, DESCRIBED_TOGETHER, journal, DESCRIBED_BYTES);
    if (next < this.size) return next;
    // The metadata goes last, because loading entries changes it.
    this.noteNumbers(journal);
    return 0;
  }

  /** No command scans a stream. */
  scan(): number {
    return 0;
  }

  /** Returns the number of elements written. */
  #describe(from: number, count: number, journal: Journal, bytesMax = Infinity): number {
    const { rows } = this;
    const end = journal.out.length + bytesMax;
    let written = 0;
    rows.walk(from, Math.min(count, Math.max(0, rows.count - from)), 1, () => {
      if (journal.out.length >= end) return;
      written++;
      journal.put(rows.octets, rows.nameStart, rows.nameLength, NO_BYTES, 0, 0);
    });
    const first = Math.max(0, from - rows.count);
    const element = this.#element;
    this.walk(first, from + count - rows.count - first, 1, () => {
      if (journal.out.length >= end) return;
      written++;
      this.#beginElement();
      this.copyId(this.#id);
      element.append(this.#id);
      this.copyContent(element);
      const { bytes, length } = element;
      journal.put(bytes, 0, HEAD_BYTES, bytes, HEAD_BYTES, length - HEAD_BYTES);
    });
    return written;
  }

  #beginElement(): void {
    const element = this.#element;
    element.clear();
    element.reserve(1);
    element.bytes[element.length++] = ENTRY;
  }

  #add(ids: Uint8Array, idStart: number, content: Uint8Array, start: number, length: number): void {
    this.append(ids, idStart, content, start, length);
    copyBytes(ids, idStart, this.lastId, 0, ID_BYTES);
    this.added++;
  }
}
