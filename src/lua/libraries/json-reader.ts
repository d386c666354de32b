/** Reads JSON onto the stack of a Lua machine. */
import type { LuaMachine } from '../machine.ts';
import { NEGATIVE_NAN } from '../numbers.ts';
import type { JsonSettings } from './json.ts';

interface Token {
  /** As errors name it. */
  readonly name: string;
  readonly at: number;
  readonly value?: string | number | boolean;
}

const PUNCTUATION: Readonly<Record<string, string>> = {
  '{': 'T_OBJ_BEGIN',
  '}': 'T_OBJ_END',
  '[': 'T_ARR_BEGIN',
  ']': 'T_ARR_END',
  ':': 'T_COLON',
  ',': 'T_COMMA',
};
const WORDS: ReadonlyArray<readonly [string, Omit<Token, 'at'>]> = [
  ['true', { name: 'T_BOOLEAN', value: true }],
  ['false', { name: 'T_BOOLEAN', value: false }],
  ['null', { name: 'T_NULL' }],
];
const ESCAPED: Readonly<Record<string, string>> = {
  '"': '"',
  '\\': '\\',
  '/': '/',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
};
/** What C's `strtod` takes for a number. */
const NUMBER =
  /[-+]?(?:0x([\da-f]*)\.?([\da-f]*)(?<=[\da-f]\.?)(?:p([-+]?\d+))?|(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?|inf(?:inity)?|nan(?:\(\w*\))?)/iy;
/** Those of them that JSON does not have. */
const INVALID_NUMBER = /\+|-?(?:0[x\d]|inf|nan)/iy;
const SPACE = /[ \t\r\n]*/y;
/** A piece of a string, and not too much at a time. */
const PLAIN = /[^"\\]{0,65536}/y;
/** A byte that is searched takes as long as so many that are copied. */
const SEARCH_PRICE = 16;
const UTF_16 = 'JSON parser does not support UTF-16 or UTF-32';

export class JsonReader {
  readonly #lua: LuaMachine;
  readonly #settings: JsonSettings;
  readonly #text: string;
  #at = 0;

  /** @param text is not kept */
  constructor(lua: LuaMachine, settings: JsonSettings, text: Uint8Array) {
    this.#lua = lua;
    this.#settings = settings;
    if (text.length >= 2 && (text[0] === 0 || text[1] === 0)) lua.failHere(UTF_16);
    lua.step(text.length * SEARCH_PRICE);
    // A text ends at its first NUL, as strings of C do.
    const end = text.indexOf(0);
    this.#text = Buffer.from(text.buffer, text.byteOffset, text.length)
      .subarray(0, end === -1 ? text.length : end)
      .toString('latin1');
  }

  /** Pushes the value that all of the text is. */
  read(): void {
    this.#pushValue(this.#next(), 0);
    const last = this.#next();
    if (last.name !== 'T_END') this.#refuse('the end', last);
  }

  #refuse(expected: string, { name, at }: Token): never {
    return this.#lua.failHere(`Expected ${expected} but found ${name} at character ${at + 1}`);
  }

  #pushValue(token: Token, depth: number): void {
    const lua = this.#lua;
    const { name, value } = token;
    if (typeof value === 'string') lua.pushText(value);
    else if (typeof value === 'number') lua.pushNumber(value);
    else if (typeof value === 'boolean') lua.pushBoolean(value);
    else if (name === 'T_NULL') lua.pushToken(0);
    else if (name === 'T_OBJ_BEGIN') this.#pushObject(this.#deeper(depth));
    else if (name === 'T_ARR_BEGIN') this.#pushArray(this.#deeper(depth));
    else this.#refuse('value', token);
  }

  #deeper(depth: number): number {
    if (depth < this.#settings.readDepthMax && this.#lua.hasRoom(3)) return depth + 1;
    const message = `Found too many nested data structures (${depth + 1}) at character ${this.#at}`;
    return this.#lua.failHere(message);
  }

  #pushObject(depth: number): void {
    const lua = this.#lua;
    lua.newTable();
    let token = this.#next();
    if (token.name === 'T_OBJ_END') return;
    for (;;) {
      if (token.name !== 'T_STRING') this.#refuse('object key string', token);
      lua.pushText(String(token.value));
      token = this.#next();
      if (token.name !== 'T_COLON') this.#refuse('colon', token);
      this.#pushValue(this.#next(), depth);
      lua.setPair(-3);
      token = this.#next();
      if (token.name === 'T_OBJ_END') return;
      if (token.name !== 'T_COMMA') this.#refuse('comma or object end', token);
      token = this.#next();
    }
  }

  #pushArray(depth: number): void {
    const lua = this.#lua;
    lua.newTable();
    let token = this.#next();
    if (token.name === 'T_ARR_END') return;
    for (let index = 1; ; index++) {
      this.#pushValue(token, depth);
      lua.setItem(-2, index);
      token = this.#next();
      if (token.name === 'T_ARR_END') return;
      if (token.name !== 'T_COMMA') this.#refuse('comma or array end', token);
      token = this.#next();
    }
  }

  #next(): Token {
    SPACE.lastIndex = this.#at;
    SPACE.exec(this.#text);
    const at = SPACE.lastIndex;
    const text = this.#text;
    if (at >= text.length) return { name: 'T_END', at };
    const first = text[at];
    this.#at = at + 1;
    if (Object.hasOwn(PUNCTUATION, first)) return { name: PUNCTUATION[first], at };
    if (first === '"') return this.#string(at);
    const isNumber = first === '-' || (first >= '0' && first <= '9');
    if (isNumber) return this.#number(at);
    for (const [word, token] of WORDS) {
      if (!text.startsWith(word, at)) continue;
      this.#at = at + word.length;
      return { ...token, at };
    }
    const isPerhaps = this.#settings.areInvalidNumbersRead && '+iInN'.includes(first);
    return isPerhaps && startsWith(INVALID_NUMBER, text, at)
      ? this.#number(at)
      : { name: 'invalid token', at };
  }

  #number(at: number): Token {
    const text = this.#text;
    const invalid = { name: 'invalid number', at };
    const isRefused = !this.#settings.areInvalidNumbersRead && startsWith(INVALID_NUMBER, text, at);
    NUMBER.lastIndex = at;
    const found = isRefused ? null : NUMBER.exec(text);
    if (found === null) return invalid;
    this.#at = at + found[0].length;
    return { name: 'T_NUMBER', value: numberOf(found), at };
  }

  #string(at: number): Token {
    const text = this.#text;
    const pieces: string[] = [];
    let from = this.#at;
    for (;;) {
      PLAIN.lastIndex = this.#at;
      const [{ length }] = PLAIN.exec(text) ?? [''];
      this.#lua.step(length * SEARCH_PRICE);
      this.#at += length;
      const character = text[this.#at];
      if (character === undefined) return { name: 'unexpected end of string', at: this.#at };
      if (character !== '"' && character !== '\\') continue;
      pieces.push(text.slice(from, this.#at));
      if (character === '"') {
        this.#at++;
        return { name: 'T_STRING', value: pieces.length === 1 ? pieces[0] : pieces.join(''), at };
      }
      const escapeAt = this.#at;
      const escape = text[escapeAt + 1];
      this.#at += 2;
      if (escape === 'u') {
        const point = this.#codePoint();
        if (point === undefined) return { name: 'invalid unicode escape code', at: escapeAt };
        pieces.push(utf8Of(point));
      } else if (escape !== undefined && Object.hasOwn(ESCAPED, escape)) {
        pieces.push(ESCAPED[escape]);
      } else {
        return { name: 'invalid escape code', at: escapeAt };
      }
      from = this.#at;
    }
  }

  /** After `\u`: two of them where the first is half of a pair. */
  #codePoint(): number | undefined {
    const first = this.#unit();
    if (first === undefined || (first & 0xf800) !== 0xd800) return first;
    if ((first & 0x400) !== 0 || !this.#text.startsWith('\\u', this.#at)) return undefined;
    this.#at += 2;
    const second = this.#unit();
    if (second === undefined || (second & 0xfc00) !== 0xdc00) return undefined;
    return 0x1_0000 + ((first & 0x3ff) << 10) + (second & 0x3ff);
  }

  #unit(): number | undefined {
    const digits = this.#text.slice(this.#at, this.#at + 4);
    if (!/^[\da-f]{4}$/i.test(digits)) return undefined;
    this.#at += 4;
    return parseInt(digits, 16);
  }
}

function startsWith(pattern: RegExp, text: string, at: number): boolean {
  pattern.lastIndex = at;
  return pattern.test(text);
}

/** Each character a byte. */
function utf8Of(point: number): string {
  return Buffer.from(String.fromCodePoint(point)).toString('latin1');
}

/** The value of what `NUMBER` found. */
function numberOf([digits, whole, fraction = '', power = '0']: readonly string[]): number {
  const sign = digits.startsWith('-') ? -1 : 1;
  const size = digits.replace(/^[-+]/, '').toLowerCase();
  if (size.startsWith('inf')) return sign * Infinity;
  if (size.startsWith('nan')) return sign === 1 ? NaN : NEGATIVE_NAN;
  if (whole === undefined) return sign * Number(size);
  const mantissa = Number(BigInt(`0x0${whole}${fraction}`));
  return sign * mantissa * 2 ** (Number(power) - 4 * fraction.length);
}
