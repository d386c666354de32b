/** `cjson`, with the settings, limits and error messages of lua-cjson 2.1. */
import { LUA_TYPE } from '../heap.ts';
import type { LuaFunction, LuaMachine } from '../machine.ts';
import { JsonReader } from './json-reader.ts';
import { JsonWriter } from './json-writer.ts';
import type { SharedTables } from './shared-tables.ts';

/** The settings of one library instance. */
export interface JsonSettings {
  /** Whether excessively sparse arrays are encoded as objects. */
  isSparseConverted: boolean;
  /** The maximum ratio of an array's length to its items; 0 for no limit. */
  sparseRatio: number;
  /** Arrays up to this length may be arbitrarily sparse. */
  sparseSafe: number;
  writtenDepthMax: number;
  readDepthMax: number;
  precision: number;
  isBufferKept: boolean;
  /** How to encode NaN and infinity. */
  invalidNumbersWritten: 'off' | 'on' | 'null';
  areInvalidNumbersRead: boolean;
}

const DEFAULTS: Readonly<JsonSettings> = Object.freeze({
  isSparseConverted: false,
  sparseRatio: 2,
  sparseSafe: 10,
  writtenDepthMax: 1000,
  readDepthMax: 1000,
  precision: 14,
  isBufferKept: true,
  invalidNumbersWritten: 'off',
  areInvalidNumbersRead: true,
});

const INT_MAX = 2 ** 31 - 1;
const SWITCH = ['off', 'on'] as const;
const INVALID_NUMBERS = ['off', 'on', 'null'] as const;

const numbersOf = (settings: JsonSettings): number[] => [
  Number(settings.isSparseConverted),
  settings.sparseRatio,
  settings.sparseSafe,
  settings.writtenDepthMax,
  settings.readDepthMax,
  settings.precision,
  Number(settings.isBufferKept),
  INVALID_NUMBERS.indexOf(settings.invalidNumbersWritten),
  Number(settings.areInvalidNumbersRead),
];

/** The reverse of `numbersOf`, counted from 1. */
const settingsOf = (item: (number: number) => number): JsonSettings => ({
  isSparseConverted: item(1) === 1,
  sparseRatio: item(2),
  sparseSafe: item(3),
  writtenDepthMax: item(4),
  readDepthMax: item(5),
  precision: item(6),
  isBufferKept: item(7) === 1,
  invalidNumbersWritten: INVALID_NUMBERS[item(8)],
  areInvalidNumbersRead: item(9) === 1,
});

type Settable<Value> = {
  [Name in keyof JsonSettings]: JsonSettings[Name] extends Value ? Name : never;
}[keyof JsonSettings];

export interface JsonLibrary {
  /** Pushes the table that all scripts share. */
  push(): void;
  /** Resets the settings that a script has changed. */
  forget(): void;
}

export function jsonLibrary(lua: LuaMachine, shared: SharedTables): JsonLibrary {
  /** The settings of the shared instance. */
  let common = DEFAULTS;
  const reader = new JsonReader(lua);
  const writer = new JsonWriter(lua, shared);

  const isCommon = (): boolean => lua.heap.typeAt(lua.upvalue()) === LUA_TYPE.nil;
  /**
   * The settings of the running function's instance. One from `new` can outlive its script, in a library's
   * variable, so it keeps them in Lua's memory: as numbers, in a table that is its functions' upvalue.
   */
  const load = (): Readonly<JsonSettings> => {
    if (isCommon()) return common;
    const { heap } = lua;
    const table = heap.objectAt(lua.upvalue());
    return settingsOf((number) => heap.numberAt(heap.itemOf(table, number)));
  };
  /** Writes them to the table on top. */
  const write = (settings: JsonSettings): void => {
    for (const [at, value] of numbersOf(settings).entries()) {
      lua.pushNumber(value);
      lua.setItem(-2, at + 1);
    }
  };
  const store = (settings: JsonSettings): void => {
    if (isCommon()) return void (common = settings);
    lua.pushSlot(lua.upvalue());
    write(settings);
    lua.top = -2;
  };
  const expectOne = (count: number): void => {
    if (count !== 1) lua.badArgument(1, 'expected 1 argument');
  };
  const isGiven = (index: number): boolean => lua.typeOf(index) > LUA_TYPE.nil;

  /** Reads an option if it is given, and pushes the effective value. */
  const option = <Name extends string>(
    index: number,
    names: readonly Name[],
    present: Name,
  ): Name => {
    let chosen = present;
    if (lua.typeOf(index) === LUA_TYPE.boolean) chosen = names[lua.isTrue(index) ? 1 : 0];
    else if (isGiven(index)) {
      const [text] = Buffer.from(lua.checkBytes(index)).toString('latin1').split('\0', 1);
      const found = names.find((name) => name === text);
      chosen = found ?? lua.badArgument(index, `invalid option '${text}'`);
    }
    if (chosen === 'off' || chosen === 'on') lua.pushBoolean(chosen === 'on');
    else lua.pushText(chosen);
    return chosen;
  };
  const setSwitch = (settings: JsonSettings, name: Settable<boolean>, index: number): void => {
    settings[name] = option(index, SWITCH, settings[name] ? 'on' : 'off') === 'on';
  };
  const setNumber = (
    settings: JsonSettings,
    name: Settable<number>,
    index: number,
    [least, most]: readonly [number, number],
  ): void => {
    if (isGiven(index)) {
      const value = lua.checkInt(index);
      if (value < least || value > most) {
        lua.badArgument(1, `expected integer between ${least} and ${most}`);
      }
      settings[name] = value;
    }
    lua.pushNumber(settings[name]);
  };
  /** A function that takes a setting in each argument, and returns their values. */
  const setter =
    (...setters: ReadonlyArray<(settings: JsonSettings) => void>): LuaFunction =>
    (count) => {
      if (count > setters.length) lua.badArgument(setters.length + 1, 'found too many arguments');
      lua.top = setters.length;
      // Each takes effect, even if a later one is refused.
      for (const set of setters) {
        const settings = { ...load() };
        set(settings);
        store(settings);
      }
      return setters.length;
    };

  const functions: Readonly<Record<string, LuaFunction>> = {
    encode: (count) => {
      expectOne(count);
      return writer.encode(load());
    },
    decode: (count) => {
      expectOne(count);
      return reader.decode(load());
    },
    encode_sparse_array: setter(
      (own) => setSwitch(own, 'isSparseConverted', 1),
      (own) => setNumber(own, 'sparseRatio', 2, [0, INT_MAX]),
      (own) => setNumber(own, 'sparseSafe', 3, [0, INT_MAX]),
    ),
    encode_max_depth: setter((own) => setNumber(own, 'writtenDepthMax', 1, [1, INT_MAX])),
    decode_max_depth: setter((own) => setNumber(own, 'readDepthMax', 1, [1, INT_MAX])),
    encode_number_precision: setter((own) => setNumber(own, 'precision', 1, [1, 14])),
    encode_keep_buffer: setter((own) => setSwitch(own, 'isBufferKept', 1)),
    encode_invalid_numbers: setter((own) => {
      own.invalidNumbersWritten = option(1, INVALID_NUMBERS, own.invalidNumbersWritten);
    }),
    decode_invalid_numbers: setter((own) => setSwitch(own, 'areInvalidNumbersRead', 1)),
    new: () => {
      lua.charge();
      lua.newTable(numbersOf(DEFAULTS).length);
      write(DEFAULTS);
      wrap();
      return 1;
    },
  };
  /** Replaces the settings on top, which are nil for the shared instance, with their instance. */
  const wrap = (): void => {
    const settings = lua.top;
    lua.newTable();
    for (const [name, call] of Object.entries(functions)) {
      lua.pushFunction(call, settings);
      lua.setField(-2, name);
    }
    lua.pushToken(0);
    lua.setField(-2, 'null');
    lua.pushText('cjson');
    lua.setField(-2, '_NAME');
    lua.pushText('2.1.0');
    lua.setField(-2, '_VERSION');
    lua.replace(settings);
  };

  return {
    push: () => {
      lua.pushNil();
      wrap();
    },
    forget: () => void (common = DEFAULTS),
  };
}
