/** Bitmap commands. Bit 0 is the most significant bit of the first byte. */
import { REPLIES, writeEncoded, writeInteger } from '../../base/resp/index.ts';
import type { Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import { parseInteger } from '../request/numbers.ts';
import { extensionTo, numberAt } from '../exec/growth.ts';
import type { Rest } from '../exec/work.ts';
import { extendString } from './long-strings.ts';
import type { NodeCommand, NodeParts } from '../node-parts.ts';
import { countOnes, onesIn, skipBytes } from './bit-scans.ts';

const group = 'bitmap';
const HASH = 0x23;

/** Redis's default limit. For a smaller offset, the error names the setting that rejected it. */
const OFFSET_MAX = 2 ** 32;

/**
 * Parses a bit offset. Returns NaN after an error reply.
 *
 * @param width the field width that `#N` is multiplied by; 0 if `#` is not allowed
 */
export function bitOffset(call: Call, node: NodeParts, index = 2, width = 0): number {
  const text = 'ERR bit offset is not an integer or out of range';
  const { bytes, starts, ends } = call;
  const isCounted = width > 0 && bytes[starts[index]] === HASH && ends[index] > starts[index];
  const given = parseInteger(bytes, starts[index] + (isCounted ? 1 : 0), ends[index]);
  const offset = isCounted ? given * width : given;
  if (offset >= 0 && Math.floor(offset / 8) < node.requestSettings.valueBytesMax) return offset;
  const isOurLimit = offset >= 0 && offset < OFFSET_MAX;
  call.fail(isOurLimit ? `${text} (proto-max-bulk-len)` : text);
  return NaN;
}

function getbit(call: Call, node: NodeParts): void {
  const offset = bitOffset(call, node);
  if (Number.isNaN(offset)) return;
  writeInteger(call.out, bitAt(call, call.string(call.read(1)), offset));
}

function bitAt(call: Call, ref: number, offset: number): number {
  const byte = Math.floor(offset / 8);
  const { arena } = call.engine;
  if (ref === 0 || byte >= arena.valueLength(ref)) return 0;
  return (arena.octets(ref)[arena.valueStart(ref) + byte] >>> (7 - (offset % 8))) & 1;
}

function setbit(call: Call, node: NodeParts): Rest {
  const offset = bitOffset(call, node);
  if (Number.isNaN(offset)) return;
  if (!call.is(3, '0') && !call.is(3, '1')) {
    call.fail('ERR bit is not an integer or out of range');
    return;
  }
  const lengthBefore = valueLength(call, call.string(call.find(1)));
  return extendString(call, node, lengthBefore, Math.floor(offset / 8) + 1, () =>
    writeBit(call, offset),
  );
}

function writeBit(call: Call, offset: number): void {
  const byte = Math.floor(offset / 8);
  const old = call.find(1);
  const before = bitAt(call, old, offset);
  const lengthBefore = valueLength(call, old);
  const ref = call.resize(1, Math.max(byte + 1, lengthBefore));
  const { arena } = call.engine;
  const octets = arena.octets(ref);
  const at = arena.valueStart(ref) + byte;
  const mask = 0x80 >>> (offset % 8);
  if (call.is(3, '1')) octets[at] |= mask;
  else octets[at] &= ~mask;
  const isSame = byte < lengthBefore && (before === 1) === call.is(3, '1');
  if (!isSame) call.patched(1, ref, lengthBefore, [byte, byte + 1]);
  writeInteger(call.out, before);
}

function valueLength(call: Call, ref: number): number {
  return ref === 0 ? 0 : call.engine.arena.valueLength(ref);
}

/** An inclusive range of bit offsets; empty if `last` < `first`. */
interface BitRange {
  first: number;
  last: number;
}

interface RangeOptions {
  start: number;
  end: number;
  isEndGiven: boolean;
  inBits: boolean;
}

/** Returns true for `BIT`, false for `BYTE`, and undefined after an error reply. */
function parseUnit(call: Call, index: number): boolean | undefined {
  if (call.is(index, 'bit')) return true;
  if (call.is(index, 'byte')) return false;
  call.fail(ERRORS.syntax);
  return undefined;
}

function rangeWithin(valueBytes: number, options: RangeOptions): BitRange {
  const unit = options.inBits ? 1 : 8;
  const total = (valueBytes * 8) / unit;
  const { start, end } = options;
  const first = Math.max(0, start < 0 ? total + start : start);
  const last = Math.min(total - 1, Math.max(0, end < 0 ? total + end : end));
  return first > last
    ? { first: 0, last: -1 }
    : { first: first * unit, last: (last + 1) * unit - 1 };
}

function bitcount(call: Call): void {
  const options = parseCountRange(call);
  if (options === undefined) return;
  const ref = call.string(call.read(1));
  const { start, end } = options;
  if (ref === 0 || (start < 0 && end < 0 && call.count > 3 && call.isAbove(2, 3))) {
    writeEncoded(call.out, REPLIES.zero);
    return;
  }
  const { arena } = call.engine;
  const range = rangeWithin(arena.valueLength(ref), options);
  writeInteger(call.out, countInRange(arena.octets(ref), arena.valueStart(ref), range));
}

function parseCountRange(call: Call): RangeOptions | undefined {
  const options = { start: 0, end: -1, isEndGiven: false, inBits: false };
  if (call.count === 2) return options;
  if (call.count === 3 || call.count > 5) {
    call.fail(ERRORS.syntax);
    return undefined;
  }
  options.start = call.integer(2);
  if (Number.isNaN(options.start)) return undefined;
  options.end = call.integer(3);
  if (Number.isNaN(options.end)) return undefined;
  if (call.count === 4) return options;
  const inBits = parseUnit(call, 4);
  return inBits === undefined ? undefined : { ...options, inBits };
}

function countInRange(octets: Uint8Array, valueStart: number, { first, last }: BitRange): number {
  if (last < first) return 0;
  const firstByte = valueStart + Math.floor(first / 8);
  const lastByte = valueStart + Math.floor(last / 8);
  const before = onesIn(octets[firstByte] & ~(0xff >>> (first % 8)));
  const after = onesIn(octets[lastByte] & (0x7f >>> (last % 8)));
  return countOnes(octets, firstByte, lastByte + 1) - before - after;
}

function bitpos(call: Call): void {
  const bit = call.integer(2);
  if (Number.isNaN(bit)) return;
  if (bit !== 0 && bit !== 1) {
    call.fail('ERR The bit argument must be 1 or 0.');
    return;
  }
  const options = parsePositionRange(call);
  if (options === undefined) return;
  const ref = call.string(call.read(1));
  if (ref === 0) {
    writeInteger(call.out, bit === 1 ? -1 : 0);
    return;
  }
  const { arena } = call.engine;
  const length = arena.valueLength(ref);
  const range = rangeWithin(length, options);
  const at = findBit(arena.octets(ref), arena.valueStart(ref), range, bit);
  // The value counts as zero-padded, unless the client gave an end.
  const isZeroBeyond = at === -1 && bit === 0 && !options.isEndGiven && range.last >= range.first;
  writeInteger(call.out, isZeroBeyond ? length * 8 : at);
}

/** Redis validates the unit before the end. */
function parsePositionRange(call: Call): RangeOptions | undefined {
  const options = { start: 0, end: -1, isEndGiven: call.count >= 5, inBits: false };
  if (call.count === 3) return options;
  if (call.count > 6) {
    call.fail(ERRORS.syntax);
    return undefined;
  }
  options.start = call.integer(3);
  if (Number.isNaN(options.start)) return undefined;
  const inBits = call.count === 6 ? parseUnit(call, 5) : false;
  if (inBits === undefined) return undefined;
  if (call.count >= 5) options.end = call.integer(4);
  return Number.isNaN(options.end) ? undefined : { ...options, inBits };
}

/** The first position of `bit` in a range of bits, or -1. */
function findBit(octets: Uint8Array, start: number, range: BitRange, bit: number): number {
  const without = bit === 1 ? 0 : 0xff;
  const { first, last } = range;
  const end = start + Math.floor(last / 8) + 1;
  let at = first;
  while (at <= last) {
    const byte = octets[start + Math.floor(at / 8)];
    if (at % 8 === 0 && byte === without) {
      at = (skipBytes(octets, start + at / 8, end, without) - start) * 8;
    } else if (((byte >>> (7 - (at % 8))) & 1) === bit) return at;
    else at++;
  }
  return -1;
}

const first = { first: 1, last: 1, step: 1 };

export const BIT_COMMANDS: readonly NodeCommand[] = [
  {
    name: 'getbit',
    arity: 3,
    flags: ['readonly', 'fast'],
    keys: [{ ...first, access: 'RO access' }],
    isStateless: true,
    group,
    summary: 'Returns one bit of a value.',
    since: '2.2.0',
    complexity: 'O(1)',
    syntax: 'key offset',
    run: getbit,
  },
  {
    name: 'setbit',
    arity: 4,
    flags: ['write', 'denyoom'],
    keys: [{ ...first, access: 'RW access update' }],
    isStateless: true,
    group,
    summary: 'Sets one bit of a value, extending it if needed; returns the previous bit.',
    since: '2.2.0',
    complexity: 'O(1), or O(N) amortized with N the bytes by which the value grows',
    syntax: 'key offset value',
    event: 'setbit',
    extraBytesOf: (call, sizes) => extensionTo(call, sizes, numberAt(call, 2) / 8),
    run: setbit,
  },
  {
    name: 'bitcount',
    arity: -2,
    flags: ['readonly'],
    keys: [{ ...first, access: 'RO access' }],
    isStateless: true,
    group,
    summary: 'Returns how many bits are set in a value or a part of it.',
    since: '2.6.0',
    complexity: 'O(N) with N the length of the part',
    syntax: 'key [start end [BYTE | BIT]]',
    mayBeSlow: true,
    run: bitcount,
  },
  {
    name: 'bitpos',
    arity: -3,
    flags: ['readonly'],
    keys: [{ ...first, access: 'RO access' }],
    isStateless: true,
    group,
    summary: 'Returns the position of the first 0 or 1 in the bits of a value or a part of it.',
    since: '2.8.7',
    complexity: 'O(N) with N the length of the part',
    syntax: 'key bit [start [end [BYTE | BIT]]]',
    mayBeSlow: true,
    run: bitpos,
  },
];
