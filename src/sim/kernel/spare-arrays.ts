/**
 * A pool of buffers for data in flight. Allocating and collecting one per message would cost more
 * than delivering the message.
 */
import { withView } from '../../base/runtime/index.ts';

/** Lengths are powers of 2, starting here. */
const LENGTH_MIN = 256;
/** Longer buffers are rare, and are not pooled. */
const LENGTH_MAX = 64 * 1024;

export class SpareArrays {
  /** Indexed by the number of leading zeros in the length. */
  readonly #spare = Array.from({ length: 32 }, (): Uint8Array[] => []);

  /** Returns a buffer of at least `length` bytes, with arbitrary content. */
  take(length: number): Uint8Array {
    let size = LENGTH_MIN;
    while (size < length) size *= 2;
    return this.#spare[Math.clz32(size)].pop() ?? withView(new Uint8Array(size));
  }

  giveBack(array: Uint8Array): void {
    const { length } = array;
    const isOwn = length >= LENGTH_MIN && length <= LENGTH_MAX && (length & (length - 1)) === 0;
    if (isOwn) this.#spare[Math.clz32(length)].push(array);
  }
}
