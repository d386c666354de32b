/**
 * Reads the interpreter's values directly from its memory. A call into WebAssembly for each value
 * would cost several times as much.
 *
 * A *slot* is the address of a tagged value, on a stack or in a table. Strings, tables and
 * functions are *objects*, whose address is in the slot. Objects never move. A stack may move
 * whenever the interpreter allocates, and a table's slots whenever a key is added to it.
 *
 * The offsets are those of Lua 5.1.5 with 32-bit pointers; `instrumented.ts` refuses other builds.
 */
import { withView } from '../runtime/index.ts';
import type { WasmMemory } from './web-assembly.ts';

export const LUA_TYPE = Object.freeze({
  none: -1,
  nil: 0,
  boolean: 1,
  lightUserdata: 2,
  number: 3,
  string: 4,
  table: 5,
  function: 6,
});

const TYPE_NAMES = ['nil', 'boolean', 'userdata', 'number', 'string', 'table', 'function'] as const;

export const typeName = (type: number): string => TYPE_NAMES[type] ?? 'thread';

export const SLOT_BYTES = 16;
/** An entry of a table's hash part: the slot of its value, the slot of its key, and a link. */
const NODE_BYTES = 32;
/** The slot of a missing value. Nothing is stored at this address, so it reads as nil. */
export const NO_SLOT = 0;

/** Offsets of fields, in bytes. */
export const SLOT = Object.freeze({ type: 8 });
export const STATE = Object.freeze({ top: 8, base: 12, shared: 16, call: 20 });
export const STRING = Object.freeze({ hash: 8, length: 12, bytes: 16 });
export const TABLE = Object.freeze({
  marks: 5,
  absentMetamethods: 6,
  nodesLog2: 7,
  metatable: 8,
  items: 12,
  nodes: 16,
  lastFree: 20,
  itemCount: 28,
});
const NODE = Object.freeze({ key: 16, next: 28 });
const CLOSURE = Object.freeze({ code: 16, upvalues: 24 });
const CALL = Object.freeze({ function: 4, top: 8 });
const SHARED = Object.freeze({
  phase: 21,
  threshold: 64,
  usedBytes: 68,
  liveBytes: 72,
  debtBytes: 76,
  stepSize: 84,
  registry: 96,
});
/** The phase of the collector between two cycles. */
const PAUSED = 0;
/** Makes a step of the collector a megabyte of work: a few milliseconds. */
const HURRIED_STEP_SIZE = 100_000;
const HURRY_FACTOR_MAX = 16;
/** A cycle begins once this share of the memory limit is used, and that share is new. */
const CYCLE_SHARE = 0.35;
const GROWTH_SHARE = 1 / 16;
/** The share of the remaining memory by which the collector may fall behind. */
const DEBT_SHARE = 1 / 8;
/** The collector has visited the object, so writes to it need a barrier. */
const BLACK = 4;

const double = new Float64Array(1);
const halves = new Uint32Array(double.buffer);

export class LuaHeap {
  /** Replaced when the memory grows, so read them again after the interpreter allocates. */
  bytes = withView(new Uint8Array(0));
  words = new Int32Array(0);
  doubles = new Float64Array(0);

  /** The collector's `stepmul`, while it is hurried. */
  #usualStepSize: number | undefined;

  /** Call at startup, and whenever the memory has grown. */
  attach({ buffer }: WasmMemory): void {
    this.bytes = withView(new Uint8Array(buffer));
    this.words = new Int32Array(buffer);
    this.doubles = new Float64Array(buffer);
  }

  typeAt(slot: number): number {
    return this.words[(slot + SLOT.type) >> 2];
  }

  numberAt(slot: number): number {
    return this.doubles[slot >> 3];
  }

  /** An object's address, or 0 or 1 for a boolean. */
  objectAt(slot: number): number {
    return this.words[slot >> 2];
  }

  copy(from: number, to: number): void {
    const { words } = this;
    const source = from >> 2;
    const target = to >> 2;
    words[target] = words[source];
    words[target + 1] = words[source + 1];
    words[target + 2] = words[source + 2];
  }

  /** Where the bytes of a string begin. A NUL follows them. */
  startOf(string: number): number {
    return string + STRING.bytes;
  }

  lengthOf(string: number): number {
    return this.words[(string + STRING.length) >> 2];
  }

  hashOf(string: number): number {
    return this.words[(string + STRING.hash) >> 2];
  }

  /** The number of slots in a table's array part plus its hash part, in the order of `next`. */
  positionsOf(table: number): number {
    return this.itemCountOf(table) + (1 << this.bytes[table + TABLE.nodesLog2]);
  }

  /** The size of the array part, in which position `n` has the key `n + 1`. */
  itemCountOf(table: number): number {
    return this.words[(table + TABLE.itemCount) >> 2];
  }

  /** The number of entries. */
  entryCountOf(table: number): number {
    const items = this.itemCountOf(table);
    const nodes = this.positionsOf(table) - items;
    return (
      countUsed(this.words, this.valueAt(table, 0), items, SLOT_BYTES) +
      countUsed(this.words, this.#nodeAt(table, 0), nodes, NODE_BYTES)
    );
  }

  /** The largest key in the array part that has a value, or 0. */
  lastItemOf(table: number): number {
    const items = this.itemCountOf(table);
    return (
      items -
      countAlike(
        this.words,
        this.valueAt(table, 0) + (items - 1) * SLOT_BYTES,
        items,
        -SLOT_BYTES,
        true,
      )
    );
  }

  /** The number of values before the first nil. */
  sequenceLengthOf(table: number): number {
    let count = countAlike(
      this.words,
      this.valueAt(table, 0),
      this.itemCountOf(table),
      SLOT_BYTES,
      false,
    );
    while (this.typeAt(this.itemOf(table, count + 1)) !== LUA_TYPE.nil) count++;
    return count;
  }

  /** The slot of the value at a position, which is nil where the position is unused. */
  valueAt(table: number, position: number): number {
    const { words } = this;
    const items = words[(table + TABLE.itemCount) >> 2];
    if (position < items) return words[(table + TABLE.items) >> 2] + position * SLOT_BYTES;
    return words[(table + TABLE.nodes) >> 2] + (position - items) * NODE_BYTES;
  }

  /** The slot of the key, for the slot of a value in the hash part. */
  keyOf(value: number): number {
    return value + NODE.key;
  }

  /** The key at a used position; 0 if it is not a number. */
  numberKeyAt(table: number, position: number): number {
    if (position < this.itemCountOf(table)) return position + 1;
    const key = this.keyOf(this.valueAt(table, position));
    return this.typeAt(key) === LUA_TYPE.number ? this.numberAt(key) : 0;
  }

  /** The slot of `table[index]`, for an index from 1 on. */
  itemOf(table: number, index: number): number {
    const { words } = this;
    if (index <= words[(table + TABLE.itemCount) >> 2]) {
      return words[(table + TABLE.items) >> 2] + (index - 1) * SLOT_BYTES;
    }
    double[0] = index;
    const modulus = ((1 << this.bytes[table + TABLE.nodesLog2]) - 1) | 1;
    let node = this.#nodeAt(table, ((halves[0] + halves[1]) >>> 0) % modulus);
    for (; node !== 0; node = words[(node + NODE.next) >> 2]) {
      const key = node + NODE.key;
      if (this.typeAt(key) === LUA_TYPE.number && this.numberAt(key) === index) return node;
    }
    return NO_SLOT;
  }

  /** The slot of `table[string]`. */
  fieldOf(table: number, string: number): number {
    const { words } = this;
    const mask = (1 << this.bytes[table + TABLE.nodesLog2]) - 1;
    let node = this.#nodeAt(table, this.hashOf(string) & mask);
    for (; node !== 0; node = words[(node + NODE.next) >> 2]) {
      const key = node + NODE.key;
      if (words[key >> 2] === string && this.typeAt(key) === LUA_TYPE.string) return node;
    }
    return NO_SLOT;
  }

  #nodeAt(table: number, index: number): number {
    return this.words[(table + TABLE.nodes) >> 2] + index * NODE_BYTES;
  }

  /** Chains two entries of a hash part, by the slots of their values. */
  link(value: number, next: number): void {
    this.words[(value + NODE.next) >> 2] = next;
  }

  /** To be called after the hash part of a new table was filled in place. */
  finishNodes(table: number, lastFree: number): void {
    this.words[(table + TABLE.lastFree) >> 2] = this.#nodeAt(table, lastFree);
    this.bytes[table + TABLE.absentMetamethods] = 0;
  }

  /** Whether the hash part is empty. May be false if its entries were all removed. */
  hasOnlyItems(table: number): boolean {
    const isSingle = this.bytes[table + TABLE.nodesLog2] === 0;
    return isSingle && this.typeAt(this.#nodeAt(table, 0)) === LUA_TYPE.nil;
  }

  /** Whether the table differs from a new array of this size only in its items. */
  isPlainArray(table: number, count: number): boolean {
    const isUnhashed = this.typeAt(this.keyOf(this.#nodeAt(table, 0))) === LUA_TYPE.nil;
    const hasSize = this.itemCountOf(table) === count && this.bytes[table + TABLE.nodesLog2] === 0;
    return isUnhashed && hasSize && !this.hasMetatable(table);
  }

  hasMetatable(table: number): boolean {
    return this.words[(table + TABLE.metatable) >> 2] !== 0;
  }

  /** Whether the table's slots may be overwritten without a write barrier. */
  isUnvisited(table: number): boolean {
    return (this.bytes[table + TABLE.marks] & BLACK) === 0;
  }

  /** If the collector is paused, delays its next cycle until `bytes` more have been allocated. */
  delayCollection(state: number, bytes: number): void {
    const { words } = this;
    const shared = words[(state + STATE.shared) >> 2];
    if (this.bytes[shared + SHARED.phase] !== PAUSED) return;
    const threshold = (shared + SHARED.threshold) >> 2;
    const wanted = words[(shared + SHARED.liveBytes) >> 2] + bytes;
    if (words[threshold] >>> 0 < wanted) words[threshold] = wanted;
  }

  /**
   * Keeps garbage from filling the memory. By itself the collector waits until the live data has doubled,
   * and then does the same work after an allocation of any size, so that long strings outrun it.
   */
  paceCollector(state: number, limitBytes: number): void {
    const { words } = this;
    const shared = words[(state + STATE.shared) >> 2];
    const usedBytes = words[(shared + SHARED.usedBytes) >> 2];
    if (this.bytes[shared + SHARED.phase] === PAUSED) {
      const grownBytes = words[(shared + SHARED.liveBytes) >> 2] + limitBytes * GROWTH_SHARE;
      const latest = Math.max(limitBytes * CYCLE_SHARE, grownBytes, usedBytes);
      // That of a stopped collector reads as negative.
      const threshold = (shared + SHARED.threshold) >> 2;
      if (words[threshold] > latest) words[threshold] = latest;
    }
    const leftBytes = Math.max(1, limitBytes - usedBytes);
    const behind = words[(shared + SHARED.debtBytes) >> 2] / leftBytes;
    const at = (shared + SHARED.stepSize) >> 2;
    if (behind > DEBT_SHARE) {
      this.#usualStepSize ??= words[at];
      // A longer stall is better than a script that is cut in half.
      words[at] = HURRIED_STEP_SIZE * Math.min(HURRY_FACTOR_MAX, Math.max(1, (2 * behind) ** 2));
    } else if (this.#usualStepSize !== undefined) {
      words[at] = this.#usualStepSize;
      this.#usualStepSize = undefined;
    }
  }

  /** The table that `LuaMachine.keep` uses. */
  registryOf(state: number): number {
    return this.objectAt(this.words[(state + STATE.shared) >> 2] + SHARED.registry);
  }

  /** The stack limit of the running function. */
  stackEndOf(state: number): number {
    return this.words[(this.words[(state + STATE.call) >> 2] + CALL.top) >> 2];
  }

  /** The slot of the first upvalue of the C function that is running. */
  upvalueOf(state: number): number {
    const { words } = this;
    const call = words[(state + STATE.call) >> 2];
    return this.objectAt(words[(call + CALL.function) >> 2]) + CLOSURE.upvalues;
  }

  /** A C function's index in the WebAssembly function table. */
  codeOf(closure: number): number {
    return this.words[(closure + CLOSURE.code) >> 2];
  }

  setCode(closure: number, code: number): void {
    this.words[(closure + CLOSURE.code) >> 2] = code;
  }
}

// A scan of a table cannot be suspended. These loops are small, so that V8 optimizes them at once.

/** How many of `count` slots, `stride` bytes apart, are not nil. */
function countUsed(words: Int32Array, slot: number, count: number, stride: number): number {
  let used = 0;
  for (let at = slot + SLOT.type; count > 0; count--, at += stride)
    if (words[at >> 2] !== 0) used++;
  return used;
}

/** How many slots in a row are nil, or are not. */
function countAlike(
  words: Int32Array,
  slot: number,
  most: number,
  stride: number,
  isNil: boolean,
): number {
  let count = 0;
  for (let at = slot + SLOT.type; count < most && (words[at >> 2] === 0) === isNil; at += stride)
    count++;
  return count;
}
