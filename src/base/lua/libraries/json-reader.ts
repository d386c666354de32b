/**
 * Parses JSON from a string in a Lua machine's memory onto its stack.
 *
 * The text ends at its first NUL, like a C string. Lua terminates every string with one, so the
 * loops need no other bounds check.
 */
import { OutputBuffer } from '../../runtime/index.ts';
import type { LuaHeap } from '../heap.ts';
import type { LuaMachine } from '../machine.ts';
import { DecimalReader, NEGATIVE_NAN } from '../numbers.ts';
import type { JsonSettings } from './json.ts';
import { PausingWork } from './pausing-work.ts';
import { BATCH_MAX, collectFields, collectItems } from './table-builder.ts';

/** Token names, as shown in errors. */
type Token =
  | 'T_OBJ_BEGIN'
  | 'T_OBJ_END'
  | 'T_ARR_BEGIN'
  | 'T_ARR_END'
  | 'T_COLON'
  | 'T_COMMA'
  | 'T_STRING'
  | 'T_NUMBER'
  | 'T_BOOLEAN'
  | 'T_NULL'
  | 'T_END'
  | 'invalid token'
  | 'invalid number'
  | 'invalid escape code'
  | 'invalid unicode escape code'
  | 'unexpected end of string';

const [SPACE, QUOTE, MINUS, ZERO, NINE] = [0x20, 0x22, 0x2d, 0x30, 0x39];
const [BACKSLASH, ARRAY_END, LOWER_U, OBJECT_END] = [0x5c, 0x5d, 0x75, 0x7d];

/** Builds a lookup table by byte from a function of characters. */
const byByte = (value: (character: string) => number): Uint8Array =>
  Uint8Array.from({ length: 256 }, (_, byte) => value(String.fromCharCode(byte)));
/** The byte that each escape letter stands for; 0 if invalid. */
const ESCAPED = byByte((letter) => '"\\/\b\f\n\r\t'.charCodeAt('"\\/bfnrt'.indexOf(letter)));
const ENDS_PLAIN_TEXT = byByte((character) => Number('"\\\0'.includes(character)));
const IS_SPACE = byByte((character) => Number(' \t\r\n'.includes(character)));
const MAY_BE_IN_NUMBER = byByte((character) => Number(/[-+.()\w]/.test(character)));

/** The syntax of C's `strtod`. */
const NUMBER =
  /^[-+]?(?:0x([\da-f]*)\.?([\da-f]*)(?<=[\da-f]\.?)(?:p([-+]?\d+))?|(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?|inf(?:inity)?|nan(?:\(\w*\))?)/i;
/** The part of that syntax that JSON does not allow. */
const INVALID_NUMBER = /^(?:\+|-?(?:0[x\d]|inf|nan))/i;
/** Scanning a byte costs as much as copying this many. */
const SEARCH_PRICE = 16;
/** The script's time limit is checked after this much of a long string. */
const SEARCHED_AT_ONCE = 64 * 1024;
const UNESCAPED_BYTES = 256;
const UNESCAPED_BYTES_KEPT = 256 * 1024;
/** For a table, a key and a value. */
const SLOTS_A_TABLE = 3;
/** Within these limits, values batched on the stack cannot overflow it. */
const BATCHING = Object.freeze({ slotsMax: 1000, depthMax: 1000 });
const UTF_16 = 'JSON parser does not support UTF-16 or UTF-32';

export class JsonReader {
  readonly #lua: LuaMachine;
  readonly #heap: LuaHeap;
  readonly #work: PausingWork;
  readonly #decimal = new DecimalReader();
  readonly #unescaped = new OutputBuffer(UNESCAPED_BYTES, UNESCAPED_BYTES_KEPT);
  #depthMax = 0;
  #areInvalidNumbersRead = false;
  /** Addresses of the text, of the last token or the error in it, and of the next byte. */
  #start = 0;
  #tokenAt = 0;
  #at = 0;

  constructor(lua: LuaMachine) {
    this.#lua = lua;
    this.#heap = lua.heap;
    this.#work = new PausingWork(lua);
  }

  /** Decodes the first argument and returns the value, as a host function. */
  decode(settings: JsonSettings): number {
    const lua = this.#lua;
    const heap = this.#heap;
    const string = lua.checkString(1);
    const start = heap.startOf(string);
    const length = heap.lengthOf(string);
    if (length >= 2 && (heap.bytes[start] === 0 || heap.bytes[start + 1] === 0))
      lua.failHere(UTF_16);
    lua.charge(length * SEARCH_PRICE);
    this.#depthMax = settings.readDepthMax;
    this.#areInvalidNumbersRead = settings.areInvalidNumbersRead;
    this.#start = this.#at = start;
    this.#work.begin();
    this.#finishValue(this.#next(true), 0);
    return this.#work.andThen(this.#end);
  }

  readonly #end = (): number => {
    const last = this.#next();
    return last === 'T_END' ? 1 : this.#refuse('the end', last);
  };

  #refuse(expected: string, token: Token): never {
    const place = this.#tokenAt - this.#start + 1;
    return this.#lua.failHere(`Expected ${expected} but found ${token} at character ${place}`);
  }

  /** Parses the rest of the value that starts with this token, and leaves it on the stack. */
  #finishValue(token: Token, depth: number): void {
    if (token === 'T_STRING' || token === 'T_NUMBER') return;
    this.#lua.charge();
    if (token === 'T_OBJ_BEGIN') this.#pushObject(this.#deeper(depth));
    else if (token === 'T_ARR_BEGIN') this.#pushArray(this.#deeper(depth));
    else if (token !== 'T_BOOLEAN' && token !== 'T_NULL') this.#refuse('value', token);
  }

  #deeper(depth: number): number {
    if (depth < this.#depthMax && this.#lua.checkStack(SLOTS_A_TABLE)) return depth + 1;
    const place = this.#at - this.#start;
    const message = `Found too many nested data structures (${depth + 1}) at character ${place}`;
    return this.#lua.failHere(message);
  }

  /** Entries to read before building a table. Further ones are added one by one. */
  #batchSize(): number {
    const lua = this.#lua;
    const isSafe = this.#depthMax <= BATCHING.depthMax && lua.top < BATCHING.slotsMax;
    return isSafe && lua.checkStack(2 * BATCH_MAX + SLOTS_A_TABLE) ? BATCH_MAX : 0;
  }

  #pushObject(depth: number): void {
    const batch = this.#batchSize();
    const isEmpty = this.#takesEnd(OBJECT_END);
    if (isEmpty || batch === 0) collectFields(this.#lua, 0);
    if (isEmpty) return;
    this.#pushField(depth);
    this.#pushFields(depth, batch, 1);
  }

  #pushField(depth: number): void {
    let token = this.#next();
    if (token !== 'T_STRING') this.#refuse('object key string', token);
    token = this.#next();
    if (token !== 'T_COLON') this.#refuse('colon', token);
    this.#finishValue(this.#next(true), depth);
  }

  /**
   * Continues after the field with the number `from`, counted from 1.
   *
   * @param stored equals `from` if that is no longer on the stack
   */
  #pushFields(depth: number, batch: number, from: number, stored = 0): void {
    const lua = this.#lua;
    for (let count = from; !this.#pauses(false, depth, batch, count, stored); count++) {
      if (count > batch && count > stored && !this.#work.setPair(count)) {
        this.#work.add(this.#pushFields.bind(this, depth, batch, count, count));
        return;
      }
      const token = this.#next();
      const isLast = token === 'T_OBJ_END';
      if (!isLast && token !== 'T_COMMA') this.#refuse('comma or object end', token);
      if (count === batch || (isLast && count < batch)) collectFields(lua, count);
      if (isLast) return;
      this.#pushField(depth);
    }
  }

  #pushArray(depth: number): void {
    const batch = this.#batchSize();
    const isEmpty = this.#takesEnd(ARRAY_END);
    if (isEmpty || batch === 0) collectItems(this.#lua, 0);
    if (isEmpty) return;
    this.#finishValue(this.#next(true), depth);
    this.#pushItems(depth, batch, 1);
  }

  /** Like `#pushFields`. */
  #pushItems(depth: number, batch: number, from: number, stored = 0): void {
    const lua = this.#lua;
    for (let count = from; !this.#pauses(true, depth, batch, count, stored); count++) {
      if (count > batch && count > stored && !this.#work.setItem(count)) {
        this.#work.add(this.#pushItems.bind(this, depth, batch, count, count));
        return;
      }
      const token = this.#next();
      const isLast = token === 'T_ARR_END';
      if (!isLast && token !== 'T_COMMA') this.#refuse('comma or array end', token);
      if (count === batch || (isLast && count < batch)) collectItems(lua, count);
      if (isLast) return;
      this.#finishValue(this.#next(true), depth);
    }
  }

  /** Whether a table's loop must return now. It then continues later. */
  #pauses(isArray: boolean, depth: number, batch: number, count: number, stored: number): boolean {
    if (!this.#work.mustPause()) return false;
    this.#work.add(
      (isArray ? this.#pushItems : this.#pushFields).bind(this, depth, batch, count, stored),
    );
    return true;
  }

  /** Consumes the closing bracket of an empty table, if it is next. */
  #takesEnd(end: number): boolean {
    const at = this.#afterSpace();
    const isEnd = this.#heap.bytes[at] === end;
    this.#at = isEnd ? at + 1 : at;
    return isEnd;
  }

  #afterSpace(): number {
    const { bytes } = this.#heap;
    let at = this.#at;
    while (bytes[at] <= SPACE && IS_SPACE[bytes[at]] === 1) at++;
    return at;
  }

  /**
   * Reads a token. If it is a string, a number, a boolean or null, it is pushed.
   *
   * @param isValue whether a value is expected; the work may then pause within a string
   */
  #next(isValue = false): Token {
    const at = this.#afterSpace();
    const first = this.#heap.bytes[at];
    this.#tokenAt = at;
    this.#at = at + 1;
    switch (first) {
      case 0x22:
        return this.#string(at + 1, isValue);
      case 0x2c:
        return 'T_COMMA';
      case 0x3a:
        return 'T_COLON';
      case 0x7b:
        return 'T_OBJ_BEGIN';
      case 0x7d:
        return 'T_OBJ_END';
      case 0x5b:
        return 'T_ARR_BEGIN';
      case 0x5d:
        return 'T_ARR_END';
      case 0:
        return 'T_END';
      default:
        return first === MINUS || isDigit(first) ? this.#number(at) : this.#word(at);
    }
  }

  #word(at: number): Token {
    if (this.#takes('null', at)) {
      this.#lua.pushToken(0);
      return 'T_NULL';
    }
    const isTrue = this.#takes('true', at);
    if (isTrue || this.#takes('false', at)) {
      this.#lua.pushBoolean(isTrue);
      return 'T_BOOLEAN';
    }
    const isNumber = this.#areInvalidNumbersRead && INVALID_NUMBER.test(this.#numberText(at));
    return isNumber ? this.#anyNumber(at) : 'invalid token';
  }

  /** Consumes the word if it is next. */
  #takes(word: string, at: number): boolean {
    const { bytes } = this.#heap;
    for (let index = 0; index < word.length; index++) {
      if (bytes[at + index] !== word.charCodeAt(index)) return false;
    }
    this.#at = at + word.length;
    return true;
  }

  #number(at: number): Token {
    const end = this.#areInvalidNumbersRead ? this.#decimal.read(this.#heap.bytes, at) : -1;
    if (end === -1) return this.#anyNumber(at);
    this.#at = end;
    this.#lua.pushNumber(this.#decimal.value);
    return 'T_NUMBER';
  }

  #anyNumber(at: number): Token {
    const text = this.#numberText(at);
    const isRefused = !this.#areInvalidNumbersRead && INVALID_NUMBER.test(text);
    const found = isRefused ? null : NUMBER.exec(text);
    if (found === null) return 'invalid number';
    this.#at = at + found[0].length;
    this.#lua.pushNumber(numberOf(found));
    return 'T_NUMBER';
  }

  /** The longest run of characters that could be part of a number. */
  #numberText(start: number): string {
    const { bytes } = this.#heap;
    let end = start;
    while (MAY_BE_IN_NUMBER[bytes[end]] === 1) end++;
    this.#lua.charge((end - start) * SEARCH_PRICE);
    return Buffer.from(bytes.buffer, start, end - start).toString('latin1');
  }

  #string(start: number, mayPause: boolean): Token {
    const end = this.#plainEnd(start);
    if (this.#heap.bytes[end] === QUOTE) {
      this.#at = end + 1;
      this.#lua.pushPart(start, end - start);
      return 'T_STRING';
    }
    this.#at = start;
    this.#unescaped.length = 0;
    return this.#escapedString(end, mayPause);
  }

  #plainEnd(start: number): number {
    const { bytes } = this.#heap;
    for (let from = start; ; from += SEARCHED_AT_ONCE) {
      const limit = from + SEARCHED_AT_ONCE;
      let end = from;
      while (end < limit && ENDS_PLAIN_TEXT[bytes[end]] === 0) end++;
      this.#lua.charge((end - from) * SEARCH_PRICE);
      if (end < limit) return end;
    }
  }

  /** @param plainEnd where the text without escapes ends that begins at the next byte */
  #escapedString(plainEnd: number, mayPause: boolean): Token {
    const { bytes } = this.#heap;
    const out = this.#unescaped;
    for (let end = plainEnd; ; end = this.#plainEnd(this.#at)) {
      out.append(bytes, this.#at, end);
      if (bytes[end] === QUOTE) {
        this.#at = end + 1;
        this.#lua.pushBytes(out.bytes, 0, out.length);
        out.clear();
        return 'T_STRING';
      }
      const problem = bytes[end] === 0 ? 'unexpected end of string' : this.#unescape(end);
      if (problem !== undefined) {
        this.#tokenAt = end;
        out.clear();
        return problem;
      }
      if (!mayPause || !this.#work.mustPause()) continue;
      this.#work.add(this.#finishString);
      return 'T_STRING';
    }
  }

  readonly #finishString = (): void =>
    this.#finishValue(this.#escapedString(this.#plainEnd(this.#at), true), 0);

  /** Appends the value of the escape at this address, or returns the error. */
  #unescape(at: number): Token | undefined {
    const out = this.#unescaped;
    const letter = this.#heap.bytes[at + 1];
    this.#at = at + 2;
    out.reserve(4);
    if (letter === LOWER_U) {
      const point = this.#codePoint();
      if (point === -1) return 'invalid unicode escape code';
      out.length = putUtf8(out.bytes, out.length, point);
    } else {
      if (ESCAPED[letter] === 0) return 'invalid escape code';
      out.bytes[out.length++] = ESCAPED[letter];
    }
    return undefined;
  }

  /** Reads a `\u` escape, or two for a surrogate pair. Returns -1 if invalid. */
  #codePoint(): number {
    const { bytes } = this.#heap;
    const first = this.#unit();
    if (first === -1 || (first & 0xf800) !== 0xd800) return first;
    const isPair = bytes[this.#at] === BACKSLASH && bytes[this.#at + 1] === LOWER_U;
    if ((first & 0x400) !== 0 || !isPair) return -1;
    this.#at += 2;
    const second = this.#unit();
    if (second === -1 || (second & 0xfc00) !== 0xdc00) return -1;
    return 0x1_0000 + ((first & 0x3ff) << 10) + (second & 0x3ff);
  }

  #unit(): number {
    let unit = 0;
    for (let left = 4; left > 0; left--) {
      const digit = HEX_DIGITS[this.#heap.bytes[this.#at++]];
      if (digit === NOT_HEX) return -1;
      unit = unit * 16 + digit;
    }
    return unit;
  }
}

const NOT_HEX = 16;
const HEX_DIGITS = byByte((digit) => (/[\da-f]/i.test(digit) ? parseInt(digit, 16) : NOT_HEX));

const isDigit = (byte: number): boolean => byte >= ZERO && byte <= NINE;

function putUtf8(bytes: Uint8Array, start: number, point: number): number {
  if (point < 0x80) {
    bytes[start] = point;
    return start + 1;
  }
  const more = point < 0x800 ? 1 : point < 0x1_0000 ? 2 : 3;
  bytes[start] = (0xff80 >> more) | (point >> (6 * more));
  for (let at = 1; at <= more; at++)
    bytes[start + at] = 0x80 | ((point >> (6 * (more - at))) & 0x3f);
  return start + more + 1;
}

/** The value of a match of `NUMBER`. */
function numberOf([digits, whole, fraction = '', power = '0']: readonly string[]): number {
  const sign = digits.startsWith('-') ? -1 : 1;
  const size = digits.replace(/^[-+]/, '').toLowerCase();
  if (size.startsWith('inf')) return sign * Infinity;
  if (size.startsWith('nan')) return sign === 1 ? NaN : NEGATIVE_NAN;
  if (whole === undefined) return sign * Number(size);
  const mantissa = Number(BigInt(`0x0${whole}${fraction}`));
  return sign * mantissa * 2 ** (Number(power) - 4 * fraction.length);
}
