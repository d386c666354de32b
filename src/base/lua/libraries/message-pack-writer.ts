/** Encodes Lua values as MessagePack. Reads tables in place, so Lua must not allocate meanwhile. */
import { OutputBuffer, viewOf } from '../../runtime/index.ts';
import { LUA_TYPE, type LuaHeap } from '../heap.ts';
import type { LuaMachine } from '../machine.ts';
import { PausingWork } from './pausing-work.ts';
import type { SharedTables } from './shared-tables.ts';

/** Deeper tables are encoded as nil. */
const DEPTH_MAX = 16;
const PACKED_BYTES = 256;
const PACKED_BYTES_KEPT = 256 * 1024;
/** A code, and a number of 64 bits. */
const SCALAR_BYTES_MAX = 9;
const TWO_TO_32 = 2 ** 32;
const INT_MAX = 2 ** 31 - 1;
const LONG_END = 2 ** 63;

export class PackWriter {
  readonly #out = new OutputBuffer(PACKED_BYTES, PACKED_BYTES_KEPT);
  readonly #lua: LuaMachine;
  readonly #heap: LuaHeap;
  readonly #shared: SharedTables;
  readonly #work: PausingWork;
  readonly #returnOutput = (): number => this.#work.returnBytes(this.#out);

  constructor(lua: LuaMachine, shared: SharedTables) {
    this.#lua = lua;
    this.#heap = lua.heap;
    this.#shared = shared;
    this.#work = new PausingWork(lua, this.#out);
  }

  /** Returns one string with all the arguments, as a host function. */
  pack(count: number): number {
    this.#work.begin();
    this.#out.length = 0;
    try {
      this.#writeArguments(1, count);
    } catch (error) {
      this.#work.failed();
      throw error;
    }
    return this.#work.andThen(this.#returnOutput);
  }

  #writeArguments(from: number, count: number): void {
    let index = from;
    for (; index <= count && !this.#work.mustPause(); index++)
      this.#write(this.#lua.slotOf(index), 0);
    if (index <= count) this.#work.add(this.#writeArguments.bind(this, index, count));
  }

  #write(slot: number, depth: number): void {
    const heap = this.#heap;
    const type = heap.typeAt(slot);
    this.#lua.charge();
    if (type === LUA_TYPE.string) this.#writeString(heap.objectAt(slot));
    else if (type === LUA_TYPE.number) this.#writeNumber(heap.numberAt(slot));
    else if (type === LUA_TYPE.boolean) this.#code(heap.objectAt(slot) === 0 ? 0xc2 : 0xc3);
    else if (type === LUA_TYPE.table && depth < DEPTH_MAX) this.#writeTable(slot, depth);
    else this.#code(0xc0);
  }

  /** Writes a type code, and returns the offset reserved for the `bytes` after it. */
  #code(code: number, bytes = 0): number {
    const out = this.#out;
    if (out.length + SCALAR_BYTES_MAX > out.bytes.length) {
      this.#lua.checkMemory(out.length);
      out.reserve(SCALAR_BYTES_MAX);
    }
    out.bytes[out.length] = code;
    out.length += 1 + bytes;
    return out.length - bytes;
  }

  /** A code, and the lowest bytes of a number after it. */
  #sized(code: number, bytes: 1 | 2 | 4, value: number): void {
    const start = this.#code(code, bytes);
    for (let at = 0; at < bytes; at++)
      this.#out.bytes[start + at] = value >> (8 * (bytes - 1 - at));
  }

  #writeString(string: number): void {
    const heap = this.#heap;
    const start = heap.startOf(string);
    const length = heap.lengthOf(string);
    this.#lua.charge(length);
    this.#lua.checkMemory(this.#out.length + length);
    if (length < 32) this.#code(0xa0 | length);
    else if (length <= 0xff) this.#sized(0xd9, 1, length);
    else if (length <= 0xffff) this.#sized(0xda, 2, length);
    else this.#sized(0xdb, 4, length);
    this.#out.append(heap.bytes, start, start + length);
  }

  #writeNumber(value: number): void {
    if (value >= -LONG_END && value < LONG_END && Number.isInteger(value)) {
      this.#writeInteger(value);
    } else if (Math.fround(value) === value) {
      const at = this.#code(0xca, 4);
      viewOf(this.#out.bytes).setFloat32(at, value);
    } else {
      const at = this.#code(0xcb, 8);
      viewOf(this.#out.bytes).setFloat64(at, value);
    }
  }

  #writeInteger(value: number): void {
    if (value >= 0) {
      if (value <= 127) this.#code(value);
      else if (value <= 0xff) this.#sized(0xcc, 1, value);
      else if (value <= 0xffff) this.#sized(0xcd, 2, value);
      else if (value < TWO_TO_32) this.#sized(0xce, 4, value);
      else this.#writeLarge(0xcf, value);
    } else if (value >= -32) this.#code(256 + value);
    else if (value >= -128) this.#sized(0xd0, 1, value);
    else if (value >= -0x8000) this.#sized(0xd1, 2, value);
    else if (value >= -0x8000_0000) this.#sized(0xd2, 4, value);
    else this.#writeLarge(0xd3, value);
  }

  #writeLarge(code: number, value: number): void {
    const at = this.#code(code, 8);
    const view = viewOf(this.#out.bytes);
    const high = Math.floor(value / TWO_TO_32);
    view.setInt32(at, high);
    view.setUint32(at + 4, value - high * TWO_TO_32);
  }

  #writeTable(slot: number, depth: number): void {
    const heap = this.#heap;
    const table = this.#shared.contentsOf(heap.objectAt(slot));
    const positions = heap.positionsOf(table);
    const entries = heap.entryCountOf(table);
    let largest = heap.lastItemOf(table);
    this.#lua.chargePositions(positions);
    for (
      let position = heap.itemCountOf(table);
      position < positions && largest <= entries;
      position++
    ) {
      if (heap.typeAt(heap.valueAt(table, position)) === LUA_TYPE.nil) continue;
      const key = heap.numberKeyAt(table, position);
      const isIndex = key >= 1 && key <= INT_MAX && Number.isInteger(key);
      largest = Math.max(largest, isIndex ? key : Infinity);
    }
    const isArray = largest === entries;
    if (entries <= 15) this.#code((isArray ? 0x90 : 0x80) | entries);
    else if (entries <= 0xffff) this.#sized(isArray ? 0xdc : 0xde, 2, entries);
    else this.#sized(isArray ? 0xdd : 0xdf, 4, entries);
    if (isArray) this.#writeItems(table, depth + 1, 1, entries);
    else this.#writePairs(table, depth + 1, 0);
  }

  #writeItems(table: number, depth: number, from: number, count: number): void {
    let at = from;
    for (; at <= count && !this.#work.mustPause(); at++)
      this.#write(this.#heap.itemOf(table, at), depth);
    if (at <= count) this.#work.add(this.#writeItems.bind(this, table, depth, at, count));
  }

  #writePairs(table: number, depth: number, from: number): void {
    const heap = this.#heap;
    const items = heap.itemCountOf(table);
    const positions = heap.positionsOf(table);
    const work = this.#work;
    for (let position = from; position < positions; position++) {
      if (work.mustPause()) {
        work.add(this.#writePairs.bind(this, table, depth, position));
        return;
      }
      const value = heap.valueAt(table, position);
      if (heap.typeAt(value) === LUA_TYPE.nil) continue;
      if (position < items) this.#writeInteger(position + 1);
      else this.#write(heap.keyOf(value), depth);
      // A key can be a table too.
      if (work.isSuspended) work.add(this.#write.bind(this, value, depth));
      else this.#write(value, depth);
    }
  }
}
