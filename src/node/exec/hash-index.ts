/**
 * A multimap from 32-bit hashes to 32-bit values. The caller decides which value matches, so no names
 * are copied, and the garbage collector has nothing to trace. It is split into tables that grow
 * separately, which keeps each step short.
 */
import type { Collection, KeyHash } from '../../engine/index.ts';
import type { Arguments } from '../request/request.ts';
import { ITEMS_AT_ONCE } from './work.ts';
import type { Workspace } from './working-memory.ts';

const TABLE_BITS = 8;
/** Slots have a hash, or 0 if empty, and a value. */
const SLOT_BYTES = 8;
const SLOTS_MIN = 8;
const LOAD_MAX = 3 / 4;
const NO_SLOTS = new Int32Array(0);

/** The most working memory for each entry. */
export const INDEXED_BYTES = 24;

export class HashIndex {
  readonly #space: Workspace | undefined;
  readonly #tables: Int32Array[];
  readonly #counts: number[];

  /**
   * @param entriesMax an upper bound, or Infinity
   * @param space the working memory that it counts against
   */
  constructor(entriesMax: number, space?: Workspace) {
    const tables = entriesMax <= ITEMS_AT_ONCE ? 1 : 2 ** TABLE_BITS;
    this.#space = space;
    this.#tables = Array.from({ length: tables }, () => NO_SLOTS);
    this.#counts = Array.from({ length: tables }, () => 0);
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

  /** Like `find`, but adds `value` if none matches. */
  findOrAdd(hash: number, value: number, matches: (value: number) => boolean): number | undefined {
    const found = this.find(hash, matches);
    if (found !== undefined) return found;
    const table = this.#tableOf(hash);
    if (++this.#counts[table] > (this.#tables[table].length / 2) * LOAD_MAX) this.#grow(table);
    put(this.#tables[table], hash | 1, value);
    return undefined;
  }

  #tableOf(hash: number): number {
    return (hash >>> (32 - TABLE_BITS)) & (this.#tables.length - 1);
  }

  #grow(table: number): void {
    const old = this.#tables[table];
    const slotCount = Math.max(SLOTS_MIN, old.length);
    this.#space?.reserve(slotCount * SLOT_BYTES);
    const slots = new Int32Array(slotCount * 2);
    for (let at = 0; at < old.length; at += 2) if (old[at] !== 0) put(slots, old[at], old[at + 1]);
    this.#tables[table] = slots;
    this.#space?.release(old.byteLength);
  }
}

/** The hash of a collection's current member. */
export const hashOfMember = ({ memory }: Workspace, source: Collection): number =>
  memory.hash.of(source.octets, source.nameStart, source.nameLength);

/** Returns a function that indexes an argument, and returns the first indexed one with its bytes. */
export function firstMentions(
  request: Arguments,
  hash: KeyHash,
  index = new HashIndex(request.count),
): (at: number) => number {
  return (at) => {
    const code = hash.of(request.bytes, request.starts[at], request.length(at));
    return index.findOrAdd(code, at, (other) => request.isSameKey(at, other)) ?? at;
  };
}

function put(slots: Int32Array, hash: number, value: number): void {
  const mask = slots.length - 2;
  let at = hash & mask;
  while (slots[at] !== 0) at = (at + 2) & mask;
  slots[at] = hash;
  slots[at + 1] = value;
}
