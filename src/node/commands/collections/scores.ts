/** Parses sorted set scores and ranges. */
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { parseDouble, runEnd, SPACES } from '../../request/doubles.ts';
import { nulAt, type Arguments } from '../../request/request.ts';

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

/** The same as `parseDouble`, but faster for plain decimals. */
export function doubleOf(bytes: Uint8Array, start: number, end: number, mustFit = false): number {
  const simple = simpleNumber(bytes, start, end);
  return Number.isNaN(simple) ? parseDouble(bytes, start, end, mustFit) : simple;
}

/** Like `doubleOf`, for an argument. */
export function doubleIn(call: Arguments, index: number): number {
  return doubleOf(call.bytes, call.starts[index], call.ends[index]);
}

/** Parses a score. Returns NaN if it is invalid, overflows or underflows. */
export function parseScore(call: Arguments, index: number): number {
  return doubleOf(call.bytes, call.starts[index], call.ends[index], true);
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
  const start = isOpen ? starts[index] + 1 : starts[index];
  const simple = simpleNumber(bytes, start, ends[index]);
  if (!Number.isNaN(simple)) return { score: simple, isOpen };
  if (call.is(index, '+inf') || call.is(index, 'inf')) return { score: Infinity, isOpen };
  if (call.is(index, '-inf')) return { score: -Infinity, isOpen };
  const first = runEnd(bytes, start, ends[index], SPACES);
  const end = nulAt(bytes, first, ends[index]);
  const score = first === end ? 0 : parseDouble(bytes, first, end);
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
