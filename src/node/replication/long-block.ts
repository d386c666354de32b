/**
 * Megabytes of effects that belong in one frame. They are never copied as a whole: writing to fresh
 * memory takes one to three milliseconds for each megabyte.
 *
 * A backlog and the frames being sent share a block. Its memory is freed when the last releases it.
 */
import { giveBytes, type OutputBuffer } from '../../base/runtime/index.ts';

/** One step of copying, checksumming or sending. */
export const PIECE_BYTES = 256 * 1024;
const SEGMENT_BYTES = 8 * PIECE_BYTES;

export class LongBlock {
  length = 0;
  /**
   * All but the last are full. They are resized in place, which V8 does not count: so many new arrays
   * would force a garbage collection. They stay private, since they would deoptimize shared code.
   */
  readonly #segments: Array<Uint8Array<ArrayBuffer>> = [];
  #segmentBytes = SEGMENT_BYTES;
  #holders = 1;

  /** Takes over a full array. */
  static of(bytes: Uint8Array<ArrayBuffer>): LongBlock {
    const block = new LongBlock();
    block.#segments.push(bytes);
    block.length = block.#segmentBytes = bytes.length;
    return block;
  }

  append(source: Uint8Array, start: number, end: number): void {
    const segments = this.#segments;
    for (let from = start; from < end;) {
      const at = this.length % SEGMENT_BYTES;
      if (at === 0)
        segments.push(new Uint8Array(new ArrayBuffer(0, { maxByteLength: SEGMENT_BYTES })));
      const last = segments[segments.length - 1];
      const count = Math.min(end - from, SEGMENT_BYTES - at);
      last.buffer.resize(at + count);
      last.set(source.subarray(from, from + count), at);
      from += count;
      this.length += count;
    }
  }

  /** Appends at most `PIECE_BYTES` to `out`, from an offset below `length`. Returns how many. */
  copyPiece(offset: number, out: OutputBuffer): number {
    const at = offset % this.#segmentBytes;
    const segment = this.#segments[(offset - at) / this.#segmentBytes];
    const count = Math.min(PIECE_BYTES, segment.length - at);
    out.reserve(count);
    out.bytes.set(segment.subarray(at, at + count), out.length);
    out.length += count;
    return count;
  }

  /** Each call needs a `release`, and so does the constructor. */
  retain(): this {
    this.#holders++;
    return this;
  }

  release(): void {
    if (--this.#holders > 0) return;
    for (const segment of this.#segments.splice(0)) {
      if (segment.buffer.resizable) segment.buffer.resize(0);
      else giveBytes(segment);
    }
  }
}
