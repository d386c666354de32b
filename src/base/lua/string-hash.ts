/**
 * Replaces the hash by which Lua interns strings. The original samples 32 bytes of a string, so documents
 * or keys that differ only in an ID often collide, and loading them takes quadratic time.
 *
 * Short strings are hashed as in Redis, byte by byte, so that `pairs` gives the same order. Longer ones
 * are hashed by words, which is ten times as fast.
 *
 * The function's index and its locals are those of the build that `instrumented.ts` accepts.
 */
import * as wasm from './instructions.ts';
import {
  OP,
  readBodies,
  Reader,
  readImports,
  readLocals,
  readSections,
  SECTION,
} from './wasm-reader.ts';

const { add, doWhile, int, isBelow, load, loadByte, local, multiply, setLocal, when, xor } = wasm;
const { rotateLeft, shiftLeft, shiftRight, subtract } = wasm;

/** `luaS_newlstr(state, text, length)` */
const NEW_STRING = 389;
const [TEXT, LENGTH, LEFT, HASH] = [1, 2, 3, 4];
const SHORT_BYTES_MAX = 128;
const BLOCK_BYTES = 16;
/** Odd numbers with well-mixed bits: one for each word of a block, and one for the hash. */
const WORD_FACTORS = [0x2c1b_3c6d, 0x297a_2d39, 0x7feb_352d, 0x6ba6_4b1f];
const FACTOR = int(0x61c8_8647);

const [hash, left] = [local(HASH), local(LEFT)];
const next = add(local(TEXT), left);

/** A product keeps a change in a word's high bits there, so each word is rotated to another place. */
const block = WORD_FACTORS.map((factor, at) =>
  rotateLeft(multiply(load(next, 4 * at), int(factor)), int(8 * at)),
).reduce((sum, word) => add(sum, word));

const hashBlocks = doWhile(
  [
    setLocal(LEFT, subtract(left, int(BLOCK_BYTES))),
    setLocal(HASH, rotateLeft(multiply(xor(hash, block), FACTOR), int(15))),
  ],
  isBelow(int(BLOCK_BYTES), left),
);

const spread = add(shiftLeft(hash, int(5)), shiftRight(hash, int(2)));
const hashBytes = doWhile(
  [setLocal(LEFT, subtract(left, int(1))), setLocal(HASH, xor(hash, add(spread, loadByte(next))))],
  left,
);

/** Both loops run from the end of the text to its start. */
const HASHING: wasm.Code = [
  setLocal(HASH, local(LENGTH)),
  setLocal(LEFT, local(LENGTH)),
  when(isBelow(int(SHORT_BYTES_MAX), left), hashBlocks),
  when(left, hashBytes),
].flat();

export function withWholeHash(binary: Uint8Array): Uint8Array {
  const sections = readSections(binary);
  const { functions } = readImports(sections.get(SECTION.import));
  const codes = readBodies(sections.get(SECTION.code), functions.length).map(({ index, code }) =>
    wasm.sized(index === NEW_STRING ? replaceHashing(code) : [...code]),
  );
  sections.set(SECTION.code, Uint8Array.from(wasm.list(codes)));
  const parts = [...sections].flatMap(([id, content]) => [[id], wasm.sized([...content])]);
  return Uint8Array.from(wasm.PREAMBLE.concat(...parts));
}

/** The original hashes in the instructions before its first `block`. */
function replaceHashing(code: Uint8Array): wasm.Code {
  const reader = new Reader(code);
  readLocals(reader);
  const start = reader.at;
  while (code[reader.at] !== OP.block) reader.skipOperands(reader.byte());
  return [...code.subarray(0, start), ...HASHING, ...code.subarray(reader.at)];
}
