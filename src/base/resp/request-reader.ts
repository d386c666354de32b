/**
 * Reads the requests of one connection, in order, from the chunks that its transport delivers.
 *
 * For each chunk: `push` it, call `next` until it returns `INCOMPLETE` or an error (or the
 * connection's turn is over), then `finish`. Requests are parsed in the transport's buffer. Only
 * unparsed bytes are copied to the carry buffer, so memory depends on what a client has sent, never
 * on what it declares.
 *
 * Between chunks it holds at most four times the unparsed bytes, or `bytesKept` (default 4 KiB).
 * A request of many megabytes gets address space for all of it, so that it is not copied again.
 */

import {
  copyBytes,
  giveBytes,
  invariant,
  takeBytes,
  type DirectTransfer,
} from '../runtime/index.ts';
import { REQUEST_LIMITS, type RequestLimits } from './limits.ts';
import { INCOMPLETE, type ParseCode, RequestParser } from './request-parser.ts';

const CARRY_BYTES_MIN = 512;
const CARRY_BYTES_KEPT = 4096;
/** Bytes first copied from the next chunk to complete a request of unknown length. */
const STEP_BYTES = 256;
/** Extra capacity for what follows a long argument, such as the options of `SET`. */
const TAIL_BYTES = 256;
const TAILED_BYTES_MAX = 4 * 1024 * 1024;
/** A longer request is given memory by its declared length, not a pooled power of two. */
const LONG_BYTES = 64 * 1024;
/** Copying more than this to fresh memory would take over 5 ms. */
const COPIED_BYTES_MAX = 2 * 1024 * 1024;
const GUESSED_BYTES_MAX = 128 * 1024 * 1024;

/** Less of a long request is not worth a read of its own. */
const DIRECT_BYTES_MIN = 16 * 1024;

const NO_BYTES = new Uint8Array(0);

/** Previews upcoming requests, to prefetch their keys. */
export interface RequestPrefetcher {
  prefetcher(bytes: Uint8Array, start: number, end: number): number;
  /** The carry buffer that `prefetcher` was shown is about to change. */
  forget(): void;
}

export class RequestReader {
  /** Holds the arguments or the error that `next` found. */
  readonly request: RequestParser;
  /** All input so far. */
  bytesReceived = 0;

  /** The unparsed rest of the chunk: `#piece[#position, #end)`. */
  #piece: Uint8Array = NO_BYTES;
  #position = 0;
  #end = 0;

  /** Left over from earlier chunks, and parsed first: `#carry[#carryStart, #carryEnd)`. */
  #carry = NO_BYTES;
  #carryStart = 0;
  #carryEnd = 0;
  /** Whether the carry was sized by a guess. Its pages take memory only once they are written. */
  #isSparse = false;
  /** Bytes at the carry's end that were copied from the current chunk. */
  #borrowed = 0;
  /** The scout that has seen the carry since the last `finish`. */
  #carryPrefetcher: RequestPrefetcher | undefined;
  /** See `readMore`. */
  #keepsCarry = false;

  readonly #bytesKept: number;

  /** @param bytesKept carry capacity retained while idle, for the next split request */
  constructor(limits: RequestLimits = REQUEST_LIMITS, bytesKept = CARRY_BYTES_KEPT) {
    this.request = new RequestParser(limits);
    this.#bytesKept = bytesKept;
  }

  /** Whether a request is incomplete, or carried requests wait to be parsed. */
  get hasUnfinished(): boolean {
    return this.bytesCarried > 0 || this.request.isInsideRequest;
  }

  /** Whether any input remains after the requests that `next` has found. */
  get hasMore(): boolean {
    return this.hasUnfinished || this.#position < this.#end;
  }

  /** Bytes that wait between pieces to be parsed. */
  get bytesCarried(): number {
    return this.#carryEnd - this.#carryStart;
  }

  /** The same with the unparsed rest of the chunk. */
  get bytesLeft(): number {
    return this.bytesCarried + this.#end - this.#position;
  }

  /** The memory of the carry. */
  get bytesAllocated(): number {
    return this.#isSparse ? Math.min(this.#carry.length, this.#carryEnd) : this.#carry.length;
  }

  /** Adds `bytes[start, end)`, which must not change until `finish`. */
  push(bytes: Uint8Array, start: number, end: number): void {
    invariant(this.#position === this.#end, 'the previous chunk was not finished');
    this.bytesReceived += end - start;
    this.#piece = bytes;
    this.#position = start;
    this.#end = end;
  }

  /**
   * Finds the next request. Its arguments are valid until the next call of any method.
   *
   * May be called without a chunk, to continue with requests carried over from an earlier turn.
   */
  next(): ParseCode {
    if (this.#carryEnd !== 0) return this.#nextCarried();
    const code = this.request.parse(this.#piece, this.#position, this.#end);
    this.#position = this.request.position;
    return code;
  }

  /** Shows the scout the upcoming requests and returns its result; 0 if there are none. */
  lookAhead(prefetcher: RequestPrefetcher): number {
    const hasPiece = this.#position < this.#end;
    // With both, `next` moves bytes from the piece to the carry.
    if (hasPiece === (this.#carryEnd !== 0)) return 0;
    if (hasPiece) return prefetcher.prefetcher(this.#piece, this.#position, this.#end);
    this.#carryPrefetcher = prefetcher;
    return prefetcher.prefetcher(this.#carry, this.#carryStart, this.#carryEnd);
  }

  /**
   * Leaves the current request's arrays to the caller, so that a large request need not be copied.
   * Returns false if its bytes belong to the transport.
   */
  giveAway(): boolean {
    if (this.request.argumentBytes !== this.#carry) return false;
    this.#moveToFitting();
    this.request.giveAway();
    return true;
  }

  /** After `finish`: frees the carry's spare capacity, unless that takes long. */
  fit(): void {
    const carry = this.#carry;
    const needed = this.bytesCarried;
    if (needed === carry.length || needed > COPIED_BYTES_MAX) return;
    this.#moveToFitting();
    giveBytes(carry);
  }

  #moveToFitting(): void {
    const carried = this.#carry.subarray(this.#carryStart, this.#carryEnd);
    const needed = carried.length;
    this.#isSparse = false;
    this.#carry = needed === 0 ? NO_BYTES : takeBytes(needed, needed);
    this.#carry.set(carried);
    this.#carryStart = 0;
    this.#carryEnd = needed;
  }

  /** Releases the chunk, after copying its unparsed bytes to the carry. */
  finish(): void {
    if (this.#carryPrefetcher !== undefined) {
      this.#carryPrefetcher.forget();
      this.#carryPrefetcher = undefined;
    }
    if (this.#position < this.#end) this.#append(this.#end - this.#position, true);
    this.#piece = NO_BYTES;
    this.#position = 0;
    this.#end = 0;
    this.#borrowed = 0;
    this.#trim();
  }

  /**
   * After `finish`: reads more of a long request straight into the carry, which saves a copy. Until
   * `endReading`, the carry keeps its size, so that the next long request can be read in the same way.
   *
   * @returns the number of bytes, which `next` then parses
   */
  readMore(source: Pick<DirectTransfer, 'readMore'>): number {
    const end = Math.min(this.#carry.length, this.request.bytesNeeded + TAIL_BYTES);
    if (end - this.bytesCarried < DIRECT_BYTES_MIN || !this.request.isInsideRequest) return 0;
    if (this.#carryStart > 0) this.#carry.copyWithin(0, this.#carryStart, this.#carryEnd);
    this.#carryEnd -= this.#carryStart;
    this.#carryStart = 0;
    const count = source.readMore(this.#carry, this.#carryEnd, end);
    this.#carryEnd += count;
    this.#keepsCarry ||= count > 0;
    return count;
  }

  /** Call after the last `readMore`. Returns whether `finish` must be called again. */
  endReading(): boolean {
    const keptCarry = this.#keepsCarry;
    this.#keepsCarry = false;
    return keptCarry;
  }

  #nextCarried(): ParseCode {
    let step = STEP_BYTES;
    for (;;) {
      const code = this.request.parse(this.#carry, this.#carryStart, this.#carryEnd);
      this.#carryStart = this.request.position;
      const rest = this.#carryEnd - this.#carryStart;
      if (rest <= this.#borrowed) {
        this.#leaveCarry(rest);
        return code === INCOMPLETE ? this.next() : code;
      }
      const available = this.#end - this.#position;
      if (code !== INCOMPLETE || available === 0) return code;
      const missing = this.request.bytesNeeded - rest;
      // Bytes of the next request must not make a large carry grow.
      const isLast = this.#isSparse && this.#carryEnd + missing === this.#carry.length;
      const wanted = isLast ? missing : Math.max(step, missing);
      this.#borrowed += this.#append(Math.min(wanted, available));
      step *= 2;
    }
  }

  /** Resumes parsing in the chunk, which still has the carry's last `rest` bytes. */
  #leaveCarry(rest: number): void {
    this.#position -= rest;
    this.#carryStart = 0;
    this.#carryEnd = 0;
  }

  /** Copies `count` bytes of the piece to the carry's end. */
  #append(count: number, isRest = false): number {
    const needed = this.bytesCarried + count;
    if (this.#carryEnd + count > this.#carry.length) {
      if (needed * 2 <= this.#carry.length) {
        this.#isSparse = false;
        this.#carry.copyWithin(0, this.#carryStart, this.#carryEnd);
      } else {
        const larger = this.#takeCarry(needed, isRest);
        larger.set(this.#carry.subarray(this.#carryStart, this.#carryEnd));
        giveBytes(this.#carry);
        this.#carry = larger;
      }
      this.#carryEnd -= this.#carryStart;
      this.#carryStart = 0;
    }
    const from = this.#position;
    copyBytes(this.#piece, from, this.#carry, this.#carryEnd, count);
    this.#carryEnd += count;
    this.#position += count;
    return count;
  }

  /**
   * Allocates a carry buffer. Once a quarter of a large request has arrived it gets its full size,
   * which avoids both waste and repeated copying. Otherwise the size is twice `needed`, or four times if much more will follow.
   */
  #takeCarry(needed: number, isRest = false): Uint8Array<ArrayBuffer> {
    const { bytesNeeded, bytesExpected } = this.request;
    const isFarFromEnd = bytesExpected >= needed * 1.25 && bytesExpected > TAILED_BYTES_MAX;
    this.#isSparse = isFarFromEnd && needed >= COPIED_BYTES_MAX;
    if (this.#isSparse) {
      const least =
        bytesExpected === bytesNeeded
          ? bytesNeeded
          : Math.max(bytesNeeded + LONG_BYTES, 2 * needed);
      const length = Math.max(least, Math.min(bytesExpected, GUESSED_BYTES_MAX));
      return takeBytes(length, length);
    }
    // The chunk that completes a long request was not parsed yet. Little more follows until it is.
    const isPast = this.bytesCarried < bytesNeeded && needed > bytesNeeded + TAIL_BYTES;
    if (isRest && bytesNeeded > LONG_BYTES && isPast) return takeBytes(needed, needed);
    const isKnown = bytesNeeded >= needed * 1.25 && bytesNeeded <= needed * 4;
    if (bytesNeeded > LONG_BYTES && isKnown) {
      const tail = bytesNeeded < TAILED_BYTES_MAX ? TAIL_BYTES : 0;
      const length = Math.min(needed * 4, bytesNeeded + tail);
      return takeBytes(length, length);
    }
    const isFarOff =
      needed >= LONG_BYTES && bytesNeeded > needed * 8 && bytesNeeded < TAILED_BYTES_MAX;
    return takeBytes(needed, Math.max(CARRY_BYTES_MIN, needed * (isFarOff ? 4 : 2)));
  }

  /** Releases the memory used by a large request. */
  #trim(): void {
    this.request.trim();
    const needed = this.bytesCarried;
    if (needed === 0) {
      this.#carryStart = 0;
      this.#carryEnd = 0;
    }
    if (this.#keepsCarry && !this.#isSparse) return;
    if (this.#isSparse && this.#carryStart === 0 && needed >= COPIED_BYTES_MAX) return;
    if (this.#carry.length <= Math.max(this.#bytesKept, needed * 4)) return;
    const large = this.#carry;
    this.#isSparse = false;
    this.#carry = needed === 0 ? NO_BYTES : this.#takeCarry(needed);
    this.#carry.set(large.subarray(this.#carryStart, this.#carryEnd));
    giveBytes(large);
    this.#carryStart = 0;
    this.#carryEnd = needed;
  }
}
