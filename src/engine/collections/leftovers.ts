/** Frees the parts of deleted collections incrementally, in the background. */
import { WORK_BYTES_PER_RECORD, type HousekeepingJob } from '../housekeeping.ts';
import { partsIn } from './part-tree.ts';
import type { Parts } from './parts.ts';

/** Work budget per write. */
const RECLAIM_WORK_BYTES = 16 * WORK_BYTES_PER_RECORD;

interface Leftover {
  readonly part: number;
  /** The height of the subtree at `part`; 0 for a leaf. */
  readonly depth: number;
}

export class Leftovers implements HousekeepingJob {
  readonly #parts: Parts;
  readonly #left: Leftover[] = [];

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  get isBehind(): boolean {
    return this.#left.length > 0;
  }

  /** Queues a deleted collection's tree. A single leaf is freed at once. */
  add(top: number, depth: number): void {
    if (top === 0) return;
    if (depth === 0) this.#parts.drop(top);
    else this.#left.push({ part: top, depth });
  }

  run(budgetBytes: number): number {
    let passed = 0;
    while (passed < budgetBytes) {
      const next = this.#left.pop();
      if (next === undefined) break;
      const { part, depth } = next;
      for (const below of partsIn(this.#parts, part)) {
        this.add(below, depth - 1);
        passed += WORK_BYTES_PER_RECORD;
      }
      this.#parts.drop(part);
    }
    return passed;
  }

  /** Frees some parts, so that live records need not be evicted. False if there are none. */
  reclaim(): boolean {
    return this.run(RECLAIM_WORK_BYTES) > 0;
  }

  /** Resets the queue after the arena was cleared. */
  clear(): void {
    this.#left.length = 0;
  }
}
