/**
 * Output queued behind the write in flight. Small pieces are merged, so a client that does not read
 * costs no more than its unread bytes. Shared output is not copied.
 */
import { copyBytes } from '../bytes.ts';
import { OutputBuffer } from '../ports.ts';
import { giveBytes, takeAtLeast } from '../spare-bytes.ts';

/** Longer output is kept in its own array. */
const GATHERED_BYTES_MAX = 16 * 1024;
const GATHERED_BYTES_INITIAL = 256;

export class WaitingOutput {
  /** The total size. */
  bytes = 0;
  readonly #pieces: Uint8Array[] = [];
  /** Pooled arrays that hold some of the pieces. */
  readonly #borrowed: Array<Uint8Array<ArrayBuffer>> = [];
  #gathered: OutputBuffer | undefined;

  /** Takes what is in `output` from `start` on, and empties it. */
  add(output: OutputBuffer, start = 0): void {
    const { bytes, length } = output;
    const count = length - start;
    this.bytes += count;
    if (output.isShared || count > GATHERED_BYTES_MAX) {
      this.#endGathered();
      // An array that is mostly empty is not worth keeping.
      if (!output.keepsArray && count * 2 > bytes.length) {
        this.#pieces.push(count === bytes.length ? bytes : bytes.subarray(start, length));
        output.release();
      } else {
        const copy = takeAtLeast(count);
        copyBytes(bytes, start, copy, 0, count);
        this.#borrowed.push(copy);
        this.#pieces.push(copy.subarray(0, count));
        output.clear();
      }
      return;
    }
    this.#gathered ??= new OutputBuffer(GATHERED_BYTES_INITIAL);
    this.#gathered.append(bytes, start, length);
    output.clear();
    if (this.#gathered.length > GATHERED_BYTES_MAX) this.#endGathered();
  }

  /** All of it, in order. */
  end(): readonly Uint8Array[] {
    this.#endGathered();
    return this.#pieces;
  }

  /** Call once the pieces are written and no longer referenced. */
  recycle(): void {
    for (const bytes of this.#borrowed.splice(0)) giveBytes(bytes);
  }

  #endGathered(): void {
    const { bytes, length } = this.#gathered ?? {};
    if (bytes !== undefined) this.#pieces.push(bytes.subarray(0, length));
    this.#gathered = undefined;
  }
}
