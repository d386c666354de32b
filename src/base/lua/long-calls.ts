/**
 * Calls into the interpreter that take long if a table, or the table of all strings, is large. The
 * program may be suspended within them, so the host function must then check `calls.isSuspended`.
 */
import { copyBytes } from '../runtime/index.ts';
import type { LuaExports } from './interpreter.ts';
import type { LuaMachine } from './machine.ts';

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
