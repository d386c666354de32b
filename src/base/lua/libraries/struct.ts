/** `struct`: binary packing, compatible with Roberto Ierusalimschy's library 0.2. */
import { OutputBuffer } from '../../runtime/index.ts';
import type { LuaFunction, LuaMachine } from '../machine.ts';
import { toLong, toUnsignedLong } from '../numbers.ts';
import type { HostSteps } from '../suspension/call-stack.ts';

interface Item {
  readonly option: string;
  readonly size: number;
  readonly isLittle: boolean;
  /** Alignment bytes before the item. */
  readonly padding: number;
}

const INTEGER_BYTES_MAX = 32;
const SIZES: Readonly<Record<string, number>> = {
  b: 1,
  B: 1,
  h: 2,
  H: 2,
  l: 8,
  L: 8,
  T: 8,
  f: 4,
  d: 8,
  x: 1,
};
const INTEGERS = 'bBhHlLTiI';
const ALIGN_MAX = 8;
/** An option costs as much as copying this many bytes. */
const OPTION_PRICE = 4096;
const PACKED_BYTES = 256;
const INT_MAX = 2 ** 31 - 1;

/** Iterates over a format string, tracking byte order and alignment. */
class Format {
  readonly #lua: LuaMachine;
  readonly #text: string;
  readonly #isSizeOnly: boolean;
  #at = 0;
  #isLittle = true;
  #align = 1;

  constructor(lua: LuaMachine, isSizeOnly = false) {
    this.#lua = lua;
    this.#isSizeOnly = isSizeOnly;
    const text = Buffer.from(lua.checkBytes(1)).toString('latin1');
    [this.#text] = text.split('\0', 1);
  }

  get isEmpty(): boolean {
    return this.#text === '';
  }

  /** @param position where the item would begin */
  next(position: number): Item | undefined {
    while (this.#at < this.#text.length) {
      this.#lua.charge(OPTION_PRICE);
      const option = this.#text[this.#at++];
      if (option === ' ') continue;
      if (option === '<' || option === '>') this.#isLittle = option === '<';
      else if (option === '!') this.#setAlign(this.#number(ALIGN_MAX));
      else return this.#item(option, position);
    }
    return undefined;
  }

  #setAlign(align: number): void {
    if (align <= 0 || (align & (align - 1)) !== 0) {
      this.#lua.failHere(`alignment ${align} is not a power of 2`);
    }
    this.#align = align;
  }

  #item(option: string, position: number): Item {
    const size = this.#sizeOf(option);
    const align = Math.min(size, this.#align);
    const isAligned = size > 0 && option !== 'c';
    const padding = isAligned ? (align - (position & (align - 1))) & (align - 1) : 0;
    return { option, size, isLittle: this.#isLittle, padding };
  }

  #sizeOf(option: string): number {
    if (option === 'i' || option === 'I') {
      const size = this.#number(4);
      if (size > INTEGER_BYTES_MAX) {
        this.#lua.failHere(`integral size ${size} is larger than limit of ${INTEGER_BYTES_MAX}`);
      }
      return size;
    }
    if (option === 'c') return this.#number(1);
    if (option === 's') return 0;
    if (Object.hasOwn(SIZES, option)) return SIZES[option];
    // As in Redis, `size` counts unknown letters as 0 bytes.
    if (this.#isSizeOnly && /[A-Za-z\d]/.test(option)) return 0;
    return this.#lua.badArgument(1, `invalid format option '${option}'`);
  }

  #number(otherwise: number): number {
    const [digits = ''] = /^\d+/.exec(this.#text.slice(this.#at)) ?? [];
    this.#at += digits.length;
    if (digits === '') return otherwise;
    const value = Number(digits);
    if (value > INT_MAX) this.#lua.failHere('integral size overflow');
    return value;
  }
}

const isInteger = ({ option }: Item): boolean => INTEGERS.includes(option);

function writeInteger(out: OutputBuffer, value: number, { size, isLittle }: Item): void {
  let rest = value < 0 ? BigInt.asUintN(64, toLong(value)) : toUnsignedLong(value);
  out.reserve(size);
  for (let index = 0; index < size; index++) {
    out.bytes[out.length + (isLittle ? index : size - 1 - index)] = Number(rest & 255n);
    rest >>= 8n;
  }
  out.length += size;
}

function readInteger(bytes: Uint8Array, at: number, { option, size, isLittle }: Item): number {
  let value = 0n;
  for (let index = 0; index < size; index++) {
    value = (value << 8n) | BigInt(bytes[at + (isLittle ? size - 1 - index : index)]);
  }
  value = BigInt.asUintN(64, value);
  if (option !== option.toLowerCase()) return Number(value);
  // The sign extension mask. CPUs take the shift count modulo 64.
  const signs = BigInt.asUintN(64, -1n << BigInt((size * 8 + 63) % 64));
  return Number(BigInt.asIntN(64, (value & signs) === 0n ? value : value | signs));
}

function floatBytes(value: number, { size, isLittle }: Item): Uint8Array {
  const bytes = new Uint8Array(size);
  const view = new DataView(bytes.buffer);
  if (size === 4) view.setFloat32(0, value, isLittle);
  else view.setFloat64(0, value, isLittle);
  return bytes;
}

class Structs {
  readonly #lua: LuaMachine;

  constructor(lua: LuaMachine) {
    this.#lua = lua;
  }

  *pack(): HostSteps {
    const lua = this.#lua;
    const format = new Format(lua);
    const out = new OutputBuffer(PACKED_BYTES);
    let argument = 2;
    for (let item = format.next(0); item !== undefined; yield, item = format.next(out.length)) {
      out.append(new Uint8Array(item.padding));
      const { option, size } = item;
      if (option === 'x') out.append(new Uint8Array(1));
      else if (option === 'f' || option === 'd') {
        out.append(floatBytes(lua.checkNumber(argument++), item));
      } else if (isInteger(item)) writeInteger(out, lua.checkNumber(argument++), item);
      else {
        const text = lua.stringBytes(argument++);
        const length = size === 0 ? text.length : size;
        if (text.length < length) lua.badArgument(argument, 'string too short');
        lua.charge(length);
        lua.checkMemory(out.length + length);
        out.append(text, 0, length);
        if (option === 's') out.append(new Uint8Array(1));
      }
    }
    lua.pushBytes(out.bytes, 0, out.length);
  }

  *unpack(): HostSteps {
    const lua = this.#lua;
    const format = new Format(lua);
    const data = new StringArgument(lua, 2);
    // Offsets are unsigned in C, so a negative one is reported as past the end.
    const from = lua.checkLong(3, 1);
    if (from === 0) lua.badArgument(3, 'offset must be 1 or greater');
    let at = from - 1;
    if (!format.isEmpty) this.#checkData(data.bytes, at, 0);
    lua.top = 3;
    for (let item = format.next(at); item !== undefined; yield, item = format.next(at)) {
      at += item.padding;
      this.#checkData(data.bytes, at, item.size);
      if (!lua.checkStack(2)) lua.failHere('stack overflow (too many results)');
      at += this.#read(data.bytes, at, item);
    }
    lua.pushNumber(at + 1);
  }

  #checkData(bytes: Uint8Array, at: number, size: number): void {
    if (at < 0 || at + size > bytes.length) this.#lua.badArgument(2, 'data string too short');
  }

  /** Pushes the item's value and returns its size. */
  #read(bytes: Uint8Array, at: number, item: Item): number {
    const lua = this.#lua;
    const { option, size, isLittle } = item;
    if (option === 'x') return 1;
    if (option === 'f' || option === 'd') {
      const view = new DataView(bytes.buffer, bytes.byteOffset + at, size);
      lua.pushNumber(size === 4 ? view.getFloat32(0, isLittle) : view.getFloat64(0, isLittle));
      return size;
    }
    if (isInteger(item)) {
      lua.pushNumber(readInteger(bytes, at, item));
      return size;
    }
    if (option === 's') {
      const end = bytes.indexOf(0, at);
      if (end === -1) {
        lua.charge(bytes.length - at);
        lua.failHere('unfinished string in data');
      }
      lua.pushBytes(bytes.slice(at, end));
      return end - at + 1;
    }
    const length = size === 0 ? this.#lengthBefore() : size;
    this.#checkData(bytes, at, length);
    lua.pushBytes(bytes.slice(at, at + length));
    return length;
  }

  /** For `c0`: pops the previous result, which is the length. */
  #lengthBefore(): number {
    const lua = this.#lua;
    if (lua.top <= 3 || !lua.isNumber(-1)) lua.failHere("format 'c0' needs a previous size");
    const length = Number(toUnsignedLong(lua.number(-1)));
    lua.top = -2;
    return length;
  }

  *size(): HostSteps {
    const lua = this.#lua;
    const format = new Format(lua, true);
    let bytes = 0;
    for (let item = format.next(0); item !== undefined; yield, item = format.next(bytes)) {
      const { option, size, padding } = item;
      if (option === 's') lua.badArgument(1, "option 's' has no fixed size");
      if (option === 'c' && size === 0) lua.badArgument(1, "option 'c0' has no fixed size");
      bytes += padding + size;
    }
    lua.pushNumber(bytes);
  }
}

export function structLibrary(lua: LuaMachine): Readonly<Record<string, LuaFunction>> {
  const structs = new Structs(lua);
  return {
    pack: () => lua.calls.stepsThen(structs.pack(), () => 1),
    unpack: () => lua.calls.stepsThen(structs.unpack(), () => lua.top - 3),
    size: () => lua.calls.stepsThen(structs.size(), () => 1),
  };
}

/**
 * A zero-copy view of a string argument, so that reading a part of it costs only that part. The
 * string must stay at its stack index.
 */
class StringArgument {
  readonly #lua: LuaMachine;
  readonly #index: number;
  #bytes: Uint8Array;

  constructor(lua: LuaMachine, index: number) {
    this.#lua = lua;
    this.#index = index;
    this.#bytes = lua.stringBytes(index);
  }

  /** Read this again after pushing anything. */
  get bytes(): Uint8Array {
    // Growing the memory detaches old views, whose length becomes 0.
    if (this.#bytes.length === 0) this.#bytes = this.#lua.stringBytes(this.#index);
    return this.#bytes;
  }
}
