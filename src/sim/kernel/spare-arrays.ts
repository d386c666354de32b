/**
 * Arrays for bytes under way, which are used again: to make one for each message, and to throw it
 * away, takes longer than the message does.
 */
import { withView } from '../../base/runtime/index.ts';

/** They have powers of 2 as lengths, from this one on. */
const LENGTH_MIN = 256;
/** Longer ones are rare, and are not kept. */
const LENGTH_MAX = 64 * 1024;

export class SpareArrays {
  /** By the leading zeros of their length. */
  readonly #spare = Array.from({ length: 32 }, (): Uint8Array[] => []);

  /** At least so long; what is in it is anybody's. */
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
