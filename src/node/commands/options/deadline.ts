/** Parses expiry times and writes them to replies. */
import { writeBigInteger, writeInteger } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { INT64_MAX, INT64_MIN, parseInt64 } from '../../request/numbers.ts';
import { parseSmallInteger } from '../../small-integer.ts';

/** Seconds or milliseconds, relative to now or as Unix time. */
export type DeadlineUnit = 'ex' | 'px' | 'exat' | 'pxat';

/** Times up to this, the year 141,388 in seconds, stay exact when converted to milliseconds. */
const EXACT_TIME_MAX = 2 ** 42;

/**
 * Parses any 64-bit expiry time into Unix milliseconds. Above 2^53 it is rounded down to a multiple
 * of 1024. Returns NaN after an error reply.
 */
export function anyDeadlineFrom(call: Call, index: number, unit: DeadlineUnit): number {
  const { bytes, starts, ends } = call;
  const small = parseSmallInteger(bytes, starts[index], ends[index]);
  const factor = unit === 'ex' || unit === 'exat' ? 1000 : 1;
  const base = unit === 'ex' || unit === 'px' ? call.nowMs : 0;
  if (Math.abs(small) < EXACT_TIME_MAX) return spread(call, small * factor + base);
  const given = parseInt64(bytes, starts[index], ends[index]);
  if (given === undefined) {
    call.fail(ERRORS.notInteger);
    return NaN;
  }
  const time = given * BigInt(factor);
  const deadline = time + BigInt(base);
  if (time < INT64_MIN || deadline > INT64_MAX) return failDeadline(call);
  return Number(Number.isSafeInteger(Number(deadline)) ? deadline : deadline - (deadline % 1024n));
}

/** Applies the namespace's TTL rules, which may bring the expiry time forward. */
function spread(call: Call, deadlineMs: number): number {
  const { session, nowMs, bytes, starts, ends, commandName: command } = call;
  const rules = session.namespace?.rules?.deadlines;
  if (rules === undefined) return deadlineMs;
  const key = bytes.subarray(starts[1], ends[1]);
  return rules.spread(deadlineMs, nowMs, { session, command, key });
}

/** Like `anyDeadlineFrom`, but the time must be positive, as for `SET` and `GETEX`. */
export function deadlineFrom(call: Call, index: number, unit: DeadlineUnit): number {
  const isNegative = call.bytes[call.starts[index]] === 0x2d || call.is(index, '0');
  const deadline = anyDeadlineFrom(call, index, unit);
  return isNegative && !Number.isNaN(deadline) ? failDeadline(call) : deadline;
}

function failDeadline(call: Call): number {
  call.fail(`ERR invalid expire time in '${call.commandName}' command`);
  return NaN;
}

/** Replies with a time, which may exceed the safe integer range. */
export function replyTime(call: Call, milliseconds: number): void {
  if (Number.isSafeInteger(milliseconds)) writeInteger(call.out, milliseconds);
  else writeBigInteger(call.out, BigInt(milliseconds));
}
