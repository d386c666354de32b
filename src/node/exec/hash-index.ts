/**
 * A multimap from 32-bit hashes to 32-bit values, in a command's working memory. The caller decides
 * which value matches, so no names are copied. It is split into tables that grow separately, which
 * keeps each step short.
 */
import type { Collection } from '../../engine/index.ts';
import type { Workspace } from './working-memory.ts';

const TABLE_BITS = 8;
/** Slots have a hash, or 0 if empty, and a value. */
const SLOT_BYTES = 8;
const SLOTS_MIN = 8;
const LOAD_MAX = 3 / 4;
/** With up to this many entries, one table is enough. */
const FEW_ENTRIES = 4096;
const NO_SLOTS = new Int32Array(0);

/** The most working memory for each entry. */
export const INDEXED_BYTES = 24;

export class HashIndex {
  readonly #space: Workspace;
  readonly #tables: Int32Array[];
  readonly #counts: number[];

  /** @param entriesMax an upper bound, or Infinity */
  constructor(space: Workspace, entriesMax: number) {
    const tables = entriesMax <= FEW_ENTRIES ? 1 : 2 ** TABLE_BITS;
    this.#space = space;
    this.#tables = Array.from({ length: tables }, () => NO_SLOTS);
    this.#counts = Array.from({ length: tables }, () => 0);
  }

  /** The hash of a collection's current member. */
  hashOf({ octets, nameStart, nameLength }: Collection): number {
    return this.#space.memory.hash.of(octets, nameStart, nameLength);
  }

  /** The first value with this hash that matches, if any. */
  find(hash: number, matches: (value: number) => boolean): number | undefined {
    const slots = this.#tables[this.#tableOf(hash)];
    if (slots.length === 0) return undefined;
    const mask = slots.length - 2;
    for (let at = hash & mask; slots[at] !== 0; at = (at + 2) & mask) {
      if (slots[at] === (hash | 1) && matches(slots[at + 1])) return slots[at + 1];
    }
    return undefined;
  }

  add(hash: number, value: number): void {
    const table = this.#tableOf(hash);
    if (++this.#counts[table] > (this.#tables[table].length / 2) * LOAD_MAX) this.#grow(table);
    put(this.#tables[table], hash | 1, value);
  }

  #tableOf(hash: number): number {
    return (hash >>> (32 - TABLE_BITS)) & (this.#tables.length - 1);
  }

  #grow(table: number): void {
    const old = this.#tables[table];
    const slotCount = Math.max(SLOTS_MIN, old.length);
    this.#space.reserve(slotCount * SLOT_BYTES);
    const slots = new Int32Array(slotCount * 2);
    for (let at = 0; at < old.length; at += 2) if (old[at] !== 0) put(slots, old[at], old[at + 1]);
    this.#tables[table] = slots;
    this.#space.release(old.byteLength);
  }
}

function put(slots: Int32Array, hash: number, value: number): void {
  const mask = slots.length - 2;
  let at = hash & mask;
  while (slots[at] !== 0) at = (at + 2) & mask;
  slots[at] = hash;
  slots[at + 1] = value;
}
