/** Collects the elements of a new collection, in pieces that are stored one at a time, and the reply. */
import { Journal } from '../../engine/index.ts';
import { OutputBuffer } from '../../runtime/index.ts';
import { LongReply } from './long-reply.ts';

/** Elements are stored so many bytes at a time, which takes less than a millisecond. */
const PIECE_BYTES = 8 * 1024;
/** What one step collects, as a rule. */
const BORROWED_BYTES = 8 * PIECE_BYTES;
const NO_BYTES = new Uint8Array(0);

export class Maker {
  readonly reply = new LongReply();
  elements = 0;
  /** Of all pieces so far. */
  bytes = 0;
  /** Whether no more is to come. */
  isWhole = false;
  /** Has the pieces, one after the other, until all of them are taken. */
  readonly journal = new Journal(OutputBuffer.borrowing(0, BORROWED_BYTES));
  /** Where each piece begins, and the last one ends. */
  #bounds = [0];
  #taken = 0;

  constructor() {
    this.journal.isOn = true;
    this.journal.out.reserve(BORROWED_BYTES);
  }

  /** Makes it as new. */
  reset(): void {
    this.#forgetPieces();
    this.elements = this.bytes = 0;
    this.isWhole = false;
    this.journal.out.clear();
    this.journal.out.reserve(BORROWED_BYTES);
    this.reply.reset();
  }

  get hasPieces(): boolean {
    return this.#taken < this.#bounds.length - 1;
  }

  put(
    name: Uint8Array,
    start: number,
    length: number,
    value: Uint8Array = NO_BYTES,
    valueStart = 0,
    valueLength = value.length,
  ): void {
    this.journal.put(name, start, length, value, valueStart, valueLength);
    this.added(1);
  }

  /** So many elements were noted in the journal. */
  added(elements: number): void {
    this.elements += elements;
    if (this.#uncutBytes() >= PIECE_BYTES) this.cut();
  }

  /** What comes next is stored in another go. */
  cut(): void {
    const bytes = this.#uncutBytes();
    if (bytes === 0) return;
    this.bytes += bytes;
    this.#bounds.push(this.journal.out.length);
  }

  /** Appends the next piece to `to`. */
  takePiece(to: OutputBuffer): void {
    const { out } = this.journal;
    const start = this.#bounds[this.#taken++];
    const end = this.#bounds[this.#taken];
    to.append(out.bytes, start, end);
    if (this.hasPieces) return;
    out.bytes.copyWithin(0, end, out.length);
    out.length -= end;
    this.#forgetPieces();
  }

  /** Gives back its memory. */
  end(): void {
    this.#forgetPieces();
    this.journal.out.giveBack();
    this.reply.end();
  }

  #forgetPieces(): void {
    this.#bounds = [0];
    this.#taken = 0;
  }

  #uncutBytes(): number {
    return this.journal.out.length - this.#bounds[this.#bounds.length - 1];
  }
}
