/**
 * `INCREX`: a bounded increment that can also set a TTL, as a rate limiter needs.
 *
 * An out-of-bounds sum changes neither the value nor the TTL. With `SATURATE` it is clamped to the
 * bound, even if the value was already out of bounds.
 */
import {
  writeArrayHeader,
  writeBigInteger,
  writeBulkText,
  writeEncoded,
} from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import { deadlineFrom, type DeadlineUnit } from './options/deadline.ts';
import {
  addExtended,
  EXTENDED_ZERO,
  EXTENDED_MAX,
  formatExtended,
  negateExtended,
  extendedOf,
  type Extended,
} from './algorithms/extended-precision.ts';
import { INT64_MAX, INT64_MIN, parseInt64 } from '../request/numbers.ts';
import type { NodeCommand } from '../node-parts.ts';
import { isUnit } from './options/value-options.ts';

interface Options {
  /** `increment`, `lowest` and `highest` are argument indexes. */
  increment: number | undefined;
  lowest: number | undefined;
  highest: number | undefined;
  isFloat: boolean;
  saturates: boolean;
  ttl: DeadlineUnit | 'persist' | undefined;
  timeIndex: number;
  onlyWithoutDeadline: boolean;
}

/** The arithmetic that the command needs, for integers or decimals. */
interface Numbers<Value> {
  /** Completes the error "... is not ". */
  readonly kind: string;
  readonly zero: Value;
  readonly one: Value;
  /** Default bounds. */
  readonly lowest: Value;
  readonly highest: Value;
  readonly tooFarApart: string;
  parse(bytes: Uint8Array, start: number, end: number): Value | undefined;
  add(one: Value, other: Value): Value;
  negate(value: Value): Value;
  isNegative(value: Value): boolean;
  /** Whether the value can be stored. */
  isFinite(value: Value): boolean;
  text(value: Value): string;
}

const INTEGERS: Numbers<bigint> = {
  kind: 'an integer or out of range',
  zero: 0n,
  one: 1n,
  lowest: INT64_MIN,
  highest: INT64_MAX,
  tooFarApart: 'ERR applied increment would overflow',
  parse: parseInt64,
  add: (one, other) => one + other,
  negate: (value) => -value,
  isNegative: (value) => value < 0n,
  isFinite: (value) => value >= INT64_MIN && value <= INT64_MAX,
  text: String,
};

const DECIMALS: Numbers<Extended> = {
  kind: 'a valid float',
  zero: EXTENDED_ZERO,
  one: { mantissa: 1n, exponent: 0, infinity: 0 },
  lowest: negateExtended(EXTENDED_MAX),
  highest: EXTENDED_MAX,
  tooFarApart: 'ERR applied increment would be Infinity',
  parse: extendedOf,
  // Infinity minus infinity counts as zero, so that they compare equal.
  add: (one, other) => addExtended(one, other) ?? EXTENDED_ZERO,
  negate: negateExtended,
  isNegative: ({ mantissa, infinity }) => mantissa < 0n || infinity < 0,
  isFinite: ({ infinity }) => infinity === 0,
  text: formatExtended,
};

function increx(call: Call): void {
  const options = parseOptions(call);
  if (options === undefined) return;
  if (options.isFloat) count(call, options, DECIMALS);
  else count(call, options, INTEGERS);
}

function count<Value>(call: Call, options: Options, numbers: Numbers<Value>): void {
  const limits = limitsFrom(call, options, numbers);
  const deadlineMs = limits === undefined ? NaN : newDeadline(call, options);
  if (limits === undefined || Number.isNaN(deadlineMs)) return;
  const ref = call.string(call.find(1));
  const before = ref === 0 ? numbers.zero : valueOf(call, ref, numbers);
  if (before === undefined) return;
  const after = sumWithin(numbers, before, limits, options.saturates);
  if (after === undefined) {
    reply(call, numbers, before, numbers.zero, options.isFloat);
    return;
  }
  const applied = numbers.add(after, numbers.negate(before));
  if (!numbers.isFinite(applied)) call.fail(numbers.tooFarApart);
  else if (store(call, ref, numbers.text(after), options, deadlineMs)) {
    reply(call, numbers, after, applied, options.isFloat);
  }
}

interface Limits<Value> {
  readonly increment: Value;
  readonly lowest: Value;
  readonly highest: Value;
}

/** Returns undefined after an error reply. */
function limitsFrom<Value>(
  call: Call,
  options: Options,
  numbers: Numbers<Value>,
): Limits<Value> | undefined {
  const { bytes, starts, ends } = call;
  const numberAt = (index: number | undefined, name: string, other: Value): Value | undefined => {
    if (index === undefined) return other;
    const value = numbers.parse(bytes, starts[index], ends[index]);
    if (value === undefined) call.fail(`ERR ${name} is not ${numbers.kind}`);
    return value;
  };
  const increment = numberAt(options.increment, 'Increment', numbers.one);
  if (increment === undefined) return undefined;
  if (!numbers.isFinite(increment)) {
    call.fail('ERR BYFLOAT increment cannot be Infinity');
    return undefined;
  }
  const lowest = numberAt(options.lowest, 'LBOUND', numbers.lowest);
  if (lowest === undefined) return undefined;
  const highest = numberAt(options.highest, 'UBOUND', numbers.highest);
  if (highest === undefined) return undefined;
  if (!isLess(numbers, highest, lowest)) return { increment, lowest, highest };
  call.fail("ERR LBOUND can't be greater than UBOUND");
  return undefined;
}

/** Returns 0 if no TTL is given, and NaN after an error reply. */
function newDeadline(call: Call, { ttl, timeIndex, onlyWithoutDeadline }: Options): number {
  if (isUnit(ttl)) return deadlineFrom(call, timeIndex, ttl);
  if (!onlyWithoutDeadline) return 0;
  call.fail('ERR ENX flag requires an expiration');
  return NaN;
}

/** Parses the stored number. Returns undefined after an error reply. */
function valueOf<Value>(call: Call, ref: number, numbers: Numbers<Value>): Value | undefined {
  const { arena } = call.engine;
  const start = arena.valueStart(ref);
  const value = numbers.parse(arena.octets(ref), start, start + arena.valueLength(ref));
  if (value !== undefined && numbers.isFinite(value)) return value;
  call.fail(
    value === undefined ? `ERR value is not ${numbers.kind}` : 'ERR value cannot be Infinity',
  );
  return undefined;
}

function isLess<Value>(numbers: Numbers<Value>, one: Value, other: Value): boolean {
  return numbers.isNegative(numbers.add(one, numbers.negate(other)));
}

/** Returns the sum. If it is out of bounds: the bound if `saturates`, else undefined. */
function sumWithin<Value>(
  numbers: Numbers<Value>,
  before: Value,
  { increment, lowest, highest }: Limits<Value>,
  saturates: boolean,
): Value | undefined {
  const sum = numbers.add(before, increment);
  const isAbove = numbers.isFinite(sum)
    ? isLess(numbers, highest, sum)
    : !numbers.isNegative(increment);
  if (!isAbove && numbers.isFinite(sum) && !isLess(numbers, sum, lowest)) return sum;
  if (!saturates) return undefined;
  return isAbove ? highest : lowest;
}

/** Returns false after an error reply. An expiry time in the past deletes the key. */
function store(
  call: Call,
  ref: number,
  text: string,
  { ttl, onlyWithoutDeadline }: Options,
  deadlineMs: number,
): boolean {
  const before = ref === 0 ? 0 : call.engine.arena.deadline(ref);
  const keepsDeadline = ttl === undefined || (onlyWithoutDeadline && before !== 0);
  if (!keepsDeadline && deadlineMs !== 0 && deadlineMs <= call.nowMs) {
    if (ref !== 0) call.remove(1, ref);
    return true;
  }
  const value = Buffer.from(text, 'latin1');
  if (!call.fitsLimits(1, value.length)) return false;
  if (!call.store(1, value, 0, value.length, keepsDeadline ? before : deadlineMs)) {
    call.fail(ERRORS.outOfMemory);
    return false;
  }
  if (keepsDeadline) return true;
  if (deadlineMs !== 0) call.emitEvent(1, 'expire');
  else if (before !== 0) call.emitEvent(1, 'persist');
  return true;
}

function reply<Value>(
  { out, version }: Call,
  numbers: Numbers<Value>,
  value: Value,
  applied: Value,
  isFloat: boolean,
): void {
  writeArrayHeader(out, 2);
  for (const text of [value, applied].map((each) => numbers.text(each))) {
    if (!isFloat) writeBigInteger(out, BigInt(text));
    else if (version === 2) writeBulkText(out, text);
    else writeEncoded(out, Buffer.from(`,${text}\r\n`));
  }
}

/** No option may be given twice. */
function parseOptions(call: Call): Options | undefined {
  const options: Options = {
    increment: undefined,
    lowest: undefined,
    highest: undefined,
    isFloat: false,
    saturates: false,
    ttl: undefined,
    timeIndex: 0,
    onlyWithoutDeadline: false,
  };
  for (let index = 2; index < call.count; index++) {
    const word = call.word(index);
    if (takeWord(options, word)) continue;
    if (++index < call.count && takeValue(options, word, index)) continue;
    call.fail(ERRORS.syntax);
    return undefined;
  }
  return options;
}

function takeWord(options: Options, word: string): boolean {
  if (word === 'saturate' && !options.saturates) options.saturates = true;
  else if (word === 'enx' && !options.onlyWithoutDeadline && options.ttl !== 'persist') {
    options.onlyWithoutDeadline = true;
  } else if (word === 'persist' && options.ttl === undefined && !options.onlyWithoutDeadline) {
    options.ttl = word;
  } else return false;
  return true;
}

function takeValue(options: Options, word: string, index: number): boolean {
  if ((word === 'byint' || word === 'byfloat') && options.increment === undefined) {
    options.isFloat = word === 'byfloat';
    options.increment = index;
  } else if (word === 'lbound' && options.lowest === undefined) {
    options.lowest = index;
  } else if (word === 'ubound' && options.highest === undefined) {
    options.highest = index;
  } else if (isUnit(word) && options.ttl === undefined) {
    options.ttl = word;
    options.timeIndex = index;
  } else return false;
  return true;
}

export const INCREX_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'increx',
    arity: -2,
    flags: ['write', 'denyoom', 'fast'],
    keys: [{ first: 1, last: 1, step: 1, access: 'RW access update' }],
    isStateless: true,
    group: 'string',
    summary:
      'Increments a number within limits and sets its TTL; returns the new value and the applied increment.',
    since: '8.8.0',
    complexity: 'O(1)',
    syntax:
      'key [BYINT integer | BYFLOAT float] [LBOUND lowerbound] [UBOUND upperbound] [SATURATE] ' +
      '[EX seconds | PX milliseconds | EXAT unix-time-seconds | ' +
      'PXAT unix-time-milliseconds | PERSIST] [ENX]',
    event: (call) => (call.hasOption('byfloat') ? 'incrbyfloat' : 'incrby'),
    run: increx,
  },
];
