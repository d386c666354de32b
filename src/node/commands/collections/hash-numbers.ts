/** `HINCRBY` and `HINCRBYFLOAT`. */
import {
  putIntegerAtEnd,
  writeBigInteger,
  writeBulk,
  writeInteger,
} from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import { INT64_DIGITS_MAX, INT64_MAX, INT64_MIN, parseInt64 } from '../../request/numbers.ts';
import { parseSmallInteger } from '../../small-integer.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import {
  addExtended,
  EXTENDED_ZERO,
  formatExtended,
  extendedOf,
} from '../algorithms/extended-precision.ts';
import { edit, finish, reserveElements, openToWrite } from './access.ts';
import { ofHash } from './hashes.ts';

/** The maximum length of a number as text. */
const NUMBER_BYTES = 5 * 1024;

/** Scratch buffer for formatting a small sum. */
const digits = new Uint8Array(INT64_DIGITS_MAX);

/** Fast path: if both numbers are below 10 ** 15, their sum is exact as a double. */
function hincrby(call: Call, node: NodeParts): void {
  const { bytes, starts, ends } = call;
  const increment = parseSmallInteger(bytes, starts[3], ends[3]);
  if (Number.isNaN(increment)) {
    addLarge(call, node);
    return;
  }
  const { hash } = call.engine.collections;
  if (!edit(call, node, 1, hash, NUMBER_BYTES + call.length(2))) return;
  const isThere = hash.find(bytes, starts[2], call.length(2));
  const { octets, valueStart, valueLength } = hash;
  const sum =
    increment + (isThere ? parseSmallInteger(octets, valueStart, valueStart + valueLength) : 0);
  if (Number.isNaN(sum)) {
    hash.close();
    addLarge(call, node);
    return;
  }
  const deadlineMs = isThere ? hash.deadlineMs : 0;
  const start = putIntegerAtEnd(digits, sum);
  hash.give(bytes, starts[2], call.length(2), digits, start, digits.length - start, deadlineMs);
  finish(call, 1, hash, 'hincrby');
  writeInteger(call.out, sum);
}

function addLarge(call: Call, node: NodeParts): void {
  const increment = parseInt64(call.bytes, call.starts[3], call.ends[3]);
  if (increment === undefined) {
    call.fail(ERRORS.notInteger);
    return;
  }
  if (!reserveElements(call, 1, NUMBER_BYTES + call.length(2))) return;
  const { hash } = call.engine.collections;
  let value: bigint | undefined = 0n;
  let deadlineMs = 0;
  if (findField(call)) {
    ({ deadlineMs } = hash);
    const { octets, valueStart, valueLength } = hash;
    value = parseInt64(octets, valueStart, valueStart + valueLength);
  }
  if (value === undefined) {
    call.fail('ERR hash value is not an integer');
    return;
  }
  const sum = value + increment;
  if (sum < INT64_MIN || sum > INT64_MAX) {
    call.fail(ERRORS.overflow);
    return;
  }
  if (storeField(call, node, Buffer.from(sum.toString()), 'hincrby', deadlineMs)) {
    writeBigInteger(call.out, sum);
  }
}

function hincrbyfloat(call: Call, node: NodeParts): void {
  const increment = extendedOf(call.bytes, call.starts[3], call.ends[3]);
  if (increment === undefined) {
    call.fail(ERRORS.notFloat);
    return;
  }
  if (increment.infinity !== 0) {
    call.fail('ERR value is NaN or Infinity');
    return;
  }
  if (!reserveElements(call, 1, NUMBER_BYTES + call.length(2))) return;
  const { hash } = call.engine.collections;
  let value: typeof increment | undefined = EXTENDED_ZERO;
  let deadlineMs = 0;
  if (findField(call)) {
    ({ deadlineMs } = hash);
    const { octets, valueStart, valueLength } = hash;
    value = extendedOf(octets, valueStart, valueStart + valueLength);
  }
  if (value === undefined) {
    call.fail('ERR hash value is not a float');
    return;
  }
  const sum = addExtended(value, increment);
  if (sum === undefined || sum.infinity !== 0) {
    call.fail(ERRORS.notFiniteSum);
    return;
  }
  const text = Buffer.from(formatExtended(sum), 'latin1');
  if (storeField(call, node, text, 'hincrbyfloat', deadlineMs)) writeBulk(call.out, text);
}

/** Looks for the field in argument 2 of the hash in argument 1. */
function findField(call: Call): boolean {
  const { hash } = call.engine.collections;
  return openToWrite(call, 1, hash) && hash.find(call.bytes, call.starts[2], call.length(2));
}

/** @param deadlineMs the field's current expiry time, which is preserved */
function storeField(
  call: Call,
  node: NodeParts,
  value: Uint8Array,
  event: string,
  deadlineMs: number,
): boolean {
  const { hash } = call.engine.collections;
  if (!edit(call, node, 1, hash, NUMBER_BYTES + call.length(2))) return false;
  const { bytes, starts } = call;
  hash.find(bytes, starts[2], call.length(2));
  hash.give(bytes, starts[2], call.length(2), value, 0, value.length, deadlineMs);
  finish(call, 1, hash, event);
  return true;
}

export const HASH_NUMBER_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'hincrby',
    arity: 4,
    flags: ['write', 'denyoom', 'fast'] as const,
    access: 'RW access update',
    summary: 'Adds to the integer in a field of a hash; a missing one counts as 0.',
    since: '2.0.0',
    complexity: 'O(1)',
    syntax: 'key field increment',
    run: hincrby,
  },
  {
    name: 'hincrbyfloat',
    arity: 4,
    flags: ['write', 'denyoom', 'fast'] as const,
    access: 'RW access update',
    summary: 'Adds to the decimal number in a field of a hash; a missing one counts as 0.',
    since: '2.6.0',
    complexity: 'O(1)',
    syntax: 'key field increment',
    run: hincrbyfloat,
  },
].map(ofHash);
