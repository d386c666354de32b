/** The decoded strings of a collection, in one buffer: a `Buffer` for each costs more than to store it. */
import { haveSameBytes, OutputBuffer, viewOf } from '../runtime/index.ts';

const BYTES_KEPT = 64 * 1024;
const INT_31_MAX = 0x7fff_ffff;
const INT_31_DIGITS = 10;
const ZERO = 0x30;

export class Parts {
  count = 0;
  /** Whether every second part is a score in eight bytes instead of text. */
  hasBinaryScores = false;
  readonly #out = new OutputBuffer(256, BYTES_KEPT);
  /** Where each part starts, and the last one ends. */
  #bounds = [0];

  /** Read it again after adding. */
  get bytes(): Uint8Array {
    return this.#out.bytes;
  }

  startOf(index: number): number {
    return this.#bounds[index];
  }

  lengthOf(index: number): number {
    return this.#bounds[index + 1] - this.#bounds[index];
  }

  add(bytes: Uint8Array, start: number, end: number): void {
    this.#out.append(bytes, start, end);
    this.#bounds[++this.count] = this.#out.length;
  }

  /** As decimal text. */
  addInteger(value: number): void {
    if ((value & INT_31_MAX) !== value) {
      this.addBigInteger(value);
      return;
    }
    const out = this.#out;
    out.reserve(INT_31_DIGITS);
    const { bytes } = out;
    let end = out.length + 1;
    for (let rest = value | 0; rest >= 10; rest = (rest / 10) | 0) end++;
    for (let at = end - 1, rest = value | 0; at >= out.length; at--, rest = (rest / 10) | 0) {
      bytes[at] = ZERO + (rest % 10);
    }
    this.#bounds[++this.count] = out.length = end;
  }

  /** The same for any integer, and slower. */
  addBigInteger(value: number | bigint): void {
    const out = this.#out;
    const text = `${value}`;
    out.reserve(text.length);
    for (let at = 0; at < text.length; at++) out.bytes[out.length++] = text.charCodeAt(at);
    this.#bounds[++this.count] = out.length;
  }

  binaryScoreAt(index: number): number {
    return viewOf(this.bytes).getFloat64(this.#bounds[index], true);
  }

  areEqual(one: number, other: number): boolean {
    const { bytes } = this;
    const length = this.lengthOf(one);
    if (length !== this.lengthOf(other)) return false;
    return haveSameBytes(bytes, this.startOf(one), bytes, this.startOf(other), length);
  }

  /** Valid until `clear`. A score is text. */
  bufferAt(index: number): Buffer {
    const { buffer, byteOffset } = this.bytes;
    if (this.hasBinaryScores && index % 2 === 1) return Buffer.from(`${this.binaryScoreAt(index)}`);
    return Buffer.from(buffer, byteOffset + this.#bounds[index], this.lengthOf(index));
  }

  toBuffers(): Buffer[] {
    const buffers: Buffer[] = [];
    for (let index = 0; index < this.count; index++) buffers.push(this.bufferAt(index));
    return buffers;
  }

  clear(): void {
    if (!this.#out.keepsArray || this.count > BYTES_KEPT) this.#bounds = [0];
    this.#out.clear();
    this.count = 0;
    this.hasBinaryScores = false;
  }
}
