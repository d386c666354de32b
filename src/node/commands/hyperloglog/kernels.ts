/**
 * SIMD loops over all registers. `registers` has one per byte; the packed form has six bits each.
 */
import { wasm } from '../../../base/lua/index.ts';
import { copyBytes } from '../../../base/runtime/index.ts';
import {
  AT,
  FIRST_VECTOR,
  forEach,
  increase,
  lazyKernels,
  PAGE_BYTES,
  RESULT,
  vector,
  VECTOR_BYTES,
} from '../algorithms/kernels.ts';

type Code = wasm.Code;
const { int, local, onesIn, setLocal } = wasm;

/** The registers begin at 0 in the kernels' memory, and their packed form here. */
const PACKED_AT = PAGE_BYTES / 2;
const PACKED_SHARE = 6 / 8;
/** Parameters: the number of registers, and a place in the packed form or a rank. */
const [COUNT, PACKED, RANK] = [0, 1, 1];

/** Each word has four registers. Register `n` is `2 * n` bits lower when they are packed. */
const eachOfFour = (moved: (shift: Code, packedMask: Code) => Code): Code =>
  [0, 1, 2, 3]
    .map((n) => moved(int(2 * n), vector.of32(0x3f << (6 * n))))
    .reduce((all, one) => vector.or(all, one));

const kernels = lazyKernels(1, () => {
  const [own, held] = [vector.load(local(AT)), local(FIRST_VECTOR)];
  const hold = (value: Code): Code => setLocal(FIRST_VECTOR, value);
  const forAll = (...body: Code[]): Code => forEach(VECTOR_BYTES, local(COUNT), ...body);
  const advance = increase(PACKED, int(VECTOR_BYTES * PACKED_SHARE));
  const threeToFour = [0, 1, 2, 0, 3, 4, 5, 0, 6, 7, 8, 0, 9, 10, 11, 0];
  const fourToThree = [0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, 0, 0, 0, 0];
  const unpacked = eachOfFour((shift, mask) => vector.shiftLeft32(vector.and(held, mask), shift));
  const matches = vector.bitmask8(vector.equal8(own, held));
  return {
    merge: forAll(
      hold(vector.load(local(PACKED))),
      hold(vector.shuffle(held, threeToFour)),
      vector.store(local(AT), 0, vector.max8(own, unpacked)),
      advance,
    ),
    pack: forAll(
      hold(own),
      hold(eachOfFour((shift, mask) => vector.and(vector.shiftRight32(held, shift), mask))),
      vector.store(local(PACKED), 0, vector.shuffle(held, fourToThree)),
      advance,
    ),
    count: [...hold(vector.splat8(local(RANK))), ...forAll(increase(RESULT, onesIn(matches)))],
  };
});

/** Raises the registers to the packed ones at `start`. */
export function mergePacked(registers: Uint8Array, packed: Uint8Array, start: number): void {
  const { bytes, merge } = kernels();
  bytes.set(registers);
  copyBytes(packed, start, bytes, PACKED_AT, registers.length * PACKED_SHARE);
  merge(registers.length, PACKED_AT);
  copyBytes(bytes, 0, registers, 0, registers.length);
}

export function putPacked(registers: Uint8Array, packed: Uint8Array, start: number): void {
  const { bytes, pack } = kernels();
  bytes.set(registers);
  pack(registers.length, PACKED_AT);
  copyBytes(bytes, PACKED_AT, packed, start, registers.length * PACKED_SHARE);
}

/** Sets `histogram` to the number of registers with each rank. */
export function countRanks(registers: Uint8Array, histogram: Int32Array): void {
  const { bytes, count } = kernels();
  bytes.set(registers);
  for (let rank = 0, left = registers.length; rank < histogram.length; left -= histogram[rank++]) {
    histogram[rank] = left === 0 ? 0 : count(registers.length, rank);
  }
}
