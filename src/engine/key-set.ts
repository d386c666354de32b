/** A set of keys without a heap object for each, in order of addition. */
import { haveSameBytes, OutputBuffer } from '../base/runtime/index.ts';
import type { KeyHash } from './hash.ts';
import { HashIndex } from './hash-index.ts';

export class KeySet {
  readonly #hash: KeyHash;
  readonly #index = new HashIndex(Infinity);
  readonly #keys = new OutputBuffer(256);
  /** Where each key begins, and the last one ends. */
  readonly #bounds = [0];

  constructor(hash: KeyHash) {
    this.#hash = hash;
  }

  has(bytes: Uint8Array, start = 0, end = bytes.length): boolean {
    const hash = this.#hash.of(bytes, start, end - start);
    return this.#index.find(hash, this.#matcher(bytes, start, end)) !== undefined;
  }

  /** Returns whether it is new. */
  add(bytes: Uint8Array, start: number, end: number): boolean {
    const [hash, place] = [this.#hash.of(bytes, start, end - start), this.#bounds.length - 1];
    if (this.#index.findOrAdd(hash, place, this.#matcher(bytes, start, end)) !== undefined)
      return false;
    this.#keys.leap();
    this.#keys.append(bytes, start, end);
    this.#bounds.push(this.#keys.length);
    return true;
  }

  *[Symbol.iterator](): Generator<Uint8Array> {
    const [bounds, { bytes }] = [this.#bounds, this.#keys];
    for (let at = 1; at < bounds.length; at++) yield bytes.subarray(bounds[at - 1], bounds[at]);
  }

  #matcher(bytes: Uint8Array, start: number, end: number): (at: number) => boolean {
    const bounds = this.#bounds;
    return (at) =>
      bounds[at + 1] - bounds[at] === end - start &&
      haveSameBytes(this.#keys.bytes, bounds[at], bytes, start, end - start);
  }
}
