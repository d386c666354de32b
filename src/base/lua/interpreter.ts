/**
 * Instantiates the reference Lua 5.1 interpreter, compiled to WebAssembly. Its only resource is
 * memory, up to a limit. It has no clock, files or process, and all system calls fail.
 *
 * Lua raises errors with `longjmp`, which is implemented as an exception. Any other exception
 * unwinds the whole interpreter and leaves it unusable.
 */
import { COPY_IMPORT, INVOKE_IMPORT, TICK_IMPORT, MEMORY_IMPORT } from './binary.ts';
import { READ_NUMBER_IMPORT, WRITE_NUMBER_IMPORT } from './fast-paths.ts';
import type { LuaHeap } from './heap.ts';
import { instrumentedLua } from './instrumented.ts';
import { DecimalReader, LUA_DIGITS, putNumber } from './numbers.ts';
import { LONG_JUMP, type CallStack } from './suspension/call-stack.ts';
import { Instance, Memory, Module, type WasmMemory, type WasmModule } from './web-assembly.ts';

/** The exports in use, under their names in Lua's C API. */
export interface LuaExports {
  readonly memory: WasmMemory;
  readonly __indirect_function_table: {
    readonly length: number;
    get(index: number): (...args: number[]) => number;
    set(index: number, value: unknown): void;
    grow(by: number): number;
  };
  /** Added by `suspension/suspendable.ts`. */
  readonly resume: () => void;
  __wasm_call_ctors(): void;
  emscripten_stack_init(): void;
  stackSave(): number;
  stackRestore(pointer: number): void;
  setThrew(threw: number, value: number): void;
  malloc(bytes: number): number;
  free(pointer: number): void;
  luaL_newstate(): number;
  luaL_loadbuffer(state: number, text: number, bytes: number, name: number): number;
  luaL_ref(state: number, table: number): number;
  luaL_unref(state: number, table: number, reference: number): void;
  lua_gettable(state: number, index: number): number;
  lua_checkstack(state: number, slots: number): number;
  lua_createtable(state: number, items: number, fields: number): void;
  luaL_argerror(state: number, index: number, message: number): number;
  luaL_checktype(state: number, index: number, type: number): void;
  luaL_checknumber(state: number, index: number): number;
  luaL_checklstring(state: number, index: number, length: number): number;
  luaL_where(state: number, level: number): void;
  lua_concat(state: number, count: number): void;
  lua_error(state: number): number;
  lua_gc(state: number, what: number, data: number): number;
  lua_getmetatable(state: number, index: number): number;
  lua_setmetatable(state: number, index: number): number;
  lua_isnumber(state: number, index: number): number;
  lua_insert(state: number, index: number): void;
  lua_objlen(state: number, index: number): number;
  lua_pcall(state: number, args: number, results: number, handler: number): number;
  lua_pushcclosure(state: number, pointer: number, upvalues: number): void;
  lua_pushlstring(state: number, pointer: number, bytes: number): void;
  lua_rawget(state: number, index: number): void;
  lua_rawset(state: number, index: number): void;
  lua_rawseti(state: number, index: number, at: number): void;
  lua_remove(state: number, index: number): void;
  lua_settop(state: number, index: number): void;
  lua_tonumber(state: number, index: number): number;
  lua_replace(state: number, index: number): void;
  luaopen_base(state: number): number;
  luaopen_debug(state: number): number;
  luaopen_math(state: number): number;
  luaopen_string(state: number): number;
  luaopen_table(state: number): number;
}

const PAGE_BYTES = 64 * 1024;
/**
 * Starts with 1 MB beyond the stack and static data, because every page adds pressure on the
 * garbage collector. Grows to at most 2 GB.
 */
const MEMORY_PAGES = Object.freeze({ initial: 80, maximum: 32_768 });
/** V8 counts the whole memory again whenever it grows, which soon triggers a garbage collection. */
const GROWTH_FACTOR = 1.5;
/** `-ENOSYS` in the interpreter's C library. */
const NO_SYSTEM = -52;

/** Functions per module: as many as a one-byte signed LEB128 can number. */
const CALLABLES = 64;
const EACH = Array.from({ length: CALLABLES }, (_, number) => number);
/**
 * A module that fills table entries, from `e.g` on, with trampolines `f(i32) -> i32`. Each calls
 * `e.f` with its own number and its argument.
 */
const CALLABLE = new Module(
  Uint8Array.from([
    ...[0, 97, 115, 109, 1, 0, 0, 0],
    ...[1, 12, 2, 96, 1, 127, 1, 127, 96, 2, 127, 127, 1, 127],
    ...[2, 22, 3, 1, 101, 1, 102, 0, 1, 1, 101, 1, 116, 1, 112, 0, 0, 1, 101, 1, 103, 3, 127, 0],
    ...[3, 1 + CALLABLES, CALLABLES, ...EACH.map(() => 0)],
    ...[9, 6 + CALLABLES, 1, 0, 35, 0, 11, CALLABLES, ...EACH.map((number) => number + 1)],
    ...[10, 0xc1, 4, CALLABLES, ...EACH.flatMap((number) => [8, 0, 65, number, 32, 0, 16, 0, 11])],
  ]),
);

/** Compiled for the first interpreter. */
let compiled: WasmModule | undefined;

export interface InterpreterHost {
  memoryBytesMax(): number;
  /** Called periodically while Lua runs. Throwing aborts it. */
  onProgress(): void;
  /** Implements `memcpy`. It may suspend the program. */
  readonly copy: (to: number, from: number, bytes: number) => void;
}

/** @param heap is attached to the memory, and reattached whenever that grows */
export function startInterpreter(
  host: InterpreterHost,
  heap: LuaHeap,
  calls: CallStack,
): LuaExports {
  const memory = new Memory(MEMORY_PAGES);
  heap.attach(memory);
  /** Cache of the function table, which is slow to read. */
  const invoked: Array<(...args: number[]) => number> = [];
  /** Calls a function in which Lua may throw. */
  const invoke = (pointer: number, one: number, other: number): void => {
    const stack = lua.stackSave();
    try {
      (invoked[pointer] ??= lua.__indirect_function_table.get(pointer))(one, other);
    } catch (error) {
      if (error !== LONG_JUMP) throw error;
      recover(stack);
    }
    if (calls.isSuspended) saveCatcher(stack);
    else calls.suspendIfDue();
  };
  const recover = (stack: number): void => {
    lua.stackRestore(stack);
    lua.setThrew(1, 0);
  };
  const saveCatcher = (stack: number): void => {
    calls.saveHostFrame({ recover: () => recover(stack) });
  };
  const grow = (bytes: number): number => {
    const bytesMax = host.memoryBytesMax();
    if (bytes > bytesMax) return 0;
    const { byteLength } = memory.buffer;
    const wanted = Math.min(Math.max(bytes, byteLength * GROWTH_FACTOR), bytesMax);
    memory.grow(Math.ceil((wanted - byteLength) / PAGE_BYTES));
    heap.attach(memory);
    return 1;
  };
  const decimal = new DecimalReader();
  const given: Readonly<Record<string, (...args: number[]) => unknown>> = {
    [INVOKE_IMPORT]: invoke,
    _emscripten_throw_longjmp: () => {
      throw LONG_JUMP;
    },
    // Called for an error outside any protected call.
    exit: () => {
      throw new RangeError('the machine has run out of memory');
    },
    [COPY_IMPORT]: host.copy,
    emscripten_resize_heap: grow,
    [READ_NUMBER_IMPORT]: (text, result) => {
      const end = decimal.read(heap.bytes, text);
      if (end === -1 || heap.bytes[end] !== 0) return 0;
      heap.doubles[result >> 3] = decimal.value;
      return 1;
    },
    [WRITE_NUMBER_IMPORT]: (text, number) => {
      const end = putNumber(heap.bytes, text, heap.numberAt(number), LUA_DIGITS);
      heap.bytes[end] = 0;
      return end - text;
    },
    [TICK_IMPORT]: () => {
      if (calls.isSuspended) {
        calls.saveInterpreterFrame();
      } else {
        host.onProgress();
        calls.suspendIfDue();
      }
      return 0;
    },
  };
  const module = (compiled ??= new Module(instrumentedLua()));
  const imports: Record<string, Record<string, unknown>> = {};
  for (const { module: from, name } of Module.imports(module)) {
    (imports[from] ??= {})[name] = given[name] ?? (() => NO_SYSTEM);
  }
  imports[MEMORY_IMPORT] = { [MEMORY_IMPORT]: memory };
  const { exports: lua } = new Instance<LuaExports>(module, imports);
  lua.emscripten_stack_init();
  lua.__wasm_call_ctors();
  return lua;
}

/** Registers host functions that the interpreter can call. */
export class Callables<Callable> {
  readonly #lua: LuaExports;
  readonly #run: (callable: Callable, state: number) => number;
  /** The functions of the newest trampoline module. */
  #calls: Callable[] = [];
  #first = 0;

  constructor(lua: LuaExports, run: (callable: Callable, state: number) => number) {
    this.#lua = lua;
    this.#run = run;
  }

  /** Returns the function's index in the function table. */
  add(call: Callable): number {
    if (this.#first === 0 || this.#calls.length === CALLABLES) this.#extend();
    return this.#first + this.#calls.push(call) - 1;
  }

  #extend(): void {
    const calls: Callable[] = [];
    const run = this.#run;
    const table = this.#lua.__indirect_function_table;
    this.#calls = calls;
    this.#first = table.grow(CALLABLES);
    const f = (number: number, state: number): number => run(calls[number], state);
    void new Instance(CALLABLE, { e: { f, t: table, g: this.#first } });
  }
}
