/** The keys that one request has used, by hash. A collision only spares another key from eviction. */
import type { EvictionPolicy, Exclusion } from './policy/index.ts';

const CELLS_INITIAL = 16;
/** A table is kept for the next request unless it is larger, or has this many cells for each key. */
const CELLS_KEPT = 4096;
const CELLS_A_KEY_MAX = 32;

/** What is pinned for a key with this hash. Other databases may have a key of the same name. */
export const pinOf = (domain: { readonly number: number }, hash: number): number =>
  hash ^ Math.imul(domain.number, 0x9e37_79b1);

export class KeyPins {
  count = 0;
  /** The size, when they were pinned, of those that the policy could otherwise evict. */
  bytes = 0;
  /** The domains where no other key was found to evict, and their namespace's size then. */
  inVain: Map<unknown, number> | undefined;
  /** The searches for other keys, each valid while its stamp is: see `unpinned-victims.ts`. */
  searches:
    | Map<EvictionPolicy, { readonly stamp: string; readonly exclusion: Exclusion }>
    | undefined;
  /** Linear probing. 0 is a free cell, so the hash 0 is kept as 1. */
  #cells = new Int32Array(CELLS_INITIAL);
  #lastCell = 0;

  add(hash: number, bytes: number): void {
    const cells = this.#cells;
    const at = this.#cellOf(hash);
    if (cells[at] !== 0) return;
    cells[at] = hash || 1;
    this.#lastCell = at;
    this.bytes += bytes;
    if (++this.count * 2 <= cells.length) return;
    this.#cells = new Int32Array(2 * cells.length);
    for (const each of cells) if (each !== 0) this.#cells[this.#cellOf(each)] = each;
  }

  has(hash: number): boolean {
    return this.#cells[this.#cellOf(hash)] !== 0;
  }

  clear(): void {
    if (this.count === 0) return;
    const cells = this.#cells;
    const isKept = cells.length <= Math.min(CELLS_KEPT, CELLS_A_KEY_MAX * this.count);
    if (!isKept) this.#cells = new Int32Array(CELLS_INITIAL);
    else if (this.count === 1) cells[this.#lastCell] = 0;
    // For a few cells, a loop is faster than `fill`.
    else for (let at = 0; at < cells.length; at++) cells[at] = 0;
    this.count = this.bytes = 0;
    this.inVain = this.searches = undefined;
  }

  /** The cell with this hash, or the free one where it belongs. */
  #cellOf(hash: number): number {
    const cells = this.#cells;
    const wanted = hash | 0 || 1;
    let at = wanted & (cells.length - 1);
    while (cells[at] !== 0 && cells[at] !== wanted) at = (at + 1) & (cells.length - 1);
    return at;
  }
}
