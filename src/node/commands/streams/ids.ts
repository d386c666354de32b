/** Parses and formats stream entry ids: `1526919030474-55`, or only the milliseconds. */
import {
  copyId,
  decrement,
  halfAt,
  ID_BYTES,
  increment,
  newId,
  putHalf,
} from '../../../engine/index.ts';
import { writeBulk, writeBulkText } from '../../../base/resp/index.ts';
import { viewOf, withView, OutputBuffer } from '../../../base/runtime/index.ts';
import { latin1, type Call } from '../../exec/call.ts';
import type { Arguments } from '../../request/request.ts';

const INVALID_ID = 'ERR Invalid stream ID specified as stream command argument';

const NUMBER_AT = 8;
const HALF_MAX = 2n ** 64n - 1n;
const DIGITS_EXACT_MAX = 15;
/** As in Redis. It also bounds the conversion to a `bigint`, which takes more than linear time. */
const ID_TEXT_MAX = 127;
const DASH = 0x2d;
const DIGIT_FIRST = 0x30;
const OPEN = 0x28;
const STAR = 0x2a;
const BILLION = 1_000_000_000;
/** Scratch buffer in which an id is formatted, from the end. */
const digits = withView(new Uint8Array(40));

/** The default for an omitted sequence number. */
type Missing = 'first' | 'last';

/** Parses the id in an argument into `id`. Returns false if it is invalid. */
export function parseId(call: Arguments, index: number, id: Uint8Array): boolean {
  return parseBytes(call.bytes, call.starts[index], call.ends[index], id, 'first');
}

function parseBytes(
  bytes: Uint8Array,
  start: number,
  end: number,
  id: Uint8Array,
  missing: Missing,
): boolean {
  if (end - start > ID_TEXT_MAX) return false;
  let dash = start;
  while (dash < end && bytes[dash] !== DASH) dash++;
  if (!parseHalf(bytes, start, dash, id, 0)) return false;
  if (dash < end) return parseHalf(bytes, dash + 1, end, id, NUMBER_AT);
  for (let at = NUMBER_AT; at < id.length; at++) id[at] = missing === 'first' ? 0 : 0xff;
  return true;
}

function parseHalf(
  bytes: Uint8Array,
  start: number,
  end: number,
  id: Uint8Array,
  at: number,
): boolean {
  let isPlain = end > start && end - start <= DIGITS_EXACT_MAX;
  let value = 0;
  for (let from = start; isPlain && from < end; from++) {
    const digit = bytes[from] - DIGIT_FIRST;
    isPlain = digit >= 0 && digit <= 9;
    value = value * 10 + digit;
  }
  if (!isPlain) return parseHalfText(latin1(bytes, start, end), id, at);
  putHalf(id, at, value);
  return true;
}

/** Parses all of `text` like C's `strtoull`. */
function parseHalfText(text: string, id: Uint8Array, at: number): boolean {
  if (!/^\s*\+?\d+$/.test(text)) return false;
  const value = BigInt(text.trim().replace('+', ''));
  if (value > HALF_MAX) return false;
  viewOf(id).setBigUint64(at, value);
  return true;
}

export function idText(id: Uint8Array): string {
  return `${halfText(id, 0)}-${halfText(id, NUMBER_AT)}`;
}

function halfText(id: Uint8Array, at: number): string {
  const half = halfAt(id, at);
  return `${half <= Number.MAX_SAFE_INTEGER ? half : viewOf(id).getBigUint64(at)}`;
}

/** Writes the id that begins at `start`. */
export function writeId(out: OutputBuffer, id: Uint8Array, start = 0): void {
  const ms = halfAt(id, start);
  const number = halfAt(id, start + NUMBER_AT);
  if (ms > Number.MAX_SAFE_INTEGER || number > Number.MAX_SAFE_INTEGER) {
    writeBulkText(out, idText(id.slice(start, start + ID_BYTES)));
    return;
  }
  const dash = putHalfBefore(digits.length, number) - 1;
  digits[dash] = DASH;
  writeBulk(out, digits, putHalfBefore(dash, ms), digits.length);
}

/** Writes a safe integer into `digits`, in 32-bit arithmetic; returns where it begins. */
function putHalfBefore(end: number, value: number): number {
  if (value < BILLION) return putDigitsBefore(end, value | 0, 1);
  const high = Math.floor(value / BILLION);
  return putDigitsBefore(putDigitsBefore(end, (value - high * BILLION) | 0, 9), high | 0, 1);
}

function putDigitsBefore(end: number, value: number, countMin: number): number {
  let at = end;
  for (let rest = value; rest > 0 || end - at < countMin;) {
    const higher = (rest / 10) | 0;
    digits[--at] = DIGIT_FIRST + rest - higher * 10;
    rest = higher;
  }
  return at;
}

/** The id in an argument; undefined after an error reply. */
export function idIn(call: Call, index: number, id = newId()): Uint8Array | undefined {
  if (parseId(call, index, id)) return id;
  call.fail(INVALID_ID);
  return undefined;
}

/** The id argument of `XADD`: complete, without a sequence number (`5-*`), or automatic (`*`). */
export interface WantedId {
  readonly id: Uint8Array;
  readonly has: 'all' | 'milliseconds' | 'nothing';
}

/** The id of the `XADD` that is being executed. */
const added = newId();

/** The result is valid until the next call. Returns undefined after an error reply. */
export function wantedIdIn(call: Call, index: number): WantedId | undefined {
  const { bytes } = call;
  const start = call.starts[index];
  const end = call.ends[index];
  if (end - start === 1 && bytes[start] === STAR) return { id: added, has: 'nothing' };
  const isOpen = end - start > 1 && bytes[end - 2] === DASH && bytes[end - 1] === STAR;
  const last = isOpen ? end - 2 : end;
  if (end - start <= ID_TEXT_MAX && parseBytes(bytes, start, last, added, 'first')) {
    return { id: added, has: isOpen ? 'milliseconds' : 'all' };
  }
  call.fail(INVALID_ID);
  return undefined;
}

/** Scratch buffer for the current command's ids, back to back. */
const manyIds = new OutputBuffer(1024, 64 * 1024);
const parsed = newId();

/** A buffer for `count` ids, valid until the next call. */
export function idBuffer(count: number): Uint8Array {
  manyIds.clear();
  manyIds.reserve(count * ID_BYTES);
  return manyIds.bytes;
}

/** Parses the ids from argument `first` on into `idBuffer`. Undefined after an error reply. */
export function idsIn(call: Call, first: number, end = call.count): Uint8Array | undefined {
  const ids = idBuffer(end - first);
  for (let index = first; index < end; index++) {
    if (idIn(call, index, parsed) === undefined) return undefined;
    copyId(parsed, 0, ids, (index - first) * ID_BYTES);
  }
  return ids;
}

/**
 * Parses one end of an id range. `-` and `+` are the lowest and highest ids, and `(` makes the
 * bound exclusive. Returns undefined after an error reply.
 */
export function boundIn(call: Call, index: number, side: 'start' | 'end'): Uint8Array | undefined {
  const id = newId();
  if (call.is(index, '-')) return id;
  if (call.is(index, '+')) return id.fill(0xff);
  const { bytes, starts, ends } = call;
  const isOpen = call.length(index) > 1 && bytes[starts[index]] === OPEN;
  const start = isOpen ? starts[index] + 1 : starts[index];
  if (!parseBytes(bytes, start, ends[index], id, side === 'start' ? 'first' : 'last')) {
    call.fail(INVALID_ID);
    return undefined;
  }
  if (!isOpen || (side === 'start' ? increment(id) : decrement(id))) return id;
  call.fail(`ERR invalid ${side} ID for the interval`);
  return undefined;
}
