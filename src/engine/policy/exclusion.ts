/**
 * The records that one request keeps from eviction, and how far the searches for others have come. A search
 * moves such records to the end of their queue, so all searches of a request pass each about once.
 */
import type { RecordQueues } from './record-queues.ts';

/** The result of a search that has used up its steps. The next one continues it. */
export const UNDECIDED = -1;
const STEPS_MAX = 16_384;
const EXHAUSTED = -1;

/** Keys are kept by their hashes, so the records can outnumber them. */
const withCollisions = (count: number): number => count * (9 / 8) + 16;

export class Exclusion {
  readonly #isKept: (ref: number) => boolean;
  readonly #kept: { readonly count: number };
  /** By queue: the records passed; `EXHAUSTED` once it has no others. */
  #passed: Int32Array | undefined;

  /** @param kept counts their hashes */
  constructor(isKept: (ref: number) => boolean, kept: { readonly count: number }) {
    this.#isKept = isKept;
    this.#kept = kept;
  }

  /** The oldest other record of a queue; 0 if there is none, or `UNDECIDED`. */
  oldestOf(queues: RecordQueues, queue: number): number {
    const last = queues.newest(queue);
    const passed = (this.#passed ??= new Int32Array(queues.count));
    if (last === 0 || passed[queue] === EXHAUSTED) return 0;
    let [ref, steps] = [queues.oldest(queue), 0];
    for (; steps < STEPS_MAX && this.#isKept(ref); ref = queues.oldest(queue), steps++) {
      if (ref === last || passed[queue]++ > withCollisions(this.#kept.count)) {
        passed[queue] = EXHAUSTED;
        return 0;
      }
      queues.moveToNewest(queue, ref);
    }
    return steps < STEPS_MAX ? ref : UNDECIDED;
  }
}
