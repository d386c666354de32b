/**
 * The storage of fill leases: a hash table of records, each with a key, a text and some numbers.
 *
 * It is outside the V8 heap, where the garbage of evicted leases took ten times their size. A record
 * is a chain of blocks, and is known by the number of the first. That one has the numbers, and the
 * others have the key and the text. Both are Latin-1.
 */
import { invariant } from '../../base/runtime/index.ts';
import type { KeyHash } from '../../engine/index.ts';

/** No record. Block 0 is unused. */
export const NONE = 0;

const BLOCK_BYTES = 128;
/** Each block begins with the number of the next. */
const LINK_BYTES = 4;
const TEXT_BYTES = BLOCK_BYTES - LINK_BYTES;
/** The other 32-bit words of a first block. */
const WORD = Object.freeze({ next: 0, inBucket: 1, hash: 2, keyLength: 3, textLength: 4 });

/** The numbers of a record, which follow those words. They start at 0. */
export const FIELD = Object.freeze({
  tenant: 3,
  epoch: 4,
  untilMs: 5,
  /** From then on the key is free for other clients; no later than `untilMs`. */
  exclusiveUntilMs: 6,
  isNegative: 7,
  /** The holder of a token, or a waiting client. */
  client: 8,
  firstWaiter: 9,
});
/** A record can be in two circular lists. Each takes two numbers: the next record, and the previous. */
export const LIST = Object.freeze({ ofTenant: 10, ofHolder: 12, ofWaiters: 12 });

const BUCKETS = 65_536;
/** The memory grows in steps of this size, and shrinks to one when no record is left. */
const GROWTH_BYTES = 256 * 1024;

const scratch = Buffer.alloc(16 * 1024);

/** Valid until the next call. */
function encode(text: string): Uint8Array {
  if (text.length > scratch.length) return Buffer.from(text, 'latin1');
  scratch.write(text, 'latin1');
  return scratch;
}

/** The memory of a record whose key and text have this total length. */
export const recordBytes = (length: number): number =>
  (1 + Math.ceil(length / TEXT_BYTES)) * BLOCK_BYTES;

export class LeaseRecords {
  /** The total of `recordBytes`. */
  bytes = 0;
  readonly #hash: Pick<KeyHash, 'of'>;
  readonly #memory: ArrayBuffer;
  readonly #octets: Uint8Array;
  readonly #words: Int32Array;
  readonly #numbers: Float64Array;
  readonly #buckets = new Int32Array(BUCKETS);
  #firstFree = NONE;
  #firstUnused = 1;

  /** @param bytesMax the caller keeps `bytes` within it */
  constructor(hash: Pick<KeyHash, 'of'>, bytesMax: number) {
    this.#hash = hash;
    this.#memory = new ArrayBuffer(0, { maxByteLength: bytesMax + BLOCK_BYTES + GROWTH_BYTES });
    this.#octets = new Uint8Array(this.#memory);
    this.#words = new Int32Array(this.#memory);
    this.#numbers = new Float64Array(this.#memory);
  }

  find(key: string): number {
    const hash = this.#hash.of(encode(key), 0, key.length) | 0;
    let record = this.#buckets[hash & (BUCKETS - 1)];
    for (; record !== NONE; record = this.#word(record, WORD.inBucket)) {
      const isAlike =
        this.#word(record, WORD.hash) === hash && this.#word(record, WORD.keyLength) === key.length;
      if (isAlike && this.startsWith(record, key)) break;
    }
    return record;
  }

  /** The key must be new. */
  add(key: string, text = ''): number {
    const length = key.length + text.length;
    const bytes = encode(key + text);
    const hash = this.#hash.of(bytes, 0, key.length) | 0;
    const record = this.#takeBlock();
    this.#octets.fill(0, record * BLOCK_BYTES, (record + 1) * BLOCK_BYTES);
    for (let [at, last] = [0, record]; at < length; at += TEXT_BYTES) {
      const block = this.#takeBlock();
      this.#octets.set(
        bytes.subarray(at, Math.min(length, at + TEXT_BYTES)),
        block * BLOCK_BYTES + LINK_BYTES,
      );
      this.#setWord(last, WORD.next, block);
      last = block;
    }
    this.#setWord(record, WORD.hash, hash);
    this.#setWord(record, WORD.keyLength, key.length);
    this.#setWord(record, WORD.textLength, text.length);
    this.#setWord(record, WORD.inBucket, this.#buckets[hash & (BUCKETS - 1)]);
    this.#buckets[hash & (BUCKETS - 1)] = record;
    this.bytes += recordBytes(length);
    return record;
  }

  /** Returns the bytes that it frees. */
  remove(record: number): number {
    const bucket = this.#word(record, WORD.hash) & (BUCKETS - 1);
    const after = this.#word(record, WORD.inBucket);
    let before = this.#buckets[bucket];
    if (before === record) {
      this.#buckets[bucket] = after;
    } else {
      while (this.#word(before, WORD.inBucket) !== record) {
        before = this.#word(before, WORD.inBucket);
        invariant(before !== NONE, 'a fill lease is not in its bucket');
      }
      this.#setWord(before, WORD.inBucket, after);
    }
    let [last, bytes] = [record, BLOCK_BYTES];
    for (; this.#word(last, WORD.next) !== NONE; bytes += BLOCK_BYTES)
      last = this.#word(last, WORD.next);
    this.#setWord(last, WORD.next, this.#firstFree);
    this.#firstFree = record;
    this.bytes -= bytes;
    if (this.bytes === 0 && this.#memory.byteLength > GROWTH_BYTES) {
      this.#memory.resize(GROWTH_BYTES);
      [this.#firstFree, this.#firstUnused] = [NONE, 1];
    }
    return bytes;
  }

  get(record: number, field: number): number {
    return this.#numbers[record * (BLOCK_BYTES / 8) + field];
  }

  set(record: number, field: number, value: number): void {
    this.#numbers[record * (BLOCK_BYTES / 8) + field] = value;
  }

  keyOf(record: number): string {
    return this.#read(record, 0, this.#word(record, WORD.keyLength));
  }

  textOf(record: number): string {
    const start = this.#word(record, WORD.keyLength);
    return this.#read(record, start, start + this.#word(record, WORD.textLength));
  }

  /** Whether its key has this prefix. */
  startsWith(record: number, prefix: string): boolean {
    if (prefix.length > this.#word(record, WORD.keyLength)) return false;
    for (let at = 0, block = record; at < prefix.length; at++) {
      const offset = at % TEXT_BYTES;
      if (offset === 0) block = this.#word(block, WORD.next);
      if (this.#octets[block * BLOCK_BYTES + LINK_BYTES + offset] !== prefix.charCodeAt(at))
        return false;
    }
    return true;
  }

  /** Appends a record to the list that begins with `first`, and returns the list's first record. */
  link(list: number, first: number, record: number): number {
    this.#join(list, first === NONE ? record : this.get(first, list + 1), record);
    this.#join(list, record, first === NONE ? record : first);
    return first === NONE ? record : first;
  }

  /** The reverse of `link`. */
  unlink(list: number, first: number, record: number): number {
    const next = this.get(record, list);
    if (next === record) return NONE;
    this.#join(list, this.get(record, list + 1), next);
    return first === record ? next : first;
  }

  /** Calls `visit` for each record of a list, in order. It may remove that record, and no other of the list. */
  walk(list: number, first: number, visit: (record: number) => void): void {
    if (first === NONE) return;
    const last = this.get(first, list + 1);
    for (let record = first; record !== NONE;) {
      const next = record === last ? NONE : this.get(record, list);
      visit(record);
      record = next;
    }
  }

  #join(list: number, record: number, next: number): void {
    this.set(record, list, next);
    this.set(next, list + 1, record);
  }

  #read(record: number, start: number, end: number): string {
    const bytes = end > scratch.length ? Buffer.allocUnsafe(end) : scratch;
    for (let at = 0, block = record; at < end; at += TEXT_BYTES) {
      block = this.#word(block, WORD.next);
      const from = block * BLOCK_BYTES + LINK_BYTES;
      bytes.set(this.#octets.subarray(from, from + Math.min(TEXT_BYTES, end - at)), at);
    }
    return bytes.toString('latin1', start, end);
  }

  #takeBlock(): number {
    const memory = this.#memory;
    let block = this.#firstFree;
    if (block === NONE) block = this.#firstUnused++;
    else this.#firstFree = this.#word(block, WORD.next);
    if (block * BLOCK_BYTES >= memory.byteLength) memory.resize(memory.byteLength + GROWTH_BYTES);
    this.#setWord(block, WORD.next, NONE);
    return block;
  }

  #word(block: number, word: number): number {
    return this.#words[block * (BLOCK_BYTES / 4) + word];
  }

  #setWord(block: number, word: number, value: number): void {
    this.#words[block * (BLOCK_BYTES / 4) + word] = value;
  }
}
