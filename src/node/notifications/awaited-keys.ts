/**
 * The keys of a blocking command that has very many, in a compact form.
 *
 * They are indexed in steps while other clients run. A key is marked if it exists when it is indexed,
 * and whenever it changes afterwards. The request is then executed again, and takes effect at that
 * moment: an unmarked key is missing, so it looks only at the marked ones. So does each wake-up.
 */
import type { Domain, Engine } from '../../engine/index.ts';
import type { Session } from '../connection/session.ts';
import type { Call } from '../exec/call.ts';
import { Arguments, latin1, type RequestArguments } from '../exec/request.ts';
import { KeyTable } from './key-table.ts';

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
  /** Whether the command must look at the key in this argument even if it is missing. */
  readonly isNeeded?: (request: Arguments, key: number) => boolean;
}

const STEP_KEYS = 2048;
const STEP_BYTES = 256 * 1024;

/** The indexing is a `LongCommand`. */
export class AwaitedKeys {
  readonly session: Session;
  readonly domain: Domain;
  readonly request: RequestArguments;
  readonly marks: Uint8Array;
  /** Its place among blocked clients. */
  readonly arrival: number;
  /** Since when the primary had led the keys' shard when indexing began. */
  readonly epoch: number;
  /** Whether the command has already found nothing, so that only changed keys are marked. */
  wasTried = false;
  readonly #engine: Engine;
  readonly #arguments: Arguments;
  readonly #range: KeyRange;
  /** The last argument that names each key. */
  readonly #table = new KeyTable();
  /** For each argument, the previous one that names the same key, or 0. */
  readonly #repeats: Int32Array;
  /** Keys that were written after the client had closed its side of the connection. */
  readonly #tooLate = new Set<string>();
  #next: number;
  #hasBegun = false;

  constructor(call: Call, range: KeyRange, arrival: number, epoch: number) {
    this.session = call.session;
    this.domain = call.domain;
    this.request = call.keep();
    this.marks = new Uint8Array(range.end);
    this.arrival = arrival;
    this.epoch = epoch;
    this.#engine = call.engine;
    this.#arguments = new Arguments().load(this.request);
    this.#range = range;
    this.#repeats = new Int32Array(range.end);
    this.#next = range.first;
  }

  /** The number of distinct keys. */
  get size(): number {
    return this.#table.size;
  }

  /** The number of keys, with repetitions. */
  get length(): number {
    return this.#range.end - this.#range.first;
  }

  get isIndexed(): boolean {
    return this.#next === this.#range.end;
  }

  step(): boolean {
    if (this.domain.isLeaving) return true;
    // The first step is in the request's own turn, before the client is blocked.
    if (this.#hasBegun) this.#indexSome();
    this.#hasBegun = true;
    return this.isIndexed;
  }

  /** The reply comes from executing the request again. */
  reply(): void {}

  #indexSome(): void {
    const { bytes, starts, ends } = this.#arguments;
    const engine = this.#engine;
    const { isNeeded } = this.#range;
    const last = Math.min(this.#range.end, this.#next + STEP_KEYS);
    const lastByte = starts[this.#next] + STEP_BYTES;
    engine.prefetched.forget();
    for (; this.#next < last && starts[this.#next] < lastByte; this.#next++) {
      const key = this.#next;
      const start = starts[key];
      const length = ends[key] - start;
      const hash = engine.hash.of(bytes, start, length);
      this.#repeats[key] = this.#table.set(hash, bytes, start, ends[key], key);
      const exists = engine.findCopy(this.domain, bytes, start, length) !== 0;
      if (exists || isNeeded?.(this.#arguments, key) === true) this.marks[key] = 1;
    }
  }

  has(bytes: Uint8Array, start: number, end: number): boolean {
    const hash = this.#engine.hash.of(bytes, start, end - start);
    return this.#table.get(hash, bytes, start, end) !== 0;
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
    if (this.session.hasEnded) this.#tooLate.add(latin1(bytes, start, end));
    const last = this.#table.get(hash, bytes, start, end);
    for (let key = last; key !== 0; key = this.#repeats[key]) this.marks[key] = 1;
    return last !== 0;
  }

  /** Call when the command has found nothing. */
  unmark(): void {
    this.marks.fill(0);
    this.wasTried = true;
  }

  /** A client that has left must not take an element that arrived afterwards. */
  unmarkTooLate(): void {
    for (const name of this.#tooLate) {
      const bytes = Buffer.from(name, 'latin1');
      const hash = this.#engine.hash.of(bytes, 0, bytes.length);
      const last = this.#table.get(hash, bytes, 0, bytes.length);
      for (let key = last; key !== 0; key = this.#repeats[key]) this.marks[key] = 0;
    }
  }
}
