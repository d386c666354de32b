/**
 * Bounds what an edit adds to a collection beyond its elements: a larger size class, a split, or the
 * large encoding. That is little for one key, but keys that are written alike grow at the same time.
 */
import { TYPE, type Collection } from '../../engine/index.ts';
import type { Call } from './call.ts';

/** No edit adds more than this by its layout, under the default limits of the encodings. */
export const LAYOUT_BYTES_MAX = 4096;
const RESIZED_SHARE = 0.3;
const RESIZED_BYTES_MAX = 2048;
/** What the large encoding adds for each element. */
const INDEXED_BYTES = 26;
const HASHED_BYTES = 4;

export class LayoutGrowth {
  readonly #resizedBytes: number;
  readonly #convertedBytes: number = 0;
  /** The limits of its compact encoding. */
  readonly #countMax: number = Infinity;
  readonly #lengthMax: number = Infinity;
  #countedBytes = 0;

  /** @param collection open at the key, which takes `bytes` */
  constructor({ engine }: Call, { type, count, isLarge }: Collection, bytes: number) {
    const { limits } = engine.collections.store;
    this.#resizedBytes = Math.min(RESIZED_BYTES_MAX, bytes * RESIZED_SHARE);
    if (isLarge) return;
    if (type === TYPE.sortedSet) {
      this.#convertedBytes = count * INDEXED_BYTES;
      this.#countMax = limits.sortedSetEntriesMax;
      this.#lengthMax = limits.sortedSetValueBytesMax;
    } else if (type === TYPE.set || type === TYPE.hash) {
      this.#convertedBytes = count * HASHED_BYTES;
      this.#countMax = type === TYPE.set ? limits.setIntegersMax : limits.hashEntriesMax;
    }
  }

  /** What an edit can add beyond the earlier ones, if it leaves at most `count` elements. */
  next({ starts, ends, count: argumentCount }: Call, count: number): number {
    let isConverted = count > this.#countMax;
    for (let at = 2; at < argumentCount && !isConverted && this.#lengthMax < Infinity; at++)
      isConverted = ends[at] - starts[at] > this.#lengthMax;
    const bytes = Math.max(this.#resizedBytes, isConverted ? this.#convertedBytes : 0);
    const addedBytes = Math.max(0, bytes - this.#countedBytes);
    this.#countedBytes += addedBytes;
    return addedBytes;
  }
}
