/** Converts a command's RESP reply to a Lua value. */
import type { LuaMachine } from '../../base/lua/index.ts';
import { latin1 } from '../exec/call.ts';

const [CR, MINUS, ZERO] = [0x0d, 0x2d, 0x30];

const ITEMS_AT_ONCE = 4096;

const [INTEGER, BULK, ARRAY, STATUS] = [0x3a, 0x24, 0x2a, 0x2b];

/** The node has just written the reply, so it is complete and needs no validation. */
export class ReplyToLua {
  readonly #lua: LuaMachine;
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  readonly #ok: number;

  constructor(lua: LuaMachine) {
    this.#lua = lua;
    this.#ok = lua.nameOf('ok');
  }

  /**
   * Pushes the reply at the start of `bytes`, then calls `next` with true for an error. The script
   * may be suspended in between, so the host function must return what this returns.
   */
  push(bytes: Uint8Array, next: (isError: boolean) => number): number {
    this.#bytes = bytes;
    this.#at = 0;
    if (bytes[0] === ARRAY && bytes[1] !== MINUS) {
      this.#at = 1;
      const count = this.#number();
      if (count > ITEMS_AT_ONCE) return this.#pushLongArray(count, next);
      this.#lua.newTable(count);
      return this.#pushItems(1, count, next);
    }
    this.#pushNext();
    return next(bytes[0] === MINUS);
  }

  #pushLongArray(count: number, next: (isError: boolean) => number): number {
    return this.#lua.long.newTableThen(count, () => this.#pushItems(1, count, next));
  }

  /** Fills the table of an array that is the whole reply. */
  #pushItems(first: number, count: number, next: (isError: boolean) => number): number {
    const lua = this.#lua;
    const { calls } = lua;
    for (let item = first; item <= count; item++) {
      if (calls.isSuspensionDue && calls.canSuspend) return this.#pushLater(item, count, next);
      if (item > ITEMS_AT_ONCE) this.#pushOneOfMany();
      else this.#pushNext();
      if (calls.isSuspended) return this.#storeLater(item, count, next);
      lua.setItem(-2, item);
    }
    return next(false);
  }

  /** Like `#pushNext`, but the script may be suspended while Lua's table of strings grows. */
  #pushOneOfMany(): void {
    const bytes = this.#bytes;
    if (bytes[this.#at] !== BULK || bytes[this.#at + 1] === MINUS) {
      this.#pushNext();
      return;
    }
    this.#at++;
    const length = this.#number();
    this.#lua.long.pushBytes(bytes, this.#at, this.#at + length);
    this.#at += length + 2;
  }

  #storeLater(item: number, count: number, next: (isError: boolean) => number): number {
    return this.#lua.calls.continueWith(() => {
      this.#lua.setItem(-2, item);
      return this.#pushItems(item + 1, count, next);
    });
  }

  #pushLater(first: number, count: number, next: (isError: boolean) => number): number {
    return this.#lua.calls.suspendThen(() => this.#pushItems(first, count, next));
  }

  /** Parses the rest of the line as an integer. */
  #number(): number {
    const bytes = this.#bytes;
    let at = this.#at;
    const isNegative = bytes[at] === MINUS;
    if (isNegative) at++;
    let value = 0;
    for (; bytes[at] !== CR; at++) value = value * 10 + bytes[at] - ZERO;
    if (value > Number.MAX_SAFE_INTEGER) return Number(this.#line());
    this.#at = at + 2;
    return isNegative ? -value : value;
  }

  #line(): string {
    const end = this.#bytes.indexOf(CR, this.#at);
    const text = latin1(this.#bytes, this.#at, end);
    this.#at = end + 2;
    return text;
  }

  #pushNext(): void {
    const type = this.#bytes[this.#at++];
    if (type === BULK) this.#pushBulk(this.#number());
    else if (type === INTEGER) this.#lua.pushNumber(this.#number());
    else if (type === ARRAY) this.#pushArray(this.#number());
    else if (type === STATUS) this.#pushStatus();
    else this.#pushOther(type, this.#line());
  }

  #pushStatus(): void {
    const lua = this.#lua;
    const bytes = this.#bytes;
    let end = this.#at;
    while (bytes[end] !== CR) end++;
    lua.newTable(0, 1);
    lua.pushName(this.#ok);
    lua.pushBytes(bytes, this.#at, end);
    lua.setPair(-3);
    this.#at = end + 2;
  }

  #pushOther(type: number, line: string): void {
    const lua = this.#lua;
    switch (String.fromCharCode(type)) {
      case '-':
        this.#pushOne('err', () => lua.pushText(line));
        return;
      case '%':
        this.#pushOne('map', () => this.#pushPairs(Number(line), () => this.#pushNext()));
        return;
      case '~':
        this.#pushOne('set', () => this.#pushPairs(Number(line), () => lua.pushBoolean(true)));
        return;
      case '_':
        lua.pushNil();
        return;
      case '#':
        lua.pushBoolean(line === 't');
        return;
      case ',':
        this.#pushOne('double', () => lua.pushNumber(doubleOf(line)));
        return;
      case '(':
        this.#pushOne('big_number', () => lua.pushText(line));
        return;
      default:
        this.#pushVerbatim(Number(line));
    }
  }

  /** A null becomes `false`, because `nil` cannot be stored in a table. */
  #pushBulk(length: number): void {
    if (length < 0) {
      this.#lua.pushBoolean(false);
      return;
    }
    this.#lua.pushBytes(this.#bytes, this.#at, this.#at + length);
    this.#at += length + 2;
  }

  #pushOne(field: string, push: () => void): void {
    this.#lua.newTable(0, 1);
    push();
    this.#lua.setField(-2, field);
  }

  #pushArray(count: number): void {
    const lua = this.#lua;
    if (count < 0) {
      lua.pushBoolean(false);
      return;
    }
    lua.newTable(count);
    for (let index = 1; index <= count; index++) {
      this.#pushNext();
      lua.setItem(-2, index);
    }
  }

  #pushPairs(count: number, pushValue: () => void): void {
    const lua = this.#lua;
    lua.newTable(0, count);
    for (let index = 0; index < count; index++) {
      this.#pushNext();
      pushValue();
      lua.setPair(-3);
    }
  }

  #pushVerbatim(length: number): void {
    const lua = this.#lua;
    const end = this.#at + length;
    this.#pushOne('verbatim_string', () => {
      lua.newTable(0, 2);
      lua.pushBytes(this.#bytes, this.#at, this.#at + 3);
      lua.setField(-2, 'format');
      lua.pushBytes(this.#bytes, this.#at + 4, end);
      lua.setField(-2, 'string');
    });
    this.#at = end + 2;
  }
}

function doubleOf(line: string): number {
  if (line === 'inf') return Infinity;
  return line === '-inf' ? -Infinity : Number(line);
}
