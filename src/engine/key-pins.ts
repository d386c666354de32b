/** The keys that one request has used, by hash. A collision only spares another key from eviction. */

const CELLS_INITIAL = 64;
/** A larger table is dropped when it is cleared. */
const CELLS_KEPT = 4096;

export class KeyPins {
  count = 0;
  /** The size, when they were pinned, of those that the policy could otherwise evict. */
  bytes = 0;
  /** Linear probing over pairs of a hash and its generation, so that clearing takes no time. */
  #cells = new Int32Array(2 * CELLS_INITIAL);
  #generation = 1;

  /** Returns whether it is new. */
  add(hash: number, bytes: number): boolean {
    const cells = this.#cells;
    const at = this.#cellOf(hash | 0);
    if (cells[at + 1] === this.#generation) return false;
    cells[at] = hash;
    cells[at + 1] = this.#generation;
    this.bytes += bytes;
    if (++this.count * 4 > cells.length) this.#grow();
    return true;
  }

  has(hash: number): boolean {
    return this.#cells[this.#cellOf(hash | 0) + 1] === this.#generation;
  }

  clear(): void {
    if (this.count === 0) return;
    this.count = this.bytes = 0;
    if (++this.#generation < 2 ** 30 && this.#cells.length <= 2 * CELLS_KEPT) return;
    this.#cells = new Int32Array(2 * CELLS_INITIAL);
    this.#generation = 1;
  }

  /** The cell with this hash, or the free one where it belongs. */
  #cellOf(hash: number): number {
    const cells = this.#cells;
    const mask = cells.length - 1;
    let at = (hash << 1) & mask;
    while (cells[at + 1] === this.#generation && cells[at] !== hash) at = (at + 2) & mask;
    return at;
  }

  #grow(): void {
    const old = this.#cells;
    const cells = (this.#cells = new Int32Array(2 * old.length));
    for (let from = 0; from < old.length; from += 2) {
      if (old[from + 1] !== this.#generation) continue;
      const at = this.#cellOf(old[from]);
      cells[at] = old[from];
      cells[at + 1] = this.#generation;
    }
  }
}
