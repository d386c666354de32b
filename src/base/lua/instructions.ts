/**
 * A small assembler: WebAssembly instructions as nested expressions. Each function returns its
 * encoding (https://www.w3.org/TR/wasm-core-2/, chapter 5). Values are 32-bit integers unless the
 * name says otherwise.
 */

export type Code = readonly number[];

export const [I32, I64, F32, F64] = [0x7f, 0x7e, 0x7d, 0x7c];
export const END = 0x0b;
export const NO_RESULT = 0x40;

/** Unsigned LEB128. */
export function unsigned(value: number): Code {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...unsigned(value >>> 7)];
}

function signed(value: number): Code {
  const isLast = value >= -0x40 && value < 0x40;
  return isLast ? [value & 0x7f] : [(value & 0x7f) | 0x80, ...signed(value >> 7)];
}

/** A module's magic number and version. */
export const PREAMBLE: Code = [0, 97, 115, 109, 1, 0, 0, 0];
export const sized = (code: Code): Code => unsigned(code.length).concat(code);
export const list = (items: readonly Code[]): Code => unsigned(items.length).concat(...items);
export const section = (id: number, items: readonly Code[]): Code =>
  [id].concat(sized(list(items)));

export const int = (value: number): Code => [0x41, ...signed(value)];
export const double = (value: number): Code => [
  0x44,
  ...new Uint8Array(Float64Array.of(value).buffer),
];

/** Zero of a value type; nothing for `NO_RESULT`. */
export function zeroOf(type: number): Code {
  if (type === NO_RESULT) return [];
  const bytes = type === F64 ? 8 : type === F32 ? 4 : 1;
  return [0x41 + I32 - type, ...new Uint8Array(bytes)];
}

/** A parameter or a local variable. */
export const local = (index: number): Code => [0x20, index];
export const setLocal = (index: number, value: Code): Code => [...value, 0x21, index];
export const global = (index: number): Code => [0x23, ...unsigned(index)];
export const setGlobal = (index: number, value: Code): Code => [...value, 0x24, ...unsigned(index)];

const loadBy =
  (operation: number) =>
  (address: Code, offset = 0): Code => [...address, operation, 0, ...unsigned(offset)];
export const load = loadBy(0x28);
export const loadLong = loadBy(0x29);
export const loadDouble = loadBy(0x2b);
export const loadByte = loadBy(0x2d);
export const loadOf = (type: number, address: Code): Code => loadBy(0x28 + I32 - type)(address);
export const store = (type: number, address: Code, value: Code): Code => [
  ...[...address, ...value],
  ...[0x36 + I32 - type, 0, 0],
];

const binary =
  (operation: number) =>
  (one: Code, other: Code): Code => [...one, ...other, operation];
export const isEqual = binary(0x46);
export const isUnequal = binary(0x47);
/** Unsigned comparison. */
export const isBelow = binary(0x49);
/** Signed comparison. */
export const isAtMost = binary(0x4c);
export const isDoubleBelow = binary(0x63);
export const add = binary(0x6a);
export const subtract = binary(0x6b);
export const multiply = binary(0x6c);
export const xor = binary(0x73);
export const shiftLeft = binary(0x74);
/** Fills with zeros. */
export const shiftRight = binary(0x76);
export const rotateLeft = binary(0x77);
export const not = (value: Code): Code => [...value, 0x45];
/** The number of set bits. */
export const onesIn = (value: Code): Code => [...value, 0x69];
export const onesInLong = (value: Code): Code => [...value, 0x7b, 0xa7];

const choose = (condition: Code, then: Code, otherwise: Code): Code => [
  ...[...condition, 0x04, I32],
  ...[...then, 0x05, ...otherwise, END],
];
/** `all` and `any` short-circuit. */
export const all = (...conditions: Code[]): Code =>
  conditions.reduceRight((rest, first) => choose(first, rest, int(0)));
export const any = (...conditions: Code[]): Code =>
  conditions.reduceRight((rest, first) => choose(first, int(1), rest));

export const when = (condition: Code, ...body: Code[]): Code => [
  ...[...condition, 0x04, NO_RESULT],
  ...[...body.flat(), END],
];
export const doWhile = (body: readonly Code[], condition: Code): Code => [
  ...[0x03, NO_RESULT, ...body.flat()],
  ...[...condition, 0x0d, 0, END],
];
export const returns = (value: Code): Code => [...value, 0x0f];
export const drop = (value: Code): Code => [...value, 0x1a];
export const call = (index: number, ...args: Code[]): Code => [
  ...args.flat(),
  0x10,
  ...unsigned(index),
];
/** Calls an entry of the table of functions, which must be of the module's first type. */
export const callEntry = (entry: Code, ...args: Code[]): Code => [
  ...args.flat(),
  ...entry,
  ...[0x11, 0, 0],
];
