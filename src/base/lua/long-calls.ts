/**
 * Calls into the interpreter that take long if a table, or the table of all strings, is large. The
 * program may be suspended within them, so the host function must then check `calls.isSuspended`.
 */
import { copyBytes } from '../runtime/index.ts';
import type { LuaExports } from './interpreter.ts';
import type { LuaMachine } from './machine.ts';
import type { HostSteps } from './suspension/call-stack.ts';

/** The most that is copied without a chance to suspend. */
export const PIECE_BYTES = 256 * 1024;
/** Copying a byte to fresh memory costs as much as copying this many otherwise. */
const FRESH_PRICE = 16;

export class LongCalls {
  readonly #lua: LuaMachine;
  readonly #exports: LuaExports;

  constructor(lua: LuaMachine, exports: LuaExports) {
    this.#lua = lua;
    this.#exports = exports;
  }

  /** Like `LuaMachine.setItem`, or `setPair` without `at`. */
  set(index: number, at?: number): void {
    const { lua_rawset, lua_rawseti } = this.#exports;
    this.#enter((state) =>
      at === undefined ? lua_rawset(state, index) : lua_rawseti(state, index, at),
    );
  }

  /** Like `LuaMachine.newTable`. */
  newTable(items: number, fields: number): void {
    this.#enter((state) => this.#exports.lua_createtable(state, items, fields));
  }

  pushBytes(bytes: Uint8Array, start: number, end: number): void {
    const lua = this.#lua;
    const address = lua.scratchFor(end - start);
    copyBytes(bytes, start, lua.heap.bytes, address, end - start);
    this.#enter((state) => this.#exports.lua_pushlstring(state, address, end - start), end - start);
  }

  /** Pushes a long string. */
  *push(bytes: Uint8Array): HostSteps {
    const address = this.#lua.scratchFor(bytes.length);
    yield* this.copy(bytes, address);
    this.#enter((state) => this.#exports.lua_pushlstring(state, address, bytes.length));
    yield;
  }

  /** The interpreter's `memcpy`, by which a table grows and a string is made. */
  copyWithin(to: number, from: number, length: number): void {
    const { calls, heap } = this.#lua;
    if (length > PIECE_BYTES) {
      const steps = this.copy(heap.bytes.subarray(from, from + length), to);
      calls.run(() => calls.stepsThen(steps, () => 0), 0, calls.state);
    } else {
      this.#lua.charge(length);
      heap.bytes.copyWithin(to, from, from + length);
    }
  }

  /** Copies the bytes into the machine's memory. */
  *copy(bytes: Uint8Array, address: number): HostSteps {
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      const length = Math.min(PIECE_BYTES, bytes.length - at);
      copyBytes(bytes, at, this.#lua.heap.bytes, address + at, length);
      this.chargeCopy(length);
      yield;
    }
  }

  /** Charges for a copy to fresh memory. */
  chargeCopy(bytes: number): void {
    this.#lua.charge(Math.min(bytes, 64 * PIECE_BYTES) * FRESH_PRICE);
  }

  /** Raises the error of setting a key that is nil or NaN. Its handler may take long. */
  refuseKey(index: number): never {
    return this.#lua.calls.raise((state) => this.#exports.lua_rawset(state, index));
  }

  #enter(call: (state: number) => void, bytes = 0): void {
    const lua = this.#lua;
    lua.charge(bytes);
    lua.calls.enter(call, lua.calls.state);
  }
}
