/**
 * A reply that is built over several turns, and sent in parts once it is complete.
 *
 * Its buffers are resized in place and freed as they are sent, which V8 does not account for. New
 * arrays would trigger a GC of tens of milliseconds every 20 MB, with almost no garbage to collect.
 * For the same reason the part being written uses a borrowed buffer.
 */
import { OutputBuffer } from '../../base/runtime/index.ts';

/** The most sent at a time: copying the whole reply would block the event loop. */
const PART_BYTES = 64 * 1024;
/** The unit in which memory is freed. */
const BLOCK_BYTES = 8 * PART_BYTES;

/** Blocks that are kept for the next reply, which saves their page faults. */
const SPARE_BLOCKS_MAX = 2;
const spareBlocks: Block[] = [];

/** A part of the reply. Its resizable array stays private: it would deoptimize shared code. */
class Block {
  readonly #buffer = new ArrayBuffer(0, { maxByteLength: BLOCK_BYTES });
  readonly #octets = new Uint8Array(this.#buffer);
  #length = 0;
  #taken = 0;

  /** Appends as much as fits from `start` on; returns where the rest begins. */
  add(bytes: Uint8Array, start: number, end: number): number {
    const at = this.#length;
    const until = Math.min(end, start + BLOCK_BYTES - at);
    this.#length += until - start;
    if (this.#length > this.#buffer.byteLength) this.#buffer.resize(this.#length);
    this.#octets.set(bytes.subarray(start, until), at);
    return until;
  }

  /** Moves the next part to the end of `to`; false after the last. */
  moveTo(to: OutputBuffer): boolean {
    const end = Math.min(this.#length, this.#taken + PART_BYTES);
    const part = this.#octets.subarray(this.#taken, end);
    to.reserve(part.length);
    to.bytes.set(part, to.length);
    to.length += part.length;
    this.#taken = end;
    return end < this.#length;
  }

  /** Frees the block, which must not be used afterwards. */
  end(): void {
    this.#length = this.#taken = 0;
    if (spareBlocks.length < SPARE_BLOCKS_MAX) spareBlocks.push(this);
    else this.#buffer.resize(0);
  }
}

export class LongReply {
  /** The buffer to append to. */
  readonly out = OutputBuffer.borrowing(0, 2 * PART_BYTES);
  /** The header, such as the number of elements. It may be written at any time. */
  readonly head = new OutputBuffer(32);
  /** An error that replaces the reply. */
  failure: string | undefined;
  /** The parts already moved out of `out`. */
  readonly #blocks: Block[] = [];
  #bytesBefore = 0;

  constructor() {
    this.out.reserve(2 * PART_BYTES);
  }

  /** Prepares it for reuse, once it has no writer left. */
  reset(): void {
    this.#empty();
    this.failure = undefined;
    this.#bytesBefore = this.head.length = 0;
    this.out.reserve(2 * PART_BYTES);
  }

  /** The size of what has not been written yet. */
  get bytes(): number {
    return this.#bytesBefore + this.out.length;
  }

  /** Moves a full `out` into blocks. Call it regularly while writing. */
  pack(): void {
    const { out } = this;
    if (out.length < PART_BYTES) return;
    for (let at = 0; at < out.length;) {
      at = this.#blocks.at(-1)?.add(out.bytes, at, out.length) ?? at;
      if (at < out.length) this.#blocks.push(spareBlocks.pop() ?? new Block());
    }
    this.#bytesBefore += out.length;
    out.clear();
    out.reserve(2 * PART_BYTES);
  }

  begin(to: OutputBuffer): void {
    to.append(this.head.bytes, 0, this.head.length);
  }

  /** Writes a complete reply. */
  writeAll(to: OutputBuffer): void {
    // Growing the buffer would copy the parts again.
    to.reserve(this.head.length + this.bytes);
    this.begin(to);
    while (!this.more(to));
  }

  /** Writes the next part; returns whether it was the last. */
  more(to: OutputBuffer): boolean {
    const block = this.#blocks.at(0);
    if (block === undefined) {
      to.append(this.out.bytes, 0, this.out.length);
      this.#empty();
      return true;
    }
    const { length } = to;
    const hasMore = block.moveTo(to);
    this.#bytesBefore -= to.length - length;
    if (!hasMore) {
      block.end();
      this.#blocks.shift();
    }
    return false;
  }

  /** Discards the rest and frees the memory. The reply is not reused. */
  end(): void {
    this.#empty();
    this.out.giveBack();
  }

  #empty(): void {
    while (this.#blocks.length > 0) this.#blocks.pop()?.end();
    this.out.clear();
  }
}
