/**
 * Calls into the interpreter that take long if a table, or the table of all strings, is large. The
 * program may be suspended within them, so the host function must then check `calls.isSuspended`.
 */
import { copyBytes } from '../runtime/index.ts';
import type { LuaExports } from './interpreter.ts';
import type { LuaMachine } from './machine.ts';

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

  /** Pushes an array of `count` nils, and calls `next`. See `HostCalls.callThen`. */
  newTableThen(count: number, next: () => number): number {
    const { calls } = this.#lua;
    this.newTable(count, 0);
    return calls.isSuspended ? calls.continueWith(next) : next();
  }

  pushBytes(bytes: Uint8Array, start: number, end: number): void {
    const lua = this.#lua;
    const address = lua.scratchFor(end - start);
    copyBytes(bytes, start, lua.heap.bytes, address, end - start);
    this.#enter((state) => this.#exports.lua_pushlstring(state, address, end - start), end - start);
  }

  /** Pushes a long string, and calls `next`. See `HostCalls.callThen`. */
  pushThen(bytes: Uint8Array, next: () => number): number {
    const address = this.#lua.scratchFor(bytes.length);
    return this.copyThen(bytes, address, () => {
      this.#lua.pushPart(address, bytes.length);
      return next();
    });
  }

  /** Copies the bytes into the machine's memory, and calls `next`. See `HostCalls.callThen`. */
  copyThen(bytes: Uint8Array, address: number, next: () => number, from = 0): number {
    const lua = this.#lua;
    const { calls } = lua;
    for (let at = from; at < bytes.length;) {
      const length = Math.min(PIECE_BYTES, bytes.length - at);
      copyBytes(bytes, at, lua.heap.bytes, address + at, length);
      lua.charge(length * FRESH_PRICE);
      at += length;
      if (calls.isSuspensionDue && calls.canSuspend)
        return calls.suspendThen(() => this.copyThen(bytes, address, next, at));
    }
    return next();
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
