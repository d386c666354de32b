/** Collects the elements of a command's result collection, in pieces that are stored one a step. */
import { Journal } from '../../../engine/index.ts';
import {
  giveBytes,
  OutputBuffer,
  POOLED_BYTES_MAX,
  withView,
} from '../../../base/runtime/index.ts';

/** The size of a piece: storing it takes less than a millisecond. */
const PIECE_BYTES = 8 * 1024;
/** The first piece is loaded into an empty collection, which is several times as fast. */
const FIRST_PIECE_BYTES = 4 * PIECE_BYTES;
/** The typical output of one step. */
const BORROWED_BYTES = 8 * PIECE_BYTES;
const NO_BYTES = new Uint8Array(0);

export class Maker {
  elements = 0;
  /** The length of the longest name. */
  nameLengthMax = 0;
  /** The least memory that the collection will need, if that is known in advance. */
  expectedBytes = 0;
  /** An error that replaces the result. */
  failure: string | undefined;
  /** Holds the latest pieces back to back. */
  readonly journal = new Journal(OutputBuffer.borrowing(0, BORROWED_BYTES));
  /** Where each of those but the last ends. */
  #ends: number[] = [];
  /** The arrays with the earlier ones. Growing a single array would copy megabytes in one turn. */
  readonly #full: Array<{ readonly bytes: Uint8Array<ArrayBuffer>; readonly ends: number[] }> = [];
  #fullBytes = 0;

  constructor() {
    this.journal.isOn = true;
  }

  get bytes(): number {
    return this.#fullBytes + this.journal.out.length;
  }

  /** Frees its memory, and prepares it for reuse. */
  reset(): void {
    for (const { bytes } of this.#full.splice(0)) giveBytes(bytes);
    this.#ends = [];
    this.elements = this.nameLengthMax = this.expectedBytes = this.#fullBytes = 0;
    this.failure = undefined;
    this.journal.out.clear();
  }

  put(
    name: Uint8Array,
    start: number,
    length: number,
    value: Uint8Array = NO_BYTES,
    valueStart = 0,
    valueLength = value.length,
  ): void {
    // Entries that belong to the previous element, such as its TTL, stay in its piece.
    const { length: end } = this.journal.out;
    if (end - (this.#ends.at(-1) ?? 0) >= PIECE_BYTES && this.#fullBytes + end >= FIRST_PIECE_BYTES)
      this.#endPiece();
    this.journal.put(name, start, length, value, valueStart, valueLength);
    this.elements++;
    this.nameLengthMax = Math.max(this.nameLengthMax, length);
  }

  #endPiece(): void {
    const { out } = this.journal;
    this.#ends.push(out.length);
    if (out.length + BORROWED_BYTES < POOLED_BYTES_MAX) return;
    this.#full.push({ bytes: out.bytes, ends: this.#ends });
    this.#fullBytes += out.length;
    this.#ends = [];
    out.release();
    out.reserve(POOLED_BYTES_MAX);
  }

  /** It can be called once. A piece is valid until the next one is taken. */
  *pieces(): Generator<Uint8Array> {
    for (const { bytes, ends } of this.#full.splice(0)) {
      yield* piecesOf(bytes, ends);
      giveBytes(bytes);
    }
    const { out } = this.journal;
    yield* piecesOf(out.bytes, [...this.#ends, out.length]);
  }
}

function* piecesOf(bytes: Uint8Array, ends: readonly number[]): Generator<Uint8Array> {
  for (const [at, end] of ends.entries())
    yield withView(bytes.subarray(at === 0 ? 0 : ends[at - 1], end));
}
