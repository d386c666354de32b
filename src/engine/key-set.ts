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

  has(key: Uint8Array): boolean {
    return this.#index.find(this.#hash.of(key, 0, key.length), this.#matcher(key)) !== undefined;
  }

  /** Returns whether it is new. */
  add(key: Uint8Array): boolean {
    const [hash, place] = [this.#hash.of(key, 0, key.length), this.#bounds.length - 1];
    if (this.#index.findOrAdd(hash, place, this.#matcher(key)) !== undefined) return false;
    this.#keys.leap();
    this.#keys.append(key);
    this.#bounds.push(this.#keys.length);
    return true;
  }

  *[Symbol.iterator](): Generator<Uint8Array> {
    const [bounds, { bytes }] = [this.#bounds, this.#keys];
    for (let at = 1; at < bounds.length; at++) yield bytes.subarray(bounds[at - 1], bounds[at]);
  }

  #matcher(key: Uint8Array): (at: number) => boolean {
    const [bounds, { bytes }, { length }] = [this.#bounds, this.#keys, key];
    return (at) =>
      bounds[at + 1] - bounds[at] === length && haveSameBytes(bytes, bounds[at], key, 0, length);
  }
}
