/** Members of sets as replies. */
import { IS_LARGE, IS_OF_INTEGERS, type FieldTable } from '../../../engine/index.ts';
import { writeBulk, writeBulkInteger, writeSetHeader } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { parseSmallInteger } from '../../small-integer.ts';
import type { NodeParts } from '../../node-parts.ts';
import type { Rest } from '../../exec/work.ts';
import { writeName } from './replies.ts';
import { replyRange, type ReplyForm } from './walks.ts';

const MINUS = 0x2d;
const MEMBERS: ReplyForm<FieldTable> = { head: writeSetHeader, write: writeName };

/** Replies with all members. A small set of integers is sorted, as in Redis. */
export function replyMembers(call: Call, node: NodeParts, set: FieldTable, isThere: boolean): Rest {
  if (isThere && isOfSmallIntegers(set)) {
    writeSetHeader(call.out, set.count, call.version);
    const numbers = numbersOf(set);
    if (numbers === undefined) for (const member of integersOf(set)) writeBulk(call.out, member);
    else for (const number of numbers) writeBulkInteger(call.out, number);
    return;
  }
  return replyRange(call, node, set, undefined, isThere ? set.count : 0, 1, MEMBERS);
}

/** Whether Redis would store the set as an `intset`. */
function isOfSmallIntegers({ flags }: FieldTable): boolean {
  return (flags & (IS_OF_INTEGERS | IS_LARGE)) === IS_OF_INTEGERS;
}

/** The members in ascending order; undefined if one is too long to be an exact double. */
function numbersOf(set: FieldTable): Float64Array | undefined {
  const numbers = new Float64Array(set.count);
  let at = 0;
  for (set.begin(); set.next(); at++) {
    numbers[at] = parseSmallInteger(set.octets, set.nameStart, set.nameStart + set.nameLength);
    if (Number.isNaN(numbers[at])) return undefined;
  }
  return numbers.toSorted();
}

/** Like `numbersOf`, as text, for integers of any length. */
function integersOf(set: FieldTable): Buffer[] {
  const members: Buffer[] = [];
  for (set.begin(); set.next();) {
    members.push(Buffer.from(set.octets.slice(set.nameStart, set.nameStart + set.nameLength)));
  }
  return members.toSorted(compareIntegers);
}

/** Compares digits, because a double cannot hold every 64-bit integer. */
function compareIntegers(one: Buffer, other: Buffer): number {
  const isNegative = one[0] === MINUS;
  if (isNegative !== (other[0] === MINUS)) return isNegative ? -1 : 1;
  const byMagnitude = one.length - other.length || Buffer.compare(one, other);
  return isNegative ? -byMagnitude : byMagnitude;
}
