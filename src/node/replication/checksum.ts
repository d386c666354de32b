/**
 * A 32-bit checksum for replication frames. It detects accidental corruption, not tampering.
 *
 * It uses four independent lanes of two words a round: nearly twice as fast as zlib's `crc32` for 40
 * KB, and more for short frames, since it avoids a native call. Each round is invertible, so a
 * single altered word is always detected; other errors are missed about once in 2^32.
 */
import { viewOf } from '../../base/runtime/index.ts';

/** 2^32 divided by the golden ratio: odd, with well-spread bits. */
const FACTOR = 0x9e37_79b1;
const BLOCK_BYTES = 32;

function mix(lane: number, first: number, second: number): number {
  const mixed = lane ^ first;
  return Math.imul(((mixed << 15) | (mixed >>> 17)) + second, FACTOR);
}

/** The checksum of `bytes[start, end)`, from 0 to 2^32 - 1. */
export function checksumOf(bytes: Uint8Array, start: number, end: number, seed: number): number {
  const view = viewOf(bytes);
  // `| 0` keeps these int32, or V8 would box them in each iteration.
  let a = seed | 0;
  let b = 1;
  let c = 2;
  let d = 3;
  let at = start | 0;
  for (const last = (end - BLOCK_BYTES) | 0; at <= last; at += BLOCK_BYTES) {
    a = mix(a, view.getInt32(at, true), view.getInt32(at + 4, true));
    b = mix(b, view.getInt32(at + 8, true), view.getInt32(at + 12, true));
    c = mix(c, view.getInt32(at + 16, true), view.getInt32(at + 20, true));
    d = mix(d, view.getInt32(at + 24, true), view.getInt32(at + 28, true));
  }
  for (; at < end; at++) a = mix(a, bytes[at], 1);
  return mix(mix(a, b, c), d, end - start) >>> 0;
}

/** Computes the same checksum from consecutive pieces of any length. */
export class RunningChecksum {
  readonly #lanes: Int32Array;
  /** The bytes after the last whole block. */
  readonly #rest = new Uint8Array(BLOCK_BYTES);
  #length = 0;

  constructor(seed: number) {
    this.#lanes = Int32Array.of(seed, 1, 2, 3);
  }

  add(bytes: Uint8Array, start: number, end: number): void {
    const held = this.#length % BLOCK_BYTES;
    const from = Math.min(end, start + ((BLOCK_BYTES - held) % BLOCK_BYTES));
    this.#length += end - start;
    this.#rest.set(bytes.subarray(start, from), held);
    if (held + from - start === BLOCK_BYTES) this.#addBlocks(this.#rest, 0, BLOCK_BYTES);
    const to = end - ((end - from) % BLOCK_BYTES);
    this.#addBlocks(bytes, from, to);
    this.#rest.set(bytes.subarray(to, end));
  }

  get value(): number {
    const [first, b, c, d] = this.#lanes;
    const rest = this.#rest.subarray(0, this.#length % BLOCK_BYTES);
    const a = rest.reduce((lane, byte) => mix(lane, byte, 1), first);
    return mix(mix(a, b, c), d, this.#length) >>> 0;
  }

  #addBlocks(bytes: Uint8Array, start: number, end: number): void {
    const view = viewOf(bytes);
    const lanes = this.#lanes;
    for (let at = start | 0; at < end; at += BLOCK_BYTES) {
      lanes[0] = mix(lanes[0], view.getInt32(at, true), view.getInt32(at + 4, true));
      lanes[1] = mix(lanes[1], view.getInt32(at + 8, true), view.getInt32(at + 12, true));
      lanes[2] = mix(lanes[2], view.getInt32(at + 16, true), view.getInt32(at + 20, true));
      lanes[3] = mix(lanes[3], view.getInt32(at + 24, true), view.getInt32(at + 28, true));
    }
  }
}
