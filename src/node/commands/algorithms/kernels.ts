/**
 * Small WebAssembly functions for loops over many bytes, with the SIMD instructions that JavaScript
 * lacks. Their input must be copied into the module's memory, which costs far less than they save.
 *
 * Reference: WebAssembly Core Specification 2.0, "Binary Format".
 */
import { Instance, Module, wasm } from '../../../base/lua/index.ts';

type Code = wasm.Code;
const { add, doWhile, END, I32, int, isBelow, list, local, section, setLocal, sized, unsigned } =
  wasm;

export const PAGE_BYTES = 64 * 1024;
export const VECTOR_BYTES = 16;

/** A kernel's local variables follow its three parameters: its result, a position, and vectors. */
export const [RESULT, AT, FIRST_VECTOR] = [3, 4, 5];
const VECTORS = 6;
const V128 = 0x7b;

export type Kernels<Name extends string> = {
  /** For one caller at a time. */
  readonly bytes: Uint8Array;
} & Readonly<Record<Name, (first?: number, second?: number, third?: number) => number>>;

const simd =
  (operation: number, ...immediates: number[]) =>
  (...operands: Code[]): Code => [...operands.flat(), 0xfd, ...unsigned(operation), ...immediates];

/** The numbers in the names are the bits of a lane. Lanes are unsigned. */
export const vector = {
  load: (address: Code, offset = 0): Code => simd(0x00, 0, ...unsigned(offset))(address),
  store: (address: Code, offset: number, value: Code): Code =>
    simd(0x0b, 0, ...unsigned(offset))(address, value),
  /** A constant whose words are `even` and `odd` in turn. */
  of32: (even: number, odd = even): Code =>
    simd(0x0c, ...new Uint8Array(Uint32Array.of(even, odd, even, odd).buffer))(),
  /** The bytes at these places. `value` is evaluated twice. */
  shuffle: (value: Code, places: readonly number[]): Code => simd(0x0d, ...places)(value, value),
  splat8: simd(0x0f),
  equal8: simd(0x23),
  and: simd(0x4e),
  andNot: simd(0x4f),
  or: simd(0x50),
  xor: simd(0x51),
  bitmask8: simd(0x64),
  max8: simd(0x79),
  shiftLeft32: simd(0xab),
  shiftRight32: simd(0xad),
  shiftRight64: simd(0xcd),
  add64: simd(0xce),
  multiply64: simd(0xd5),
  /** The products of the first two words, with 64 bits each. */
  multiplyLow32: simd(0xde),
};

export const increase = (variable: number, by: Code): Code =>
  setLocal(variable, add(local(variable), by));

/** Runs the body at least once, for each `stride` of `AT` from 0 to below `length`. */
export const forEach = (stride: number, length: Code, ...body: Code[]): Code =>
  doWhile([...body, increase(AT, int(stride))], isBelow(local(AT), length));

/** The kernels are assembled and compiled at their first use. */
export function lazyKernels<Name extends string>(
  pages: number,
  bodies: () => Readonly<Record<Name, Code>>,
): () => Kernels<Name> {
  type Exports = Kernels<Name> & { readonly memory: { readonly buffer: ArrayBuffer } };
  let kernels: Kernels<Name> | undefined;
  return () => {
    if (kernels !== undefined) return kernels;
    const { exports } = new Instance<Exports>(new Module(assemble(pages, bodies())), {});
    return (kernels = { ...exports, bytes: new Uint8Array(exports.memory.buffer) });
  };
}

function assemble(pages: number, bodies: Readonly<Record<string, Code>>): Uint8Array {
  const named = (name: string): Code => sized([...Buffer.from(name)]);
  const variables = list([
    [2, I32],
    [VECTORS, V128],
  ]);
  const types = Object.keys(bodies).map(() => [0]);
  const exported = Object.keys(bodies).map((name, index) => [...named(name), 0, index]);
  const codes = Object.values(bodies).map((body) => [...variables, ...body, ...local(RESULT), END]);
  return Uint8Array.from([
    ...wasm.PREAMBLE,
    ...section(1, [[0x60, 3, I32, I32, I32, 1, I32]]),
    ...section(3, types),
    ...section(5, [[1, pages, pages]]),
    ...section(7, [[...named('memory'), 2, 0], ...exported]),
    ...section(10, codes.map(sized)),
  ]);
}
