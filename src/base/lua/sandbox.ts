/** A script's environment: only Redis's libraries, and no state that survives between scripts. */
import { bitLibrary } from './libraries/bit.ts';
import { chunkFunctions } from './libraries/chunks.ts';
import { widenIntegers } from './libraries/integers.ts';
import { jsonLibrary } from './libraries/json.ts';
import { messagePackLibrary } from './libraries/message-pack.ts';
import { randomLibrary, RandomSequence } from './libraries/random.ts';
import { SharedTables } from './libraries/shared-tables.ts';
import { structLibrary } from './libraries/struct.ts';
import { LUA_TYPE, NO_SLOT } from './heap.ts';
import { LuaMachine, type LuaFunction, type LuaLimits } from './machine.ts';
import { isNot } from './shortcuts.ts';

export type LuaLibrary = Readonly<Record<string, LuaFunction | string | number>>;

/** Returns the error handler, which adds the source location to each uncaught error. */
const HANDLER = `
local info, type, tostring = debug.getinfo, type, tostring
return function(problem)
  local level = 2
  local at = info(level, 'Sl')
  while at and at.what == 'C' do
    level = level + 1
    at = info(level, 'Sl')
  end
  if type(problem) ~= 'table' then problem = {err = 'ERR ' .. tostring(problem)} end
  if at then
    problem.source = at.source
    problem.line = at.currentline
  end
  return problem
end
`;

/** Standard globals that are removed because they could escape the sandbox. */
const MISSING = ['debug', 'dofile', 'getfenv', 'loadfile', 'newproxy', 'print', 'setfenv'] as const;

export class Sandbox {
  readonly lua: LuaMachine;
  readonly #handler: number;
  readonly #globals: number;
  readonly #shared: SharedTables;
  /** Library alias to its primary name. */
  readonly #aliases = new Map<string, string>();
  #isCollectorChanged = false;
  /** Reset the library state that a script may have changed. */
  readonly #forget: ReadonlyArray<() => void>;

  /** @param libraries additional libraries by name; one with two names is one table */
  constructor(
    limits: LuaLimits,
    libraries: (lua: LuaMachine) => Readonly<Record<string, LuaLibrary>>,
    sequence = new RandomSequence(),
  ) {
    const lua = new LuaMachine(limits);
    this.lua = lua;
    const shared = new SharedTables(lua);
    this.#shared = shared;
    const json = jsonLibrary(lua, shared);
    const random = randomLibrary(lua, sequence);
    this.#forget = [json.forget, random.forget];
    const own: Readonly<Record<string, LuaLibrary>> = {
      bit: bitLibrary(lua),
      struct: structLibrary(lua),
      cmsgpack: messagePackLibrary(lua, shared),
      ...libraries(lua),
    };
    const firstNames = new Map<LuaLibrary, string>();
    for (const [name, members] of Object.entries(own)) {
      const first = firstNames.get(members);
      if (first !== undefined) {
        this.#aliases.set(name, first);
        continue;
      }
      firstNames.set(members, name);
      lua.newTable();
      setMembers(lua, members);
      lua.setGlobal(name);
    }
    json.push();
    lua.setGlobal('cjson');
    lua.getGlobal('math');
    setMembers(lua, random.functions);
    lua.top = 0;
    widenIntegers(lua);
    this.#handler = this.#makeHandler();
    lua.getGlobal('_G');
    setMembers(lua, chunkFunctions(lua));
    const afterCall = (results: number): number => withoutPlace(lua, results);
    lua.wrappers.wrap('pcall', (original) => original(afterCall));
    lua.wrappers.prepend('tostring', () => nameNull(lua), isNot(1, LUA_TYPE.lightUserdata));
    lua.wrappers.prepend('collectgarbage', () => {
      lua.calmCollector();
      this.#isCollectorChanged = true;
    });
    this.#globals = this.#shareTables(shared, [...firstNames.values(), 'cjson']);
    lua.wrappers.finish();
  }

  #makeHandler(): number {
    const { lua } = this;
    if (!lua.load(Buffer.from(HANDLER), '@sandbox') || !lua.call(0, 1)) {
      throw new Error(lua.text(-1));
    }
    return lua.keep();
  }

  /** Pops the globals table, and replaces it and the libraries with read-only proxies. */
  #shareTables(shared: SharedTables, libraries: readonly string[]): number {
    const { lua } = this;
    shared.guardFunctions();
    for (const name of MISSING) {
      lua.pushNil();
      lua.setField(-2, name);
    }
    for (const name of ['string', 'table', 'math', 'coroutine', ...libraries]) {
      lua.getField(-1, name);
      shared.share();
      lua.setField(-2, name);
    }
    for (const [alias, name] of this.#aliases) {
      lua.getField(-1, name);
      lua.setField(-2, alias);
    }
    // The string metatable must index the read-only `string` library too.
    lua.pushText('');
    lua.getMetatable(-1);
    lua.getField(-3, 'string');
    lua.setField(-2, '__index');
    shared.share();
    lua.top = -3;
    lua.newTable();
    lua.pushFunction(() => refuseUnknown(lua));
    lua.setField(-2, '__index');
    lua.pushCopy(-1);
    lua.setMetatable(-3);
    shared.share();
    lua.top = -2;
    lua.pushCopy(-1);
    const globals = lua.keep();
    lua.pushCopy(-1);
    shared.share();
    lua.pushCopy(-1);
    lua.setField(-3, '_G');
    lua.replaceGlobals();
    lua.top = 0;
    return globals;
  }

  /** To be called before each script. */
  begin(): void {
    // Restoring triggers a collection, so do it only if a script changed the settings.
    if (this.#isCollectorChanged) this.lua.restoreCollector();
    this.#isCollectorChanged = false;
    this.lua.delayCollection();
    for (const forget of this.#forget) forget();
  }

  /**
   * Pops a value and makes it a read-only global.
   *
   * @param name from `LuaMachine.nameOf`
   */
  setGlobal(name: number): void {
    const { lua } = this;
    const { heap } = lua;
    const globals = lua.keptObject(this.#globals);
    const slot = heap.fieldOf(globals, name);
    if (slot !== NO_SLOT && heap.isUnvisited(globals)) {
      heap.copy(lua.slotOf(-1), slot);
      lua.top = -2;
      return;
    }
    lua.pushKept(this.#globals);
    lua.pushName(name);
    lua.pushCopy(-3);
    lua.setPair(-3);
    lua.top = -3;
  }

  /**
   * Makes a read-only global an array of `count` items, and pushes it. The caller must set them all:
   * the last script's array is reused if it has that shape, since no script can keep a reference.
   */
  pushGlobalArray(name: number, count: number): void {
    const { lua } = this;
    const { heap } = lua;
    const slot = heap.fieldOf(lua.keptObject(this.#globals), name);
    if (heap.typeAt(slot) === LUA_TYPE.table && heap.isPlainArray(heap.objectAt(slot), count))
      return lua.pushSlot(slot);
    lua.newTable(count);
    lua.pushCopy(-1);
    this.setGlobal(name);
  }

  /** Makes read-only globals that have one library and nothing else, for `callWithGlobals`. */
  makeGlobals(name: string, library: LuaLibrary): number {
    const { lua } = this;
    const refuseOthers = (): void => {
      lua.pushKept(this.#globals);
      lua.getMetatable(-1);
      lua.setMetatable(-3);
      lua.top = -2;
    };
    lua.newTable();
    refuseOthers();
    lua.newTable();
    refuseOthers();
    setMembers(lua, library);
    this.#shared.share();
    for (const [alias, first] of this.#aliases) {
      if (first !== name) continue;
      lua.pushCopy(-1);
      lua.setField(-3, alias);
    }
    lua.setField(-2, name);
    return lua.keep();
  }

  /**
   * Like `LuaMachine.startThen`, without arguments, using `globals` during the call. Functions that
   * it defines see the usual globals when they are called later.
   */
  callWithGlobals(globals: number, next: (hasReturned: boolean) => number): number {
    this.#showGlobals(globals);
    return this.lua.startThen(0, 0, (hasReturned) => {
      this.#showGlobals(this.#globals);
      return next(hasReturned);
    });
  }

  #showGlobals(globals: number): void {
    const { lua } = this;
    lua.pushKept(this.#globals);
    lua.getField(-1, '_G');
    lua.getMetatable(-1);
    lua.pushKept(globals);
    lua.setField(-2, '__index');
    lua.top = -4;
  }

  /** Pushes the error handler for `call`. */
  pushHandler(): void {
    this.lua.pushKept(this.#handler);
  }
}

/** Sets the members of the table on top. */
function setMembers(lua: LuaMachine, library: LuaLibrary): void {
  for (const [member, value] of Object.entries(library)) {
    if (typeof value === 'function') lua.pushFunction(value);
    else if (typeof value === 'number') lua.pushNumber(value);
    else lua.pushText(value);
    lua.setField(-2, member);
  }
}

/** Wraps `pcall`: an error table with an `err` field is replaced by that message. */
function withoutPlace(lua: LuaMachine, results: number): number {
  if (lua.isTrue(1) || lua.typeOf(2) !== LUA_TYPE.table) return results;
  lua.pushText('err');
  return lua.lookUpThen(2, () => {
    const type = lua.typeOf(-1);
    if (type === LUA_TYPE.string || type === LUA_TYPE.number) lua.replace(2);
    lua.top = 2;
    return 2;
  });
}

/** Prints `cjson.null` as Redis does, because some scripts compare that text. */
function nameNull(lua: LuaMachine): void {
  if (lua.typeOf(1) !== LUA_TYPE.lightUserdata) return;
  lua.pushText('userdata: (nil)');
  lua.replace(1);
}

function refuseUnknown(lua: LuaMachine): never {
  const type = lua.typeOf(2);
  if (type !== LUA_TYPE.string && type !== LUA_TYPE.number) {
    lua.failHere('Second argument to luaProtectedTableError must be a string or number');
  }
  const name = lua.text(2);
  return lua.failHere(`Script attempted to access nonexistent global variable '${name}'`);
}
