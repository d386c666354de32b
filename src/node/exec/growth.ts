/** Estimates the memory that a write adds, so that a transaction can be refused up front. */
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { parseInteger } from '../request/numbers.ts';

/** A record's header, or an element's lengths and index entry. */
const ARGUMENT_BYTES = 32;
/** Parts of collections are allocated in few sizes. */
const ROUNDING = 9 / 8;

/** The most that this many arguments add as elements, if they have `bytes` in all. */
export const bytesOfArguments = (bytes: number, count: number): number =>
  bytes * ROUNDING + count * ARGUMENT_BYTES;

/** Bytes of the value at the key in an argument. */
export function sizeAt(call: Call, index: number): number {
  const ref = index < call.count ? call.find(index) : 0;
  return ref === 0 ? 0 : call.engine.arena.recordBytes(ref);
}

/** 0 if the argument is not a positive integer: the command reports that itself. */
export function numberAt({ bytes, starts, ends }: Call, index: number): number {
  return Math.max(0, parseInteger(bytes, starts[index], ends[index])) || 0;
}

/** The bytes that extend the string at argument 1 to `length`; 0 if the command will refuse it. */
export function extensionTo(call: Call, length: number, valueBytesMax: number): number {
  const bytes = length - sizeAt(call, 1);
  return bytes > valueBytesMax ? 0 : bytes;
}

/** Bounds the size of an operation's result, from those of two operands. */
export const COMBINE = {
  union: (one: number, other: number) => one + other,
  inter: (one: number, other: number) => Math.min(one, other),
  diff: (one: number) => one,
  max: (one: number, other: number) => Math.max(one, other),
};

/** Combines the sizes of the distinct values at the keys in arguments `[first, end)`. */
export function combinedSize(
  call: Call,
  how: keyof typeof COMBINE,
  first: number,
  end = call.count,
): number {
  const refs = new Set<number>();
  for (let index = first; index < Math.min(end, call.count); index++) refs.add(call.find(index));
  const all = [...refs].map((ref) => (ref === 0 ? 0 : call.engine.arena.recordBytes(ref)));
  return all.length === 0 ? 0 : all.reduce(COMBINE[how]);
}

/** For a script this counts its arguments, without its text. */
export function growthOf(call: Call, command: Command): number {
  if (!command.mayGrow) return 0;
  const { starts, ends, count } = call;
  const first = command.isOfScripting ? 2 : 0;
  const ownBytes = bytesOfArguments(ends[count - 1] - starts[first], count);
  const extraBytes = command.extraBytesOf?.(call, call.valueBytesMax) ?? 0;
  return Math.ceil(ownBytes + Math.max(0, extraBytes));
}
