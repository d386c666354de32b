/** A command's temporary list of members and scores, in its working memory. */
import type { Collection } from '../../../engine/index.ts';
import { writeBulk } from '../../../base/resp/index.ts';
import {
  compareBytes,
  copyBytes,
  viewOf,
  withView,
  type OutputBuffer,
} from '../../../base/runtime/index.ts';
import { placesInOrder, type Compare } from '../../exec/sort-in-steps.ts';
import { WorkingMemoryError, type Workspace } from '../../exec/working-memory.ts';
import type { Work } from '../../exec/work.ts';
import type { Maker } from './maker.ts';
import { ELEMENT_BYTES, PIECE_BYTES } from './walks.ts';

const SCORE = withView(new Uint8Array(8));
const NO_BYTES = withView(new Uint8Array(0));
/** The native comparison takes longer to call than shorter names take to compare. */
const SHORT_NAME_BYTES = 256;

/**
 * Members are stored in chunks, and their names in pages: growing a single array would stall, and
 * allocating for each member would trigger garbage collection. A member's row has its score, the
 * page and offset of its name in 32 bits, and the name's length.
 */
const CHUNK_SHIFT = 12;
const CHUNK_MASK = 2 ** CHUNK_SHIFT - 1;
const ROW = { score: 0, offset: 8, page: 10, length: 12 } as const;
const ROW_BYTES = 16;
const PAGE_BYTES = 64 * 1024;
const PAGES_MAX = 2 ** 16;
const TOO_MANY_PAGES = 'OOM the command needs over 2 GB for names: use it on less data at a time';
const INDEX_BYTES = 4;
/** Fewer indexes are cheaper to allocate on the heap. */
const INDEXES_POOLED_MIN = 1024;

/** The working memory for each member of a sorted list, besides its name. */
export const MEMBER_BYTES = ROW_BYTES + 2 * INDEX_BYTES;

const rowOf = (index: number): number => (index & CHUNK_MASK) * ROW_BYTES;

export class ScoredMembers {
  count = 0;
  readonly #space: Workspace;
  readonly #chunks: DataView[] = [];
  readonly #pages: Uint8Array[] = [];
  readonly #arrays: Array<Uint8Array<ArrayBuffer>> = [];
  /** The free bytes at the end of the last page. */
  #bytesLeft = -1;
  #pageEnd = 0;

  constructor(space: Workspace) {
    this.#space = space;
  }

  /** The number of pages that the names take. */
  get pageCount(): number {
    return this.#pages.length;
  }

  /** Frees its memory before the command ends, including the results of `inOrder`. */
  end(): void {
    for (const array of this.#arrays) this.#space.free(array);
  }

  /** Adds the collection's current member with this score. */
  add({ octets, nameStart, nameLength }: Collection, score: number): void {
    this.addName(octets, nameStart, nameLength, score);
  }

  /** @param prefix stored as the beginning of the name */
  addName(
    name: Uint8Array,
    start: number,
    length: number,
    score: number,
    prefix: Uint8Array = NO_BYTES,
  ): void {
    const bytes = prefix.length + length;
    if (bytes >= this.#bytesLeft) this.#addPage(bytes);
    if (this.count >> CHUNK_SHIFT === this.#chunks.length) {
      this.#chunks.push(viewOf(this.#allocate((CHUNK_MASK + 1) * ROW_BYTES)));
    }
    const [page, offset] = [this.#pages.length - 1, this.#pageEnd];
    if (prefix.length > 0) copyBytes(prefix, 0, this.#pages[page], offset, prefix.length);
    copyBytes(name, start, this.#pages[page], offset + prefix.length, length);
    this.#pageEnd += bytes;
    this.#bytesLeft -= bytes;
    const chunk = this.#chunks[this.count >> CHUNK_SHIFT];
    const row = rowOf(this.count++);
    chunk.setFloat64(row + ROW.score, score, true);
    chunk.setUint16(row + ROW.offset, offset, true);
    chunk.setUint16(row + ROW.page, page, true);
    chunk.setUint32(row + ROW.length, bytes, true);
  }

  /** Removes the member that was just added. */
  dropLast(): void {
    const length = this.lengthAt(--this.count);
    if (length < PAGE_BYTES) {
      this.#pageEnd -= length;
      this.#bytesLeft += length;
      return;
    }
    const page = this.#pages.pop();
    const at = this.#arrays.findLastIndex((array) => array === page);
    this.#space.free(this.#arrays.splice(at, 1)[0]);
  }

  scoreAt(index: number): number {
    return this.#chunks[index >> CHUNK_SHIFT].getFloat64(rowOf(index) + ROW.score, true);
  }

  setScoreAt(index: number, score: number): void {
    this.#chunks[index >> CHUNK_SHIFT].setFloat64(rowOf(index) + ROW.score, score, true);
  }

  /** A name is `lengthAt` bytes of `pageAt`, from `startAt`. */
  pageAt(index: number): Uint8Array {
    return this.#pages[this.#chunks[index >> CHUNK_SHIFT].getUint16(rowOf(index) + ROW.page, true)];
  }

  startAt(index: number): number {
    return this.#chunks[index >> CHUNK_SHIFT].getUint16(rowOf(index) + ROW.offset, true);
  }

  lengthAt(index: number): number {
    return this.#chunks[index >> CHUNK_SHIFT].getUint32(rowOf(index) + ROW.length, true);
  }

  /** Whether this member has the name of the collection's current one. */
  isNamedLike(index: number, { octets, nameStart, nameLength }: Collection): boolean {
    const [page, start, length] = [this.pageAt(index), this.startAt(index), this.lengthAt(index)];
    return compareBytes(page, start, length, octets, nameStart, nameLength) === 0;
  }

  writeName(out: OutputBuffer, index: number): void {
    const start = this.startAt(index);
    writeBulk(out, this.pageAt(index), start, start + this.lengthAt(index));
  }

  /** Visits the members at these indexes, yielding regularly. */
  *each(places: Int32Array, visit: (index: number) => void): Work {
    for (let at = 0, bytes = 0; at < places.length; at++) {
      visit(places[at]);
      if ((bytes += this.lengthAt(places[at]) + ELEMENT_BYTES) < PIECE_BYTES) continue;
      bytes = 0;
      yield;
    }
  }

  /** Writes the members to a new sorted set, in order because that is fastest. */
  *giveTo(maker: Maker): Work {
    yield* this.each(yield* this.inOrder(), (index) => {
      putScored(
        maker,
        this.pageAt(index),
        this.startAt(index),
        this.lengthAt(index),
        this.scoreAt(index) + 0,
      );
    });
  }

  /**
   * The members' indexes in a stable order; by default, by score and then by name.
   *
   * @param wanted only the first this many are returned
   */
  inOrder(
    compare: Compare = (one, other) => this.compare(one, other),
    wanted = this.count,
  ): Generator<undefined, Int32Array> {
    const { count } = this;
    if (count < INDEXES_POOLED_MIN) return placesInOrder(count, compare, wanted);
    const allocate = (): Int32Array =>
      new Int32Array(this.#allocate(count * INDEX_BYTES).buffer, 0, count);
    return placesInOrder(count, compare, wanted, allocate);
  }

  compare(one: number, other: number): number {
    return (
      this.scoreAt(one) - this.scoreAt(other) ||
      this.compareNames(one, 0, this.lengthAt(one), other, 0, this.lengthAt(other))
    );
  }

  /** Compares the parts of two names, each given by its start and end within the name. */
  compareNames(
    one: number,
    from: number,
    to: number,
    other: number,
    otherFrom: number,
    otherTo: number,
  ): number {
    const page = this.pageAt(one);
    const start = this.startAt(one);
    const otherPage = this.pageAt(other);
    const otherStart = this.startAt(other);
    if (to - from <= SHORT_NAME_BYTES) {
      return compareBytes(
        page,
        start + from,
        to - from,
        otherPage,
        otherStart + otherFrom,
        otherTo - otherFrom,
      );
    }
    return Buffer.compare(
      page.subarray(start + from, start + to),
      otherPage.subarray(otherStart + otherFrom, otherStart + otherTo),
    );
  }

  /** Starts a page. A name that fills one gets its own. */
  #addPage(nameBytes: number): void {
    if (this.#pages.length === PAGES_MAX) throw new WorkingMemoryError(TOO_MANY_PAGES);
    this.#bytesLeft = Math.max(PAGE_BYTES, nameBytes);
    this.#pageEnd = 0;
    this.#pages.push(this.#allocate(this.#bytesLeft));
  }

  #allocate(length: number): Uint8Array<ArrayBuffer> {
    const array = this.#space.allocate(length);
    this.#arrays.push(array);
    return array;
  }
}

/** Adds a member and its score to a sorted set that is being built. It keeps -0: add 0 to avoid that. */
export function putScored(
  maker: Maker,
  name: Uint8Array,
  start: number,
  length: number,
  score: number,
): void {
  viewOf(SCORE).setFloat64(0, score, true);
  maker.put(name, start, length, SCORE);
}
