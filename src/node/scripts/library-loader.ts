/**
 * Runs a function library's code, which registers its functions. As in Redis, its only global while
 * loading is a small `redis` table, so it registers the same functions on every node.
 */
import type { FunctionLibrary, LibraryFunction } from '../../model/index.ts';
import { LUA_TYPE, type LuaLibrary, type LuaMachine, type Sandbox } from '../../base/lua/index.ts';
import { untilNul } from '../request/request.ts';
import { FLAGS } from './shebang.ts';

export interface LoadedLibrary {
  readonly library: FunctionLibrary;
  /** Function name to the machine's handle for its callback. */
  readonly callbacks: ReadonlyMap<string, number>;
}

/** Where the arguments of `register_function` are, in whichever form they were given. */
type Argument = 'function_name' | 'callback' | 'description' | 'flags';
type Slots = Partial<Record<Argument, number>>;

const SOURCE = '@user_function';
const NAME = /^\w+$/;
const BAD_NAME =
  'Library names can only contain letters, numbers, or underscores(_) and must be at least one character long';
const REGISTER = 'redis.register_function';
const WHILE_LOADING = /^(log|LOG_\w+|REDIS_VERSION\w*)$/;

export class LibraryLoader {
  readonly #sandbox: Sandbox;
  readonly #lua: LuaMachine;
  readonly #globals: number;
  /** Undefined unless a library is being loaded. */
  #registered: Map<string, LibraryFunction & { readonly callback: number }> | undefined;

  /** @param redis the `redis` table that functions see */
  constructor(sandbox: Sandbox, redis: LuaLibrary) {
    this.#sandbox = sandbox;
    this.#lua = sandbox.lua;
    const allowed = Object.entries(redis).filter(([name]) => WHILE_LOADING.test(name));
    const register = { register_function: (count: number) => this.#register(count) };
    this.#globals = sandbox.makeGlobals('redis', { ...Object.fromEntries(allowed), ...register });
  }

  /**
   * Loads a library in a host function, which may be suspended and must return what this returns.
   *
   * @param next gets the library, or an error reply
   */
  loadThen(code: string, next: (loaded: LoadedLibrary | string) => number): number {
    const metadata = readMetadata(code);
    if (typeof metadata === 'string') return next(`ERR ${metadata}`);
    const lua = this.#lua;
    const { top } = lua;
    const end = (loaded: LoadedLibrary | string): number => {
      lua.top = top;
      return next(loaded);
    };
    return lua.loadThen(Buffer.from(code.slice(metadata.length), 'latin1'), SOURCE, (isLoaded) => {
      if (!isLoaded) return end(`ERR Error compiling function: ${lua.text(-1)}`);
      this.#registered = new Map();
      return this.#sandbox.callWithGlobals(this.#globals, (hasRun) =>
        end(this.#resultOf(metadata.name, code, hasRun)),
      );
    });
  }

  #resultOf(libraryName: string, code: string, hasRun: boolean): LoadedLibrary | string {
    const lua = this.#lua;
    const registered = [...(this.#registered?.values() ?? [])];
    this.#registered = undefined;
    if (!hasRun) {
      const isTable = lua.typeOf(-1) === LUA_TYPE.table;
      if (isTable) lua.getField(-1, 'err');
      const error = `ERR Error registering functions: ${isTable ? '' : 'ERR '}${lua.text(-1)}`;
      for (const { callback } of registered) lua.forget(callback);
      return error;
    }
    if (registered.length === 0) return 'ERR No functions registered';
    const functions = registered.map(({ name, description, flags }) => ({
      name,
      description,
      flags,
    }));
    return {
      library: { name: libraryName, code, functions },
      callbacks: new Map(registered.map(({ name, callback }) => [name, callback])),
    };
  }

  unload({ callbacks }: LoadedLibrary): void {
    for (const callback of callbacks.values()) this.#lua.forget(callback);
  }

  #register(count: number): number {
    const registered = this.#registered;
    if (registered === undefined) {
      return this.#raise(`${REGISTER} can only be called on FUNCTION LOAD command`);
    }
    if (count < 1 || count > 2) this.#raise(`wrong number of arguments to ${REGISTER}`);
    const lua = this.#lua;
    const slots = count === 1 ? this.#namedArguments() : this.#positionalArguments();
    if (slots.function_name === undefined) {
      return this.#raise(`${REGISTER} must get a function name argument`);
    }
    if (slots.callback === undefined)
      return this.#raise(`${REGISTER} must get a callback argument`);
    const name = lua.textAt(slots.function_name);
    if (!NAME.test(name)) this.#raise(BAD_NAME);
    if (registered.has(name)) this.#raise('Function already exists in the library');
    const description = slots.description === undefined ? null : lua.textAt(slots.description);
    const given = slots.flags === undefined ? [] : this.#wordsIn(slots.flags);
    const flags = FLAGS.filter((flag) => given.includes(flag));
    lua.checkMemory(registered.size * (name.length + (description?.length ?? 0)));
    lua.pushNil();
    lua.heap.copy(slots.callback, lua.slotOf(-1));
    registered.set(name, { name, description, flags, callback: lua.keep() });
    return 0;
  }

  #positionalArguments(): Slots {
    const lua = this.#lua;
    if (!this.#isText(lua.slotOf(1))) this.#raise(`first argument to ${REGISTER} must be a string`);
    if (lua.typeOf(2) !== LUA_TYPE.function) {
      this.#raise(`second argument to ${REGISTER} must be a function`);
    }
    return { function_name: lua.slotOf(1), callback: lua.slotOf(2) };
  }

  /** Allocates nothing in the machine, so the slots stay where they are. */
  #namedArguments(): Slots {
    const lua = this.#lua;
    const { heap } = lua;
    if (lua.typeOf(1) !== LUA_TYPE.table) {
      this.#raise(
        `calling ${REGISTER} with a single argument is only applicable to Lua table (representing named arguments).`,
      );
    }
    const table = lua.objectOf(1);
    const slots: Slots = {};
    lua.chargePositions(heap.positionsOf(table));
    for (let position = 0; position < heap.positionsOf(table); position++) {
      const value = heap.valueAt(table, position);
      if (heap.typeAt(value) === LUA_TYPE.nil) continue;
      const key = position < heap.itemCountOf(table) ? undefined : heap.keyOf(value);
      if (key !== undefined && !this.#isText(key)) {
        this.#raise(`named argument key given to ${REGISTER} is not a string`);
      }
      slots[this.#checked(key === undefined ? '' : lua.textAt(key).toLowerCase(), value)] = value;
    }
    return slots;
  }

  #checked(name: string, value: number): Argument {
    const type = this.#lua.heap.typeAt(value);
    switch (name) {
      case 'function_name':
      case 'description':
        if (this.#isText(value)) return name;
        return this.#raise(`${name} argument given to ${REGISTER} must be a string`);
      case 'callback':
        if (type === LUA_TYPE.function) return name;
        return this.#raise(`callback argument given to ${REGISTER} must be a function`);
      case 'flags':
        if (type !== LUA_TYPE.table) {
          this.#raise(`flags argument to ${REGISTER} must be a table representing function flags`);
        }
        if (this.#wordsIn(value).every((flag) => FLAGS.includes(flag))) return name;
        return this.#raise('unknown flag given');
      default:
        return this.#raise(`unknown argument given to ${REGISTER}`);
    }
  }

  /** The items of a table before its first nil, in lower case. */
  #wordsIn(slot: number): string[] {
    const { heap } = this.#lua;
    const words: string[] = [];
    for (;;) {
      const item = heap.itemOf(heap.objectAt(slot), words.length + 1);
      if (heap.typeAt(item) === LUA_TYPE.nil) return words;
      words.push(this.#lua.textAt(item).toLowerCase());
    }
  }

  #isText(slot: number): boolean {
    const type = this.#lua.heap.typeAt(slot);
    return type === LUA_TYPE.string || type === LUA_TYPE.number;
  }

  #raise(message: string): never {
    const lua = this.#lua;
    lua.newTable(0, 1);
    lua.pushText(`ERR ${message}`);
    lua.setField(-2, 'err');
    return lua.raise();
  }
}

/** Parses the first line, `#!lua name=NAME`. Returns an error message if it is invalid. */
function readMetadata(code: string): { readonly name: string; readonly length: number } | string {
  if (!code.startsWith('#!')) return 'Missing library metadata';
  const length = untilNul(code).indexOf('\n');
  if (length === -1) return 'Invalid library metadata';
  const [engine, ...options] = code.slice(2, length).trimEnd().split(/\s+/);
  let name: string | undefined;
  for (const option of options) {
    if (!/^name=/i.test(option)) return `Invalid metadata value given: ${option}`;
    if (name !== undefined) return 'Invalid metadata value, name argument was given multiple times';
    name = option.slice('name='.length).replace(/^(["'])(.*)\1$/, '$2');
  }
  if (name === undefined) return 'Library name was not given';
  if (!NAME.test(name)) return BAD_NAME;
  return engine.toLowerCase() === 'lua' ? { name, length } : `Engine '${engine}' not found`;
}
