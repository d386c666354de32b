/** Argument parsing for the hash field expiry commands, with Redis's error texts. */
import type { Call } from '../../exec/call.ts';
import { parseInteger } from '../../request/numbers.ts';
import type { DeadlineUnit } from '../options/deadline.ts';
import type { Items } from '../../exec/items.ts';

/** The latest expiry time that a field may have. */
const DEADLINE_MS_MAX = 2 ** 46 - 1;

const NO_FIELDS_WORD = 'ERR Mandatory argument FIELDS is missing or not at the right position';
const NOT_AS_MANY = 'ERR The `numfields` parameter must match the number of arguments';
const NOT_POSITIVE = 'ERR Number of fields must be a positive integer';

/** In Unix milliseconds. */
export function deadlineOf({ nowMs }: Call, given: number, unit: DeadlineUnit): number {
  const base = unit === 'ex' || unit === 'px' ? nowMs : 0;
  return (unit === 'ex' || unit === 'exat' ? given * 1000 : given) + base;
}

/** Parses an expiry time into Unix milliseconds. Returns NaN after an error reply. */
export function fieldDeadline(call: Call, index: number, unit: DeadlineUnit): number {
  const given = call.integer(index);
  if (Number.isNaN(given)) return NaN;
  if (given < 0) {
    call.fail('ERR invalid expire time, must be >= 0');
    return NaN;
  }
  const deadline = deadlineOf(call, given, unit);
  if (deadline <= DEADLINE_MS_MAX) return deadline;
  call.fail(`ERR invalid expire time in '${call.commandName}' command`);
  return NaN;
}

/**
 * Parses `FIELDS numfields` at argument `at`. Exactly that many arguments must follow.
 *
 * @returns the index of the first field; 0 after an error reply
 */
function fieldsFrom(call: Call, at: number, notPositive = NOT_POSITIVE): number {
  if (at >= call.count || !call.is(at, 'fields')) {
    call.fail(NO_FIELDS_WORD);
    return 0;
  }
  const number = at + 1;
  const count =
    number < call.count ? parseInteger(call.bytes, call.starts[number], call.ends[number]) : NaN;
  if (!(count > 0)) {
    call.fail(notPositive);
    return 0;
  }
  if (count === call.count - number - 1) return number + 1;
  call.fail(NOT_AS_MANY);
  return 0;
}

/** Like `fieldsFrom`, as items. */
export function fieldItems(call: Call, at: number, notPositive?: string): Items | undefined {
  const first = fieldsFrom(call, at, notPositive);
  return first === 0 ? undefined : { first, width: 1 };
}
