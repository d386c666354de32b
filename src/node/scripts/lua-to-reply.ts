/**
 * Converts a script's return value to a RESP reply. Tables are read in place, which is safe because
 * nothing is allocated in the machine meanwhile.
 */
import { LUA_TYPE, STACK_SLOTS_MAX, type LuaHeap, type LuaMachine } from '../../base/lua/index.ts';
import {
  blankLineBreaks,
  writeArrayHeader,
  writeBigInteger,
  writeBoolean,
  writeBulk,
  writeDouble,
  writeEncoded,
  writeInteger,
  writeMapHeader,
  writeNull,
  writeSetHeader,
} from '../../base/resp/index.ts';
import { Continuations, type OutputBuffer } from '../../base/runtime/index.ts';
import type { Call } from '../exec/call.ts';

/** Free Lua stack slots that Redis needs for each level of nesting. */
const SLOTS_A_LEVEL = 6;
const TOO_DEEP = 'ERR reached lua stack limit';
const [PLUS, CR, LF] = [0x2b, 0x0d, 0x0a];
const OPEN_PARENTHESIS = 0x28;

/** Fields that make a table a typed reply, with their Lua types, in order of precedence. */
const MARKS = [
  ['err', LUA_TYPE.string],
  ['ok', LUA_TYPE.string],
  ['double', LUA_TYPE.number],
  ['map', LUA_TYPE.table],
  ['set', LUA_TYPE.table],
  ['big_number', LUA_TYPE.string],
  ['verbatim_string', LUA_TYPE.table],
] as const;
type Mark = (typeof MARKS)[number][0];

export class LuaToReply {
  readonly #lua: LuaMachine;
  readonly #heap: LuaHeap;
  readonly #marks: ReadonlyArray<{ mark: Mark; name: number; type: number }>;
  readonly #format: number;
  readonly #string: number;
  /** An exception discards the machine, so nothing stale is left here. */
  readonly #rest = new Continuations();
  #resp: 2 | 3 = 2;
  #bytesMax = 0;

  constructor(lua: LuaMachine) {
    this.#lua = lua;
    this.#heap = lua.heap;
    this.#marks = MARKS.map(([mark, type]) => ({ mark, name: lua.nameOf(mark), type }));
    this.#format = lua.nameOf('format');
    this.#string = lua.nameOf('string');
  }

  /**
   * Writes the value on top of the stack. False if it has paused, because the script is to be
   * suspended; `resume` then continues.
   *
   * @param resp the RESP version that the script selected
   * @param bytesMax the limit for all replies of the batch
   */
  write(call: Call, resp: 2 | 3, bytesMax: number): boolean {
    this.#resp = resp;
    this.#bytesMax = bytesMax;
    this.#write(call, this.#lua.slotOf(-1), this.#lua.top);
    return !this.#rest.isSuspended;
  }

  resume(): boolean {
    this.#lua.calls.isSuspensionDue = false;
    this.#rest.resume();
    return !this.#rest.isSuspended;
  }

  #mustPause(): boolean {
    return this.#rest.isSuspended || this.#lua.calls.isSuspensionDue;
  }

  /** @param slots how much of Lua's stack Redis would use at this point */
  #write(call: Call, slot: number, slots: number): void {
    const length = this.#writeOne(call, slot, slots);
    if (length > 0) this.#writeItems(call, slots, this.#heap.objectAt(slot), length, 0, undefined);
  }

  /** Iterative, because arrays may nest as deeply as Lua's stack allows, which exceeds ours. */
  #writeItems(
    call: Call,
    slots: number,
    table: number,
    length: number,
    written: number,
    outer: Array<readonly [table: number, length: number, written: number]> | undefined,
  ): void {
    const heap = this.#heap;
    for (;;) {
      while (written === length) {
        const around = outer?.pop();
        if (around === undefined) return;
        [table, length, written] = around;
      }
      if (this.#mustPause()) {
        this.#rest.add(this.#writeItems.bind(this, call, slots, table, length, written, outer));
        return;
      }
      const item = heap.itemOf(table, ++written);
      const itemLength = this.#writeOne(call, item, slots + 1 + (outer?.length ?? 0));
      if (itemLength === 0) continue;
      (outer ??= []).push([table, length, written]);
      table = heap.objectAt(item);
      length = itemLength;
      written = 0;
    }
  }

  /** Returns how many items are to follow. */
  #writeOne(call: Call, slot: number, slots: number): number {
    const heap = this.#heap;
    const { out, version } = call;
    const type = heap.typeAt(slot);
    this.#lua.charge();
    if (type === LUA_TYPE.string) {
      const string = heap.objectAt(slot);
      const start = heap.startOf(string);
      writeBulk(out, heap.bytes, start, start + this.#admit(out, string));
    } else if (type === LUA_TYPE.number) {
      writeWhole(out, heap.numberAt(slot));
    } else if (type === LUA_TYPE.boolean) {
      const value = heap.objectAt(slot) !== 0;
      if (this.#resp === 3) writeBoolean(out, value, version);
      else if (value) writeInteger(out, 1);
      else writeNull(out, version);
    } else if (type !== LUA_TYPE.table) {
      writeNull(out, version);
    } else if (slots + SLOTS_A_LEVEL > STACK_SLOTS_MAX) {
      call.fail(TOO_DEEP);
    } else {
      return this.#writeTable(call, heap.objectAt(slot), slots);
    }
    return 0;
  }

  /** Returns the length of a string that fits into the reply. */
  #admit(out: OutputBuffer, string: number): number {
    const length = this.#heap.lengthOf(string);
    this.#lua.charge(length);
    if (out.length + length > this.#bytesMax) throw new RangeError('reply');
    return length;
  }

  #writeTable(call: Call, table: number, slots: number): number {
    const heap = this.#heap;
    if (!heap.hasOnlyItems(table)) {
      for (const { mark, name, type } of this.#marks) {
        const field = heap.fieldOf(table, name);
        if (heap.typeAt(field) !== type) continue;
        this.#writeMarked(call, mark, field, slots + 1);
        return 0;
      }
    }
    const count = heap.sequenceLengthOf(table);
    writeArrayHeader(call.out, count);
    return count;
  }

  #writeMarked(call: Call, mark: Mark, field: number, slots: number): void {
    const { out, version } = call;
    const object = this.#heap.objectAt(field);
    if (mark === 'ok') this.#writeLine(out, PLUS, object);
    else if (mark === 'err') writeFailure(call, this.#lua.textAt(field));
    else if (mark === 'double') writeDouble(out, this.#heap.numberAt(field), version);
    else if (mark === 'verbatim_string') this.#writeVerbatim(call, object);
    else if (mark !== 'big_number') this.#writeEntries(call, object, mark === 'map', slots);
    else if (version === 3) this.#writeLine(out, OPEN_PARENTHESIS, object);
    else this.#writeOne(call, field, slots);
  }

  /** Replaces CR and LF, which would end the reply, with spaces. */
  #writeLine(out: OutputBuffer, type: number, string: number): void {
    const source = this.#heap.bytes;
    const start = this.#heap.startOf(string);
    const length = this.#admit(out, string);
    out.reserve(length + 3);
    out.bytes[out.length++] = type;
    out.append(source, start, start + length);
    blankLineBreaks(out.bytes, out.length - length, out.length);
    out.bytes[out.length++] = CR;
    out.bytes[out.length++] = LF;
  }

  /** The keys of a table, and for a map their values. */
  #writeEntries(call: Call, table: number, isMap: boolean, slots: number): void {
    const heap = this.#heap;
    const positions = heap.positionsOf(table);
    this.#lua.chargePositions(positions);
    (isMap ? writeMapHeader : writeSetHeader)(call.out, heap.entryCountOf(table), call.version);
    this.#writeEntriesFrom(call, table, isMap, slots, 0);
  }

  #writeEntriesFrom(call: Call, table: number, isMap: boolean, slots: number, from: number): void {
    const heap = this.#heap;
    const rest = this.#rest;
    const positions = heap.positionsOf(table);
    for (let position = from; position < positions; position++) {
      if (this.#mustPause()) {
        rest.add(this.#writeEntriesFrom.bind(this, call, table, isMap, slots, position));
        return;
      }
      const value = heap.valueAt(table, position);
      if (heap.typeAt(value) === LUA_TYPE.nil) continue;
      if (position < heap.itemCountOf(table)) writeInteger(call.out, position + 1);
      else this.#write(call, heap.keyOf(value), slots + (isMap ? 3 : 2));
      if (!isMap) this.#lua.charge();
      else if (rest.isSuspended) rest.add(this.#write.bind(this, call, value, slots + 2));
      else this.#write(call, value, slots + 2);
    }
  }

  #writeVerbatim({ out, version }: Call, table: number): void {
    const text = this.#lua.textAt(this.#heap.fieldOf(table, this.#string));
    if (version === 2) {
      writeBulk(out, Buffer.from(text, 'latin1'));
      return;
    }
    const format = this.#lua.textAt(this.#heap.fieldOf(table, this.#format)).slice(0, 3).padEnd(3);
    writeEncoded(out, Buffer.from(`=${text.length + 4}\r\n${format}:${text}\r\n`, 'latin1'));
  }
}

/** @param text the error with its code, with or without the leading dash of RESP */
export function writeFailure(call: Call, text: string): void {
  call.failAsScript(text.replace(/^-/, ''));
}

/** Truncates. Values outside int64 become its minimum, as in an x86 conversion. */
function writeWhole(out: OutputBuffer, value: number): void {
  const whole = Math.trunc(value);
  if (Number.isSafeInteger(whole)) writeInteger(out, whole);
  else writeBigInteger(out, Math.abs(whole) < 2 ** 63 ? BigInt(whole) : -(2n ** 63n));
}
