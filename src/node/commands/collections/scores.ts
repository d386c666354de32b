/** Parses sorted set scores and ranges. */
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { latin1, type Arguments } from '../../request/request.ts';

// Digits must match in only one way, or a long invalid number takes quadratic time.
const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const HEXADECIMAL = /^([+-]?)0x([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?$/i;
const INFINITE = /^([+-]?)inf(?:inity)?$/i;
const BITS_A_DIGIT = 4;

/** Parses all of `text` like C's `strtod`. Returns NaN if it is invalid. */
export function parseDouble(text: string): number {
  const infinite = INFINITE.exec(text);
  if (infinite !== null) return infinite[1] === '-' ? -Infinity : Infinity;
  if (DECIMAL.test(text)) return Number(text);
  const hexadecimal = HEXADECIMAL.exec(text);
  if (hexadecimal === null) return NaN;
  const [, sign, whole, fraction = '', power = '0'] = hexadecimal;
  if (whole + fraction === '') return NaN;
  const magnitude = Number(BigInt(`0x${whole}${fraction}`));
  const value = magnitude * 2 ** (Number(power) - fraction.length * BITS_A_DIGIT);
  return sign === '-' ? -value : value;
}

const DIGITS_MAX = 17;
const DIGIT_FIRST = 0x30;
const DOT = 0x2e;
const MINUS = 0x2d;
const OPEN = 0x28;
const POWERS_OF_TEN = Float64Array.from({ length: DIGITS_MAX }, (_, power) => Number(`1e${power}`));

/**
 * Fast path for plain decimals, as most scores are. The digits form a safe integer and the power of
 * ten is exact, so the quotient is correctly rounded. NaN means: fall back to `parseDouble`.
 */
function simpleNumber(bytes: Uint8Array, start: number, end: number): number {
  const first = start < end && bytes[start] === MINUS ? start + 1 : start;
  if (end - first > DIGITS_MAX || first === end) return NaN;
  let value = 0;
  let pointAt = end;
  for (let at = first; at < end; at++) {
    const digit = bytes[at] - DIGIT_FIRST;
    if (digit >= 0 && digit <= 9) value = value * 10 + digit;
    else if (bytes[at] === DOT && pointAt === end && at > first && at + 1 < end) pointAt = at;
    else return NaN;
  }
  if (value > Number.MAX_SAFE_INTEGER) return NaN;
  if (pointAt !== end) value /= POWERS_OF_TEN[end - pointAt - 1];
  return first === start ? value : -value;
}

/** The same as `parseDouble`, for `bytes[start, end)`. */
export function doubleOf(bytes: Uint8Array, start: number, end: number): number {
  const simple = simpleNumber(bytes, start, end);
  return Number.isNaN(simple) ? parseDouble(latin1(bytes, start, end)) : simple;
}

/** Like `doubleOf`, for an argument. */
export function doubleIn(call: Arguments, index: number): number {
  return doubleOf(call.bytes, call.starts[index], call.ends[index]);
}

/** Parses a score. Returns NaN if it is invalid, overflows or underflows. */
export function parseScore(call: Arguments, index: number): number {
  const simple = simpleNumber(call.bytes, call.starts[index], call.ends[index]);
  if (!Number.isNaN(simple)) return simple;
  const text = call.text(index);
  const score = parseDouble(text);
  const isInfinite = Math.abs(score) === Infinity && !INFINITE.test(text);
  const isZero = score === 0 && /[1-9a-f]/i.test(text.replace(/^[+-]?0x|[ep].*$/gi, ''));
  return isInfinite || isZero ? NaN : score;
}

/** Like `parseScore`, but replies with an error when it returns NaN. */
export function scoreIn(call: Call, index: number): number {
  const score = parseScore(call, index);
  if (Number.isNaN(score)) call.fail(ERRORS.notFloat);
  return score;
}

/** Either end of a range. */
export interface ScoreBound {
  readonly score: number;
  /** Whether the bound is exclusive. */
  readonly isOpen: boolean;
}

/** Returns undefined if the bound is invalid. */
function parseBound(call: Call, index: number): ScoreBound | undefined {
  const { bytes, starts, ends } = call;
  const isOpen = call.length(index) > 0 && bytes[starts[index]] === OPEN;
  const simple = simpleNumber(bytes, isOpen ? starts[index] + 1 : starts[index], ends[index]);
  if (!Number.isNaN(simple)) return { score: simple, isOpen };
  if (call.is(index, '+inf') || call.is(index, 'inf')) return { score: Infinity, isOpen };
  if (call.is(index, '-inf')) return { score: -Infinity, isOpen };
  const text = call.text(index);
  const number = (isOpen ? text.slice(1) : text).replace(/^[ \t\n\v\f\r]+/, '').split('\0', 1)[0];
  const score = number === '' ? 0 : parseDouble(number);
  return Number.isNaN(score) ? undefined : { score, isOpen };
}

export interface ScoreRange {
  readonly least: ScoreBound;
  readonly most: ScoreBound;
}

/** The range in two arguments; undefined after an error reply. */
export function scoreRange(call: Call, least: number, most: number): ScoreRange | undefined {
  const from = parseBound(call, least);
  const to = parseBound(call, most);
  if (from !== undefined && to !== undefined) return { least: from, most: to };
  call.fail('ERR min or max is not a float');
  return undefined;
}

/** One end of a lexicographic range. `-` and `+` sort before and after all members. */
export interface MemberBound {
  readonly kind: 'before all' | 'after all' | 'member';
  /** The member, within the request. */
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly length: number;
  readonly isOpen: boolean;
}

export interface MemberRange {
  readonly least: MemberBound;
  readonly most: MemberBound;
}

function parseMemberBound(call: Call, index: number): MemberBound | undefined {
  const { bytes } = call;
  const start = call.starts[index] + 1;
  const length = call.length(index) - 1;
  const sign = length < 0 ? '' : String.fromCharCode(bytes[start - 1]);
  if (sign === '[' || sign === '(')
    return { kind: 'member', bytes, start, length, isOpen: sign === '(' };
  if (length !== 0 || (sign !== '-' && sign !== '+')) return undefined;
  return { kind: sign === '-' ? 'before all' : 'after all', bytes, start, length, isOpen: true };
}

/** The range in two arguments; undefined after an error reply. */
export function memberRange(call: Call, least: number, most: number): MemberRange | undefined {
  const from = parseMemberBound(call, least);
  const to = parseMemberBound(call, most);
  if (from !== undefined && to !== undefined) return { least: from, most: to };
  call.fail('ERR min or max not valid string range item');
  return undefined;
}
