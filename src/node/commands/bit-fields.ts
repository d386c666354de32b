/** `BITFIELD`: integers of any width at any bit offset, most significant bit first. */
import { writeArrayHeader, writeBigInteger, writeNull } from '../../base/resp/index.ts';
import { untilNul, type Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import { extensionTo } from '../exec/growth.ts';
import { andThen, begun, STEP_ITEMS, type Rest, type Work } from '../exec/work.ts';
import { extendString } from './long-strings.ts';
import { parseInt64, parseInteger } from '../request/numbers.ts';
import { accessOfBitfield } from './options/key-options.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { bitOffset } from './bits.ts';

type Overflow = 'wrap' | 'sat' | 'fail';

interface Operation {
  readonly kind: 'get' | 'set' | 'incrby';
  readonly isSigned: boolean;
  readonly width: number;
  readonly offset: number;
  /** The number to set, or to add. */
  readonly operand: bigint;
  readonly overflow: Overflow;
}

const INVALID_TYPE =
  'ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.';

/** Returns undefined after an error reply. */
function* parseOperations(call: Call, node: NodeParts): Work<Operation[] | undefined> {
  const operations: Operation[] = [];
  let overflow: Overflow = 'wrap';
  for (let at = 2, parsed = 1; at < call.count; parsed++) {
    if (parsed % STEP_ITEMS === 0) yield;
    const left = call.count - at - 1;
    if (call.is(at, 'overflow') && left >= 1) {
      const found = (['wrap', 'sat', 'fail'] as const).find((name) => call.is(at + 1, name));
      if (found === undefined) {
        call.fail('ERR Invalid OVERFLOW type specified');
        return undefined;
      }
      overflow = found;
      at += 2;
      continue;
    }
    const kind = (['get', 'set', 'incrby'] as const).find((name) => call.is(at, name));
    if (kind === undefined || left < (kind === 'get' ? 2 : 3)) {
      call.fail(ERRORS.syntax);
      return undefined;
    }
    const operation = parseOperation(call, node, at, kind, overflow);
    if (operation === undefined) return undefined;
    operations.push(operation);
    at += kind === 'get' ? 3 : 4;
  }
  return operations;
}

function parseOperation(
  call: Call,
  node: NodeParts,
  at: number,
  kind: Operation['kind'],
  overflow: Overflow,
): Operation | undefined {
  const match = /^([iu])([1-9]\d?)$/.exec(untilNul(call.text(at + 1)));
  const isSigned = match?.[1] === 'i';
  const width = Number(match?.[2]);
  if (match === null || width > (isSigned ? 64 : 63)) {
    call.fail(INVALID_TYPE);
    return undefined;
  }
  const offset = bitOffset(call, node, at + 2, width);
  if (Number.isNaN(offset)) return undefined;
  if (kind === 'get') return { kind, isSigned, width, offset, operand: 0n, overflow };
  const operand = parseInt64(call.bytes, call.starts[at + 3], call.ends[at + 3]);
  if (operand === undefined) {
    call.fail(ERRORS.notInteger);
    return undefined;
  }
  return { kind, isSigned, width, offset, operand, overflow };
}

/** Bits past the end of the value read as zero. */
function readField(call: Call, ref: number, { offset, width, isSigned }: Operation): bigint {
  const first = Math.floor(offset / 8);
  const last = Math.floor((offset + width - 1) / 8);
  const { arena } = call.engine;
  const length = ref === 0 ? 0 : arena.valueLength(ref);
  let bits = 0n;
  for (let byte = first; byte <= last; byte++) {
    const octet = byte < length ? arena.octets(ref)[arena.valueStart(ref) + byte] : 0;
    bits = (bits << 8n) | BigInt(octet);
  }
  const field = bits >> BigInt((last + 1) * 8 - offset - width);
  return isSigned ? BigInt.asIntN(width, field) : BigInt.asUintN(width, field);
}

function writeField(call: Call, ref: number, operation: Operation, value: bigint): void {
  const { offset, width } = operation;
  const { arena } = call.engine;
  const octets = arena.octets(ref);
  const start = arena.valueStart(ref);
  let rest = BigInt.asUintN(width, value);
  for (let end = offset + width; end > offset;) {
    const byte = Math.floor((end - 1) / 8);
    const count = end - Math.max(offset, byte * 8);
    const shift = byte * 8 + 8 - end;
    const mask = ((1 << count) - 1) << shift;
    const bits = Number(BigInt.asUintN(8, rest)) << shift;
    octets[start + byte] = (octets[start + byte] & ~mask) | (bits & mask);
    rest >>= BigInt(count);
    end -= count;
  }
}

/** Applies the overflow policy. Returns undefined if the value overflows under `FAIL`. */
function fitted(value: bigint, { width, isSigned, overflow }: Operation): bigint | undefined {
  const wrapped = isSigned ? BigInt.asIntN(width, value) : BigInt.asUintN(width, value);
  if (wrapped === value || overflow === 'wrap') return wrapped;
  if (overflow === 'fail') return undefined;
  const max = (1n << BigInt(isSigned ? width - 1 : width)) - 1n;
  if (value > max) return max;
  return isSigned ? -max - 1n : 0n;
}

function valueAfter(old: bigint, operation: Operation): bigint | undefined {
  const { kind, operand, isSigned } = operation;
  if (kind === 'incrby') return fitted(old + operand, operation);
  // An unsigned field takes a negative operand as its 64-bit two's complement.
  return fitted(isSigned ? operand : BigInt.asUintN(64, operand), operation);
}

/** Returns the ranges of bytes that it has changed. */
function replyFields(call: Call, ref: number, operations: readonly Operation[]): number[] {
  const ranges: number[] = [];
  for (const operation of operations) {
    const old = readField(call, ref, operation);
    const value = operation.kind === 'get' ? old : valueAfter(old, operation);
    if (value === undefined) {
      writeNull(call.out, call.version);
      continue;
    }
    writeBigInteger(call.out, operation.kind === 'incrby' ? value : old);
    if (value === old) continue;
    writeField(call, ref, operation, value);
    const { offset, width } = operation;
    ranges.push(Math.floor(offset / 8), Math.ceil((offset + width) / 8));
  }
  return ranges;
}

function* runOperations(call: Call, node: NodeParts): Work {
  const operations = yield* parseOperations(call, node);
  if (operations === undefined) return;
  let bytes = 0;
  for (const { kind, offset, width } of operations) {
    if (kind !== 'get') bytes = Math.max(bytes, Math.ceil((offset + width) / 8));
  }
  if (bytes > 0 && call.command?.isRead === true)
    return call.fail('ERR BITFIELD_RO only supports the GET subcommand');
  const work = applyOperations(call, operations, bytes);
  yield* bytes === 0
    ? work
    : andThen(extendString(call, node, valueLength(call), bytes, () => work));
}

/** @param bytes the length that they need; 0 if they only read */
function* applyOperations(call: Call, operations: readonly Operation[], bytes: number): Work {
  let length = bytes === 0 ? 0 : valueLength(call);
  let ref = bytes === 0 ? call.string(call.read(1)) : call.resize(1, Math.max(bytes, length));
  writeArrayHeader(call.out, operations.length);
  if (operations.length > STEP_ITEMS) call.eventsSent = new Set();
  for (let from = 0; ; from += STEP_ITEMS) {
    const ranges = replyFields(call, ref, operations.slice(from, from + STEP_ITEMS));
    if (ranges.length > 0 || length < bytes) call.patched(1, ref, length, ranges);
    if (from + STEP_ITEMS >= operations.length) return;
    yield;
    [ref, length] = [call.find(1), Math.max(bytes, length)];
  }
}

const bitfield = (call: Call, node: NodeParts): Rest => begun(runOperations(call, node));

function valueLength(call: Call): number {
  const ref = call.string(call.find(1));
  return ref === 0 ? 0 : call.engine.arena.valueLength(ref);
}

/** About the length that the request's writes need, if it is valid. */
function lengthWritten(call: Call): number {
  let bits = 0;
  for (let at = 2; at + 3 < call.count; at++) {
    if (!call.is(at, 'set') && !call.is(at, 'incrby')) continue;
    const after = (index: number, skipped: number): number =>
      parseInteger(call.bytes, call.starts[index] + skipped, call.ends[index]);
    const offset = after(at + 2, 0) || after(at + 2, 1) * Math.min(64, after(at + 1, 1));
    if (offset > bits) bits = offset;
  }
  return bits / 8;
}

const first = { first: 1, last: 1, step: 1 };

export const BIT_FIELD_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'bitfield',
    arity: -2,
    flags: ['write', 'denyoom'],
    keys: [{ ...first, access: 'RW access update variable_flags', accessOf: accessOfBitfield }],
    isStateless: true,
    group: 'bitmap',
    summary: 'Reads, sets and increments integers of any width in a string.',
    since: '3.2.0',
    complexity: 'O(1) for each integer',
    syntax:
      'key [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] ' +
      '<SET encoding offset value | INCRBY encoding offset increment> ' +
      '[GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] ' +
      '<SET encoding offset value | INCRBY encoding offset increment> ...]]',
    event: 'setbit',
    extraBytesOf: (call, sizes) => extensionTo(call, sizes, lengthWritten(call)),
    run: bitfield,
  },
  {
    name: 'bitfield_ro',
    arity: -2,
    flags: ['readonly', 'fast'],
    keys: [{ ...first, access: 'RO access' }],
    isStateless: true,
    group: 'bitmap',
    summary: 'Reads integers of any width in a value.',
    since: '6.0.0',
    complexity: 'O(1) for each integer',
    syntax: 'key [GET encoding offset [GET encoding offset ...]]',
    run: bitfield,
  },
];
