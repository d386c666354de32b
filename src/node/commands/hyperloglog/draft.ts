/**
 * A copy of a HyperLogLog that a command changes and then stores.
 *
 * The same registers have many sparse encodings. Runs are split and joined by the rules of Redis,
 * so the same commands give the same bytes.
 */
import { copyBytes, viewOf, withView } from '../../../base/runtime/index.ts';
import {
  DENSE,
  DENSE_BYTES,
  ENCODING_AT,
  HEADER_BYTES,
  LONG_RUN,
  mergeInto,
  raiseDense,
  runBytes,
  runLength,
  runValue,
  VALUE_RUN,
} from './encodings.ts';
import { putPacked } from './kernels.ts';
import { REGISTERS } from './registers.ts';

/** Redis' `hll-sparse-max-bytes`: a value that would grow beyond it becomes dense. */
export const SPARSE_BYTES_MAX = 3000;
const SPARSE_RANK_MAX = 32;
const SHORT_RUN_MAX = 64;
const VALUE_RUN_MAX = 4;
/** After a change, this many runs are checked for a neighbour to join, from the one before it. */
const JOIN_RUNS = 5;
/** Two bytes for each register. */
const BYTES_MAX = HEADER_BYTES + 2 * REGISTERS;
/** By a run's first byte: its length, to which a long run adds its second byte. */
const RUN_LENGTHS = Uint16Array.from({ length: 256 }, (_, code) =>
  runLength(Uint8Array.of(code, 0), 0),
);

export class Draft {
  readonly bytes = withView(new Uint8Array(BYTES_MAX));
  length = 0;
  /** Whether the runs do not add up. The draft must then be discarded. */
  isCorrupt = false;
  /** For the command to set; `load` clears it. */
  isChanged = false;
  /** What replaces a run: at most two long runs and a value. */
  readonly #runs = new Uint8Array(5);
  #runsBytes = 0;
  /** A known run's offset and first register. Searches for later registers resume there. */
  #knownAt = HEADER_BYTES;
  #knownFirst = 0;

  #isDense(): boolean {
    return this.bytes[ENCODING_AT] === DENSE;
  }

  load(source: Uint8Array, start: number, length: number): void {
    this.isCorrupt = length > BYTES_MAX;
    this.isChanged = false;
    this.length = Math.min(length, BYTES_MAX);
    copyBytes(source, start, this.bytes, 0, this.length);
    this.#knownAt = HEADER_BYTES;
    this.#knownFirst = 0;
  }

  /** Returns whether the register was lower. */
  raise(index: number, rank: number): boolean {
    if (this.isCorrupt) return false;
    if (!this.#isDense()) {
      const isRaised = rank > SPARSE_RANK_MAX ? undefined : this.#raiseSparse(index, rank);
      if (isRaised !== undefined) return isRaised;
      const registers = new Uint8Array(REGISTERS);
      this.isCorrupt = !mergeInto(registers, this.bytes, 0, this.length);
      this.setDense(registers);
    }
    return raiseDense(this.bytes, 0, index, rank);
  }

  /** @param registers one per byte, none lower than the draft's */
  raiseAll(registers: Uint8Array): void {
    const message = viewOf(registers);
    for (let index = 0; index < REGISTERS; index++) {
      // Most registers of a sparse one are empty, and are skipped four at a time.
      if ((index & 3) === 0 && message.getInt32(index, true) === 0) index += 3;
      else if (this.#isDense()) break;
      else if (registers[index] > 0) this.raise(index, registers[index]);
    }
    if (this.#isDense()) this.setDense(registers);
  }

  /** @param registers one per byte */
  setDense(registers: Uint8Array): void {
    const { bytes } = this;
    this.length = DENSE_BYTES;
    bytes[ENCODING_AT] = DENSE;
    putPacked(registers, bytes, HEADER_BYTES);
  }

  /** Returns undefined, changing nothing, if the value would become too long. */
  #raiseSparse(index: number, rank: number): boolean | undefined {
    const { bytes, length } = this;
    const resumes = this.#knownFirst + runLength(bytes, this.#knownAt) <= index;
    let at = resumes ? this.#knownAt : HEADER_BYTES;
    let previous = at;
    let previousFirst = resumes ? this.#knownFirst : 0;
    /** The first register after the run at `at`. */
    let next = previousFirst;
    for (let first = next; ; first = next) {
      const code = bytes[at];
      const isLong = (code & (VALUE_RUN | LONG_RUN)) === LONG_RUN;
      next = (first + RUN_LENGTHS[code] + (isLong ? bytes[at + 1] : 0)) | 0;
      if (at >= length || next > index) break;
      previous = at;
      previousFirst = first;
      at = (at + (isLong ? 2 : 1)) | 0;
    }
    this.#knownAt = previous;
    this.#knownFirst = previousFirst;
    const end = at + runBytes(bytes[at]);
    this.isCorrupt = !(end <= length);
    const value = runValue(bytes[at]);
    if (this.isCorrupt || value >= rank) return false;
    this.#runsBytes = 0;
    this.#addRun(value, index - (next - runLength(bytes, at)));
    this.#addRun(rank, 1);
    this.#addRun(value, next - index - 1);
    const growth = this.#runsBytes - (end - at);
    if (growth > 0 && length + growth > SPARSE_BYTES_MAX) return undefined;
    this.#shift(end, growth);
    copyBytes(this.#runs, 0, bytes, at, this.#runsBytes);
    this.#join(previous);
    return true;
  }

  #addRun(value: number, count: number): void {
    if (count === 0) return;
    const runs = this.#runs;
    const code = count - 1;
    if (count > SHORT_RUN_MAX) runs[this.#runsBytes++] = LONG_RUN | (code >> 8);
    runs[this.#runsBytes++] = value === 0 ? code : VALUE_RUN | ((value - 1) << 2) | code;
  }

  #join(from: number): void {
    const { bytes } = this;
    for (let at = from, runs = 0; runs < JOIN_RUNS && at + 1 < this.length; runs++) {
      const isSame = bytes[at] >= VALUE_RUN && runValue(bytes[at]) === runValue(bytes[at + 1]);
      if (isSame && runLength(bytes, at) + runLength(bytes, at + 1) <= VALUE_RUN_MAX) {
        bytes[at] += runLength(bytes, at + 1);
        this.#shift(at + 2, -1);
      } else {
        at += runBytes(bytes[at]);
      }
    }
  }

  /** Moves the bytes from `from` on. */
  #shift(from: number, by: number): void {
    this.bytes.copyWithin(from + by, from, this.length);
    this.length += by;
  }
}
