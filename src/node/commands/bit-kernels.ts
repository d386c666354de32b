/** Counts and combines blocks of bits. */
import { wasm } from '../../base/lua/index.ts';
import {
  AT,
  forEach,
  increase,
  lazyKernels,
  PAGE_BYTES,
  RESULT,
  vector,
  VECTOR_BYTES,
} from './algorithms/kernels.ts';

const { add, loadLong, local, onesInLong } = wasm;

/** The memory has `BLOCKS` blocks of this size, with arbitrary contents. */
export const BLOCK_BYTES = PAGE_BYTES;
const BLOCKS = 4;

/** `(target, source, length)`: combines `length` bytes into `target`, overrunning by up to 15. */
function combine(operation: (one: wasm.Code, other: wasm.Code) => wasm.Code): wasm.Code {
  const [target, source] = [0, 1].map((parameter) => add(local(parameter), local(AT)));
  const combined = operation(vector.load(target), vector.load(source));
  return forEach(VECTOR_BYTES, local(2), vector.store(target, 0, combined));
}

export const bitKernels = lazyKernels(BLOCKS, () => ({
  /** `(length)`: the number of set bits in the first `length` bytes, a multiple of 8 and not 0. */
  count: forEach(8, local(0), increase(RESULT, onesInLong(loadLong(local(AT))))),
  and: combine(vector.and),
  andNot: combine(vector.andNot),
  or: combine(vector.or),
  xor: combine(vector.xor),
}));
