import { viewOf } from '../base/runtime/index.ts';
import type { Arena } from './arena.ts';

/**
 * HalfSipHash-1-3: a keyed 32-bit hash in 32-bit arithmetic.
 *
 * With an unkeyed hash, a client could send keys that all fall into one bucket (hash flooding). An
 * unkeyed multiplicative hash would save about 10 ns on a 16-byte key. Source: J.-P. Aumasson and
 * D. J. Bernstein, "SipHash: a fast short-input PRF", and the reference HalfSipHash.
 *
 * Hashes are recomputed rather than stored, which saves 4 bytes per record.
 */
export class KeyHash {
  readonly #seed0: number;
  readonly #seed1: number;

  constructor(seed0: number, seed1: number) {
    this.#seed0 = seed0 | 0;
    this.#seed1 = seed1 | 0;
  }

  /** The hash of a record's key. */
  ofRecord(arena: Arena, ref: number): number {
    return this.of(arena.octets(ref), arena.keyStart(ref), arena.keyLength(ref));
  }

  /** The hash of `bytes[start, start + length)`, as a signed 32-bit integer. */
  of(bytes: Uint8Array, start: number, length: number): number {
    const view = viewOf(bytes);
    // `| 0` types the loop's inputs as int32. Otherwise the first sums use doubles.
    let v0 = this.#seed0 | 0;
    let v1 = this.#seed1 | 0;
    let v2 = v0 ^ 0x6c79_6765;
    let v3 = v1 ^ 0x7465_6462;
    const end = (start + length) | 0;
    const wordsEnd = (end - (length & 3)) | 0;
    for (let at = start | 0; at <= wordsEnd; at += 4) {
      let word: number;
      if (at < wordsEnd) {
        word = view.getInt32(at, true);
      } else {
        word = length << 24;
        if (at + 2 < end) word |= bytes[at + 2] << 16;
        if (at + 1 < end) word |= bytes[at + 1] << 8;
        if (at < end) word |= bytes[at];
      }
      v3 ^= word;
      v0 = (v0 + v1) | 0;
      v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
      v0 = (v0 << 16) | (v0 >>> 16);
      v2 = (v2 + v3) | 0;
      v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
      v0 = (v0 + v3) | 0;
      v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
      v2 = (v2 + v1) | 0;
      v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
      v2 = (v2 << 16) | (v2 >>> 16);
      v0 ^= word;
    }
    v2 ^= 0xff;
    for (let round = 0; round < 3; round++) {
      v0 = (v0 + v1) | 0;
      v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
      v0 = (v0 << 16) | (v0 >>> 16);
      v2 = (v2 + v3) | 0;
      v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
      v0 = (v0 + v3) | 0;
      v3 = ((v3 << 7) | (v3 >>> 25)) ^ v0;
      v2 = (v2 + v1) | 0;
      v1 = ((v1 << 13) | (v1 >>> 19)) ^ v2;
      v2 = (v2 << 16) | (v2 >>> 16);
    }
    return v1 ^ v3;
  }
}
