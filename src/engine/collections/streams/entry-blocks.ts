/**
 * Stores a stream's entries in append-only blocks, searchable by id.
 *
 * A block starts with a base id and the field names of its first entry:
 *
 *     id 16 | entries ever added u32 | fields
 *
 * An entry stores its id as a delta from the base, and its field names only if they differ. The
 * sequence number is absolute if the milliseconds differ. The form byte gives the size of both: 0,
 * 1, 2 or 4 bytes.
 *
 *     length of the rest | form u8 | milliseconds | number | fields, if different | length, value …
 *
 * `fields` is a total length, followed by the length and name of each field.
 */
import {
  copyBytes,
  haveSameBytes,
  type OutputBuffer,
  viewOf,
} from '../../../base/runtime/index.ts';
import { TYPE } from '../collection.ts';
import { compareIds, distance, halfAt, ID_BYTES, newId, NUMBER_AT, putSum } from './entry-ids.ts';
import { lengthAt, lengthBytes, putLength } from '../lengths.ts';
import { Sequence } from '../sequence.ts';
import type { CollectionStore } from '../store.ts';

/** Offsets in a block. */
const PUT_AT = ID_BYTES;
const FIELDS_AT = PUT_AT + 4;
/** Applies whatever the settings, because a block grows by copying. */
export const BLOCK_BYTES_MAX = 64 * 1024;
/** From this many entries on, the last block reserves a quarter more capacity, up to a limit. */
const GROWING_ENTRIES_MIN = 16;
const GROWTH_SHIFT = 2;
const SPARE_BYTES_MAX = 1024;

/** Bytes of a number, by two bits of an entry's form. */
const SIZES = Uint8Array.of(0, 1, 2, 4);
const STRIDE = 8;
const HAS_OWN_FIELDS = 0x10;
const NUMBER_MAX = 2 ** 32 - 1;
const ZERO = newId();

export abstract class EntryBlocks extends Sequence {
  /** The current field's value, in `octets`. Its name is at `nameStart`. */
  valueStart = 0;
  valueLength = 0;
  /** Whether the last search found the exact id. */
  isFound = false;
  /** The block's shared field names, without their total length. */
  #sharedStart = 0;
  #sharedEnd = 0;
  /** The current entry's id, relative to the block's. */
  #ms = 0;
  #number = 0;
  #fieldAt = 0;
  #fieldsEnd = 0;
  #valueAt = 0;
  /** The search id, relative to the block's and in full. */
  #msSought = 0;
  #numberSought = 0;
  #sought: Uint8Array = ZERO;

  constructor(store: CollectionStore) {
    super(store, TYPE.stream, { isFrom: (block) => this.#isFrom(block) });
  }

  /** The number of entries below an id; with `isAfter`, below or equal. */
  entriesBefore(id: Uint8Array, isAfter = false): number {
    this.isFound = false;
    if (this.count === 0) return 0;
    const { tree } = this;
    this.#sought = id;
    tree.seekKey(halfAt(id, 0));
    let { rank } = tree;
    this.enter();
    this.#measure(id, 0);
    let at = this.end;
    // Compare only every `STRIDE`th id until one is past the target.
    for (let left = tree.leafCount; left > STRIDE; left -= STRIDE) {
      const ahead = this.#skip(at, STRIDE);
      if (this.#compareAt(ahead) > 0) break;
      at = ahead;
      rank += STRIDE;
    }
    for (; at < this.leafBytes; at = this.#skip(at, 1), rank++) {
      const order = this.#compareAt(at);
      if (order < 0) continue;
      this.isFound = order === 0;
      return isAfter && order === 0 ? rank + 1 : rank;
    }
    return rank;
  }

  /** Compares the id of an entry in the current block with the search id. */
  #compareAt(from: number): number {
    const { octets } = this;
    const at = this.leafStart + from + lengthBytes(lengthAt(octets, this.leafStart + from));
    const form = octets[at];
    const msBytes = SIZES[form & 3];
    return (
      numberAt(octets, at + 1, msBytes) - this.#msSought ||
      numberAt(octets, at + 1 + msBytes, SIZES[(form >>> 2) & 3]) - this.#numberSought
    );
  }

  override seek(rank: number): void {
    this.assertOpen();
    const place = this.tree.seekRank(rank);
    this.enter();
    this.read(this.#skip(this.end, place));
  }

  /** The offset in the current block after `count` entries from `from`. */
  #skip(from: number, count: number): number {
    const { octets, leafStart } = this;
    let at = leafStart + from;
    for (let left = count; left > 0; left--) {
      const length = lengthAt(octets, at);
      at += lengthBytes(length) + length;
    }
    return at - leafStart;
  }

  /** The number of entries in leading whole blocks, at most `count` and `limit`. */
  inWholeBlocks(count: number, limit: number): number {
    const { tree } = this;
    let whole = 0;
    if (count === 0) return 0;
    tree.seekRank(0);
    while (whole + tree.leafCount <= Math.min(count, limit)) {
      whole += tree.leafCount;
      if (!tree.step(1)) break;
    }
    return whole;
  }

  get blocks(): number {
    return this.tree.leaves;
  }

  /** Copies the current entry's id. */
  copyId(to: Uint8Array, at = 0): void {
    const { octets, leafStart } = this;
    putSum(to, at, octets, leafStart, this.#ms);
    if (this.#ms === 0) putSum(to, at + NUMBER_AT, octets, leafStart + NUMBER_AT, this.#number);
    else putSum(to, at + NUMBER_AT, ZERO, 0, this.#number);
  }

  /** The number of fields of the current entry that `nextField` has not read yet. */
  get fieldCount(): number {
    const { octets } = this;
    let count = 0;
    for (let at = this.#fieldAt; at < this.#fieldsEnd; count++) {
      const length = lengthAt(octets, at);
      at += lengthBytes(length) + length;
    }
    return count;
  }

  /** Reads its next field; false after the last. */
  nextField(): boolean {
    if (this.#fieldAt >= this.#fieldsEnd) return false;
    const { octets } = this;
    this.nameLength = lengthAt(octets, this.#fieldAt);
    this.nameStart = this.#fieldAt + lengthBytes(this.nameLength);
    this.#fieldAt = this.nameStart + this.nameLength;
    this.valueLength = lengthAt(octets, this.#valueAt);
    this.valueStart = this.#valueAt + lengthBytes(this.valueLength);
    this.#valueAt = this.valueStart + this.valueLength;
    return true;
  }

  /** Appends the current entry's fields and values, in the format that `append` takes. */
  protected copyContent(to: OutputBuffer): void {
    const { octets } = this;
    appendLength(to, this.#fieldsEnd - this.#fieldAt);
    to.append(octets, this.#fieldAt, this.#fieldsEnd);
    to.append(octets, this.#valueAt, this.leafStart + this.end);
  }

  /** Removes `count` entries after the first `before`. */
  protected removeEntries(before: number, count: number): void {
    const { tree, store } = this;
    for (let left = count; left > 0;) {
      const kept = tree.seekRank(before);
      const { leafCount } = tree;
      const removed = Math.min(left, leafCount - kept);
      tree.counted(-removed);
      left -= removed;
      if (removed === leafCount) {
        // Blocks are never merged, so that they match Redis' stream nodes.
        tree.shrunk(0);
        continue;
      }
      this.enter();
      const from = this.#skip(this.end, kept);
      // The first block will soon be freed, so it is not reallocated.
      const spare =
        before === 0 && tree.depth > 0 ? BLOCK_BYTES_MAX : this.leafBytes >>> GROWTH_SHIFT;
      store.parts.splice(tree.leaf, from, this.#skip(from, removed) - from, 0, spare);
    }
  }

  protected override enter(): void {
    super.enter();
    const { octets } = this;
    const at = this.leafStart + FIELDS_AT;
    const length = lengthAt(octets, at);
    this.#sharedStart = at + lengthBytes(length);
    this.#sharedEnd = this.#sharedStart + length;
    this.end = this.#sharedEnd - this.leafStart;
  }

  protected read(from: number): void {
    const { octets } = this;
    let at = this.leafStart + from;
    const length = lengthAt(octets, at);
    at += lengthBytes(length);
    this.at = from;
    this.end = at + length - this.leafStart;
    const form = octets[at++];
    const msBytes = SIZES[form & 3];
    const numberBytes = SIZES[(form >>> 2) & 3];
    this.#ms = numberAt(octets, at, msBytes);
    this.#number = numberAt(octets, at + msBytes, numberBytes);
    at += msBytes + numberBytes;
    this.#fieldAt = this.#sharedStart;
    this.#fieldsEnd = this.#sharedEnd;
    if ((form & HAS_OWN_FIELDS) !== 0) {
      const fieldsBytes = lengthAt(octets, at);
      this.#fieldAt = at + lengthBytes(fieldsBytes);
      at = this.#fieldsEnd = this.#fieldAt + fieldsBytes;
    }
    this.#valueAt = at;
  }

  #isFrom(block: number): boolean {
    const { parts } = this.store;
    parts.select(block);
    return compareIds(parts.octets, parts.start, this.#sought, 0) <= 0;
  }

  /** Computes an id's delta from the current block's id; false if it is too large to encode. */
  #measure(ids: Uint8Array, start: number): boolean {
    const { octets, leafStart } = this;
    this.#msSought = distance(ids, start, octets, leafStart);
    this.#numberSought =
      this.#msSought === 0
        ? distance(ids, start + NUMBER_AT, octets, leafStart + NUMBER_AT)
        : halfAt(ids, start + NUMBER_AT);
    return this.#msSought <= NUMBER_MAX && this.#numberSought <= NUMBER_MAX;
  }

  /**
   * Appends an entry.
   *
   * @param content the field names with their total length, then the values
   */
  protected append(
    ids: Uint8Array,
    idStart: number,
    content: Uint8Array,
    start: number,
    length: number,
  ): void {
    const { tree } = this;
    const { parts } = this.store;
    const fieldsBytes = lengthAt(content, start);
    const valuesStart = start + lengthBytes(fieldsBytes) + fieldsBytes;
    if (tree.top !== 0) {
      tree.seekRank(tree.count - 1);
      this.enter();
    }
    if (tree.top !== 0 && this.#fitsBlock(length) && this.#measure(ids, idStart)) tree.counted(1);
    else this.#beginBlock(ids, idStart, content, start, valuesStart);
    const sharedBytes = this.#sharedEnd - this.#sharedStart;
    const isAlike =
      sharedBytes === fieldsBytes &&
      haveSameBytes(
        content,
        valuesStart - fieldsBytes,
        this.octets,
        this.#sharedStart,
        sharedBytes,
      );
    const from = isAlike ? valuesStart : start;
    const msForm = formOf(this.#msSought);
    const numberForm = formOf(this.#numberSought);
    const bytes = 1 + SIZES[msForm] + SIZES[numberForm] + start + length - from;
    const at = this.leafBytes;
    const isGrowing = tree.count >= GROWING_ENTRIES_MIN && bytes <= SPARE_BYTES_MAX;
    const spare = isGrowing ? Math.min(SPARE_BYTES_MAX, (tree.count >>> GROWTH_SHIFT) * bytes) : 0;
    parts.splice(tree.leaf, at, 0, lengthBytes(bytes) + bytes, spare);
    const { octets, view } = parts;
    let to = putLength(octets, parts.start + at, bytes);
    octets[to++] = msForm | (numberForm << 2) | (isAlike ? 0 : HAS_OWN_FIELDS);
    to = putNumber(octets, to, this.#msSought, SIZES[msForm]);
    to = putNumber(octets, to, this.#numberSought, SIZES[numberForm]);
    copyBytes(content, from, octets, to, start + length - from);
    view.setUint32(parts.start + PUT_AT, view.getUint32(parts.start + PUT_AT, true) + 1, true);
  }

  /** Whether the settings allow another entry in the current block. */
  #fitsBlock(bytes: number): boolean {
    const { blockEntriesMax, blockBytesMax } = this.store.limits;
    const entriesPut = viewOf(this.octets).getUint32(this.leafStart + PUT_AT, true);
    if (blockEntriesMax > 0 && entriesPut >= blockEntriesMax) return false;
    const most = blockBytesMax === 0 ? BLOCK_BYTES_MAX : Math.min(blockBytesMax, BLOCK_BYTES_MAX);
    return this.leafBytes + bytes < most;
  }

  /** Starts a new block, and counts the entry that is about to be added to it. */
  #beginBlock(
    ids: Uint8Array,
    idStart: number,
    content: Uint8Array,
    start: number,
    fieldsEnd: number,
  ): void {
    const { tree } = this;
    const { parts } = this.store;
    if (tree.top !== 0) parts.trim(tree.leaf);
    const block = parts.make(FIELDS_AT + fieldsEnd - start);
    parts.select(block);
    copyBytes(ids, idStart, parts.octets, parts.start, ID_BYTES);
    viewOf(parts.octets).setUint32(parts.start + PUT_AT, 0, true);
    copyBytes(content, start, parts.octets, parts.start + FIELDS_AT, fieldsEnd - start);
    if (tree.top === 0) {
      tree.leaf = tree.top = block;
      tree.counted(1);
    } else {
      tree.counted(1);
      tree.insertAfter(block, 1, halfAt(ids, idStart));
      tree.seekRank(tree.count - 1);
    }
    this.enter();
    this.#measure(ids, idStart);
  }
}

function appendLength(out: OutputBuffer, length: number): void {
  out.reserve(4);
  out.length = putLength(out.bytes, out.length, length);
}

/** The size of a number, as an index into `SIZES`. */
function formOf(value: number): number {
  if (value < 0x100) return value === 0 ? 0 : 1;
  return value < 0x1_0000 ? 2 : 3;
}

function numberAt(octets: Uint8Array, at: number, bytes: number): number {
  if (bytes === 0) return 0;
  if (bytes === 1) return octets[at];
  return bytes === 2 ? octets[at] | (octets[at + 1] << 8) : viewOf(octets).getUint32(at, true);
}

/** @returns the offset after the number */
function putNumber(octets: Uint8Array, at: number, value: number, bytes: number): number {
  for (let byte = 0; byte < bytes; byte++) octets[at + byte] = value >>> (8 * byte);
  return at + bytes;
}
