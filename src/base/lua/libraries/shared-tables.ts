/**
 * Protects the tables that all scripts share: globals, libraries and the string metatable. Scripts
 * see a stand-in, an empty read-only proxy that forwards lookups to the real table. Functions that
 * bypass metatables are wrapped, so that scripts cannot notice the proxy.
 */
import { LUA_TYPE } from '../heap.ts';
import { all } from '../instructions.ts';
import type { LuaMachine } from '../machine.ts';
import { isPlain } from '../shortcuts.ts';

const READ_ONLY = 'Attempt to modify a readonly table';
/** Each stand-in has a metatable. */
const FIRST_IS_PLAIN = isPlain(1);
const BOTH_ARE_PLAIN = all(isPlain(1), isPlain(2));

export class SharedTables {
  readonly #lua: LuaMachine;
  /** Registry references: the real table by stand-in address, and the reverse. */
  readonly #contents = new Map<number, number>();
  readonly #standIns = new Map<number, number>();
  readonly #refuse = (): number => this.#lua.failHere(READ_ONLY);

  constructor(lua: LuaMachine) {
    this.#lua = lua;
  }

  /** Pops a table, and pushes its stand-in. */
  share(): void {
    const lua = this.#lua;
    const identity = lua.identity(-1);
    const contents = lua.keep();
    lua.newTable();
    lua.newTable(0, 2);
    lua.pushKept(contents);
    lua.setField(-2, '__index');
    lua.pushFunction(this.#refuse);
    lua.setField(-2, '__newindex');
    lua.setMetatable(-2);
    this.#contents.set(lua.identity(-1), contents);
    lua.pushCopy(-1);
    this.#standIns.set(identity, lua.keep());
  }

  /** Wraps the functions that bypass metatables. The globals table must be on top. */
  guardFunctions(): void {
    const lua = this.#lua;
    for (const name of ['next', 'rawget'])
      lua.wrappers.prepend(name, () => this.unwrap(1), FIRST_IS_PLAIN);
    lua.getField(-1, 'next');
    const next = lua.keep();
    lua.wrappers.wrap(
      'pairs',
      (original) => {
        if (!this.#contents.has(lua.identity(1))) return original();
        lua.pushKept(next);
        lua.pushCopy(1);
        lua.pushNil();
        return 3;
      },
      FIRST_IS_PLAIN,
    );
    lua.wrappers.prepend('rawset', (count) => this.#protect(count >= 3), FIRST_IS_PLAIN);
    lua.wrappers.prepend(
      'setmetatable',
      () => {
        const type = lua.typeOf(2);
        this.#protect(type === LUA_TYPE.nil || type === LUA_TYPE.table);
        this.unwrap(2);
      },
      BOTH_ARE_PLAIN,
    );
    const hideShared = (results: number): number => {
      const standIn = this.#standIns.get(lua.identity(-1));
      if (standIn !== undefined) lua.pushKept(standIn);
      return results;
    };
    lua.wrappers.wrap('getmetatable', (original) => {
      this.unwrap(1);
      return original(hideShared);
    });
    lua.getField(-1, 'table');
    lua.wrappers.prepend('foreach', () => this.unwrap(1));
    lua.wrappers.prepend(
      'insert',
      (count) => {
        this.#protect(count === 2 || (count === 3 && lua.isNumber(2)));
      },
      FIRST_IS_PLAIN,
    );
    lua.top = -2;
  }

  /** Replaces a stand-in on the stack with its real table, for a read-only function. */
  unwrap(index: number): void {
    const contents = this.#contents.get(this.#lua.identity(index));
    if (contents === undefined) return;
    this.#lua.pushKept(contents);
    this.#lua.replace(index < 0 ? index - 1 : index);
  }

  /** The address of the real table behind a stand-in; any other table's own address. */
  contentsOf(table: number): number {
    const lua = this.#lua;
    const contents = lua.heap.hasMetatable(table) ? this.#contents.get(table) : undefined;
    return contents === undefined ? table : lua.keptObject(contents);
  }

  /** @param isFine whether the function would change the table in the first argument */
  #protect(isFine: boolean): void {
    if (isFine && this.#contents.has(this.#lua.identity(1))) this.#lua.fail(READ_ONLY);
  }
}
