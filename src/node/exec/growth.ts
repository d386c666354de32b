/** Estimates the memory that a write adds, so that a transaction can be refused up front. */
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { parseInteger } from './numbers.ts';

/** A record's header, or an element's lengths and index entry. */
const ARGUMENT_BYTES = 32;
/** Parts of collections are allocated in few sizes. */
const ROUNDING = 9 / 8;
/** A dump is compressed and has no index. */
const DUMP_EXPANSION = 3;

/** The size of the dense encoding. */
const HYPERLOGLOG_BYTES = 12 * 1024;

/** Bytes of the value at the key in an argument. */
function sizeAt(call: Call, index: number): number {
  const ref = index < call.count ? call.find(index) : 0;
  return ref === 0 ? 0 : call.engine.arena.recordBytes(ref);
}

/** 0 if the argument is not a positive integer: the command reports that itself. */
function numberAt({ bytes, starts, ends }: Call, index: number): number {
  return Math.max(0, parseInteger(bytes, starts[index], ends[index])) || 0;
}

/** Combines the sizes of the distinct values at the keys in arguments `[first, end)`. */
function sizes(
  call: Call,
  combine: (one: number, other: number) => number,
  first: number,
  end = call.count,
): number {
  const refs = new Set<number>();
  for (let index = first; index < Math.min(end, call.count); index++) refs.add(call.find(index));
  const all = [...refs].map((ref) => (ref === 0 ? 0 : call.engine.arena.recordBytes(ref)));
  return all.length === 0 ? 0 : all.reduce((one, other) => combine(one, other));
}

const sum = (one: number, other: number): number => one + other;

function hasWord(call: Call, word: string): boolean {
  for (let index = 2; index < call.count; index++) if (call.is(index, word)) return true;
  return false;
}

/** A range is taken to be small unless it names the whole set. */
function rangeBytes(call: Call): number {
  const isToEnd = ['-1', '+inf', '-inf', '+', '-'].some((bound) => call.is(4, bound));
  const isFromStart = ['0', '+inf', '-inf', '+', '-'].some((bound) => call.is(3, bound));
  return isFromStart && isToEnd && !hasWord(call, 'limit') ? sizeAt(call, 2) : 0;
}

/** For commands that store more than their arguments. */
const BEYOND_ARGUMENTS = new Map<string, (call: Call) => number>([
  ['copy', (call) => sizeAt(call, 1)],
  ['move', (call) => sizeAt(call, 1)],
  ['pfmerge', () => HYPERLOGLOG_BYTES],
  ['restore', (call) => call.length(3) * (DUMP_EXPANSION - 1)],
  ['setrange', (call) => numberAt(call, 2) - sizeAt(call, 1)],
  ['setbit', (call) => numberAt(call, 2) / 8 - sizeAt(call, 1)],
  ['bitop', (call) => sizes(call, Math.max, 3)],
  ['sort', (call) => (hasWord(call, 'store') && !hasWord(call, 'limit') ? sizeAt(call, 1) : 0)],
  ['sunionstore', (call) => sizes(call, sum, 2)],
  ['sinterstore', (call) => sizes(call, Math.min, 2)],
  ['sdiffstore', (call) => sizeAt(call, 2)],
  ['zunionstore', (call) => sizes(call, sum, 3, 3 + numberAt(call, 2))],
  ['zinterstore', (call) => sizes(call, Math.min, 3, 3 + numberAt(call, 2))],
  ['zdiffstore', (call) => sizeAt(call, 3)],
  ['zrangestore', rangeBytes],
]);

/**
 * For a script this counts its arguments, without its text.
 *
 * @param valueBytesMax a larger offset is an error of that command alone
 */
export function growthOf(call: Call, command: Command, valueBytesMax: number): number {
  if (!command.mayGrow) return 0;
  const { starts, ends, count } = call;
  const first = command.spec.group === 'scripting' ? 2 : 0;
  const ownBytes = (ends[count - 1] - starts[first]) * ROUNDING + count * ARGUMENT_BYTES;
  const moreBytes = BEYOND_ARGUMENTS.get(command.fullName)?.(call) ?? 0;
  const isInvalid = command.fullName.startsWith('set') && moreBytes > valueBytesMax;
  return Math.ceil(ownBytes + (isInvalid ? 0 : Math.max(0, moreBytes)));
}
