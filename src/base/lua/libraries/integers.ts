/**
 * Makes Lua's standard functions treat integers as 64-bit Redis does. The interpreter's `long` has
 * only 32 bits, which is too few for a timestamp in milliseconds.
 */
import { LUA_TYPE } from '../heap.ts';
import { all, any } from '../instructions.ts';
import type { LuaMachine } from '../machine.ts';
import { toInt, toLong, toUnsignedLong } from '../numbers.ts';
import { endsWithDigit, hasAtMost, isInt } from '../shortcuts.ts';

/**
 * An argument's C type. A `long` is a string position, and is clamped to 32 bits. An `int` keeps
 * the low 32 bits.
 */
type Width = 'int' | 'long';

const ARGUMENTS: ReadonlyArray<
  readonly [library: string, name: string, width: Width, ...at: number[]]
> = [
  ['string', 'byte', 'long', 2, 3],
  ['string', 'find', 'long', 3],
  ['string', 'gsub', 'int', 4],
  ['string', 'match', 'long', 3],
  ['string', 'rep', 'int', 2],
  ['string', 'sub', 'long', 2, 3],
  ['table', 'concat', 'int', 3, 4],
  ['table', 'remove', 'int', 2],
  ['math', 'ldexp', 'int', 2],
  ['_G', 'collectgarbage', 'int', 2],
  ['_G', 'error', 'int', 2],
  ['_G', 'select', 'int', 1],
  ['_G', 'unpack', 'int', 2, 3],
];

const INT_END = 2 ** 31;

const areInts = (places: readonly number[], lowest?: number) =>
  all(...places.map((at) => isInt(at, lowest)));
/** Conditions under which the original function needs no wrapper. */
const IS_RIGHT = Object.freeze({
  byArguments: ARGUMENTS.map(([, , , ...places]) => areInts(places)),
  unpack: isInt(2, 1 - Number.EPSILON / 2),
  insert: any(hasAtMost(2), isInt(2)),
  char: all(hasAtMost(4), areInts([1, 2, 3, 4])),
  format: all(hasAtMost(4), areInts([2, 3, 4], -Number.MIN_VALUE)),
  tonumber: all(hasAtMost(1), endsWithDigit(1)),
});

function narrowed(value: number, width: Width): number {
  if (width === 'int') return toInt(value);
  return toLong(value) < 0n ? -INT_END : INT_END - 1;
}

/** Wraps the standard library functions. Call before any script runs. */
export function widenIntegers(lua: LuaMachine): void {
  const narrow = (index: number, width: Width): void => {
    const value = lua.number(index);
    if (Math.abs(value) < INT_END) return;
    lua.pushNumber(narrowed(value, width));
    lua.replace(index);
  };
  // This hook runs after the arguments have been narrowed.
  lua.getGlobal('_G');
  lua.wrappers.prepend(
    'unpack',
    () => {
      const isFine = [2, 3].every((at) => lua.isNumber(at) || lua.typeOf(at) <= LUA_TYPE.nil);
      if (lua.typeOf(1) !== LUA_TYPE.table || !isFine) return;
      const first = lua.isNumber(2) ? lua.number(2) : 1;
      const last = lua.isNumber(3) ? lua.number(3) : lua.lengthOf(1);
      if (last - first >= INT_END - 1) lua.failHere('too many results to unpack');
    },
    IS_RIGHT.unpack,
  );
  lua.top = -2;
  for (const [row, [library, name, width, ...places]] of ARGUMENTS.entries()) {
    lua.getGlobal(library);
    lua.wrappers.prepend(
      name,
      (count) => {
        for (const at of places) if (at <= count) narrow(at, width);
      },
      IS_RIGHT.byArguments[row],
    );
    lua.top = -2;
  }
  lua.getGlobal('table');
  // With two arguments, the second is the value and not a position.
  lua.wrappers.prepend(
    'insert',
    (count) => {
      if (count > 2) narrow(2, 'int');
    },
    IS_RIGHT.insert,
  );
  lua.top = -2;
  lua.getGlobal('math');
  lua.wrappers.wrap('frexp', (original) => {
    if (Number.isFinite(lua.number(1))) return original();
    // For these values the interpreter leaves the exponent uninitialized.
    return original((results) => {
      lua.top = -2;
      lua.pushNumber(0);
      return results;
    });
  });
  lua.top = -2;
  lua.getGlobal('string');
  lua.wrappers.prepend(
    'char',
    (count) => {
      for (let at = 1; at <= count; at++) narrow(at, 'int');
    },
    IS_RIGHT.char,
  );
  lua.wrappers.prepend('format', (count) => formatIntegers(lua, count), IS_RIGHT.format);
  lua.top = -2;
  lua.getGlobal('_G');
  lua.wrappers.prepend('tonumber', (count) => readInteger(lua, count), IS_RIGHT.tonumber);
  lua.top = -2;
}

/** Matches every conversion, and captures only integer ones such as `%5.3d`. */
const CONVERSION = /%(?:([-+ #0]*)(\d{0,2})(?:\.(\d{0,2}))?([diouxX])|[-+ #0\d.]*[^diouxX])/g;
const FLAGS_MAX = 5;
const BASES: Readonly<Record<string, number>> = { o: 8, x: 16, X: 16 };

/** Preformats integer arguments outside 0 to 2^31, and changes their conversions to `%s`. */
function formatIntegers(lua: LuaMachine, count: number): void {
  const isHeld = (at: number): boolean => {
    const value = lua.number(at);
    return value >= 0 && value < INT_END;
  };
  let at = 2;
  while (at <= count && isHeld(at)) at++;
  if (at > count || lua.typeOf(1) !== LUA_TYPE.string) return;
  at = 1;
  const format = lua.text(1).replaceAll(CONVERSION, (conversion, ...groups: string[]) => {
    lua.charge();
    const [flags, width, precision, letter] = groups;
    if (conversion !== '%%') at++;
    if (letter === undefined || flags.length > FLAGS_MAX || at > count || isHeld(at)) {
      return conversion;
    }
    const value = lua.checkNumber(at);
    lua.pushText(formatted(value, letter, flags, Number(width), precision));
    lua.replace(at);
    return '%s';
  });
  lua.pushText(format);
  lua.replace(1);
}

/** Formats a value as C's `printf` does a `long`. */
function formatted(
  value: number,
  letter: string,
  flags: string,
  width: number,
  precision: string | undefined,
): string {
  const isSigned = letter === 'd' || letter === 'i';
  const plus = flags.includes('+') ? '+' : flags.includes(' ') ? ' ' : '';
  const long = isSigned ? toLong(value) : toUnsignedLong(value);
  const size = long < 0n ? -long : long;
  let digits = size.toString(BASES[letter]).padStart(Number(precision), '0');
  let sign = isSigned ? (long < 0n ? '-' : plus) : '';
  if (flags.includes('#')) {
    if (letter === 'o' && !digits.startsWith('0')) digits = `0${digits}`;
    else if (letter === 'x' || letter === 'X') sign = '0x';
  }
  if (flags.includes('-')) return cased(`${sign}${digits}`, letter).padEnd(width);
  if (flags.includes('0') && precision === undefined) {
    digits = digits.padStart(width - sign.length, '0');
  }
  return cased(`${sign}${digits}`, letter).padStart(width);
}

function cased(text: string, letter: string): string {
  return letter === 'X' ? text.toUpperCase() : text;
}

const DIGITS = '0123456789abcdefghijklmnopqrstuvwxyz';
const INTEGER = /^[ \t\n\v\f\r]*([-+]?)(0x(?=[\da-f]))?([\da-z]+)[ \t\n\v\f\r]*$/i;
const UNSIGNED_MAX = 2n ** 64n - 1n;

/** Whether the argument is `0x` without digits, which the interpreter would parse as 0. */
function isPrefixOnly(lua: LuaMachine): boolean {
  const text = lua.bytes(1);
  lua.charge(text.length);
  const hasPrefix = text.length >= 2 && (text.includes(0x78) || text.includes(0x58));
  return hasPrefix && /^\s*[-+]?0x\s*$/i.test(Buffer.from(text).toString('latin1'));
}

/** `tonumber(text, base)`: replaces the arguments with the result if it may exceed 32 bits. */
function readInteger(lua: LuaMachine, count: number): void {
  const base = count < 2 || lua.typeOf(2) === LUA_TYPE.nil ? 10 : lua.number(2);
  if (base === 10 && lua.typeOf(1) === LUA_TYPE.string && isPrefixOnly(lua)) {
    lua.pushText('');
    lua.replace(1);
    return;
  }
  if (!(Math.abs(base) < INT_END)) {
    lua.pushNumber(narrowed(base, 'int'));
    lua.replace(2);
    return;
  }
  const { string, number } = LUA_TYPE;
  const type = lua.typeOf(1);
  if (base < 2 || base >= 37 || base === 10 || (type !== string && type !== number)) return;
  const value = unsignedIn(lua, lua.text(1).split('\0', 1)[0], Math.trunc(base));
  if (value === undefined) lua.pushText('');
  else lua.pushNumber(value);
  lua.replace(1);
  if (value !== undefined) lua.top = 1;
}

/** Parses like C's `strtoul`; undefined if the text is invalid. */
function unsignedIn(lua: LuaMachine, text: string, base: number): number | undefined {
  const [, sign, prefix = '', body] = INTEGER.exec(text) ?? [];
  if (body === undefined) return undefined;
  let value = 0n;
  for (const digit of `${base === 16 ? '' : prefix}${body}`.toLowerCase()) {
    lua.charge();
    const worth = DIGITS.indexOf(digit);
    if (worth >= base) return undefined;
    if (value <= UNSIGNED_MAX) value = value * BigInt(base) + BigInt(worth);
  }
  if (value > UNSIGNED_MAX) return Number(UNSIGNED_MAX);
  return Number(sign === '-' ? BigInt.asUintN(64, -value) : value);
}
