/** `cmsgpack`: values to MessagePack and back, as lua-cmsgpack 0.4 does it. */
import { OutputBuffer, viewOf } from '../../runtime/index.ts';
import { LUA_TYPE, type LuaFunction, type LuaMachine } from '../machine.ts';
import { toInt } from '../numbers.ts';
import type { SharedTables } from './shared-tables.ts';
import { StringArgument } from './string-argument.ts';

/** What is nested more deeply is written as nil. */
const DEPTH_MAX = 16;
const FIELDS_ON_STACK = 3;
const TWO_TO_32 = 2 ** 32;
const PACKED_BYTES = 256;
const INT_MAX = 2 ** 31 - 1;
const LONG_END = 2 ** 63;

class PackWriter {
  readonly out = new OutputBuffer(PACKED_BYTES);
  readonly #lua: LuaMachine;
  readonly #shared: SharedTables;

  constructor(lua: LuaMachine, shared: SharedTables) {
    this.#lua = lua;
    this.#shared = shared;
  }

  /** Adds what is on top of the stack. */
  write(depth: number): void {
    const lua = this.#lua;
    const type = lua.typeOf(-1);
    if (type === LUA_TYPE.string) this.#writeString(lua.bytes(-1));
    else if (type === LUA_TYPE.boolean) this.#byte(lua.isTrue(-1) ? 0xc3 : 0xc2);
    else if (type === LUA_TYPE.number) this.#writeNumber(lua.number(-1));
    else if (type === LUA_TYPE.table && depth < DEPTH_MAX) this.#writeTable(depth);
    else this.#byte(0xc0);
  }

  #byte(value: number): void {
    this.out.reserve(1);
    this.out.bytes[this.out.length++] = value;
  }

  /** A code, and a number of so many bytes after it. */
  #sized(code: number, bytes: number, value: number): void {
    this.#byte(code);
    for (let left = bytes - 1; left >= 0; left--) this.#byte(Math.floor(value / 256 ** left) % 256);
  }

  #writeString(bytes: Uint8Array): void {
    const { length } = bytes;
    this.#lua.step(length);
    this.#lua.checkRoom(this.out.length + length);
    if (length < 32) this.#byte(0xa0 | length);
    else if (length <= 0xff) this.#sized(0xd9, 1, length);
    else if (length <= 0xffff) this.#sized(0xda, 2, length);
    else this.#sized(0xdb, 4, length);
    this.out.append(bytes);
  }

  #writeNumber(value: number): void {
    const isLong = value >= -LONG_END && value < LONG_END;
    if (isLong && Number.isInteger(value)) this.#writeInteger(value);
    else if (Math.fround(value) === value) this.#writeFloat(0xca, 4, value);
    else this.#writeFloat(0xcb, 8, value);
  }

  #writeFloat(code: number, bytes: 4 | 8, value: number): void {
    this.#byte(code);
    this.out.reserve(bytes);
    const view = viewOf(this.out.bytes);
    if (bytes === 4) view.setFloat32(this.out.length, value);
    else view.setFloat64(this.out.length, value);
    this.out.length += bytes;
  }

  #writeInteger(value: number): void {
    if (value >= 0) {
      if (value <= 127) this.#byte(value);
      else if (value <= 0xff) this.#sized(0xcc, 1, value);
      else if (value <= 0xffff) this.#sized(0xcd, 2, value);
      else if (value < TWO_TO_32) this.#sized(0xce, 4, value);
      else this.#writeLarge(0xcf, value);
    } else if (value >= -32) this.#byte(256 + value);
    else if (value >= -128) this.#sized(0xd0, 1, 256 + value);
    else if (value >= -0x8000) this.#sized(0xd1, 2, 0x1_0000 + value);
    else if (value >= -0x8000_0000) this.#sized(0xd2, 4, TWO_TO_32 + value);
    else this.#writeLarge(0xd3, value);
  }

  #writeLarge(code: number, value: number): void {
    this.#byte(code);
    this.out.reserve(8);
    viewOf(this.out.bytes).setBigInt64(this.out.length, BigInt.asIntN(64, BigInt(value)));
    this.out.length += 8;
  }

  #writeTable(depth: number): void {
    const lua = this.#lua;
    if (!lua.hasRoom(FIELDS_ON_STACK))
      lua.failHere('stack overflow (in function table_is_an_array)');
    this.#shared.lookThrough(-1);
    const { items, isArray } = this.#shape();
    const [few, medium, many] = isArray ? [0x90, 0xdc, 0xdd] : [0x80, 0xde, 0xdf];
    if (items <= 15) this.#byte(few | items);
    else if (items <= 0xffff) this.#sized(medium, 2, items);
    else this.#sized(many, 4, items);
    if (isArray) {
      for (let at = 1; at <= items; at++) {
        lua.getItem(-1, at);
        this.write(depth + 1);
        lua.top = -2;
      }
      return;
    }
    lua.pushNil();
    while (lua.next(-2)) {
      lua.pushCopy(-2);
      this.write(depth + 1);
      lua.top = -2;
      this.write(depth + 1);
      lua.top = -2;
    }
  }

  #shape(): { readonly items: number; readonly isArray: boolean } {
    const lua = this.#lua;
    let items = 0;
    let largest = 0;
    let isArray = true;
    lua.pushNil();
    while (lua.next(-2)) {
      const key = lua.typeOf(-2) === LUA_TYPE.number ? lua.number(-2) : 0;
      if (key < 1 || key > INT_MAX || !Number.isInteger(key)) isArray = false;
      largest = Math.max(largest, key);
      items++;
      lua.top = -2;
    }
    return { items, isArray: isArray && largest === items };
  }
}

const TOO_MANY =
  'stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)';

type Packed = Pick<StringArgument, 'bytes'>;

class PackReader {
  at: number;
  readonly #lua: LuaMachine;
  readonly #packed: Packed;

  constructor(lua: LuaMachine, packed: Packed, at: number) {
    this.#lua = lua;
    this.#packed = packed;
    this.at = at;
  }

  get #bytes(): Uint8Array {
    return this.#packed.bytes;
  }

  get #view(): DataView {
    return viewOf(this.#bytes);
  }

  get isAtEnd(): boolean {
    return this.at >= this.#bytes.length;
  }

  /** Where so many bytes are, which are then behind it. */
  #take(bytes: number): number {
    const from = this.at;
    if (from + bytes > this.#bytes.length) this.#lua.failHere('Missing bytes in input.');
    this.at += bytes;
    return from;
  }

  #length(bytes: 1 | 2 | 4): number {
    const at = this.#take(bytes);
    if (bytes === 1) return this.#view.getUint8(at);
    return bytes === 2 ? this.#view.getUint16(at) : this.#view.getUint32(at);
  }

  /** Pushes the next value. */
  push(): void {
    const lua = this.#lua;
    lua.step();
    const code = this.#view.getUint8(this.#take(1));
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
      // Redis has no larger numbers than signed ones.
      case 0xcf:
      case 0xd3:
        lua.pushNumber(Number(view.getBigInt64(this.#take(8))));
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
    const at = this.#take(length);
    this.#lua.pushBytes(this.#bytes.slice(at, at + length));
  }

  #pushTable(items: number, isArray: boolean): void {
    const lua = this.#lua;
    if (!lua.hasRoom(FIELDS_ON_STACK))
      lua.failHere('stack overflow (in function mp_decode_to_lua_array)');
    lua.newTable();
    for (let at = 1; at <= items; at++) {
      this.push();
      if (isArray) {
        lua.setItem(-2, at);
      } else {
        this.push();
        lua.setPair(-3);
      }
    }
  }
}

export function messagePackLibrary(
  lua: LuaMachine,
  shared: SharedTables,
): Readonly<Record<string, LuaFunction | string>> {
  /** Pushes up to so many values; gives where the next one is. */
  const unpack = (packed: Packed, from: number, limit: number): PackReader => {
    const reader = new PackReader(lua, packed, from);
    for (let values = 0; !reader.isAtEnd && values < limit; values++) {
      if (!lua.hasRoom(1)) lua.failHere(TOO_MANY);
      reader.push();
    }
    return reader;
  };
  const unpackAll = (): number => {
    const bytes = lua.checkBytes(1);
    lua.top = 0;
    unpack({ bytes }, 0, INT_MAX);
    return lua.top;
  };
  const unpackFrom = (limit: number, offset: number): number => {
    if (limit === 0 && offset === 0) return unpackAll();
    const packed = new StringArgument(lua, 1);
    const { bytes } = packed;
    if (offset < 0 || limit < 0) {
      const message = `offset of ${toInt(offset)} and limit of ${bytes.length}`;
      lua.failHere(`Invalid request to unpack with ${message}.`);
    }
    if (offset > bytes.length) {
      lua.failHere(`Start offset ${toInt(offset)} greater than input length ${bytes.length}.`);
    }
    // The offset comes before the values, in the place that is kept for it.
    lua.top = 1;
    const { at, isAtEnd } = unpack(packed, offset, limit);
    lua.pushNumber(isAtEnd ? -1 : at);
    lua.replace(1);
    return lua.top;
  };
  return {
    pack: (count) => {
      if (count === 0) lua.badArgument(0, 'MessagePack pack needs input.');
      const writer = new PackWriter(lua, shared);
      for (let index = 1; index <= count; index++) {
        lua.pushCopy(index);
        writer.write(0);
        lua.top = -2;
      }
      lua.pushBytes(writer.out.bytes, 0, writer.out.length);
      return 1;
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
