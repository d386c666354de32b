/**
 * The records that one request keeps from eviction, and how far the searches for others have come. A search
 * moves such records to the end of their queue, so all searches of a request pass each about once.
 */
import type { RecordQueues } from './record-queues.ts';

/** The result of a search that has used up its steps. The next one continues it. */
export const UNDECIDED = -1;
const STEPS_MAX = 16_384;

export class Exclusion {
  readonly #isKept: (ref: number) => boolean;
  readonly #kept: { readonly count: number };
  /** By queue: the records passed; Infinity once it has no others. */
  readonly #passed = new Map<number, number>();

  /** @param kept bounds their number */
  constructor(isKept: (ref: number) => boolean, kept: { readonly count: number }) {
    this.#isKept = isKept;
    this.#kept = kept;
  }

  /** The oldest other record of a queue; 0 if there is none, or `UNDECIDED`. */
  oldestOf(queues: RecordQueues, queue: number): number {
    const last = queues.newest(queue);
    const passed = last === 0 ? Infinity : (this.#passed.get(queue) ?? 0);
    if (passed === Infinity) return 0;
    let [ref, steps] = [queues.oldest(queue), 0];
    for (; steps < STEPS_MAX && this.#isKept(ref); ref = queues.oldest(queue), steps++) {
      if (ref === last || passed + steps > this.#kept.count) {
        this.#passed.set(queue, Infinity);
        return 0;
      }
      queues.moveToNewest(queue, ref);
    }
    if (steps > 0) this.#passed.set(queue, passed + steps);
    return steps < STEPS_MAX ? ref : UNDECIDED;
  }
}
