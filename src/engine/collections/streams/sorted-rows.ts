/**
 * A stream's consumer group state, as sorted rows that are searched by prefix:
 *
 *     group     1 | name | number u32 | last id 16 | entries read f64 | pending u32 | consumers u32
 *     consumer  2 | group number u32 | name | seen f64 | active f64 | pending u32
 *     pending   3 | group number u32 | id 16 | delivered f64 | times f64 | consumer name
 *     owned     4 | group number u32 | length u32 | consumer name | id 16
 *
 * Numbers are big-endian, and times are Unix milliseconds. Rows are sorted by their name, the part
 * before the value, so rows of one kind and group are contiguous. `owned` rows index the pending
 * entries by consumer.
 */
import { haveSameBytes, invariant, viewOf } from '../../../base/runtime/index.ts';
import { lengthAt, lengthBefore, lengthBytes } from '../lengths.ts';
import { List, packedBytes } from '../list.ts';
import type { CollectionStore } from '../store.ts';
import { RowDraft } from './row-draft.ts';

export const ROW = { group: 1, consumer: 2, pending: 3, owned: 4 } as const;

export const GROUP_VALUE_BYTES = 36;
export const CONSUMER_VALUE_BYTES = 20;
export const PENDING_NAME_BYTES = 21;
/** For longer names, a native comparison is faster. */
export const COMPARED_IN_LOOP_MAX = 256;

/** Shared: a suspended command leaves its cursors behind, and a draft can be as long as a name. */
const DRAFT = new RowDraft();

export class SortedRows extends List {
  /** Whether the last search found the exact name. */
  isFound = false;
  /** The name to search for, or the row to store. It does not outlast a step. */
  readonly draft = DRAFT;
  /** Whether the cursor is on a row, rather than past the last. */
  #hasRow = false;
  /** By row kind: the rank of the last search. Entries are mostly read and acked in order. */
  readonly #likelyRanks = new Int32Array(ROW.owned + 1);
  /** Row offsets of the leaf being searched. */
  readonly #starts: number[] = [];

  constructor(store: CollectionStore) {
    super(store, { isFrom: (part) => this.#isFrom(part) });
  }

  /** The rows have no record of their own; the stream is opened instead. */
  protected override assertOpen(): void {}

  protected override assertEditing(): void {
    invariant(this.store.editedRef !== 0, 'the stream is not being edited');
  }

  /** Never rebuilds the list, because `abandon` would reset the whole stream. */
  override remove(rank: number, count: number): void {
    this.removeSingly(rank, count);
  }

  /** Moves to the first row whose name is not before the draft, if any, and returns its rank. */
  seekDraft(): number {
    const { tree } = this;
    this.isFound = this.#hasRow = false;
    if (tree.count === 0) return 0;
    this.store.parts.willCopy(this.draft.out.length);
    const kind = this.draft.out.bytes[0];
    const before = this.#seekLeaf(Math.min(this.#likelyRanks[kind], tree.count - 1));
    // Groups and consumers come first, and are few.
    const rank = before + (kind <= ROW.consumer ? this.#scanLeaf() : this.#searchLeaf());
    this.#hasRow ||= this.next();
    this.#likelyRanks[kind] = rank;
    return rank;
  }

  /** Enters the draft's leaf, trying that of `likelyRank` first. Returns the leaf's first rank. */
  #seekLeaf(likelyRank: number): number {
    const { tree } = this;
    const before = likelyRank - tree.seekRank(likelyRank);
    this.enter();
    const isFrom = before === 0 || this.#compareAt(this.octets, this.leafStart) <= 0;
    if (isFrom && (before + tree.leafCount === tree.count || this.#compareLast() >= 0))
      return before;
    tree.seekKey(0);
    this.enter();
    return tree.rank;
  }

  /** Moves to the next row. */
  seekNext(): void {
    this.#hasRow = this.next();
  }

  /** Whether a row was found, and begins with the first `bytes` of the draft. */
  beginsAsDraft(bytes: number): boolean {
    if (!this.#hasRow || this.nameLength < bytes) return false;
    return haveSameBytes(this.draft.out.bytes, 0, this.octets, this.nameStart, bytes);
  }

  /** Stores the draft at the rank that `seekDraft` has just returned for its name. */
  putDraft(rank: number): void {
    const { bytes, length } = this.draft.out;
    if (this.isFound) this.replaceFound(rank, bytes, 0, length);
    else this.insert(rank, bytes, 0, length);
  }

  /** Linear search in the current leaf: reads and returns the first row not before the draft. */
  #scanLeaf(): number {
    let place = 0;
    for (; this.end < this.leafBytes; place++) if (this.#arrives(this.end)) break;
    return place;
  }

  /** Like `#scanLeaf`, by binary search. */
  #searchLeaf(): number {
    const { octets, leafStart } = this;
    const starts = this.#starts;
    const count = this.tree.leafCount;
    for (let place = 0, at = leafStart; place < count; place++) {
      starts[place] = at;
      at += packedBytes(lengthAt(octets, at));
    }
    let low = 0;
    for (let high = count; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#compareAt(octets, starts[middle]) < 0) low = middle + 1;
      else high = middle;
    }
    if (low < count) this.#arrives(starts[low] - leafStart);
    else this.end = this.leafBytes;
    return low;
  }

  /** Reads a row of the current leaf; true if it is not before the draft. */
  #arrives(from: number): boolean {
    this.read(from);
    const order = this.#compare(this.octets, this.nameStart, this.nameLength);
    this.isFound = order === 0;
    return (this.#hasRow = order >= 0);
  }

  #isFrom(part: number): boolean {
    const { parts } = this.store;
    parts.select(part);
    return this.#compareAt(parts.octets, parts.start) <= 0;
  }

  #compareLast(): number {
    const end = this.leafStart + this.leafBytes;
    return this.#compareAt(this.octets, end - packedBytes(lengthBefore(this.octets, end)));
  }

  /** Like `#compare`, for the packed row at `at`. */
  #compareAt(octets: Uint8Array, at: number): number {
    const length = lengthAt(octets, at);
    return this.#compare(octets, at + lengthBytes(length), length);
  }

  /** Compares the name of a row with the draft. */
  #compare(octets: Uint8Array, start: number, rowLength: number): number {
    const { bytes, length: soughtLength } = this.draft.out;
    const length = nameBytes(octets[start], rowLength);
    const common = Math.min(length, soughtLength);
    if (common > COMPARED_IN_LOOP_MAX) {
      const name = octets.subarray(start, start + length);
      return Buffer.compare(name, bytes.subarray(0, soughtLength));
    }
    const row = viewOf(octets);
    const sought = viewOf(bytes);
    let at = 0;
    while (at + 4 <= common && row.getInt32(start + at, true) === sought.getInt32(at, true))
      at += 4;
    for (; at < common; at++) {
      const difference = octets[start + at] - bytes[at];
      if (difference !== 0) return difference;
    }
    return length - soughtLength;
  }
}

/** How many bytes of a row are its name. */
function nameBytes(kind: number, rowBytes: number): number {
  if (kind === ROW.pending) return PENDING_NAME_BYTES;
  if (kind === ROW.owned) return rowBytes;
  return rowBytes - (kind === ROW.group ? GROUP_VALUE_BYTES : CONSUMER_VALUE_BYTES);
}
