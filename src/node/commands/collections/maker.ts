/** Collects the elements of a command's result collection, in pieces that are stored one a step. */
import { Journal } from '../../../engine/index.ts';
import { OutputBuffer, withView } from '../../../base/runtime/index.ts';

/** The size of a piece: storing it takes less than a millisecond. */
const PIECE_BYTES = 8 * 1024;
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
  /** Holds the pieces back to back. */
  readonly journal = new Journal(OutputBuffer.borrowing(0, BORROWED_BYTES));
  /** Where each piece but the last ends. */
  #ends: number[] = [];

  constructor() {
    this.journal.isOn = true;
  }

  get bytes(): number {
    return this.journal.out.length;
  }

  /** Frees its memory, and prepares it for reuse. */
  reset(): void {
    this.#ends = [];
    this.elements = this.nameLengthMax = this.expectedBytes = 0;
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
    if (this.bytes - (this.#ends.at(-1) ?? 0) >= PIECE_BYTES) {
      this.#ends.push(this.bytes);
      this.journal.out.leap();
    }
    this.journal.put(name, start, length, value, valueStart, valueLength);
    this.elements++;
    this.nameLengthMax = Math.max(this.nameLengthMax, length);
  }

  *pieces(): Generator<Uint8Array> {
    const { bytes, length } = this.journal.out;
    let start = 0;
    for (const end of [...this.#ends, length]) {
      yield withView(bytes.subarray(start, end));
      start = end;
    }
  }
}
