/**
 * Lengths and strings in the RDB encoding, read from a buffer or incrementally from a file.
 *
 * A declared length is checked against the input size before anything is allocated. Only one window
 * of a file is held in memory, and returned buffers stay valid.
 */
import { putIntegerAtEnd } from '../resp/index.ts';
import { withView } from '../runtime/index.ts';
import { Lzf } from './lzf.ts';

/** The two highest bits of a first byte: how a length is written. */
const LENGTH_6 = 0;
const LENGTH_14 = 1;
const ENCODED = 3;
const LENGTH_32 = 0x80;
const LENGTH_64 = 0x81;
/** What follows an `ENCODED`: integers of 1, 2 and 4 bytes, or LZF. */
const INT_8 = 0xc0;
const COMPRESSED = 0xc3;
const INT_32_DIGITS_MAX = 11;
/** Three bytes of LZF expand to at most 264. */
const EXPANSION_MAX = 88;
/** Redis' default `proto-max-bulk-len`, and the highest that a node allows. */
const STRING_BYTES_MAX = 512 * 1024 * 1024;
/** Counted for each string in `expandedBytes`, so that many empty ones add up. */
export const STRING_OVERHEAD_BYTES = 8;
const WINDOW_BYTES = 256 * 1024;
/** Bytes decompressed between two yields. */
const EXPANDED_TOGETHER = 32 * 1024;
const NO_BYTES: Uint8Array = withView(new Uint8Array(0));

/** A file that can be read at any position. */
export interface ByteSource {
  readonly size: number;
  /** Returns a new buffer, which is shorter only if the file has shrunk. */
  read(position: number, length: number): Buffer;
}

/** `bytes[start, end)`, without a copy. */
export function bufferOf(bytes: Uint8Array, start: number, end: number): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start);
}

/** A signed little-endian integer of one to four bytes. */
export function integerAt(bytes: Uint8Array, at: number, size: number): number {
  let value = (bytes[at + size - 1] << 24) >> 24;
  for (let lower = at + size - 2; lower >= at; lower--) value = (value << 8) | bytes[lower];
  return value;
}

/** A string as a range of bytes. It is reused, so that reading a string allocates nothing. */
export class Span {
  bytes = NO_BYTES;
  start = 0;
  end = 0;
  #scratch = NO_BYTES;

  set(bytes: Uint8Array, start = 0, end = bytes.length): void {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
  }

  /** Points it to `length` writable bytes. */
  allocate(length: number): Uint8Array {
    if (length > WINDOW_BYTES) this.bytes = Buffer.allocUnsafe(length);
    else {
      if (length > this.#scratch.length) this.#scratch = withView(new Uint8Array(length * 2));
      this.bytes = this.#scratch;
    }
    this.start = 0;
    this.end = length;
    return this.bytes;
  }

  /** Drops the reference to the input, which can be large. */
  release(): void {
    this.set(NO_BYTES);
  }

  /** Takes the bytes out of the span. They stay valid when it is reused. */
  keep(): Buffer {
    const { bytes, start, end } = this;
    const kept = bufferOf(bytes, start, end);
    this.release();
    return bytes === this.#scratch ? Buffer.from(kept) : kept;
  }
}

const shared = new Span();

export class RdbReader {
  /** Whether a string was longer than allowed. */
  isTooLong = false;
  /** Whether the input ended too early. */
  isCutOff = false;
  /** Approximate size of all strings that were read or skipped, once expanded. */
  expandedBytes = 0;
  /** The position at which the input ends. */
  size = 0;
  #source: ByteSource | undefined;
  #lengthMax = STRING_BYTES_MAX;
  /** The window is `#bytes[0, #end)`, at offset `#base` of the input. `#at` is relative to it. */
  #bytes = NO_BYTES;
  #end = 0;
  #base = 0;
  #at = 0;
  /** The results of `expandAhead`, by position. */
  #expandedAhead: Map<number, Uint8Array> | undefined;

  constructor(input: Uint8Array | ByteSource = NO_BYTES) {
    if (input instanceof Uint8Array) {
      this.begin(input, 0, input.length);
    } else {
      this.#source = input;
      this.size = input.size;
    }
  }

  /**
   * Starts reading `bytes[start, end)`. Positions are indexes of `bytes`.
   *
   * @param lengthMax limit on a string's decompressed length
   */
  begin(bytes: Uint8Array, start: number, end: number, lengthMax = STRING_BYTES_MAX): void {
    this.isTooLong = this.isCutOff = false;
    this.expandedBytes = this.#base = 0;
    this.#source = this.#expandedAhead = undefined;
    this.#lengthMax = lengthMax;
    this.#bytes = bytes;
    this.#at = start;
    this.size = this.#end = end;
  }

  /** Drops the reference to the input, which can be large. */
  release(): void {
    this.begin(NO_BYTES, 0, 0);
  }

  get position(): number {
    return this.#base + this.#at;
  }

  get isAtEnd(): boolean {
    return this.position === this.size;
  }

  /** Whether a compressed string is next. */
  get isAtCompressed(): boolean {
    return this.peek() === COMPRESSED;
  }

  /** An independent reader of the same input. */
  fork(): RdbReader {
    const fork = new RdbReader();
    fork.begin(this.#bytes, 0, this.#end, this.#lengthMax);
    fork.size = this.size;
    fork.#source = this.#source;
    fork.#base = this.#base;
    return fork;
  }

  seek(position: number): void {
    if (position < this.#base) {
      this.#end = 0;
      this.#base = position;
    }
    this.#at = position - this.#base;
  }

  /** -1 at the end. */
  byte(): number {
    return this.#has(1) ? this.#bytes[this.#at++] : -1;
  }

  /** The next byte, which is not consumed; -1 at the end. */
  peek(): number {
    return this.#has(1) ? this.#bytes[this.#at] : -1;
  }

  /** NaN if invalid or truncated. */
  length(): number {
    const first = this.byte();
    if (first >>> 6 === LENGTH_6) return first;
    const isShort = first >>> 6 === LENGTH_14;
    const size = isShort ? 1 : first === LENGTH_32 ? 4 : first === LENGTH_64 ? 8 : 0;
    if (size === 0 || !this.#has(size)) return NaN;
    let length = isShort ? first & 0x3f : 0;
    for (let left = size; left > 0; left--) length = length * 256 + this.#bytes[this.#at++];
    return length;
  }

  /** A length that may need all 64 bits; undefined if invalid or truncated. */
  bigLength(): bigint | undefined {
    if (this.peek() === LENGTH_64) return this.take(9)?.readBigUInt64BE(1);
    const length = this.length();
    return Number.isNaN(length) ? undefined : BigInt(length);
  }

  /** Copies a length to `into[at]` as eight big-endian bytes; false if invalid or truncated. */
  copyLength(into: Uint8Array, at: number): boolean {
    if (this.peek() === LENGTH_64) {
      if (!this.#has(9)) return false;
      for (let index = 0; index < 8; index++) into[at + index] = this.#bytes[this.#at + 1 + index];
      this.#at += 9;
      return true;
    }
    const length = this.length();
    for (let index = 0; index < 4; index++) {
      into[at + index] = 0;
      into[at + 4 + index] = length >>> (24 - 8 * index);
    }
    return !Number.isNaN(length);
  }

  /** Skips `count` lengths; false if one is missing, or `count` is NaN. */
  skipLengths(count: number): boolean {
    for (let at = 0; at < count; at++) if (Number.isNaN(this.length())) return false;
    return !Number.isNaN(count);
  }

  /** Undefined if invalid or truncated. */
  string(): Buffer | undefined {
    return this.locate(shared) ? shared.keep() : undefined;
  }

  /** Reads a string into `span`; false if invalid or truncated. */
  locate(span: Span): boolean {
    const first = this.peek();
    let isRead: boolean;
    if (first >>> 6 !== ENCODED) isRead = this.locateRaw(span, this.length());
    else if (first === COMPRESSED) isRead = this.#expand(span);
    else isRead = first < COMPRESSED && this.#digits(span, 1 << (first - INT_8));
    if (isRead) this.expandedBytes += span.end - span.start + STRING_OVERHEAD_BYTES;
    return isRead;
  }

  /** Points `span` to the next `length` bytes. */
  locateRaw(span: Span, length: number): boolean {
    if (!this.#has(length)) return false;
    span.set(this.#bytes, this.#at, (this.#at += length));
    return true;
  }

  skipString(): boolean {
    const first = this.peek();
    let stored: number;
    let length: number;
    if (first >>> 6 !== ENCODED) {
      stored = length = this.length();
    } else {
      this.#at++;
      stored = first === COMPRESSED ? this.length() : 1 << (first - INT_8);
      length = first === COMPRESSED ? this.length() : stored;
      if (first > COMPRESSED || !(length <= stored * EXPANSION_MAX)) return false;
    }
    if (!this.skip(stored)) return false;
    this.expandedBytes += length + STRING_OVERHEAD_BYTES;
    return true;
  }

  /** Skips a string. If it is compressed, it is expanded in steps, and kept for a later read. */
  *expandAhead(): Generator<undefined, boolean> {
    if (!this.isAtCompressed) return this.skipString();
    const { position } = this;
    const lzf = this.#compressed();
    if (lzf === undefined) return false;
    const output = Buffer.allocUnsafe(lzf.length);
    while (!lzf.isDone) {
      if (!lzf.expand(output, EXPANDED_TOGETHER)) return false;
      yield;
    }
    (this.#expandedAhead ??= new Map()).set(position, output);
    return true;
  }

  /** Frees the results of `expandAhead`. */
  dropExpanded(): void {
    this.#expandedAhead = undefined;
  }

  /** A double in the text encoding of older releases. Lengths 253 to 255 mean NaN and ±infinity. */
  doubleText(): Buffer | undefined {
    const length = this.byte();
    const special = { 253: 'nan', 254: 'inf', 255: '-inf' }[length];
    if (special !== undefined) return Buffer.from(special);
    return length < 0 ? undefined : this.take(length);
  }

  /** An 8-byte Unix time in milliseconds; NaN if truncated. */
  time(): number {
    if (!this.#has(8)) return NaN;
    const at = (this.#at += 8) - 8;
    return integerAt(this.#bytes, at + 4, 4) * 2 ** 32 + (integerAt(this.#bytes, at, 4) >>> 0);
  }

  take(length: number): Buffer | undefined {
    return this.#has(length) ? bufferOf(this.#bytes, this.#at, (this.#at += length)) : undefined;
  }

  skip(length: number): boolean {
    if (!this.#isWithin(length)) return false;
    this.#at += length;
    return true;
  }

  #isWithin(length: number): boolean {
    if (length <= this.size - this.position) return true;
    this.isCutOff ||= !Number.isNaN(length);
    return false;
  }

  #has(length: number): boolean {
    return this.#at + length <= this.#end || this.#load(length);
  }

  #load(length: number): boolean {
    if (!this.#isWithin(length) || this.#source === undefined) return false;
    if (length > this.#lengthMax) {
      this.isTooLong = true;
      return false;
    }
    const { position } = this;
    const wanted = Math.min(Math.max(length, WINDOW_BYTES), this.size - position);
    this.#bytes = withView(this.#source.read(position, wanted));
    this.#base = position;
    this.#at = 0;
    this.#end = this.#bytes.length;
    this.isCutOff ||= this.#end < length;
    return this.#end >= length;
  }

  #digits(span: Span, size: number): boolean {
    if (!this.#has(1 + size)) return false;
    const value = integerAt(this.#bytes, this.#at + 1, size);
    this.#at += 1 + size;
    span.start = putIntegerAtEnd(span.allocate(INT_32_DIGITS_MAX), value, INT_32_DIGITS_MAX);
    return true;
  }

  #expand(span: Span): boolean {
    const ready = this.#expandedAhead?.get(this.position);
    const lzf = this.#compressed();
    if (lzf === undefined) return false;
    if (ready === undefined) return lzf.expand(span.allocate(lzf.length)) && lzf.isDone;
    span.set(ready);
    return true;
  }

  /** Consumes a compressed string; undefined if it is invalid or too long. */
  #compressed(): Lzf | undefined {
    this.#at++;
    const stored = this.length();
    const length = this.length();
    if (Number.isNaN(length) || !this.#has(stored)) return undefined;
    this.isTooLong ||= length > this.#lengthMax;
    if (length > this.#lengthMax || length > stored * EXPANSION_MAX) return undefined;
    return new Lzf(this.#bytes, this.#at, (this.#at += stored), length);
  }
}
