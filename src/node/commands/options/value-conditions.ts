/** Conditions on a key's current value or digest: `IFEQ`, `IFNE`, `IFDEQ` and `IFDNE`. */
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { xxh3 } from '../algorithms/xxh3.ts';

export interface ValueCondition {
  readonly kind: 'ifeq' | 'ifne' | 'ifdeq' | 'ifdne';
  /** The argument with the value, or the digest, to compare with. */
  readonly index: number;
}

const DIGEST_CHARACTERS = 16;

export function isConditionWord(word: string): word is ValueCondition['kind'] {
  return word === 'ifeq' || word === 'ifne' || word === 'ifdeq' || word === 'ifdne';
}

/**
 * Whether the condition holds. A missing key (`ref` 0) equals nothing.
 *
 * @returns undefined after an error reply for a malformed digest
 */
export function holds(
  call: Call,
  ref: number,
  { kind, index }: ValueCondition,
): boolean | undefined {
  const wantsEqual = kind === 'ifeq' || kind === 'ifdeq';
  if (ref === 0) return !wantsEqual;
  const isOfDigest = kind === 'ifdeq' || kind === 'ifdne';
  if (isOfDigest && call.length(index) !== DIGEST_CHARACTERS) {
    call.fail(ERRORS.notDigest);
    return undefined;
  }
  const { arena } = call.engine;
  call.string(ref);
  const octets = arena.octets(ref);
  const start = arena.valueStart(ref);
  const end = start + arena.valueLength(ref);
  const isEqual = isOfDigest
    ? xxh3(octets, start, end) === call.word(index)
    : Buffer.compare(octets.subarray(start, end), call.copy(index)) === 0;
  return isEqual === wantsEqual;
}
