/**
 * Many built-in functions are wrapped to handle rare arguments, such as a 64-bit integer or a
 * shared table. A shortcut tests for those in WebAssembly, and otherwise calls the original
 * directly, because a call through JavaScript costs more than most of these functions. Without
 * shortcuts, scripts that call `tonumber`, `table.insert` or `unpack` take 11 to 16% more CPU time.
 */
import { LUA_TYPE, SLOT, SLOT_BYTES, STATE, STRING, TABLE } from './heap.ts';
import {
  add,
  all,
  any,
  callEntry,
  double,
  END,
  I32,
  int,
  isBelow,
  isDoubleBelow,
  isEqual,
  isUnequal,
  list,
  load,
  loadByte,
  loadDouble,
  local,
  not,
  PREAMBLE,
  returns,
  section,
  setLocal,
  sized,
  subtract,
  unsigned,
  when,
  type Code,
} from './instructions.ts';
import type { LuaExports } from './interpreter.ts';
import { Instance, Module, type WasmModule } from './web-assembly.ts';

/** A test of a call's arguments. */
export type Condition = Code;

const [BASE, ARGUMENT_BYTES] = [1, 2];
const state = local(0);
const offsetOf = (index: number): number => (index - 1) * SLOT_BYTES;
const typeOf = (index: number): Code => load(local(BASE), offsetOf(index) + SLOT.type);
const objectOf = (index: number): Code => load(local(BASE), offsetOf(index));
const numberOf = (index: number): Code => loadDouble(local(BASE), offsetOf(index));

export const ALWAYS: Condition = int(1);
export const NEVER: Condition = int(0);

export const hasAtMost = (count: number): Condition =>
  isBelow(local(ARGUMENT_BYTES), int((count + 1) * SLOT_BYTES));

/** This and the following also hold for an argument that is missing. */
export const isNot = (index: number, type: number): Condition =>
  any(hasAtMost(index - 1), isUnequal(typeOf(index), int(type)));

/** A number above `lowest` and below 2^31. */
export const isInt = (index: number, lowest = -(2 ** 31)): Condition =>
  any(
    hasAtMost(index - 1),
    all(
      isEqual(typeOf(index), int(LUA_TYPE.number)),
      isDoubleBelow(double(lowest), numberOf(index)),
      isDoubleBelow(numberOf(index), double(2 ** 31)),
    ),
  );

/** Anything but a table with a metatable. */
export const isPlain = (index: number): Condition =>
  any(isNot(index, LUA_TYPE.table), not(load(objectOf(index), TABLE.metatable)));

/** Anything but a string that ends with something other than a digit. */
export function endsWithDigit(index: number): Condition {
  const string = objectOf(index);
  const last = loadByte(add(string, load(string, STRING.length)), STRING.bytes - 1);
  return any(isNot(index, LUA_TYPE.string), isBelow(subtract(last, int(0x30)), int(10)));
}

/** Two function table indexes, and the conditions under which the original suffices. */
export interface Shortcut {
  readonly original: number;
  readonly wrapper: number;
  readonly conditions: readonly Condition[];
}

/** The module is the same for all sandboxes with the same table indexes, so it is built once. */
let last: { readonly indexes: string; readonly module: WasmModule } | undefined;

/** Adds them to the table of functions, in order, and returns the entry of the first. */
export function addShortcuts(lua: LuaExports, shortcuts: readonly Shortcut[]): number {
  const table = lua.__indirect_function_table;
  const first = table.grow(shortcuts.length);
  const indexes = `${first} ${shortcuts.map((it) => `${it.original} ${it.wrapper}`).join()}`;
  if (last?.indexes !== indexes) last = { indexes, module: new Module(moduleOf(shortcuts, first)) };
  void new Instance(last.module, { e: { t: table, m: lua.memory } });
  return first;
}

function moduleOf(shortcuts: readonly Shortcut[], first: number): Buffer {
  const [E, M, T] = Buffer.from('emt');
  const imports = [
    [1, E, 1, T, 1, 0x70, 0, 0],
    [1, E, 1, M, 2, 0, 0],
  ];
  const elements = [0, ...int(first), END, ...list(shortcuts.map((_, at) => unsigned(at)))];
  return Buffer.from(
    PREAMBLE.concat(
      section(1, [[0x60, 1, I32, 1, I32]]),
      section(2, imports),
      section(
        3,
        Array.from(shortcuts, () => [0]),
      ),
      section(9, [elements]),
      section(10, shortcuts.map(bodyOf)),
    ),
  );
}

function bodyOf({ original, wrapper, conditions }: Shortcut): Code {
  return sized(
    [1, 2, I32].concat(
      setLocal(BASE, load(state, STATE.base)),
      setLocal(ARGUMENT_BYTES, subtract(load(state, STATE.top), local(BASE))),
      when(all(...conditions), returns(callEntry(int(original), state))),
      callEntry(int(wrapper), state),
      END,
    ),
  );
}
