/** Converts a command's RESP reply to a Lua value. The script may be suspended at any depth. */
import type { LuaMachine } from '../../base/lua/index.ts';
import { latin1 } from '../exec/call.ts';
import { ITEMS_AT_ONCE } from '../exec/work.ts';

const [CR, MINUS, ZERO] = [0x0d, 0x2d, 0x30];

const [INTEGER, BULK, ARRAY, STATUS, MAP, SET] = [0x3a, 0x24, 0x2a, 0x2b, 0x25, 0x7e];

const NO_BYTES = new Uint8Array(0);

/** An array, map or set whose table is on Lua's stack, and is being filled. */
interface Aggregate {
  readonly type: number;
  /** Its number of values. In a map, keys count too. */
  readonly count: number;
  stored: number;
}

type Next = (isError: boolean) => number;

/** The node has just written the reply, so it is complete and needs no validation. */
export class ReplyToLua {
  readonly #lua: LuaMachine;
  #bytes: Uint8Array = NO_BYTES;
  #at = 0;
  /** Outermost first. */
  readonly #open: Aggregate[] = [];
  #values = 0;
  readonly #ok: number;

  constructor(lua: LuaMachine) {
    this.#lua = lua;
    this.#ok = lua.nameOf('ok');
  }

  /**
   * Pushes the reply at the start of `bytes`, then calls `next` with true for an error. The script
   * may be suspended in between, so the host function must return what this returns.
   */
  push(bytes: Uint8Array, next: Next): number {
    this.#bytes = bytes;
    this.#at = this.#values = 0;
    // A Lua error may have interrupted the previous conversion.
    if (this.#open.length > 0) this.#open.length = 0;
    return this.#convert(this.#pushNext(), next);
  }

  /** @param isComplete whether the value that was just pushed needs no further input */
  #convert(isComplete: boolean, next: Next): number {
    const { calls } = this.#lua;
    for (; ; isComplete = this.#pushNext()) {
      if (calls.isSuspended) return calls.continueWith(this.#continuation(isComplete, next));
      if (isComplete && this.#store()) return this.#end(next);
      if (calls.isSuspensionDue && calls.canSuspend) {
        return calls.suspendThen(this.#continuation(false, next));
      }
    }
  }

  /** An idle machine must not keep a large reply alive. */
  #end(next: Next): number {
    const isError = this.#bytes[0] === MINUS;
    this.#bytes = NO_BYTES;
    return next(isError);
  }

  #continuation(isComplete: boolean, next: Next): () => number {
    return () => this.#convert(isComplete, next);
  }

  /** Stores a value in its aggregate, and so each that this fills. True if the reply is complete. */
  #store(): boolean {
    const lua = this.#lua;
    const open = this.#open;
    for (; open.length > 0; open.pop()) {
      const aggregate = open[open.length - 1];
      const { type, count } = aggregate;
      const stored = ++aggregate.stored;
      if (type === SET) lua.pushBoolean(true);
      if (type === ARRAY) lua.setItem(-2, stored);
      else if (type === SET || stored % 2 === 0) lua.setPair(-3);
      if (stored < count) return false;
      this.#finish(type);
    }
    return true;
  }

  /** Pushes the table of an aggregate. True if it is empty, and so complete. */
  #begin(type: number, length: number): boolean {
    const lua = this.#lua;
    // A map or set is the only field of an outer table.
    if (type !== ARRAY) lua.newTable(0, 1);
    const items = type === ARRAY ? length : 0;
    if (length > ITEMS_AT_ONCE) lua.long.newTable(items, length - items);
    else lua.newTable(items, length - items);
    if (length === 0) this.#finish(type);
    else this.#open.push({ type, count: type === MAP ? 2 * length : length, stored: 0 });
    return length === 0;
  }

  #finish(type: number): void {
    if (type !== ARRAY) this.#lua.setField(-2, type === MAP ? 'map' : 'set');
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

  /** False if the value is an aggregate whose elements follow. */
  #pushNext(): boolean {
    const type = this.#bytes[this.#at++];
    this.#values++;
    if (type === BULK) this.#pushBulk(this.#number());
    else if (type === INTEGER) this.#lua.pushNumber(this.#number());
    else if (type === STATUS) this.#pushStatus();
    else if (type === ARRAY || type === MAP || type === SET) {
      const length = this.#number();
      if (length >= 0) return this.#begin(type, length);
      this.#lua.pushBoolean(false);
    } else this.#pushOther(type, this.#line());
    return true;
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
    const start = this.#at;
    this.#at += length + 2;
    if (this.#values > ITEMS_AT_ONCE) this.#lua.long.pushBytes(this.#bytes, start, start + length);
    else this.#lua.pushBytes(this.#bytes, start, start + length);
  }

  #pushOne(field: string, push: () => void): void {
    this.#lua.newTable(0, 1);
    push();
    this.#lua.setField(-2, field);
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
