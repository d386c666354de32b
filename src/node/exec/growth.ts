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

/** What is known of the value at the key in an argument, when the command will run. */
export interface Sizes {
  /** Bounds on its bytes. */
  least(call: Call, index: number): number;
  most(call: Call, index: number): number;
  /**
   * Bounds the result of an operation on all the keys that the command only reads.
   *
   * @param isSorted whether it is a sorted set, which takes more for the members of a plain set
   */
  combined(how: keyof typeof COMBINE, isSorted?: boolean): number;
}

/** More than any node can hold. */
export const UNKNOWN_BYTES = 2 ** 40;

const PRESENT_SIZES: Sizes = {
  least: sizeAt,
  most: sizeAt,
  // Such a command reserves its result by itself.
  combined: () => 0,
};
/** For a command that is only queued. */
export const UNKNOWN_SIZES: Sizes = {
  ...PRESENT_SIZES,
  least: () => 0,
  most: () => UNKNOWN_BYTES,
  combined: () => UNKNOWN_BYTES,
};
/** For one of a running transaction, if no command before it can make a value smaller. */
export const UNSHRUNK_SIZES: Sizes = { ...UNKNOWN_SIZES, least: sizeAt };

/** 0 if the argument is not a positive integer: the command reports that itself. */
export function numberAt({ bytes, starts, ends }: Call, index: number): number {
  return Math.max(0, parseInteger(bytes, starts[index], ends[index])) || 0;
}

/** The bytes that extend the string at argument 1 to `length`; 0 if the command will refuse it. */
export function extensionTo(call: Call, sizes: Sizes, length: number): number {
  return length > call.valueBytesMax ? 0 : length - sizes.least(call, 1);
}

/** The number at this distance behind an option, such as the count of `LIMIT`; undefined if there is none. */
export function limitOf(
  call: Call,
  from: number,
  option: string,
  distance: number,
): number | undefined {
  for (let at = call.count - 1 - distance; at >= from; at--) {
    if (!call.is(at, option)) continue;
    return call.is(at + distance, '0') ? 0 : numberAt(call, at + distance) || undefined;
  }
  return undefined;
}

/** Bounds the size of an operation's result, from those of two operands. */
export const COMBINE = {
  union: (one: number, other: number) => one + other,
  inter: (one: number, other: number) => Math.min(one, other),
  diff: (one: number) => one,
  max: (one: number, other: number) => Math.max(one, other),
};

/** What its arguments add. For a script that is without its text. */
export function ownGrowthOf({ starts, ends, count }: Call, command: Command): number {
  if (!command.mayGrow || command.reservesExtra) return 0;
  const first = command.isOfScripting ? 2 : 0;
  return Math.ceil(bytesOfArguments(ends[count - 1] - starts[first], count));
}

export function extraGrowthOf(call: Call, { extraBytesOf }: Command, sizes: Sizes): number {
  return extraBytesOf === undefined ? 0 : Math.ceil(Math.max(0, extraBytesOf(call, sizes)));
}

/** A command that stores a result reserves that by itself. */
export const growthOf = (call: Call, command: Command): number =>
  ownGrowthOf(call, command) +
  (command.storesResult || command.reservesExtra ? 0 : extraGrowthOf(call, command, PRESENT_SIZES));
