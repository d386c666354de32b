/** `cmsgpack`: MessagePack encoding and decoding, compatible with lua-cmsgpack 0.4. */
import { viewOf } from '../../runtime/index.ts';
import { LUA_TYPE } from '../heap.ts';
import type { LuaFunction, LuaMachine } from '../machine.ts';
import { toInt } from '../numbers.ts';
import { PackWriter } from './message-pack-writer.ts';
import { PausingWork } from './pausing-work.ts';
import type { SharedTables } from './shared-tables.ts';

const FIELDS_ON_STACK = 3;
const INT_MAX = 2 ** 31 - 1;
const TWO_TO_32 = 2 ** 32;

const TOO_MANY =
  'stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)';

/** Reads a string in the machine's memory, which must stay on the stack meanwhile. */
class PackReader {
  /** Addresses of the next byte and of the end. */
  at = 0;
  end = 0;
  readonly work: PausingWork;
  readonly #lua: LuaMachine;

  constructor(lua: LuaMachine) {
    this.#lua = lua;
    this.work = new PausingWork(lua);
  }

  get #view(): DataView {
    return viewOf(this.#lua.heap.bytes);
  }

  /** Consumes `bytes` bytes and returns their address. */
  #take(bytes: number): number {
    const from = this.at;
    if (from + bytes > this.end) this.#lua.failHere('Missing bytes in input.');
    this.at += bytes;
    return from;
  }

  #length(bytes: 1 | 2 | 4): number {
    const at = this.#take(bytes);
    if (bytes === 1) return this.#view.getUint8(at);
    return bytes === 2 ? this.#view.getUint16(at) : this.#view.getUint32(at);
  }

  /** Pushes up to `limit` values. */
  pushValues(limit: number): void {
    for (let left = limit; left > 0; left--) {
      if (this.work.isSuspended) {
        this.work.add(this.pushValues.bind(this, left));
        return;
      }
      if (this.at >= this.end) return;
      if (!this.#lua.checkStack(1)) this.#lua.failHere(TOO_MANY);
      this.#push();
    }
  }

  /** Pushes the next value. */
  #push(): void {
    const lua = this.#lua;
    lua.charge();
    const code = lua.heap.bytes[this.#take(1)];
    if (code <= 0x7f) lua.pushNumber(code);
    else if (code <= 0x8f) this.#pushTable(code & 15, false);
    else if (code <= 0x9f) this.#pushTable(code & 15, true);
    else if (code <= 0xbf) this.#pushString(code & 31);
    else if (code >= 0xe0) lua.pushNumber(code - 256);
    else this.#pushCoded(code);
  }

  #pushCoded(code: number): void {
    const lua = this.#lua;
    const view = this.#view;
    switch (code) {
      case 0xc0:
        lua.pushNil();
        return;
      case 0xc2:
      case 0xc3:
        lua.pushBoolean(code === 0xc3);
        return;
      case 0xca:
        lua.pushNumber(view.getFloat32(this.#take(4)));
        return;
      case 0xcb:
        lua.pushNumber(view.getFloat64(this.#take(8)));
        return;
      case 0xcc:
      case 0xcd:
      case 0xce:
        lua.pushNumber(this.#length(code === 0xcc ? 1 : code === 0xcd ? 2 : 4));
        return;
      case 0xd0:
        lua.pushNumber(view.getInt8(this.#take(1)));
        return;
      case 0xd1:
        lua.pushNumber(view.getInt16(this.#take(2)));
        return;
      case 0xd2:
        lua.pushNumber(view.getInt32(this.#take(4)));
        return;
      // Redis reads uint64 as signed.
      case 0xcf:
      case 0xd3:
        lua.pushNumber(view.getInt32(this.#take(4)) * TWO_TO_32 + view.getUint32(this.#take(4)));
        return;
      case 0xd9:
      case 0xda:
      case 0xdb:
        this.#pushString(this.#length(code === 0xd9 ? 1 : code === 0xda ? 2 : 4));
        return;
      case 0xdc:
      case 0xdd:
        this.#pushTable(this.#length(code === 0xdc ? 2 : 4), true);
        return;
      case 0xde:
      case 0xdf:
        this.#pushTable(this.#length(code === 0xde ? 2 : 4), false);
        return;
      default:
        lua.failHere('Bad data format in input.');
    }
  }

  #pushString(length: number): void {
    this.#lua.pushPart(this.#take(length), length);
  }

  #pushTable(items: number, isArray: boolean): void {
    const lua = this.#lua;
    if (!lua.checkStack(FIELDS_ON_STACK))
      lua.failHere('stack overflow (in function mp_decode_to_lua_array)');
    lua.newTable();
    this.#fill(isArray ? items : 2 * items, isArray, 0);
  }

  /**
   * @param from how many of the keys and values have been pushed
   * @param stored equals `from` if the last is no longer on the stack
   */
  #fill(count: number, isArray: boolean, from: number, stored = 0): void {
    for (let pushed = from; ; pushed++) {
      if (this.work.mustPause()) {
        this.work.add(this.#fill.bind(this, count, isArray, pushed, stored));
        return;
      }
      if (pushed > stored && !this.#store(isArray, pushed)) {
        this.work.add(this.#fill.bind(this, count, isArray, pushed, pushed));
        return;
      }
      if (pushed === count) return;
      this.#push();
    }
  }

  /** See `PausingWork.setItem`. */
  #store(isArray: boolean, pushed: number): boolean {
    if (isArray) return this.work.setItem(pushed);
    if (pushed % 2 === 1) return true;
    const lua = this.#lua;
    const type = lua.typeOf(-2);
    const isNaN = type === LUA_TYPE.number && Number.isNaN(lua.number(-2));
    return type === LUA_TYPE.nil || isNaN ? lua.long.refuseKey(-3) : this.work.setPair(pushed / 2);
  }
}

export function messagePackLibrary(
  lua: LuaMachine,
  shared: SharedTables,
): Readonly<Record<string, LuaFunction | string>> {
  const reader = new PackReader(lua);
  const writer = new PackWriter(lua, shared);
  /**
   * Pushes up to `limit` values from the string in the first argument, and drops the other
   * arguments. Then it calls `next`.
   */
  const unpack = (string: number, offset: number, limit: number, next: () => number): number => {
    const start = lua.heap.startOf(string);
    reader.at = start + offset;
    reader.end = start + lua.heap.lengthOf(string);
    lua.top = 1;
    reader.work.begin();
    reader.pushValues(limit);
    return reader.work.andThen(next);
  };
  const returnValues = (): number => lua.top - 1;
  /** The offset of the next value, or -1, is the first result, and replaces the string. */
  const returnWithOffset = (): number => {
    lua.pushNumber(reader.at < reader.end ? reader.at - lua.heap.startOf(lua.objectOf(1)) : -1);
    lua.replace(1);
    return lua.top;
  };
  const unpackAll = (): number => unpack(lua.checkString(1), 0, INT_MAX, returnValues);
  const unpackFrom = (limit: number, offset: number): number => {
    if (limit === 0 && offset === 0) return unpackAll();
    const string = lua.checkString(1);
    const length = lua.heap.lengthOf(string);
    if (offset < 0 || limit < 0) {
      const message = `offset of ${toInt(offset)} and limit of ${length}`;
      lua.failHere(`Invalid request to unpack with ${message}.`);
    }
    if (offset > length) {
      lua.failHere(`Start offset ${toInt(offset)} greater than input length ${length}.`);
    }
    return unpack(string, offset, limit, returnWithOffset);
  };
  return {
    pack: (count) => {
      if (count === 0) lua.badArgument(0, 'MessagePack pack needs input.');
      return writer.pack(count);
    },
    unpack: unpackAll,
    unpack_one: () => unpackFrom(1, lua.checkLong(2, 0)),
    unpack_limit: () => unpackFrom(lua.checkLong(2), lua.checkLong(3, 0)),
    _NAME: 'cmsgpack',
    _VERSION: 'lua-cmsgpack 0.4.0',
    _COPYRIGHT: 'Copyright (C) 2012, Salvatore Sanfilippo',
    _DESCRIPTION: 'MessagePack C implementation for Lua',
  };
}
