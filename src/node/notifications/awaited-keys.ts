/**
 * The keys of a blocking command that has very many, in a compact form.
 *
 * They are indexed in steps, under the namespace lock, once the command has found nothing. From then on
 * a key is marked when it changes, so that a wake-up looks only at the marked ones.
 */
import { HashIndex, type KeyHash } from '../../engine/index.ts';
import { haveSameBytes } from '../../base/runtime/index.ts';
import { firstMentions } from '../request/first-mentions.ts';
import { Arguments, type RequestArguments } from '../request/request.ts';
import { STEP_ITEMS, type Work } from '../exec/work.ts';

/** For each argument, 1 if it is a key that the command must look at. Undefined: all its keys. */
export type Marks = Uint8Array | undefined;

/** The first argument from `key` on to look at; Infinity if there is none. */
export function nextMarked(marks: Marks, key: number): number {
  if (marks === undefined) return key;
  const next = marks.indexOf(1, key);
  return next === -1 ? Infinity : next;
}

export interface KeyRange {
  /** The arguments that are keys: `[first, end)`. */
  readonly first: number;
  readonly end: number;
}

export class AwaitedKeys {
  /** The number of distinct keys. */
  size = 0;
  readonly request: RequestArguments;
  /** The caller clears them when the command has found nothing. */
  readonly marks: Uint8Array;
  readonly #hash: KeyHash;
  readonly #arguments: Arguments;
  readonly #range: KeyRange;
  /** The first argument that names each key. */
  readonly #index = new HashIndex(Infinity);
  /** For each argument, another one that names the same key, or 0. */
  readonly #repeats: Int32Array;

  constructor(hash: KeyHash, range: KeyRange, request: RequestArguments) {
    this.request = request;
    this.marks = new Uint8Array(range.end);
    this.#hash = hash;
    this.#arguments = new Arguments().load(this.request);
    this.#range = range;
    this.#repeats = new Int32Array(range.end);
  }

  /** The number of keys, with repetitions. */
  get length(): number {
    return this.#range.end - this.#range.first;
  }

  *index(): Work {
    const firstOf = firstMentions(this.#arguments, this.#hash, this.#index);
    const repeats = this.#repeats;
    for (let key = this.#range.first; key < this.#range.end; key++) {
      const first = firstOf(key);
      if (first === key) this.size++;
      else [repeats[key], repeats[first]] = [repeats[first], key];
      if (key % STEP_ITEMS === 0) yield;
    }
  }

  has(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#find(this.#hash.of(bytes, start, end - start), bytes, start, end) !== 0;
  }

  /** The names of its keys, possibly with repetitions. */
  *names(): Generator<string> {
    for (let key = this.#range.first; key < this.#range.end; key++) yield this.#arguments.text(key);
  }

  /** Whether the other names the same keys in the same order. */
  isLike(other: AwaitedKeys): boolean {
    return this.#keyBytes().equals(other.#keyBytes());
  }

  #keyBytes(): Buffer {
    const { bytes, starts, ends } = this.#arguments;
    const start = starts[this.#range.first];
    return Buffer.from(bytes.buffer, bytes.byteOffset + start, ends[this.#range.end - 1] - start);
  }

  /** Marks the key in `bytes[start, end)`, and returns whether it is one of these. */
  changed(hash: number, bytes: Uint8Array, start: number, end: number): boolean {
    const first = this.#find(hash, bytes, start, end);
    for (let key = first; key !== 0; key = this.#repeats[key]) this.marks[key] = 1;
    return first !== 0;
  }

  #find(hash: number, bytes: Uint8Array, start: number, end: number): number {
    const own = this.#arguments;
    const isSame = (key: number): boolean =>
      own.length(key) === end - start &&
      haveSameBytes(own.bytes, own.starts[key], bytes, start, end - start);
    return this.#index.find(hash, isSame) ?? 0;
  }
}
