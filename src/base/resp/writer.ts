/**
 * Writes replies straight into an output buffer. For an aggregate, write the header with the count
 * and then that many elements.
 *
 * Functions that take a `version` write a RESP3 type, or the substitute that Redis uses in RESP2.
 *
 * Reference: "Redis serialization protocol specification"; for RESP2, `addReply*` as observed.
 */

import { cachedView, copyBytes, invariant, withView, type OutputBuffer } from '../runtime/index.ts';
import { CR, LF, MINUS, SPACE, ZERO } from './characters.ts';
import * as type from './reply-types.ts';
import { LINE_END } from './short-header.ts';

export type RespVersion = 2 | 3;

/** The type, a sign, 16 digits of 2^53, and the line end. */
const HEADER_BYTES_MAX = 20;
/** The maximum UTF-8 size of one UTF-16 code unit. */
const UTF8_BYTES_MAX = 3;
const WORD_BYTES = 8;
/** Digits are written four at a time. */
const GROUP = 10_000;
/** Whole numbers up to here are written with all their digits. */
const WHOLE_MAX = 2 ** 62;

/** Up to this length a loop beats the native encoder, which costs the same for 24 or 128 bytes. */
const TEXT_LOOP_MAX = 24;

const encoder = new TextEncoder();

/** Medium-length text is encoded here first, which also gives its length in bytes. */
const scratch = withView(new Uint8Array(4096));

/** Returns a `Uint8Array`, so that the types that clients see do not depend on Node's. */
const bytesOf = (text: string): Uint8Array => withView(encoder.encode(text));

/** Replies that are always the same, ready to send. */
export const REPLIES = Object.freeze({
  ok: bytesOf('+OK\r\n'),
  pong: bytesOf('+PONG\r\n'),
  queued: bytesOf('+QUEUED\r\n'),
  zero: bytesOf(':0\r\n'),
  one: bytesOf(':1\r\n'),
  emptyBulk: bytesOf('$0\r\n\r\n'),
  emptyArray: bytesOf('*0\r\n'),
});

const NULL_BULK_RESP2 = bytesOf('$-1\r\n');
const NULL_ARRAY_RESP2 = bytesOf('*-1\r\n');
const NULL_RESP3 = bytesOf('_\r\n');
const TRUE_RESP3 = bytesOf('#t\r\n');
const FALSE_RESP3 = bytesOf('#f\r\n');

/** Writes a pre-encoded reply, such as one of `REPLIES`. */
export function writeEncoded(out: OutputBuffer, encoded: Uint8Array): void {
  const { length } = encoded;
  out.reserve(length);
  copyBytes(encoded, 0, out.bytes, out.length, length);
  out.length += length;
}

/** `text` is one line: a CR or LF in it becomes a space. */
export function writeSimpleString(out: OutputBuffer, text: string): void {
  writeLine(out, type.SIMPLE_STRING, text);
}

/** `text` begins with the error's code, such as `ERR`. A CR or LF in it becomes a space. */
export function writeError(out: OutputBuffer, text: string): void {
  writeLine(out, type.ERROR, text);
}

/** `value` is a safe integer. */
export function writeInteger(out: OutputBuffer, value: number): void {
  writeHeader(out, type.INTEGER, value);
}

/** For integers that a number can't hold exactly, up to 64 bits. */
export function writeBigInteger(out: OutputBuffer, value: bigint): void {
  const near = Number(value);
  if (Number.isSafeInteger(near)) writeInteger(out, near);
  else writeLine(out, type.INTEGER, value.toString());
}

/** A copy of `bytes[start, end)`. */
export function writeBulk(
  out: OutputBuffer,
  bytes: Uint8Array,
  start = 0,
  end = bytes.length,
): void {
  const length = end - start;
  out.reserve(HEADER_BYTES_MAX + length + 2);
  const to = out.words;
  const at = putHeader(to, out.length, type.BULK_STRING, length);
  const from = cachedView(bytes);
  if (length <= WORD_BYTES * 2 && from !== undefined && start + WORD_BYTES * 2 <= bytes.length) {
    // Always copy two words. The excess stays within the reserve and is never sent.
    to.setBigInt64(at, from.getBigInt64(start, true), true);
    to.setBigInt64(at + WORD_BYTES, from.getBigInt64(start + WORD_BYTES, true), true);
  } else {
    copyBytes(bytes, start, out.bytes, at, length);
  }
  to.setUint16(at + length, LINE_END, true);
  out.length = at + length + 2;
}

/** Starts a bulk string. The caller writes its bytes and the line end. */
export function writeBulkHeader(out: OutputBuffer, length: number): void {
  writeHeader(out, type.BULK_STRING, length);
}

/** The size of a bulk string of this length, with its framing. */
export const bulkBytes = (length: number): number =>
  '$\r\n\r\n'.length + digitCount(length) + length;

/** A safe integer, as a string. */
export function writeBulkInteger(out: OutputBuffer, value: number): void {
  out.reserve(2 * HEADER_BYTES_MAX);
  const view = out.words;
  const length = digitCount(Math.abs(value)) + (value < 0 ? 1 : 0);
  out.length = putIntegerLine(view, putHeader(view, out.length, type.BULK_STRING, length), value);
}

/** Copies of `pieces`, as one string. */
export function writeBulkPieces(out: OutputBuffer, pieces: readonly Uint8Array[]): void {
  const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
  out.reserve(HEADER_BYTES_MAX + length + 2);
  const target = out.bytes;
  let at = putHeader(out.words, out.length, type.BULK_STRING, length);
  for (const piece of pieces) {
    copyBytes(piece, 0, target, at, piece.length);
    at += piece.length;
  }
  out.length = putLineEnd(target, at);
}

/** `text` in UTF-8. */
export function writeBulkText(out: OutputBuffer, text: string): void {
  writeTextBlock(out, type.BULK_STRING, text);
}

/** Stands for a missing value. */
export function writeNull(out: OutputBuffer, version: RespVersion): void {
  writeEncoded(out, version === 2 ? NULL_BULK_RESP2 : NULL_RESP3);
}

/** Stands for a missing array. */
export function writeNullArray(out: OutputBuffer, version: RespVersion): void {
  writeEncoded(out, version === 2 ? NULL_ARRAY_RESP2 : NULL_RESP3);
}

export function writeArrayHeader(out: OutputBuffer, count: number): void {
  writeHeader(out, type.ARRAY, count);
}

/** `count` pairs of a key and a value follow. In RESP2 they are the elements of one array. */
export function writeMapHeader(out: OutputBuffer, count: number, version: RespVersion): void {
  if (version === 2) writeHeader(out, type.ARRAY, count * 2);
  else writeHeader(out, type.MAP, count);
}

export function writeSetHeader(out: OutputBuffer, count: number, version: RespVersion): void {
  writeHeader(out, version === 2 ? type.ARRAY : type.SET, count);
}

/** Out-of-band data. In RESP2 it is an array, which only a subscriber can tell from a reply. */
export function writePushHeader(out: OutputBuffer, count: number, version: RespVersion): void {
  writeHeader(out, version === 2 ? type.ARRAY : type.PUSH_MESSAGE, count);
}

/** Formats the value as `doubleText` does. */
export function writeDouble(out: OutputBuffer, value: number, version: RespVersion): void {
  // Most scores are integers, and formatting them as strings takes ten times as long.
  if (Number.isSafeInteger(value) && !Object.is(value, -0)) {
    if (version === 2) writeBulkInteger(out, value);
    else writeHeader(out, type.DOUBLE, value);
    return;
  }
  const text = shortFractionText(value) ?? doubleText(value);
  if (version === 2) writeBulkText(out, text);
  else writeLine(out, type.DOUBLE, text);
}

/** A faster `doubleText` for most fractions; undefined for other numbers. */
function shortFractionText(value: number): string | undefined {
  const magnitude = Math.abs(value);
  if (!(magnitude >= 1e-3 && magnitude < 2 ** 52)) return undefined;
  const text = `${value}`;
  return magnitude < 1e4 || text.length - text.indexOf('.') <= 7 ? text : undefined;
}

export function writeBoolean(out: OutputBuffer, value: boolean, version: RespVersion): void {
  if (version === 2) writeInteger(out, value ? 1 : 0);
  else writeEncoded(out, value ? TRUE_RESP3 : FALSE_RESP3);
}

/** A whole number of any size. */
export function writeBigNumber(out: OutputBuffer, value: bigint, version: RespVersion): void {
  if (version === 2) writeBulkText(out, value.toString());
  else writeLine(out, type.BIG_NUMBER, value.toString());
}

/** Text for people. `format` is three ASCII letters, `txt` or `mkd`. */
export function writeVerbatim(
  out: OutputBuffer,
  format: string,
  text: string,
  version: RespVersion,
): void {
  invariant(/^[\x21-\x7e]{3}$/.test(format), 'the verbatim format is not three ASCII letters');
  if (version === 2) {
    writeBulkText(out, text);
    return;
  }
  writeTextBlock(out, type.VERBATIM, `${format}:${text}`);
}

function writeHeader(out: OutputBuffer, firstByte: number, value: number): void {
  out.reserve(HEADER_BYTES_MAX);
  out.length = putHeader(out.words, out.length, firstByte, value);
}

function writeLine(out: OutputBuffer, firstByte: number, text: string): void {
  out.reserve(1 + text.length * UTF8_BYTES_MAX + 2);
  const target = out.bytes;
  const start = out.length + 1;
  target[out.length] = firstByte;
  const end = start + putText(target, start, text);
  blankLineBreaks(target, start, end);
  out.length = putLineEnd(target, end);
}

/** Replaces CR and LF, which would end a line of RESP, with spaces. */
export function blankLineBreaks(bytes: Uint8Array, start: number, end: number): void {
  for (let at = start; at < end; at++) {
    const byte = bytes[at];
    if (byte <= CR && (byte === CR || byte === LF)) bytes[at] = SPACE;
  }
}

/** An error reply with this Latin-1 text. Trailing line breaks are removed, and others become spaces. */
export function encodeError(text: string): Uint8Array {
  const bytes = Buffer.allocUnsafe(text.length + 3);
  bytes[0] = type.ERROR;
  let end = 1 + bytes.write(text, 1, 'latin1');
  while (bytes[end - 1] === CR || bytes[end - 1] === LF) end--;
  blankLineBreaks(bytes, 1, end);
  return bytes.subarray(0, putLineEnd(bytes, end));
}

/** A short text is tried as ASCII first, so that its length is known before it is written. */
function writeTextBlock(out: OutputBuffer, firstByte: number, text: string): void {
  if (text.length <= TEXT_LOOP_MAX) {
    out.reserve(HEADER_BYTES_MAX + text.length + 2);
    const at = putHeader(out.words, out.length, firstByte, text.length);
    if (putAscii(out.bytes, at, text)) {
      out.length = putLineEnd(out.bytes, at + text.length);
      return;
    }
  }
  const isEncoded = text.length * UTF8_BYTES_MAX <= scratch.length;
  const length = isEncoded ? encoder.encodeInto(text, scratch).written : Buffer.byteLength(text);
  out.reserve(HEADER_BYTES_MAX + length + 2);
  const at = putHeader(out.words, out.length, firstByte, length);
  if (isEncoded) copyBytes(scratch, 0, out.bytes, at, length);
  else encoder.encodeInto(text, out.bytes.subarray(at));
  out.length = putLineEnd(out.bytes, at + length);
}

function putHeader(view: DataView, at: number, firstByte: number, value: number): number {
  if ((value & 0xf) === value && value < 10) {
    view.setInt32(at, (LINE_END << 16) | ((ZERO + value) << 8) | firstByte, true);
    return at + 4;
  }
  view.setUint8(at, firstByte);
  return putIntegerLine(view, at + 1, value);
}

function putLineEnd(target: Uint8Array, at: number): number {
  target[at] = CR;
  target[at + 1] = LF;
  return at + 2;
}

/** Writes a safe integer and a line end; returns the position after them. */
function putIntegerLine(view: DataView, at: number, value: number): number {
  const end =
    (value & 0x3fff) === value && value < GROUP
      ? putGroup(view, at, value)
      : putGroups(view, at, value);
  view.setUint16(end, LINE_END, true);
  return end + 2;
}

/** Up to four digits. Four bytes are stored in any case. */
function putGroup(view: DataView, at: number, value: number): number {
  const zeros = value < 100 ? (value < 10 ? 3 : 2) : value < 1000 ? 1 : 0;
  view.setInt32(at, fourDigits(value | 0) >> (zeros << 3), true);
  return at + 4 - zeros;
}

function putGroups(view: DataView, at: number, value: number): number {
  invariant(Number.isSafeInteger(value), 'the integer reply is not exact');
  if (value < 0) {
    view.setUint8(at, MINUS);
    return putGroups(view, at + 1, -value);
  }
  if (value < GROUP) return putGroup(view, at, value);
  const high = Math.floor(value / GROUP);
  const end = high < GROUP ? putGroup(view, at, high) : putGroups(view, at, high);
  view.setInt32(end, fourDigits((value - high * GROUP) | 0), true);
  return end + 4;
}

/** The digits of a number below `GROUP`, as a little-endian word. Divides both pairs at once. */
function fourDigits(value: number): number {
  const hundreds = Math.imul(value, 5243) >> 19;
  const pairs = hundreds | ((value - Math.imul(hundreds, 100)) << 16);
  const tens = (Math.imul(pairs, 103) >> 10) & 0x000f_000f;
  return tens | ((pairs - Math.imul(tens, 10)) << 8) | 0x3030_3030;
}

function digitCount(value: number): number {
  if (value < 1000) return value < 10 ? 1 : value < 100 ? 2 : 3;
  let count = 4;
  for (let power = 10_000; value >= power; power *= 10) count++;
  return count;
}

/** Writes `text` in UTF-8 and returns its size. The worst case must fit. */
function putText(target: Uint8Array, at: number, text: string): number {
  if (text.length <= TEXT_LOOP_MAX && putAscii(target, at, text)) return text.length;
  return encoder.encodeInto(text, target.subarray(at)).written;
}

/** Writes `text`; gives up at the first character that is not ASCII. */
function putAscii(target: Uint8Array, at: number, text: string): boolean {
  for (let index = 0; index < text.length; index++) {
    const code = text.charCodeAt(index);
    if (code >= 0x80) return false;
    target[at + index] = code;
  }
  return true;
}

/**
 * Formats a double as Redis does: integers with all their digits, other numbers with the fewest
 * digits that round-trip.
 */
export function doubleText(value: number): string {
  if (Number.isNaN(value)) return 'nan';
  if (value === Infinity) return 'inf';
  if (value === -Infinity) return '-inf';
  const sign = value < 0 || Object.is(value, -0) ? '-' : '';
  const magnitude = Math.abs(value);
  const isWhole = Number.isInteger(value);
  if (isWhole && magnitude <= WHOLE_MAX) return `${sign}${BigInt(magnitude)}`;
  const [mantissa, power] = magnitude.toExponential().split('e');
  const digits = mantissa.replace('.', '');
  const exponent = Number(power);
  const zeros = exponent - digits.length + 1;
  if (isWhole && exponent < digits.length + 7) return `${sign}${digits}${'0'.repeat(zeros)}`;
  if (!isWhole && (zeros > -7 || Math.abs(exponent) < 4)) return `${value}`;
  return `${sign}${mantissa}e${power}`;
}
