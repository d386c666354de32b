/**
 * A Lua VM: its memory, its stack, and the host functions that its programs may call.
 *
 * Strings are bytes on both sides. A program that runs too long is aborted by an exception that Lua
 * code cannot catch. After that, or after running out of memory, the machine is unusable: see
 * `isSpent`. A program that was begun with `start` can also be suspended: see `calls`.
 */
import { copyBytes, invariant } from '../runtime/index.ts';
import { STEPS_BETWEEN } from './binary.ts';
import { LUA_TYPE, SLOT_BYTES, STATE } from './heap.ts';
import { toInt, toLong } from './numbers.ts';
import { Callables, startInterpreter, type LuaExports } from './interpreter.ts';
import { LongCalls } from './long-calls.ts';
import { LuaStack } from './stack.ts';
import { Wrappers } from './wrappers.ts';

/** Returns the number of results that it pushed. */
export type LuaFunction = (argumentCount: number) => number;

export interface LuaLimits {
  /** Read whenever the memory is to grow. */
  readonly memoryBytesMax: number;
  /** Called about once per millisecond while Lua runs. Throwing aborts the program. */
  readonly onProgress: () => void;
}

const REGISTRY = -10_000;
const GLOBALS = -10_002;
const OUT_OF_MEMORY = 4;
/** The first byte of Lua bytecode. */
const COMPILED = 0x1b;
/** `lua_gc` calls that restart the collector and restore its default pause and step. */
const COLLECTOR = [
  [1, 0],
  [6, 200],
  [7, 200],
] as const;
const GARBAGE_BYTES_MIN = 192 * 1024;
const SCRATCH_BYTES = 16 * 1024;

export class LuaMachine extends LuaStack {
  /** The machine must be discarded: it ran out of memory, or a program was aborted. */
  isSpent = false;
  protected readonly lua: LuaExports;
  readonly wrappers: Wrappers;
  readonly long: LongCalls;
  readonly #limits: LuaLimits;
  /** A buffer in Lua's memory for passing strings, and its size. */
  #scratch = 0;
  #scratchBytes = 0;
  readonly #names = new Map<string, number>();
  readonly #callables: Callables<LuaFunction>;
  readonly #callablePointers = new Map<LuaFunction, number>();
  /** Steps of host functions since the last `onProgress`. */
  #ownSteps = 0;

  constructor(limits: LuaLimits) {
    super();
    this.#limits = limits;
    const onProgress = (): void => this.#progress();
    const memoryBytesMax = (): number => limits.memoryBytesMax;
    const copy = (to: number, from: number, bytes: number): void =>
      this.long.copyWithin(to, from, bytes);
    const { heap, calls } = this;
    this.lua = startInterpreter({ memoryBytesMax, onProgress, copy }, heap, calls);
    this.#callables = new Callables(this.lua, (call, state) =>
      calls.run(call, this.topOf(state), state),
    );
    this.long = new LongCalls(this, this.lua);
    this.wrappers = new Wrappers({
      ...{ exports: this.lua, heap, callables: this.#callables },
      closureOf: (name) => this.#closureOf(name),
      callThen: (builtIn, next) => calls.callThen(builtIn, next),
    });
    this.scratchFor(SCRATCH_BYTES);
    this.calls.state = this.lua.luaL_newstate();
    invariant(this.calls.state !== 0, 'out of memory for a Lua state');
    const { luaopen_base, luaopen_debug, luaopen_math, luaopen_string, luaopen_table } = this.lua;
    for (const open of [luaopen_base, luaopen_table, luaopen_string, luaopen_math, luaopen_debug]) {
      this.pushFunction(() => open(this.calls.state));
      this.lua.lua_pcall(this.calls.state, 0, 0, 0);
    }
  }

  /** The size of its memory, which never shrinks. */
  get memoryBytes(): number {
    return this.heap.bytes.length;
  }

  get memoryBytesMax(): number {
    return this.#limits.memoryBytesMax;
  }

  /** Hands its memory over. The machine must not be used afterwards. */
  release(): ArrayBuffer {
    this.isSpent = true;
    return this.lua.memory.buffer;
  }

  pushBytes(bytes: Uint8Array, start = 0, end = bytes.length): void {
    const length = end - start;
    const pointer = this.scratchFor(length);
    copyBytes(bytes, start, this.heap.bytes, pointer, length);
    this.pushPart(pointer, length);
  }

  /** Pushes bytes of the machine's own memory, such as a part of a string that is on the stack. */
  pushPart(address: number, length: number): void {
    this.charge(length);
    this.lua.lua_pushlstring(this.calls.state, address, length);
  }

  /** @param text encoded as Latin-1 */
  pushText(text: string): void {
    this.pushBytes(Buffer.from(text, 'latin1'));
  }

  /** The address of a scratch buffer of at least this size. */
  scratchFor(bytes: number): number {
    if (bytes > this.#scratchBytes) {
      const wanted = Math.max(SCRATCH_BYTES, bytes);
      const larger = this.lua.malloc(wanted);
      if (larger === 0) this.fail('not enough memory');
      this.lua.free(this.#scratch);
      this.#scratch = larger;
      this.#scratchBytes = wanted;
    }
    return this.#scratch;
  }

  /** @param upvalue the stack index of a value that the function finds by `upvalue()` */
  pushFunction(call: LuaFunction, upvalue?: number): void {
    let pointer = this.#callablePointers.get(call);
    if (pointer === undefined) {
      pointer = this.#callables.add(call);
      this.#callablePointers.set(call, pointer);
    }
    if (upvalue !== undefined) this.pushCopy(upvalue);
    this.lua.lua_pushcclosure(this.calls.state, pointer, upvalue === undefined ? 0 : 1);
  }

  /** The slot of the running host function's upvalue. */
  upvalue(): number {
    return this.heap.upvalueOf(this.calls.state);
  }

  #closureOf(name: string): number {
    this.getField(-1, name);
    const closure = this.objectOf(-1);
    this.top = -2;
    return closure;
  }

  /** Moves the top value to `index`. */
  insert(index: number): void {
    this.lua.lua_insert(this.calls.state, index);
  }

  remove(index: number): void {
    this.lua.lua_remove(this.calls.state, index);
  }

  newTable(items = 0, fields = 0): void {
    this.lua.lua_createtable(this.calls.state, items, fields);
  }

  /** Interns a frequently used string permanently, and returns its address. */
  nameOf(text: string): number {
    let name = this.#names.get(text);
    if (name === undefined) {
      this.pushText(text);
      name = this.objectOf(-1);
      this.keep();
      this.#names.set(text, name);
    }
    return name;
  }

  /** Pushes `table[name]`. */
  getField(index: number, name: string): void {
    const table = index < 0 && index > REGISTRY ? index - 1 : index;
    this.pushName(this.nameOf(name));
    this.lua.lua_rawget(this.calls.state, table);
  }

  /** Pops a value, and sets `table[name]` to it. */
  setField(index: number, name: string): void {
    const table = index < 0 && index > REGISTRY ? index - 1 : index;
    this.pushName(this.nameOf(name));
    this.lua.lua_insert(this.calls.state, -2);
    this.lua.lua_rawset(this.calls.state, table);
  }

  /**
   * Charges host work to the script's time limit. This class charges for its own copies. Host
   * functions that scan Lua's memory must call it themselves.
   */
  charge(bytes = 0): void {
    this.#ownSteps += 1 + (bytes >> 10);
    if (this.#ownSteps < STEPS_BETWEEN) return;
    this.#ownSteps = 0;
    this.#progress();
  }

  #progress(): void {
    const { state } = this.calls;
    if (state !== 0) this.heap.paceCollector(state, this.#limits.memoryBytesMax);
    this.#limits.onProgress();
  }

  /** Charges for scanning this many table positions, used or not. */
  chargePositions(positions: number): void {
    this.charge(Math.min(positions, STEPS_BETWEEN * 8) << 7);
  }

  /** Raises an error if a string of this size could never fit, before it is built. */
  checkMemory(bytes: number): void {
    if (bytes > this.#limits.memoryBytesMax) this.fail('not enough memory');
  }

  /** Pops a value, and sets `table[at]` to it. */
  setItem(index: number, at: number): void {
    const { heap } = this;
    const table = this.objectOf(index);
    this.charge();
    if (at <= heap.itemCountOf(table) && heap.isUnvisited(table)) {
      heap.copy(this.slotOf(-1), heap.valueAt(table, at - 1));
      heap.words[(this.calls.state + STATE.top) >> 2] -= SLOT_BYTES;
    } else {
      this.lua.lua_rawseti(this.calls.state, index, at);
    }
  }

  /** Pops a value and a key, and sets `table[key]`. */
  setPair(index: number): void {
    this.charge();
    this.lua.lua_rawset(this.calls.state, index);
  }

  lengthOf(index: number): number {
    return this.lua.lua_objlen(this.calls.state, index);
  }

  /** Pops a table and makes it the metatable of the value at `index`. */
  setMetatable(index: number): void {
    this.lua.lua_setmetatable(this.calls.state, index);
  }

  /** Pushes the metatable of a value; false: it has none. */
  getMetatable(index: number): boolean {
    return this.lua.lua_getmetatable(this.calls.state, index) === 1;
  }

  /** Pops a value and stores it at `index`. */
  replace(index: number): void {
    this.lua.lua_replace(this.calls.state, index);
  }

  /** Pops a table and makes it the globals table. */
  replaceGlobals(): void {
    this.lua.lua_replace(this.calls.state, GLOBALS);
  }

  setGlobal(name: string): void {
    this.setField(GLOBALS, name);
  }

  getGlobal(name: string): void {
    this.getField(GLOBALS, name);
  }

  /**
   * Compiles source code, and pushes the function or the error. Lua would load bytecode without
   * verifying it, so a leading space is added to make it parse as text.
   *
   * @param name the chunk name in errors, after an `@`; encoded as Latin-1
   */
  load(program: Uint8Array, name: string): boolean {
    const { address, compile } = this.#compiler(program, name);
    this.heap.bytes.set(program, address);
    return this.#loaded(compile(this.calls.state));
  }

  /** Like `load`, in a host function. See `CallStack.callThen`. */
  loadThen(program: Uint8Array, name: string, next: (isLoaded: boolean) => number): number {
    const { address, compile } = this.#compiler(program, name);
    return this.calls.stepsThen(this.long.copy(program, address), () =>
      this.calls.callThen(compile, (status) => next(this.#loaded(status))),
    );
  }

  /** Like `loadThen`, for the string in an argument. A copy of a long one would take milliseconds. */
  loadStringThen(index: number, name: string, next: (isLoaded: boolean) => number): number {
    const program = this.stringBytes(index);
    if (program[0] === COMPILED) return this.loadThen(this.checkBytes(index), name, next);
    const { byteOffset, length } = program;
    const { compile } = this.#compiler(program.subarray(0, 0), name);
    return this.calls.callThen(
      (state) => compile(state, byteOffset, length),
      (status) => next(this.#loaded(status)),
    );
  }

  /** The caller copies the program to `address`. */
  #compiler(
    program: Uint8Array,
    name: string,
  ): { address: number; compile: (state: number, from?: number, bytes?: number) => number } {
    const space = program[0] === COMPILED ? ' ' : '';
    const [label] = name.split('\0', 1);
    // Anchor the name on the stack: the parser uses it, and the collector could free it.
    this.pushText(label);
    const length = space.length + program.length;
    const pointer = this.scratchFor(length + label.length + 1);
    const memory = this.heap.bytes;
    memory.set(Buffer.from(space), pointer);
    memory.set(Buffer.from(`${label}\0`, 'latin1'), pointer + length);
    return {
      address: pointer + space.length,
      compile: (state, from = pointer, bytes = length) =>
        this.lua.luaL_loadbuffer(state, from, bytes, pointer + length),
    };
  }

  #loaded(status: number): boolean {
    this.remove(-2);
    return this.isFine(status);
  }

  /**
   * Calls the function below its arguments in protected mode. Leaves its results, or one error.
   *
   * @param handler the stack index of an error handler; 0 for none
   */
  call(args: number, results: number, handler = 0): boolean {
    try {
      return this.isFine(this.lua.lua_pcall(this.calls.state, args, results, handler));
    } catch (error) {
      this.isSpent = true;
      throw error;
    }
  }

  /**
   * Like `call` with one result, but the program may be suspended. It then returns undefined, and
   * the machine must not be used until `resume` has returned a boolean.
   */
  start(args: number, handler = 0): boolean | undefined {
    const { calls } = this;
    let status;
    calls.opaqueFrames--;
    try {
      status = this.lua.lua_pcall(this.calls.state, args, 1, handler);
    } catch (error) {
      this.isSpent = true;
      throw error;
    } finally {
      calls.opaqueFrames++;
    }
    return calls.isSuspended ? undefined : this.isFine(status);
  }

  /** Like `start`, in a host function. See `CallStack.callThen`. */
  startThen(args: number, handler: number, next: (hasReturned: boolean) => number): number {
    const hasReturned = this.start(args, handler);
    if (hasReturned !== undefined) return next(hasReturned);
    return this.calls.continueWith((status) => next(this.isFine(status)));
  }

  resume(): boolean | undefined {
    const { isSpent, calls } = this;
    // It stays spent if an exception unwinds the interpreter.
    this.isSpent = true;
    const status = calls.resume(this.lua.resume);
    this.isSpent = isSpent;
    return calls.isSuspended ? undefined : this.isFine(status);
  }

  /** Interprets the status of a protected call. */
  isFine(status: number): boolean {
    if (status === OUT_OF_MEMORY) this.isSpent = true;
    return status === 0;
  }

  /** Pops a value into the registry, and returns its reference for `pushKept`. */
  keep(): number {
    return this.lua.luaL_ref(this.calls.state, REGISTRY);
  }

  pushKept(number: number): void {
    const { heap } = this;
    this.pushSlot(heap.itemOf(heap.registryOf(this.calls.state), number));
  }

  /** The address of a table in the registry. */
  keptObject(number: number): number {
    const { heap } = this;
    return heap.objectAt(heap.itemOf(heap.registryOf(this.calls.state), number));
  }

  forget(number: number): void {
    this.lua.luaL_unref(this.calls.state, REGISTRY, number);
  }

  /** Call before the collector's settings are read or changed. */
  calmCollector(): void {
    this.heap.paceCollector(this.calls.state, Infinity);
  }

  /** Restores the collector's default settings, which a program may have changed. */
  restoreCollector(): void {
    this.calmCollector();
    for (const [what, value] of COLLECTOR) this.lua.lua_gc(this.calls.state, what, value);
  }

  /** Each cycle visits all libraries and scripts, which is too costly for one call's garbage. */
  delayCollection(): void {
    this.heap.delayCollection(this.calls.state, GARBAGE_BYTES_MIN);
  }

  /** The number in an argument, or an error. */
  checkNumber(index: number): number {
    if (this.typeOf(index) === LUA_TYPE.number) return this.heap.numberAt(this.slotOf(index));
    if (this.isNumber(index)) return this.number(index);
    return this.calls.raise((state) => this.lua.luaL_checknumber(state, index));
  }

  /** The number in an argument as an `int` of C, or an error. */
  checkInt(index: number): number {
    return toInt(this.checkNumber(index));
  }

  /** The number in an argument as a `long` of C, or an error; without one, `otherwise`. */
  checkLong(index: number, otherwise?: number): number {
    const isMissing = otherwise !== undefined && this.typeOf(index) <= LUA_TYPE.nil;
    return isMissing ? otherwise : Number(toLong(this.checkNumber(index)));
  }

  /** Raises an error unless the argument has this type. */
  checkType(index: number, type: number): void {
    if (this.typeOf(index) === type) return;
    this.calls.raise((state) => this.lua.luaL_checktype(state, index, type));
  }

  /** A copy of the string in an argument, or an error. */
  checkBytes(index: number): Uint8Array {
    const bytes = this.stringBytes(index);
    this.charge(bytes.length);
    return bytes.slice();
  }

  /** Like `checkBytes`, without the copy; see `bytesAt`. */
  stringBytes(index: number): Uint8Array {
    this.checkString(index);
    return this.bytes(index);
  }

  /** The address of the string in an argument, or an error. A number becomes a string. */
  checkString(index: number): number {
    if (this.typeOf(index) !== LUA_TYPE.string) this.#convertToString(index);
    return this.objectOf(index);
  }

  #convertToString(index: number): void {
    const convert = (state: number): number => this.lua.luaL_checklstring(state, index, 0);
    if (this.typeOf(index) === LUA_TYPE.number) convert(this.calls.state);
    else this.calls.raise(convert);
  }

  /** Pops a key and pushes `table[key]`, honoring metamethods. See `CallStack.callThen`. */
  lookUpThen(index: number, next: () => number): number {
    return this.calls.callThen((state) => this.lua.lua_gettable(state, index), next);
  }

  badArgument(index: number, message: string): never {
    const label = Buffer.from(`${message}\0`, 'latin1');
    const pointer = this.scratchFor(label.length);
    this.heap.bytes.set(label, pointer);
    return this.calls.raise((state) => this.lua.luaL_argerror(state, index, pointer));
  }

  /** Raises an error prefixed with the source position, like Lua's built-in functions. */
  failHere(text: string): never {
    this.lua.luaL_where(this.calls.state, 1);
    this.pushText(text);
    this.lua.lua_concat(this.calls.state, 2);
    return this.raise();
  }

  /** Raises a Lua error. Only host functions may call this. */
  fail(text: string): never {
    this.pushText(text);
    return this.raise();
  }

  /** Raises the top value as an error. */
  raise(): never {
    return this.calls.raise((state) => this.lua.lua_error(state));
  }
}
