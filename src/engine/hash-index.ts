/**
 * A multimap from 32-bit hashes to 32-bit values. The caller decides which value matches, so no names
 * are copied, and the garbage collector has nothing to trace. It is split into tables that grow
 * separately, which keeps each step short.
 */

const TABLE_BITS = 8;
/** A table grows to this many entries in negligible time. */
const TABLE_ENTRIES = 4096;
/** Slots have a hash, or 0 if empty, and a value. */
const SLOT_BYTES = 8;
const SLOTS_MIN = 8;
const LOAD_MAX = 3 / 4;
const NO_SLOTS = new Int32Array(0);

/** The most memory for each entry. */
export const INDEXED_BYTES = 24;

/** A budget of memory. */
interface Space {
  reserve(bytes: number): void;
  release(bytes: number): void;
}

export class HashIndex {
  readonly #space: Space | undefined;
  readonly #tables: Array<Int32Array | undefined>;
  readonly #counts: number[];

  /**
   * @param entriesMax an upper bound, or Infinity
   * @param space what it counts against
   */
  constructor(entriesMax: number, space?: Space) {
    const tables = 2 ** Math.min(TABLE_BITS, Math.floor(Math.log2(1 + entriesMax / TABLE_ENTRIES)));
    this.#space = space;
    this.#tables = new Array<undefined>(tables).fill(undefined);
    this.#counts = new Array<number>(tables).fill(0);
  }

  /** The first value with this hash that matches, if any. */
  find(hash: number, matches: (value: number) => boolean): number | undefined {
    const slots = this.#tables[this.#tableOf(hash)];
    if (slots === undefined) return undefined;
    const mask = slots.length - 2;
    for (let at = hash & mask; slots[at] !== 0; at = (at + 2) & mask) {
      if (slots[at] === (hash | 1) && matches(slots[at + 1])) return slots[at + 1];
    }
    return undefined;
  }

  /** Like `find`, but adds `value` if none matches. */
  findOrAdd(hash: number, value: number, matches: (value: number) => boolean): number | undefined {
    const found = this.find(hash, matches);
    if (found !== undefined) return found;
    const table = this.#tableOf(hash);
    const slots = this.#tables[table] ?? NO_SLOTS;
    const isFull = ++this.#counts[table] > (slots.length / 2) * LOAD_MAX;
    put(isFull ? (this.#tables[table] = this.#grown(slots)) : slots, hash | 1, value);
    return undefined;
  }

  #tableOf(hash: number): number {
    return (hash >>> (32 - TABLE_BITS)) & (this.#tables.length - 1);
  }

  #grown(old: Int32Array): Int32Array {
    const slotCount = Math.max(SLOTS_MIN, old.length);
    this.#space?.reserve(slotCount * SLOT_BYTES);
    const slots = new Int32Array(slotCount * 2);
    for (let at = 0; at < old.length; at += 2) if (old[at] !== 0) put(slots, old[at], old[at + 1]);
    this.#space?.release(old.byteLength);
    return slots;
  }
}

function put(slots: Int32Array, hash: number, value: number): void {
  const mask = slots.length - 2;
  let at = hash & mask;
  while (slots[at] !== 0) at = (at + 2) & mask;
  slots[at] = hash;
  slots[at + 1] = value;
}
