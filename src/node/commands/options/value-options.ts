/** The options of `SET` and `GETEX`, in any order and case. */
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { DeadlineUnit } from './deadline.ts';
import { isConditionWord, type ValueCondition } from './value-conditions.ts';

export interface ValueOptions {
  /** The TTL option given. They are mutually exclusive. */
  ttl: DeadlineUnit | 'keepttl' | 'persist' | undefined;
  /** The argument with the time, where `ttl` is a unit. */
  timeIndex: number;
  onlyIfMissing: boolean;
  onlyIfPresent: boolean;
  repliesOld: boolean;
  /** A condition on the current value; excludes `NX` and `XX`. */
  condition: ValueCondition | undefined;
}

/** Parses the options from argument `from` on. Returns undefined after an error reply. */
export function parseValueOptions(
  call: Call,
  from: number,
  command: 'set' | 'getex' | 'msetex',
): ValueOptions | undefined {
  const options: ValueOptions = {
    ttl: undefined,
    timeIndex: 0,
    onlyIfMissing: false,
    onlyIfPresent: false,
    repliesOld: false,
    condition: undefined,
  };
  for (let i = from; i < call.count; i++) {
    const word = call.word(i);
    if (isUnit(word) && mayBe(options, word) && i + 1 < call.count) {
      options.ttl = word;
      options.timeIndex = ++i;
    } else if (
      command === 'set' &&
      isConditionWord(word) &&
      mayHold(options) &&
      i + 1 < call.count
    ) {
      options.condition = { kind: word, index: ++i };
    } else if (
      !(command === 'getex' ? takeGetexWord(options, word) : takeSetWord(options, word, command))
    ) {
      call.fail(ERRORS.syntax);
      return undefined;
    }
  }
  return options;
}

function takeSetWord(options: ValueOptions, word: string, command: string): boolean {
  const isFree = options.condition === undefined;
  if (word === 'nx' && isFree && !options.onlyIfPresent) options.onlyIfMissing = true;
  else if (word === 'xx' && isFree && !options.onlyIfMissing) options.onlyIfPresent = true;
  else if (word === 'get' && command === 'set') options.repliesOld = true;
  else if (word === 'keepttl' && mayBe(options, word)) options.ttl = word;
  else return false;
  return true;
}

/** Whether no other condition has been given. */
function mayHold({ condition, onlyIfMissing, onlyIfPresent }: ValueOptions): boolean {
  return condition === undefined && !onlyIfMissing && !onlyIfPresent;
}

function takeGetexWord(options: ValueOptions, word: string): boolean {
  if (word !== 'persist' || !mayBe(options, word)) return false;
  options.ttl = word;
  return true;
}

/** The same option twice is allowed; the last one counts. */
function mayBe(options: ValueOptions, ttl: ValueOptions['ttl']): boolean {
  return options.ttl === undefined || options.ttl === ttl;
}

export function isUnit(word: string | undefined): word is DeadlineUnit {
  return word === 'ex' || word === 'px' || word === 'exat' || word === 'pxat';
}
