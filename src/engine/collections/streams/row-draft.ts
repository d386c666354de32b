/** Builds a row of `sorted-rows.ts`, or a row's name, in a reusable buffer. */
import { OutputBuffer, viewOf } from '../../../base/runtime/index.ts';
import { copyId, ID_BYTES } from './entry-ids.ts';

export class RowDraft {
  /** It borrows: a command may draft a long name thousands of times before a garbage collection. */
  readonly out = OutputBuffer.borrowing(256, 4096);

  /** Starts over, with the kind of the row. */
  begin(kind: number): this {
    const { out } = this;
    out.clear();
    out.bytes[out.length++] = kind;
    return this;
  }

  integer(value: number): this {
    const at = this.#take(4);
    viewOf(this.out.bytes).setUint32(at, value);
    return this;
  }

  double(value: number): this {
    const at = this.#take(8);
    viewOf(this.out.bytes).setFloat64(at, value);
    return this;
  }

  /** Adds the id that begins at `start`. */
  id(ids: Uint8Array, start = 0): this {
    const at = this.#take(ID_BYTES);
    copyId(ids, start, this.out.bytes, at);
    return this;
  }

  bytes(bytes: Uint8Array): this {
    this.out.append(bytes);
    return this;
  }

  /** Appends `count` bytes for the caller to write, and returns their offset. */
  #take(count: number): number {
    const { out } = this;
    out.reserve(count);
    out.length += count;
    return out.length - count;
  }
}
