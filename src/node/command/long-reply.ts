/**
 * A reply that is put together in several turns, and sent in parts once all of it is there.
 *
 * Its memory grows in place, and is given back as it is sent: V8 takes no notice. New arrays for each part would
 * have it collect garbage every twenty megabytes, for tens of milliseconds, though there is next to none. For the
 * same reason the part that is being written is borrowed.
 */
import { OutputBuffer } from '../../runtime/index.ts';

/** What is sent of it in one go: a copy of all at once would take long. */
const PART_BYTES = 64 * 1024;
/** What is given back at a time. */
const BLOCK_BYTES = 8 * PART_BYTES;

/** Blocks that are kept for the next reply, which saves their page faults. */
const SPARE_BLOCKS_MAX = 2;
const spareBlocks: Block[] = [];

/** Some of what was written. Others use its array in no way but these: it would slow theirs down. */
class Block {
  readonly #buffer = new ArrayBuffer(0, { maxByteLength: BLOCK_BYTES });
  readonly #octets = new Uint8Array(this.#buffer);
  #length = 0;
  #taken = 0;

  /** Adds what there is room for from `start` on; gives where the rest begins. */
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

  /** Its reply must not use it afterwards. */
  end(): void {
    this.#length = this.#taken = 0;
    if (spareBlocks.length < SPARE_BLOCKS_MAX) spareBlocks.push(this);
    else this.#buffer.resize(0);
  }
}

export class LongReply {
  /** What comes next is written here. */
  readonly out = OutputBuffer.borrowing(0, 2 * PART_BYTES);
  /** What comes first, such as the number of elements: to be written at any time. */
  readonly head = new OutputBuffer(32);
  /** The error that it is instead. */
  failure: string | undefined;
  /** What was written before. */
  readonly #blocks: Block[] = [];
  #bytesBefore = 0;

  constructor() {
    this.out.reserve(2 * PART_BYTES);
  }

  /** Makes it as new, once nobody can write to it any more. */
  reset(): void {
    this.#empty();
    this.failure = undefined;
    this.#bytesBefore = this.head.length = 0;
    this.out.reserve(2 * PART_BYTES);
  }

  get bytes(): number {
    return this.#bytesBefore + this.out.length;
  }

  /** To be called now and then while it is written. */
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

  /** Writes the next part; returns whether it was the last. */
  more(to: OutputBuffer): boolean {
    const block = this.#blocks.at(0);
    if (block === undefined) {
      to.append(this.out.bytes, 0, this.out.length);
      this.#empty();
      return true;
    }
    if (!block.moveTo(to)) {
      block.end();
      this.#blocks.shift();
    }
    return false;
  }

  /** Nobody wants what is left of it, and it is not used again. */
  end(): void {
    this.#empty();
    this.out.giveBack();
  }

  #empty(): void {
    while (this.#blocks.length > 0) this.#blocks.pop()?.end();
    this.out.clear();
  }
}
