/** A reply that is built over several turns, and sent in parts. Its memory is freed as it is sent. */
import { OutputBuffer, reserveInSteps } from '../../base/runtime/index.ts';
import { LongBuffer } from '../replication/long-block.ts';
import type { Work } from './work.ts';

/** The most sent at a time: copying the whole reply would block the event loop. */
const PART_BYTES = 64 * 1024;

export class LongReply extends LongBuffer {
  /** The header, such as the number of elements. It may be written until the first part is sent. */
  readonly head = new OutputBuffer(32);
  /** An error that replaces the reply. */
  failure: string | undefined;
  #sentBytes = 0;

  constructor() {
    super(PART_BYTES);
  }

  /** The size of what has not been sent yet. */
  get bytes(): number {
    return this.length - this.#sentBytes;
  }

  /** Writes all the parts, and yields between them. */
  *writeAll(to: OutputBuffer): Work {
    // Growing the buffer would copy the parts again.
    yield* reserveInSteps(to, this.head.length + this.bytes);
    while (!this.more(to)) yield;
  }

  /** Writes the next part; returns whether it was the last. */
  more(to: OutputBuffer): boolean {
    const { earlier, head, out } = this;
    to.append(head.bytes, 0, head.length);
    head.length = 0;
    if (earlier !== undefined && this.#sentBytes < earlier.length) {
      this.#sentBytes += earlier.copyPiece(this.#sentBytes, to, PART_BYTES);
      earlier.freeBefore(this.#sentBytes);
      return false;
    }
    to.append(out.bytes, 0, out.length);
    this.clear();
    return true;
  }

  /** Discards the rest and frees the memory. The reply is not reused. */
  end(): void {
    this.clear();
    this.out.giveBack();
  }

  override clear(): void {
    super.clear();
    this.#sentBytes = this.head.length = 0;
  }
}
