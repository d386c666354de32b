/** Encodes a Lua value as JSON. It reads tables in place, so Lua must not allocate meanwhile. */
import { OutputBuffer } from '../../runtime/index.ts';
import { LUA_TYPE, typeName, type LuaHeap } from '../heap.ts';
import type { LuaMachine } from '../machine.ts';
import { STACK_SLOTS_MAX } from '../stack.ts';
import { NUMBER_BYTES_MAX, putNumber } from '../numbers.ts';
import type { JsonSettings } from './json.ts';
import { PausingWork } from './pausing-work.ts';
import type { SharedTables } from './shared-tables.ts';

const TEXT_BYTES = 1024;
const TEXT_BYTES_KEPT = 256 * 1024;
/** Bytes of a string written between two calls of `charge`. */
const PIECE_BYTES = 4096;
/** Escaping a byte costs as much as copying this many. */
const ESCAPE_PRICE = 64;
const ESCAPE_LENGTH_MAX = 6;
const INT_MAX = 2 ** 31 - 1;
/** Free Lua stack slots that Redis requires for each table. */
const SLOTS_A_TABLE = 3;
const [QUOTE, COMMA, COLON] = [0x22, 0x2c, 0x3a];
const [ARRAY_BEGIN, ARRAY_END, OBJECT_BEGIN, OBJECT_END] = [0x5b, 0x5d, 0x7b, 0x7d];

/** The escape sequence for each byte; empty if it needs none. */
const ESCAPES: readonly string[] = Array.from({ length: 256 }, (_, byte) => {
  const short = '"\\/\b\f\n\r\t'.indexOf(String.fromCharCode(byte));
  if (short >= 0) return `\\${'"\\/bfnrt'[short]}`;
  return byte < 0x20 || byte === 0x7f ? `\\u${byte.toString(16).padStart(4, '0')}` : '';
});
const ESCAPE_LENGTHS = Uint8Array.from(ESCAPES, ({ length }) => length);

export class JsonWriter {
  readonly #out = new OutputBuffer(TEXT_BYTES, TEXT_BYTES_KEPT);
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

  /** Returns the first argument as JSON, as a host function. */
  encode(settings: JsonSettings): number {
    this.#work.begin();
    this.#out.length = 0;
    try {
      this.#write(settings, this.#lua.slotOf(1), 0, 1);
    } catch (error) {
      this.#work.failed();
      throw error;
    }
    return this.#work.andThen(this.#returnOutput);
  }

  /** @param slots the Lua stack slots that Redis would be using at this point */
  #write(settings: JsonSettings, slot: number, depth: number, slots: number): void {
    const heap = this.#heap;
    const type = heap.typeAt(slot);
    this.#lua.charge();
    if (type === LUA_TYPE.string) this.#writeString(heap.objectAt(slot), true);
    else if (type === LUA_TYPE.number) this.#writeNumber(settings, heap.numberAt(slot));
    else if (type === LUA_TYPE.table) this.#writeTable(settings, slot, depth + 1, slots);
    else if (type === LUA_TYPE.boolean)
      this.#writeWord(heap.objectAt(slot) === 0 ? 'false' : 'true');
    else if (type === LUA_TYPE.nil || type === LUA_TYPE.lightUserdata) this.#writeWord('null');
    else this.#refuse(type, 'type not supported');
  }

  #refuse(type: number, why: string): never {
    return this.#lua.failHere(`Cannot serialise ${typeName(type)}: ${why}`);
  }

  /** Reserves `count` more bytes, and returns the output array. */
  #reserve(count: number): Uint8Array {
    const out = this.#out;
    if (out.length + count > out.bytes.length) {
      this.#lua.checkMemory(out.length);
      out.reserve(count);
    }
    return out.bytes;
  }

  #writeByte(byte: number): void {
    this.#reserve(1)[this.#out.length++] = byte;
  }

  #writeWord(word: string): void {
    this.#out.length = putText(this.#reserve(word.length), this.#out.length, word);
  }

  #writeNumber({ invalidNumbersWritten, precision }: JsonSettings, value: number): void {
    const isInvalid = !Number.isFinite(value);
    const out = this.#out;
    if (isInvalid && invalidNumbersWritten === 'off') {
      this.#refuse(LUA_TYPE.number, 'must not be NaN or Inf');
    }
    if (isInvalid && invalidNumbersWritten === 'null') this.#writeWord('null');
    else if (Number.isNaN(value)) this.#writeWord('nan');
    else out.length = putNumber(this.#reserve(NUMBER_BYTES_MAX), out.length, value, precision);
  }

  /** @param mayPause false for a key, whose value follows at once */
  #writeString(string: number, mayPause: boolean): void {
    const start = this.#heap.startOf(string);
    this.#writeByte(QUOTE);
    this.#finishString(start, start + this.#heap.lengthOf(string), mayPause);
  }

  #finishString(start: number, end: number, mayPause: boolean): void {
    let from = start;
    while (end - from > PIECE_BYTES) {
      this.#writePiece(from, (from += PIECE_BYTES));
      if (mayPause && this.#work.mustPause())
        return this.#work.add(this.#finishString.bind(this, from, end, true));
    }
    this.#writePiece(from, end);
    this.#writeByte(QUOTE);
  }

  #writePiece(from: number, end: number): void {
    const source = this.#heap.bytes;
    const target = this.#reserve((end - from) * ESCAPE_LENGTH_MAX);
    let length = this.#out.length;
    for (let at = from; at < end; at++) {
      const byte = source[at];
      if (ESCAPE_LENGTHS[byte] === 0) target[length++] = byte;
      else length = putText(target, length, ESCAPES[byte]);
    }
    this.#out.length = length;
    this.#lua.charge((end - from) * ESCAPE_PRICE);
  }

  #writeTable(settings: JsonSettings, slot: number, depth: number, slots: number): void {
    if (depth > settings.writtenDepthMax || slots + SLOTS_A_TABLE > STACK_SLOTS_MAX) {
      this.#lua.failHere(`Cannot serialise, excessive nesting (${depth})`);
    }
    const heap = this.#heap;
    const table = this.#shared.contentsOf(heap.objectAt(slot));
    const length = this.#arrayLength(settings, table);
    if (length > 0) {
      this.#writeItems(settings, table, depth, slots, 1, length);
      return;
    }
    this.#writeByte(OBJECT_BEGIN);
    this.#writeFields(settings, table, depth, slots, 0, true);
  }

  #writeItems(
    settings: JsonSettings,
    table: number,
    depth: number,
    slots: number,
    from: number,
    length: number,
  ): void {
    const heap = this.#heap;
    for (let index = from; ; index++) {
      if (this.#work.mustPause()) {
        this.#work.add(this.#writeItems.bind(this, settings, table, depth, slots, index, length));
        return;
      }
      if (index > length) break;
      this.#writeByte(index === 1 ? ARRAY_BEGIN : COMMA);
      this.#write(settings, heap.itemOf(table, index), depth, slots + 1);
    }
    this.#writeByte(ARRAY_END);
  }

  #writeFields(
    settings: JsonSettings,
    table: number,
    depth: number,
    slots: number,
    from: number,
    isEmptySoFar: boolean,
  ): void {
    const heap = this.#heap;
    const items = heap.itemCountOf(table);
    const positions = heap.positionsOf(table);
    let isFirst = isEmptySoFar;
    for (let position = from; ; position++) {
      if (this.#work.mustPause()) {
        this.#work.add(
          this.#writeFields.bind(this, settings, table, depth, slots, position, isFirst),
        );
        return;
      }
      if (position === positions) break;
      const value = heap.valueAt(table, position);
      if (heap.typeAt(value) === LUA_TYPE.nil) continue;
      if (!isFirst) this.#writeByte(COMMA);
      isFirst = false;
      const key = heap.keyOf(value);
      const type = position < items ? LUA_TYPE.number : heap.typeAt(key);
      if (type === LUA_TYPE.string) {
        this.#writeString(heap.objectAt(key), false);
      } else if (type === LUA_TYPE.number) {
        this.#writeByte(QUOTE);
        this.#writeNumber(settings, position < items ? position + 1 : heap.numberAt(key));
        this.#writeByte(QUOTE);
      } else {
        this.#refuse(type, 'table key must be a number or string');
      }
      this.#writeByte(COLON);
      this.#write(settings, value, depth, slots + 2);
    }
    this.#writeByte(OBJECT_END);
  }

  /** The length of a table whose keys are all positive integers; otherwise 0 or less. */
  #arrayLength(settings: JsonSettings, table: number): number {
    const heap = this.#heap;
    const positions = heap.positionsOf(table);
    let largest = heap.lastItemOf(table);
    this.#lua.chargePositions(positions);
    for (let position = heap.itemCountOf(table); position < positions; position++) {
      if (heap.typeAt(heap.valueAt(table, position)) === LUA_TYPE.nil) continue;
      const key = heap.numberKeyAt(table, position);
      if (key < 1 || Math.floor(key) !== key) return 0;
      // As in C, a key that overflows an int becomes INT_MIN.
      if (key > largest) largest = key > INT_MAX ? -INT_MAX - 1 : key;
    }
    const { isSparseConverted, sparseRatio, sparseSafe } = settings;
    if (
      sparseRatio === 0 ||
      largest <= sparseSafe ||
      largest <= heap.entryCountOf(table) * sparseRatio
    )
      return largest;
    return isSparseConverted ? 0 : this.#refuse(LUA_TYPE.table, 'excessively sparse array');
  }
}

function putText(bytes: Uint8Array, start: number, text: string): number {
  for (let at = 0; at < text.length; at++) bytes[start + at] = text.charCodeAt(at);
  return start + text.length;
}
