/** Key lists prefixed by their count, as in `SINTERCARD 2 one other`. */
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { parseInteger } from '../../request/numbers.ts';

export interface CountedKeysErrors {
  readonly notPositive: string;
  readonly tooMany: string;
}

const DEFAULT_ERRORS: CountedKeysErrors = {
  notPositive: 'ERR numkeys should be greater than 0',
  tooMany: "ERR Number of keys can't be greater than number of args",
};

/**
 * Parses `numkeys` and checks that enough arguments follow. Returns 0 after an error reply.
 *
 * @param at the index of `numkeys`
 * @param after the minimum number of arguments after the keys
 */
export function countedKeys(
  call: Call,
  at: number,
  errors: CountedKeysErrors = DEFAULT_ERRORS,
  after = 0,
): number {
  const count = parseInteger(call.bytes, call.starts[at], call.ends[at]);
  if (!(count > 0)) {
    call.fail(errors.notPositive);
    return 0;
  }
  if (at + count + after >= call.count) {
    // Commands that need arguments after the keys report a syntax error instead.
    call.fail(after > 0 ? ERRORS.syntax : errors.tooMany);
    return 0;
  }
  return count;
}
