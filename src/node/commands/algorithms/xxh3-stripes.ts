/** The loop of XXH3 for long inputs, which adds stripes of 64 bytes to eight sums. */
import { wasm } from '../../../base/lua/index.ts';
import { copyBytes, viewOf } from '../../../base/runtime/index.ts';
import {
  AT,
  FIRST_VECTOR,
  forEach,
  increase,
  lazyKernels,
  vector,
  VECTOR_BYTES,
} from './kernels.ts';

type Code = wasm.Code;
const { int, isEqual, local, setLocal, when } = wasm;

const STRIPE_BYTES = 64;
/** Places in the secret. A stripe's key begins eight bytes after that of the one before. */
const [LAST_KEY, SCRAMBLE_KEY] = [121, 128];
const SCRAMBLE_PRIME = 0x9e37_79b1;
/** Places in the kernel's memory, which begins with the sums. */
const [SECRET_AT, INPUT_AT] = [64, 256];
/** Whole blocks of sixteen stripes, which fit the first-level cache. */
const PIECE_BYTES = 16 * 1024;
/** Parameters and variables. */
const [LENGTH, KEY] = [0, 1];
const [DATA, KEYED, FIRST_SUM] = [FIRST_VECTOR, FIRST_VECTOR + 1, FIRST_VECTOR + 2];

const eachPair = (body: (sum: number, offset: number) => Code): Code =>
  [0, 1, 2, 3].flatMap((pair) => body(FIRST_SUM + pair, pair * VECTOR_BYTES));

function wordsOf(variable: number, ...words: number[]): Code {
  const places = words.flatMap((word) => [0, 1, 2, 3].map((byte) => word * 4 + byte));
  return vector.shuffle(local(variable), places);
}

function accumulate(sum: number, offset: number): Code {
  const product = vector.multiplyLow32(wordsOf(KEYED, 0, 2, 0, 2), wordsOf(KEYED, 1, 3, 1, 3));
  return [
    ...setLocal(DATA, vector.load(local(AT), INPUT_AT + offset)),
    ...setLocal(KEYED, vector.xor(local(DATA), vector.load(local(KEY), SECRET_AT + offset))),
    ...setLocal(sum, vector.add64(local(sum), vector.add64(product, wordsOf(DATA, 2, 3, 0, 1)))),
  ];
}

function scramble(sum: number, offset: number): Code {
  const mixed = vector.xor(local(sum), vector.shiftRight64(local(sum), int(47)));
  const keyed = vector.xor(mixed, vector.load(int(SCRAMBLE_KEY), SECRET_AT + offset));
  return setLocal(sum, vector.multiply64(keyed, vector.of32(SCRAMBLE_PRIME, 0)));
}

const kernels = lazyKernels(1, () => ({
  add: [
    ...eachPair((sum, offset) => setLocal(sum, vector.load(int(offset)))),
    ...forEach(
      STRIPE_BYTES,
      local(LENGTH),
      eachPair(accumulate),
      increase(KEY, int(8)),
      when(isEqual(local(KEY), int(SCRAMBLE_KEY)), eachPair(scramble), setLocal(KEY, int(0))),
    ),
    ...eachPair((sum, offset) => vector.store(int(offset), 0, local(sum))),
  ],
}));

/** The sums after all stripes, valid until the next call. */
export function sumsOfStripes(
  input: Uint8Array,
  firstSums: Uint8Array,
  secret: Uint8Array,
): DataView {
  const { bytes, add } = kernels();
  bytes.set(firstSums);
  bytes.set(secret, SECRET_AT);
  const end = (input.length - 1) & -STRIPE_BYTES;
  for (let at = 0; at < end; at += PIECE_BYTES) {
    const length = Math.min(PIECE_BYTES, end - at);
    copyBytes(input, at, bytes, INPUT_AT, length);
    add(length, 0);
  }
  copyBytes(input, input.length - STRIPE_BYTES, bytes, INPUT_AT, STRIPE_BYTES);
  add(STRIPE_BYTES, LAST_KEY);
  return viewOf(bytes);
}
