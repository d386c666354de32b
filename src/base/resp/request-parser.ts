/**
 * The request parser: finds one request at a time in a range of bytes.
 *
 * It works in place. A complete request is parsed without an allocation, string, closure or
 * exception, and `starts` and `ends` locate its arguments. The state of an incomplete request is
 * relative to its first byte, so the next call resumes even if the bytes have been moved. A byte
 * stream therefore gives the same requests and errors however it is split.
 *
 * Error texts are those of Redis 7. Comments explain where this parser is stricter or more
 * detailed.
 *
 * Reference: "Redis serialization protocol specification", sections on requests and inline
 * commands; the rest follows the observed behaviour of redis-server 7.0.
 */

import { viewOf } from '../runtime/index.ts';
import { CR, DOLLAR, LF, STAR, TLS_HANDSHAKE } from './characters.ts';
import { doubled, InlineSplitter } from './inline.ts';
import { looksLikeHttp } from './http.ts';
import { parseInteger } from './integer.ts';
import {
  ARGUMENT_BYTES_CEILING,
  checkRequestLimits,
  REQUEST_LIMITS,
  type RequestLimits,
  UNAUTHENTICATED_ARGUMENT_BYTES_MAX,
  UNAUTHENTICATED_ARGUMENT_COUNT_MAX,
} from './limits.ts';
import { LINE_END, numberOf, shortHeaderAt, sizeOf } from './short-header.ts';

/** The range ends inside a request, or is empty. */
export const INCOMPLETE = 0;
/** One request was found. */
export const REQUEST = 1;
/** The stream is malformed. Reply with the error and close the connection. */
export const PROTOCOL_ERROR = 2;
/** One request was over a limit and has been skipped as a whole. Answer with `errorText`. */
export const OVERSIZED = 3;

export type ParseCode =
  | typeof INCOMPLETE
  | typeof REQUEST
  | typeof PROTOCOL_ERROR
  | typeof OVERSIZED;

/** At the first byte of a request. */
const FRESH = 0;
/** The first line has begun but not ended. */
const FIRST_LINE = 1;
/** Inside of a request's arguments. */
const ARGUMENTS = 2;
/** Discarding an oversized request. */
const SKIPPING = 3;
/** After a protocol error. */
const FAILED = 4;

/** Negative results of reading a header or line. */
const PARTIAL = -1;
const TOO_LONG = -2;
const REFUSED = -3;

/** Small enough for V8 to keep these arrays in its own heap, beside the parser. */
const ARGUMENTS_INITIAL = 16;
const ARGUMENTS_KEPT = 1024;

const NO_BYTES = new Uint8Array(0);

export class RequestParser {
  /** After `REQUEST`: argument `i` is `argumentBytes[starts[i], ends[i])`. */
  argumentCount = 0;
  starts = new Int32Array(ARGUMENTS_INITIAL);
  ends = new Int32Array(ARGUMENTS_INITIAL);
  /**
   * After `REQUEST`: the array that holds the arguments. It is the one that was parsed, or, for an
   * inline request, a scratch array that is valid until the next call.
   */
  argumentBytes: Uint8Array = NO_BYTES;
  /**
   * The offset after the result. After `INCOMPLETE`: the first byte that is still needed. The next
   * range must begin with it, and earlier bytes may be dropped.
   */
  position = 0;
  /** After `PROTOCOL_ERROR` or `OVERSIZED`: the error reply, without `-ERR ` before it. */
  errorText = '';
  /** After `INCOMPLETE`: the fewest bytes, counted from `position`, that can end the request. */
  bytesNeeded = 0;

  #limits: RequestLimits;
  #requestBytesMax: number;
  #argumentCountMax: number;
  #argumentBytesMax: number;
  #isAuthenticated = true;
  #inline: InlineSplitter | undefined;

  #phase = FRESH;
  /** The request's declared argument count. */
  #argumentTotal = 0;
  /** Arguments found so far. */
  #argumentsFound = 0;
  /** The request's start offset when `starts` and `ends` were last written. */
  #origin = 0;
  /** The start of the incomplete argument, relative to the request. */
  #offset = 0;
  /** How far the search for a line end has got, relative to the request. */
  #scanned = 0;
  /** Bytes left to discard of the current argument, without its line end. */
  #bytesToSkip = 0;
  /** True while discarding an argument, until its line end is consumed. */
  #skipsLineEnd = false;
  /** Set by `#bulkHeader`: where the argument's bytes begin. */
  #contentStart = 0;

  /** @throws {InvariantError} if a limit is out of range. */
  constructor(limits: RequestLimits = REQUEST_LIMITS) {
    checkRequestLimits(limits);
    this.#limits = limits;
    this.#argumentCountMax = limits.argumentCountMax;
    this.#argumentBytesMax = limits.argumentBytesMax;
    this.#requestBytesMax = limits.requestBytesMax;
  }

  /** Whether a request has been partly received, even if it is being discarded. */
  get isInsideRequest(): boolean {
    return this.#phase !== FRESH && this.#phase !== FAILED;
  }

  /**
   * After `INCOMPLETE`: a generous guess at the request's length, from its arguments so far. Exact
   * within the last one. 0 if its arguments are not being kept.
   */
  get bytesExpected(): number {
    if (this.#phase !== ARGUMENTS) return 0;
    const begun = this.#argumentsFound + 1;
    const rest = Math.ceil((this.bytesNeeded / begun) * (this.#argumentTotal - begun) * 1.25);
    return Math.min(this.bytesNeeded + rest, this.#requestBytesMax);
  }

  /**
   * Changes the limits, from the next argument on.
   *
   * @throws {InvariantError} if a limit is out of range.
   */
  setLimits(limits: RequestLimits): void {
    checkRequestLimits(limits);
    this.#limits = limits;
    this.#requestBytesMax = limits.requestBytesMax;
    this.setAuthenticated(this.#isAuthenticated);
  }

  /** While false, a client may send only requests as small as those that authenticate. */
  setAuthenticated(isAuthenticated: boolean): void {
    const { argumentCountMax, argumentBytesMax } = this.#limits;
    this.#isAuthenticated = isAuthenticated;
    this.#argumentCountMax = isAuthenticated
      ? argumentCountMax
      : Math.min(argumentCountMax, UNAUTHENTICATED_ARGUMENT_COUNT_MAX);
    this.#argumentBytesMax = isAuthenticated
      ? argumentBytesMax
      : Math.min(argumentBytesMax, UNAUTHENTICATED_ARGUMENT_BYTES_MAX);
  }

  /** Discards a partial request or an error. The next range starts a new request. */
  reset(): void {
    this.#restart();
  }

  /** Releases the memory used by a finished inline request or one with many arguments. */
  trim(): void {
    if (this.#inline !== undefined) {
      this.#inline = undefined;
      this.argumentBytes = NO_BYTES;
    }
    if (this.#phase !== ARGUMENTS && this.starts.length > ARGUMENTS_KEPT) this.#renewPlaces();
  }

  /** Stops using the arrays of the request that was just found. */
  giveAway(): void {
    this.argumentBytes = NO_BYTES;
    this.#renewPlaces();
  }

  #renewPlaces(): void {
    this.starts = new Int32Array(ARGUMENTS_INITIAL);
    this.ends = new Int32Array(ARGUMENTS_INITIAL);
  }

  /**
   * Parses one request from `bytes[start, end)`.
   *
   * After `INCOMPLETE`, the next range must begin with the byte at `position`, which may have been
   * moved, and contain additional bytes.
   */
  parse(bytes: Uint8Array, start: number, end: number): ParseCode {
    if (this.#phase !== FRESH) return this.#resume(bytes, start, end);
    const view = viewOf(bytes);
    const first = shortHeaderAt(view, start, end, STAR);
    const total = numberOf(first);
    if (total < 1 || total > this.#argumentCountMax) return this.#firstLine(bytes, start, end);
    // Fast path for complete, ordinary arguments. `#arguments` continues at the first other.
    const { starts, ends } = this;
    const fitting = Math.min(total, starts.length) | 0;
    const endMax = Math.min(end, start + this.#requestBytesMax) | 0;
    const lengthMax = this.#argumentBytesMax;
    let position = (start + sizeOf(first)) | 0;
    let index = 0;
    for (; index < fitting; index++) {
      const header = shortHeaderAt(view, position, endMax, DOLLAR);
      const length = numberOf(header);
      const contentStart = (position + sizeOf(header)) | 0;
      if (length < 0 || length > lengthMax || length > ((endMax - contentStart - 2) | 0)) break;
      const contentEnd = (contentStart + length) | 0;
      if (view.getUint16(contentEnd, true) !== LINE_END) break;
      starts[index] = contentStart;
      ends[index] = contentEnd;
      position = (contentEnd + 2) | 0;
    }
    if (index < total) return this.#arguments(bytes, start, end, position, index, total);
    return this.#found(bytes, total, position);
  }

  #found(bytes: Uint8Array, total: number, position: number): ParseCode {
    this.argumentCount = total;
    // Storing a reference costs a write barrier.
    if (this.argumentBytes !== bytes) this.argumentBytes = bytes;
    this.position = position;
    return REQUEST;
  }

  #resume(bytes: Uint8Array, start: number, end: number): ParseCode {
    switch (this.#phase) {
      case FIRST_LINE:
        return this.#firstLine(bytes, start, end);
      case ARGUMENTS: {
        const found = this.#argumentsFound;
        const moved = start - this.#origin;
        if (moved !== 0) {
          for (let index = 0; index < found; index++) {
            this.starts[index] += moved;
            this.ends[index] += moved;
          }
          this.#origin = start;
        }
        const from = start + this.#offset;
        return this.#arguments(bytes, start, end, from, found, this.#argumentTotal);
      }
      case SKIPPING:
        return this.#skip(bytes, start, end);
      default:
        this.position = start;
        return PROTOCOL_ERROR;
    }
  }

  /** Parses the arguments from number `index` on, which begins at `position`. */
  #arguments(
    bytes: Uint8Array,
    start: number,
    end: number,
    position: number,
    index: number,
    total: number,
  ): ParseCode {
    const endMax = Math.min(end, start + this.#requestBytesMax);
    const lengthMax = this.#argumentBytesMax;
    let starts = this.starts;
    let ends = this.ends;
    for (; index < total; index++) {
      const header = shortHeaderAt(viewOf(bytes), position, end, DOLLAR);
      let length = numberOf(header);
      let contentStart = position + sizeOf(header);
      if (length < 0 || length > lengthMax) {
        length = this.#bulkHeader(bytes, start, end, position);
        if (length === PARTIAL) {
          return this.#wait(start, position, index, total, end + 1 - start);
        }
        if (length < 0) return this.#fail(position);
        contentStart = this.#contentStart;
      }
      const contentEnd = contentStart + length;
      if (length > lengthMax) {
        this.errorText = this.#oversizedArgument(length);
        return this.#startSkipping(bytes, end, contentStart, length, total - index);
      }
      if (contentEnd + 2 > endMax) {
        const needed = contentEnd + 2 - start;
        if (needed <= this.#requestBytesMax) {
          return this.#wait(start, position, index, total, needed);
        }
        this.errorText = `request exceeds the limit of ${this.#requestBytesMax} bytes`;
        return this.#startSkipping(bytes, end, contentStart, length, total - index);
      }
      if (bytes[contentEnd] !== CR || bytes[contentEnd + 1] !== LF) {
        return this.#failUnterminated(position);
      }
      if (index === starts.length) {
        starts = this.starts = doubled(starts);
        ends = this.ends = doubled(ends);
      }
      starts[index] = contentStart;
      ends[index] = contentEnd;
      position = contentEnd + 2;
    }
    if (this.#phase !== FRESH) this.#restart();
    return this.#found(bytes, total, position);
  }

  /** Slow path for the first line. Empty requests are skipped, as in Redis. */
  #firstLine(bytes: Uint8Array, start: number, end: number): ParseCode {
    for (;;) {
      if (start === end) return this.#waitForLine(start, end);
      if (bytes[start] !== STAR) {
        if (bytes[start] === TLS_HANDSHAKE) {
          return this.#failWith(start, 'Protocol error: this port does not speak TLS');
        }
        const lineEnd = this.#find(LF, bytes, start, start, end);
        if (lineEnd === PARTIAL) return this.#waitForLine(start, end);
        if (lineEnd < 0) {
          return this.#failWith(start, 'Protocol error: too big inline request');
        }
        if (!this.#splitLine(bytes, start, lineEnd)) return this.#fail(start);
        start = lineEnd + 1;
        this.#restart();
        if (this.argumentCount === 0) continue;
        this.position = start;
        return REQUEST;
      }
      const headerEnd = this.#findHeaderEnd(bytes, start, start, end);
      if (headerEnd === PARTIAL) return this.#waitForLine(start, end);
      if (headerEnd < 0) {
        return this.#failWith(start, 'Protocol error: too big mbulk count string');
      }
      const count = parseInteger(bytes, start + 1, headerEnd);
      if (Number.isNaN(count) || bytes[headerEnd + 1] !== LF) {
        return this.#failWith(start, 'Protocol error: invalid multibulk length');
      }
      if (count > this.#argumentCountMax) return this.#failWith(start, this.#tooMany(count));
      if (count > 0) {
        this.#scanned = 0;
        return this.#arguments(bytes, start, end, headerEnd + 2, 0, count);
      }
      start = headerEnd + 2;
      this.#restart();
    }
  }

  /**
   * Reads an argument's header, at `position`, in any form; sets `#contentStart`.
   *
   * @returns the declared length, `PARTIAL`, or `REFUSED` with `errorText` set.
   */
  #bulkHeader(bytes: Uint8Array, start: number, end: number, position: number): number {
    const headerEnd = this.#findHeaderEnd(bytes, start, position, end);
    if (headerEnd === PARTIAL) return PARTIAL;
    if (headerEnd === TOO_LONG) {
      this.errorText = 'Protocol error: too big bulk count string';
      return REFUSED;
    }
    if (bytes[position] !== DOLLAR) {
      this.errorText = `Protocol error: expected '$', got '${printable(bytes[position])}'`;
      return REFUSED;
    }
    const length = parseInteger(bytes, position + 1, headerEnd);
    const isValid = length >= 0 && length <= ARGUMENT_BYTES_CEILING;
    if (!isValid || bytes[headerEnd + 1] !== LF) {
      this.errorText = 'Protocol error: invalid bulk length';
      return REFUSED;
    }
    if (length > UNAUTHENTICATED_ARGUMENT_BYTES_MAX && !this.#isAuthenticated) {
      this.errorText = 'Protocol error: unauthenticated bulk length';
      return REFUSED;
    }
    this.#contentStart = headerEnd + 2;
    return length;
  }

  /**
   * Finds the CR that ends the header at `position`. Like Redis, it validates a header only once a
   * byte after the CR has arrived.
   */
  #findHeaderEnd(bytes: Uint8Array, start: number, position: number, end: number): number {
    const headerEnd = this.#find(CR, bytes, start, position, end);
    return headerEnd === end - 1 ? PARTIAL : headerEnd;
  }

  /** The offset of the first `byte` in the line at `position`, or `PARTIAL` or `TOO_LONG`. */
  #find(byte: number, bytes: Uint8Array, start: number, position: number, end: number): number {
    const lineBytesMax = this.#limits.lineBytesMax;
    const stop = Math.min(end, position + lineBytesMax + 1);
    let index = Math.max(position, start + this.#scanned);
    while (index < stop && bytes[index] !== byte) index++;
    if (index < stop) return index;
    this.#scanned = index - start;
    return end - position > lineBytesMax ? TOO_LONG : PARTIAL;
  }

  /** Splits an inline request; false where it is an error, with `errorText` set. */
  #splitLine(bytes: Uint8Array, start: number, lineEnd: number): boolean {
    const inline = (this.#inline ??= new InlineSplitter());
    const end = lineEnd > start && bytes[lineEnd - 1] === CR ? lineEnd - 1 : lineEnd;
    if (looksLikeHttp(bytes, start, end)) {
      this.errorText = 'Protocol error: this port speaks RESP (the Redis protocol), not HTTP';
      return false;
    }
    if (!inline.split(bytes, start, end)) {
      this.errorText = 'Protocol error: unbalanced quotes in request';
      return false;
    }
    if (inline.wordCount > this.starts.length) {
      this.starts = new Int32Array(inline.starts.length);
      this.ends = new Int32Array(inline.ends.length);
    }
    for (let index = 0; index < inline.wordCount; index++) {
      this.starts[index] = inline.starts[index];
      this.ends[index] = inline.ends[index];
    }
    this.argumentCount = inline.wordCount;
    this.argumentBytes = inline.bytes;
    return true;
  }

  /** Starts discarding the rest of an oversized request, at an argument's content. */
  #startSkipping(
    bytes: Uint8Array,
    end: number,
    contentStart: number,
    length: number,
    argumentsLeft: number,
  ): ParseCode {
    this.#phase = SKIPPING;
    this.#argumentTotal = argumentsLeft;
    this.#bytesToSkip = length;
    this.#skipsLineEnd = true;
    this.#scanned = 0;
    return this.#skip(bytes, contentStart, end);
  }

  #skip(bytes: Uint8Array, start: number, end: number): ParseCode {
    for (;;) {
      if (this.#skipsLineEnd) {
        const passed = Math.min(this.#bytesToSkip, end - start);
        start += passed;
        this.#bytesToSkip -= passed;
        if (end - start < 2) return this.#waitSkipping(start, this.#bytesToSkip + 2);
        if (bytes[start] !== CR || bytes[start + 1] !== LF) return this.#failUnterminated(start);
        start += 2;
        this.#skipsLineEnd = false;
        this.#argumentTotal--;
        if (this.#argumentTotal === 0) {
          this.position = start;
          this.#restart();
          return OVERSIZED;
        }
      }
      const length = this.#bulkHeader(bytes, start, end, start);
      if (length === PARTIAL) return this.#waitSkipping(start, end + 1 - start);
      if (length < 0) return this.#fail(start);
      this.#scanned = 0;
      this.#bytesToSkip = length;
      this.#skipsLineEnd = true;
      start = this.#contentStart;
    }
  }

  #waitSkipping(position: number, bytesNeeded: number): ParseCode {
    this.position = position;
    this.bytesNeeded = bytesNeeded;
    return INCOMPLETE;
  }

  #waitForLine(start: number, end: number): ParseCode {
    this.#phase = start === end ? FRESH : FIRST_LINE;
    this.position = start;
    this.bytesNeeded = end + 1 - start;
    return INCOMPLETE;
  }

  #wait(
    start: number,
    position: number,
    index: number,
    total: number,
    bytesNeeded: number,
  ): ParseCode {
    this.#phase = ARGUMENTS;
    this.#argumentsFound = index;
    this.#argumentTotal = total;
    this.#origin = start;
    this.#offset = position - start;
    this.position = start;
    this.bytesNeeded = bytesNeeded;
    return INCOMPLETE;
  }

  #restart(): void {
    this.#phase = FRESH;
    this.#scanned = 0;
  }

  #fail(position: number): ParseCode {
    this.#phase = FAILED;
    this.position = position;
    return PROTOCOL_ERROR;
  }

  #failWith(position: number, errorText: string): ParseCode {
    this.errorText = errorText;
    return this.#fail(position);
  }

  /**
   * Redis skips the two bytes after an argument unchecked, and so misreads a request with a wrong
   * length. This parser rejects it, so that a miscounted value is never stored.
   */
  #failUnterminated(position: number): ParseCode {
    return this.#failWith(position, 'Protocol error: expected CRLF after bulk argument');
  }

  #tooMany(count: number): string {
    return count <= this.#limits.argumentCountMax
      ? 'Protocol error: unauthenticated multibulk length'
      : 'Protocol error: invalid multibulk length';
  }

  #oversizedArgument(length: number): string {
    return `argument of ${length} bytes exceeds the limit of ${this.#argumentBytesMax} bytes`;
  }
}

/** How an error text shows a byte: as itself, a line end as a space, others in hex. */
function printable(byte: number): string {
  if (byte === CR || byte === LF) return ' ';
  if (byte >= 0x20 && byte < 0x7f) return String.fromCharCode(byte);
  return `\\x${byte.toString(16).padStart(2, '0')}`;
}
