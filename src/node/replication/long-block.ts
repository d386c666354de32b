/**
 * Megabytes of effects that belong in one frame, or of a reply. They are never copied as a whole:
 * writing to fresh memory takes one to three milliseconds for each megabyte.
 *
 * A backlog and the frames being sent share a block. Its memory is freed when the last releases it.
 */
import { freeNow, giveBytes, OutputBuffer } from '../../base/runtime/index.ts';

/** One step of copying, checksumming or sending. Fewer effects are applied at once. */
export const PIECE_BYTES = 256 * 1024;
/** The unit in which memory is freed. */
const SEGMENT_BYTES = 2 * PIECE_BYTES;

type Segment = Uint8Array<ArrayBuffer>;

/** Segments that are kept for the next block, which saves their page faults. */
const SPARE_MAX = 2;
const spare: Segment[] = [];

export class LongBlock {
  length = 0;
  /**
   * All but the last are full. They are resized in place, which V8 does not count: so many new arrays
   * would force a garbage collection. They stay private, since they would deoptimize shared code.
   */
  readonly #segments: Segment[] = [];
  #segmentBytes = SEGMENT_BYTES;
  #holders = 1;
  /** The number of leading segments that are freed. */
  #freed = 0;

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
      if (at === 0) segments.push(spare.pop() ?? newSegment());
      const last = segments[segments.length - 1];
      const count = Math.min(end - from, SEGMENT_BYTES - at);
      if (at + count > last.length) last.buffer.resize(at + count);
      last.set(source.subarray(from, from + count), at);
      from += count;
      this.length += count;
    }
  }

  /** Appends at most `bytesMax` to `out`, from an offset below `length`. Returns how many. */
  copyPiece(offset: number, out: OutputBuffer, bytesMax = PIECE_BYTES): number {
    const at = offset % this.#segmentBytes;
    const segment = this.#segments[(offset - at) / this.#segmentBytes];
    const count = Math.min(bytesMax, this.#segmentBytes - at, this.length - offset);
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
    this.freeBefore(Infinity);
    this.#segments.length = 0;
  }

  /** Frees the segments before this offset, which must not be read again. */
  freeBefore(offset: number): void {
    const end = Math.min(this.#segments.length, Math.floor(offset / this.#segmentBytes));
    for (; this.#freed < end; this.#freed++) {
      const segment = this.#segments[this.#freed];
      if (!segment.buffer.resizable) giveBytes(segment);
      else if (spare.length < SPARE_MAX) spare.push(segment);
      else freeNow(segment.buffer);
    }
  }
}

/** Builds a `LongBlock` from a small buffer, or needs none if all fits that. */
export class LongBuffer {
  /** The buffer to append to. New arrays would trigger a long GC every 20 MB, so it borrows them. */
  readonly out: OutputBuffer;
  /** What was moved out of `out`. */
  protected earlier: LongBlock | undefined;
  readonly #partBytes: number;

  constructor(partBytes: number) {
    this.out = OutputBuffer.borrowing(0, 2 * partBytes);
    this.#partBytes = partBytes;
  }

  get length(): number {
    return this.out.length + (this.earlier?.length ?? 0);
  }

  /** Appends bytes that may be too many to copy twice. */
  append(source: Uint8Array, start: number, end: number): void {
    if (end - start < this.#partBytes) this.out.append(source, start, end);
    else this.spill().append(source, start, end);
    this.pack();
  }

  /** Call it regularly while writing. */
  pack(): void {
    if (this.out.length >= this.#partBytes) this.spill();
  }

  /** Moves `out` into the block, and returns that. */
  spill(): LongBlock {
    (this.earlier ??= new LongBlock()).append(this.out.bytes, 0, this.out.length);
    this.out.clear();
    return this.earlier;
  }

  clear(): void {
    this.earlier?.release();
    this.earlier = undefined;
    this.out.clear();
  }
}

const newSegment = (): Segment =>
  new Uint8Array(new ArrayBuffer(0, { maxByteLength: SEGMENT_BYTES }));
