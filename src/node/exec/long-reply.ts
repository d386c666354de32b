/**
 * A reply that is built over several turns, and sent in parts once it is complete. Its memory is freed
 * as it is sent. New arrays would trigger a GC of tens of milliseconds every 20 MB, so it is kept in a
 * `LongBlock`, and the part being written uses a borrowed buffer.
 */
import { OutputBuffer } from '../../base/runtime/index.ts';
import { LongBlock } from '../replication/long-block.ts';
import type { Work } from './work.ts';

/** The most sent at a time: copying the whole reply would block the event loop. */
const PART_BYTES = 64 * 1024;

export class LongReply {
  /** The buffer to append to. */
  readonly out = OutputBuffer.borrowing(0, 2 * PART_BYTES);
  /** The header, such as the number of elements. It may be written until the first part is sent. */
  readonly head = new OutputBuffer(32);
  /** An error that replaces the reply. */
  failure: string | undefined;
  /** The parts already moved out of `out`, and how much of them is sent. */
  #earlier: LongBlock | undefined;
  #sentBytes = 0;

  /** Prepares it for a reply. An earlier one must have no writer left. */
  reset(): void {
    this.#empty();
    this.failure = undefined;
    this.head.length = 0;
    this.out.reserve(2 * PART_BYTES);
  }

  /** The size of what has not been written yet. */
  get bytes(): number {
    return (this.#earlier?.length ?? 0) - this.#sentBytes + this.out.length;
  }

  /** Moves a full `out` into the block. Call it regularly while writing. */
  pack(): void {
    const { out } = this;
    if (out.length < PART_BYTES) return;
    (this.#earlier ??= new LongBlock()).append(out.bytes, 0, out.length);
    out.clear();
    out.reserve(2 * PART_BYTES);
  }

  /** Writes all the parts, and yields between them. */
  *writeAll(to: OutputBuffer): Work {
    // Growing the buffer would copy the parts again.
    to.reserve(this.head.length + this.bytes);
    while (!this.more(to)) yield;
  }

  /** Writes the next part; returns whether it was the last. */
  more(to: OutputBuffer): boolean {
    const earlier = this.#earlier;
    to.append(this.head.bytes, 0, this.head.length);
    this.head.length = 0;
    if (earlier !== undefined && this.#sentBytes < earlier.length) {
      this.#sentBytes += earlier.copyPiece(this.#sentBytes, to, PART_BYTES);
      earlier.freeBefore(this.#sentBytes);
      return false;
    }
    to.append(this.out.bytes, 0, this.out.length);
    this.#empty();
    return true;
  }

  /** Discards the rest and frees the memory. The reply is not reused. */
  end(): void {
    this.#empty();
    this.out.giveBack();
  }

  #empty(): void {
    this.#earlier?.release();
    this.#earlier = undefined;
    this.#sentBytes = 0;
    this.out.clear();
  }
}
