/**
 * Builds a table at its final size from values on the stack, with exactly the layout that inserting
 * key by key would give. The layout determines the order of `pairs`, and growing a table takes
 * longer than all the rest of `decode`.
 */
import { SLOT_BYTES } from '../heap.ts';
import type { LuaMachine } from '../machine.ts';

/** A power of two. */
export const BATCH_MAX = 32;
const NONE = -1;

const powerOfTwoFor = (count: number): number =>
  count < 2 ? count : 1 << (32 - Math.clz32(count - 1));

/** Replaces the top `count` values, none of them nil, with an array of them. */
export function collectItems(lua: LuaMachine, count: number): void {
  const { heap } = lua;
  lua.newTable(powerOfTwoFor(count));
  const table = lua.objectOf(-1);
  const first = lua.slotOf(-1 - count);
  for (let at = 0; at < count; at++) heap.copy(first + at * SLOT_BYTES, heap.valueAt(table, at));
  heap.copy(lua.slotOf(-1), first);
  lua.top = -1 - count;
}

/** Replaces the top `count` pairs of a string key and a non-nil value with a table of them. */
export function collectFields(lua: LuaMachine, count: number): void {
  const { heap } = lua;
  layout.clear(0);
  for (let pair = 0; pair < count; pair++) {
    const key = lua.objectOf(2 * (pair - count));
    layout.set(pair, key, heap.hashOf(key));
  }
  const { size, pairs, links } = layout;
  lua.newTable(0, size);
  const table = lua.objectOf(-1);
  const first = lua.slotOf(-1 - 2 * count);
  for (let position = 0; position < size; position++) {
    if (pairs[position] === NONE) continue;
    const key = first + 2 * pairs[position] * SLOT_BYTES;
    const value = heap.valueAt(table, position);
    heap.copy(key, heap.keyOf(value));
    heap.copy(key + SLOT_BYTES, value);
    if (links[position] !== NONE) heap.link(value, heap.valueAt(table, links[position]));
  }
  if (size > 0) heap.finishNodes(table, layout.lastFree);
  heap.copy(lua.slotOf(-1), first);
  lua.top = -1 - 2 * count;
}

/** Simulates Lua's hash table: chains start at a key's main position and use free nodes. */
class Layout {
  size = 0;
  /** Free positions are searched downwards from here. */
  lastFree = 0;
  /** By position: the pair that is there, and the next position of its chain. */
  readonly pairs = new Int32Array(BATCH_MAX);
  readonly links = new Int32Array(BATCH_MAX);
  #used = 0;
  /** By pair. */
  readonly #keys = new Int32Array(BATCH_MAX);
  readonly #hashes = new Int32Array(BATCH_MAX);
  readonly #before = new Int32Array(BATCH_MAX);

  clear(size: number): void {
    this.size = this.lastFree = size;
    this.#used = 0;
    for (let at = 0; at < size; at++) this.pairs[at] = this.links[at] = NONE;
  }

  set(pair: number, key: number, hash: number): void {
    const { pairs, size } = this;
    this.#keys[pair] = key;
    this.#hashes[pair] = hash;
    for (let at = size === 0 ? NONE : hash & (size - 1); at !== NONE; at = this.links[at]) {
      if (pairs[at] === NONE || this.#keys[pairs[at]] !== key) continue;
      pairs[at] = pair;
      return;
    }
    if (this.#used === size) {
      for (let at = 0; at < size; at++) this.#before[at] = pairs[at];
      this.clear(Math.max(1, 2 * size));
      for (let at = size - 1; at >= 0; at--) this.#insert(this.#before[at]);
    }
    this.#insert(pair);
  }

  #insert(pair: number): void {
    const { pairs, links } = this;
    const mask = this.size - 1;
    const main = this.#hashes[pair] & mask;
    this.#used++;
    if (pairs[main] === NONE) {
      pairs[main] = pair;
      return;
    }
    let free = this.lastFree - 1;
    while (pairs[free] !== NONE) free--;
    this.lastFree = free;
    links[free] = links[main];
    let other = this.#hashes[pairs[main]] & mask;
    if (other === main) {
      pairs[free] = pair;
      links[main] = free;
      return;
    }
    // The occupying key belongs to another chain, so move it to the free position.
    while (links[other] !== main) other = links[other];
    links[other] = free;
    pairs[free] = pairs[main];
    pairs[main] = pair;
    links[main] = NONE;
  }
}

const layout = new Layout();
