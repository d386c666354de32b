/** Reads and pushes the values on a Lua stack, in the interpreter's memory where possible. */
import { LUA_TYPE, LuaHeap, NO_SLOT, SLOT, SLOT_BYTES, STATE } from './heap.ts';
import { LUA_DIGITS, NUMBER_BYTES_MAX, putNumber } from './numbers.ts';
import type { LuaExports } from './interpreter.ts';
import { CallStack } from './suspension/call-stack.ts';

/** The stack limit of a host function. */
export const STACK_SLOTS_MAX = 8000;

export abstract class LuaStack {
  readonly heap = new LuaHeap();
  readonly calls = new CallStack(this.heap);
  protected abstract readonly lua: LuaExports;

  /** Charges host work on this many bytes to the running program. */
  abstract charge(bytes?: number): void;

  protected topOf(state: number): number {
    const { words } = this.heap;
    return (words[(state + STATE.top) >> 2] - words[(state + STATE.base) >> 2]) >> 4;
  }

  get top(): number {
    return this.topOf(this.calls.state);
  }

  set top(index: number) {
    const removed = index < 0 ? -index - 1 : this.top - index;
    if (removed < 0) this.lua.lua_settop(this.calls.state, index);
    else this.heap.words[(this.calls.state + STATE.top) >> 2] -= removed * SLOT_BYTES;
  }

  /** A stack value's address, valid until the interpreter allocates. See `heap.ts`. */
  slotOf(index: number): number {
    const { words } = this.heap;
    const top = words[(this.calls.state + STATE.top) >> 2];
    if (index < 0) return top + index * SLOT_BYTES;
    const slot = words[(this.calls.state + STATE.base) >> 2] + (index - 1) * SLOT_BYTES;
    return slot < top ? slot : NO_SLOT;
  }

  typeOf(index: number): number {
    const slot = this.slotOf(index);
    return slot === NO_SLOT ? LUA_TYPE.none : this.heap.typeAt(slot);
  }

  isTrue(index: number): boolean {
    const type = this.typeOf(index);
    return type === LUA_TYPE.boolean ? this.objectOf(index) !== 0 : type > LUA_TYPE.nil;
  }

  /** Also true for numeric strings. */
  isNumber(index: number): boolean {
    return this.lua.lua_isnumber(this.calls.state, index) === 1;
  }

  number(index: number): number {
    const slot = this.slotOf(index);
    const type = this.heap.typeAt(slot);
    if (type === LUA_TYPE.number) return this.heap.numberAt(slot);
    return type === LUA_TYPE.string ? this.lua.lua_tonumber(this.calls.state, index) : 0;
  }

  /** The address of a string, table or function. */
  objectOf(index: number): number {
    return this.heap.objectAt(this.slotOf(index));
  }

  bytes(index: number): Uint8Array {
    return this.bytesAt(this.slotOf(index));
  }

  /**
   * The bytes of a string or number. This is a view into Lua's memory, so copy it before any other
   * call.
   */
  bytesAt(slot: number): Uint8Array {
    const { heap } = this;
    const type = heap.typeAt(slot);
    if (type === LUA_TYPE.number) {
      const text = new Uint8Array(NUMBER_BYTES_MAX);
      return text.subarray(0, putNumber(text, 0, heap.numberAt(slot), LUA_DIGITS));
    }
    if (type !== LUA_TYPE.string) return new Uint8Array(0);
    const string = heap.objectAt(slot);
    const start = heap.startOf(string);
    return heap.bytes.subarray(start, start + heap.lengthOf(string));
  }

  text(index: number): string {
    return this.textAt(this.slotOf(index));
  }

  /** Decodes as Latin-1. */
  textAt(slot: number): string {
    const { buffer, byteOffset, length } = this.bytesAt(slot);
    this.charge(length);
    return Buffer.from(buffer, byteOffset, length).toString('latin1');
  }

  /** A table's address; 0 for other values. */
  identity(index: number): number {
    return this.typeOf(index) === LUA_TYPE.table ? this.objectOf(index) : 0;
  }

  /** Pushes a slot of this type. The caller writes its value. */
  protected push(type: number): number {
    const { words } = this.heap;
    const slot = words[(this.calls.state + STATE.top) >> 2];
    words[(this.calls.state + STATE.top) >> 2] = slot + SLOT_BYTES;
    words[(slot + SLOT.type) >> 2] = type;
    return slot;
  }

  pushNil(): void {
    this.push(LUA_TYPE.nil);
  }

  pushBoolean(value: boolean): void {
    this.heap.words[this.push(LUA_TYPE.boolean) >> 2] = value ? 1 : 0;
  }

  pushNumber(value: number): void {
    this.heap.doubles[this.push(LUA_TYPE.number) >> 3] = value;
  }

  /** Pushes a light userdata. */
  pushToken(number: number): void {
    this.heap.words[this.push(LUA_TYPE.lightUserdata) >> 2] = number;
  }

  /** @param name from `nameOf` */
  pushName(name: number): void {
    this.heap.words[this.push(LUA_TYPE.string) >> 2] = name;
  }

  /** Pushes the value in a table's slot. */
  pushSlot(slot: number): void {
    this.heap.copy(slot, this.push(LUA_TYPE.nil));
  }

  /** Pushes a copy of the value at `index`. */
  pushCopy(index: number): void {
    this.heap.copy(this.slotOf(index), this.push(LUA_TYPE.nil));
  }

  /** Ensures stack space for `slots` more values; false if the stack would overflow. */
  checkStack(slots: number): boolean {
    const isThere = this.slotOf(-1) + slots * SLOT_BYTES < this.heap.stackEndOf(this.calls.state);
    if (isThere && this.top + slots <= STACK_SLOTS_MAX) return true;
    return this.lua.lua_checkstack(this.calls.state, slots) === 1;
  }
}
