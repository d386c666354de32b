/**
 * A map from keys to positive integers in typed arrays, for a client that watches or blocks on very
 * many keys. It has no heap object for each key, so dropping it is free and the garbage collector
 * has nothing to trace. It is divided into parts that grow separately, so that no insertion rehashes
 * more than a small share of the keys.
 */
import { haveSameBytes, OutputBuffer } from '../../base/runtime/index.ts';

const PART_BITS = 6;
/** The fields of a cell. A value of 0 marks it as empty. */
const [VALUE, HASH, START, LENGTH, FIELDS] = [0, 1, 2, 3, 4];
const CELLS_INITIAL = 4;
const LOAD_MAX = 0.75;

export class KeyTable {
  size = 0;
  readonly #parts = Array.from({ length: 1 << PART_BITS }, (): Part | undefined => undefined);

  /** The value of the key in `bytes[start, end)`; 0 if it is absent. */
  get(hash: number, bytes: Uint8Array, start: number, end: number): number {
    return this.#parts[hash >>> (32 - PART_BITS)]?.get(hash, bytes, start, end) ?? 0;
  }

  /** Returns the previous value, like `get`. */
  set(hash: number, bytes: Uint8Array, start: number, end: number, value: number): number {
    const part = (this.#parts[hash >>> (32 - PART_BITS)] ??= new Part());
    const previous = part.set(hash, bytes, start, end, value);
    if (previous === 0) this.size++;
    return previous;
  }
}

/** A hash table with linear probing. */
class Part {
  readonly #keys = new OutputBuffer(64);
  #cells = new Int32Array(CELLS_INITIAL * FIELDS);
  #count = 0;

  get(hash: number, bytes: Uint8Array, start: number, end: number): number {
    return this.#cells[this.#cellOf(hash, bytes, start, end) + VALUE];
  }

  set(hash: number, bytes: Uint8Array, start: number, end: number, value: number): number {
    const cells = this.#cells;
    const at = this.#cellOf(hash, bytes, start, end);
    const previous = cells[at + VALUE];
    cells[at + VALUE] = value;
    if (previous !== 0) return previous;
    cells[at + HASH] = hash;
    cells[at + START] = this.#keys.length;
    cells[at + LENGTH] = end - start;
    this.#keys.append(bytes, start, end);
    if (++this.#count * FIELDS > cells.length * LOAD_MAX) this.#grow();
    return 0;
  }

  /** The key's cell, or the empty one where it belongs. */
  #cellOf(hash: number, bytes: Uint8Array, start: number, end: number): number {
    const cells = this.#cells;
    const mask = cells.length - 1;
    const length = end - start;
    for (let at = Math.imul(hash, FIELDS) & mask; ; at = (at + FIELDS) & mask) {
      if (cells[at + VALUE] === 0) return at;
      if (cells[at + HASH] !== hash || cells[at + LENGTH] !== length) continue;
      if (haveSameBytes(this.#keys.bytes, cells[at + START], bytes, start, length)) return at;
    }
  }

  #grow(): void {
    const old = this.#cells;
    const cells = (this.#cells = new Int32Array(old.length * 2));
    const mask = cells.length - 1;
    for (let from = 0; from < old.length; from += FIELDS) {
      if (old[from + VALUE] === 0) continue;
      let at = Math.imul(old[from + HASH], FIELDS) & mask;
      while (cells[at + VALUE] !== 0) at = (at + FIELDS) & mask;
      for (let field = 0; field < FIELDS; field++) cells[at + field] = old[from + field];
    }
  }
}
