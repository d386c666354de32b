/**
 * The requests of one connection, in order, out of the pieces that its transport delivers.
 *
 * For each piece: `push` it, call `next` until it says `INCOMPLETE` or an error (or until the
 * connection has had enough for now), then `finish`. Requests are parsed where the transport put
 * them. Only a request that is cut by the end of a piece is copied, and only as much of it as is
 * there: what a client declares never makes this allocate, what it has sent does.
 *
 * Between pieces it holds memory for at most four times what is left to parse, or 4 KiB, or what it
 * was told to keep.
 */

import { giveBytes, invariant, takeBytes } from '../runtime/index.ts';
import { REQUEST_LIMITS, type RequestLimits } from './limits.ts';
import { INCOMPLETE, type ParseCode, RequestParser } from './request-parser.ts';

const CARRY_BYTES_MIN = 512;
const CARRY_BYTES_KEPT = 4096;
/** How much of the next piece is added to a cut request at first, where its length is unknown. */
const STEP_BYTES = 256;
/** Room for what follows a long argument, such as the options of `SET`. */
const TAIL_BYTES = 256;
const TAILED_BYTES_MAX = 4 * 1024 * 1024;
/** A longer request is given memory by its declared length, not a pooled power of two. */
const LONG_BYTES = 64 * 1024;

const NO_BYTES = new Uint8Array(0);

/** Whoever wants to see requests before their turn. */
export interface RequestScout {
  scout(bytes: Uint8Array, start: number, end: number): number;
  /** The reader's own memory, which it was shown, is about to change. */
  forget(): void;
}

export class RequestReader {
  /** Where to find the arguments and errors of what `next` has found. */
  readonly request: RequestParser;

  /** The piece: what is left of it is `#piece[#position, #end)`. */
  #piece: Uint8Array = NO_BYTES;
  #position = 0;
  #end = 0;

  /** What earlier pieces left: `#carry[#carryStart, #carryEnd)`. It comes before the piece. */
  #carry = NO_BYTES;
  #carryStart = 0;
  #carryEnd = 0;
  /** The last bytes of the carry that are still before `#position` in the piece as well. */
  #borrowed = 0;
  /** Who has seen the carry since the last `finish`. */
  #scoutOfCarry: RequestScout | undefined;

  readonly #bytesKept: number;

  /** @param bytesKept what it may hold though nothing is left to parse: for the next cut request */
  constructor(limits: RequestLimits = REQUEST_LIMITS, bytesKept = CARRY_BYTES_KEPT) {
    this.request = new RequestParser(limits);
    this.#bytesKept = bytesKept;
  }

  /** True where a request has begun and not ended, or whole ones wait to be parsed. */
  get hasUnfinished(): boolean {
    return this.bytesCarried > 0 || this.request.isInsideRequest;
  }

  /** True where there is anything beyond the requests that `next` has found. */
  get hasMore(): boolean {
    return this.hasUnfinished || this.#position < this.#end;
  }

  /** Bytes that wait between pieces to be parsed. */
  get bytesCarried(): number {
    return this.#carryEnd - this.#carryStart;
  }

  /** Bytes of memory held for what waits. */
  get bytesAllocated(): number {
    return this.#carry.length;
  }

  /** Takes `bytes[start, end)`, which must stay as it is until `finish`. */
  push(bytes: Uint8Array, start: number, end: number): void {
    invariant(this.#position === this.#end, 'a piece is finished before the next is pushed');
    this.#piece = bytes;
    this.#position = start;
    this.#end = end;
  }

  /**
   * Finds the next request. Its arguments are valid until the next call of any method.
   *
   * May be called without a piece, to go on with what a connection had enough of before.
   */
  next(): ParseCode {
    if (this.#carryEnd !== 0) return this.#nextCarried();
    const code = this.request.parse(this.#piece, this.#position, this.#end);
    this.#position = this.request.position;
    return code;
  }

  /** Shows `look` the requests that come next, and returns its result; 0 if there is nothing to show. */
  lookAhead(look: RequestScout): number {
    const hasPiece = this.#position < this.#end;
    // With both, `next` moves bytes from the piece to the carry.
    if (hasPiece === (this.#carryEnd !== 0)) return 0;
    if (hasPiece) return look.scout(this.#piece, this.#position, this.#end);
    this.#scoutOfCarry = look;
    return look.scout(this.#carry, this.#carryStart, this.#carryEnd);
  }

  /** Ends the use of the piece: what was not parsed is copied. */
  finish(): void {
    if (this.#scoutOfCarry !== undefined) {
      this.#scoutOfCarry.forget();
      this.#scoutOfCarry = undefined;
    }
    if (this.#position < this.#end) this.#append(this.#end - this.#position);
    this.#piece = NO_BYTES;
    this.#position = 0;
    this.#end = 0;
    this.#borrowed = 0;
    this.#trim();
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
      const wanted = Math.max(step, this.request.bytesNeeded - rest);
      this.#borrowed += this.#append(Math.min(wanted, available));
      step *= 2;
    }
  }

  /** Goes on in the piece, of which the last `rest` bytes were copied for nothing. */
  #leaveCarry(rest: number): void {
    this.#position -= rest;
    this.#carryStart = 0;
    this.#carryEnd = 0;
  }

  /** Copies `count` bytes of the piece to the carry's end. */
  #append(count: number): number {
    const needed = this.bytesCarried + count;
    if (this.#carryEnd + count > this.#carry.length) {
      if (needed * 2 <= this.#carry.length) {
        this.#carry.copyWithin(0, this.#carryStart, this.#carryEnd);
      } else {
        const larger = this.#takeCarry(needed);
        larger.set(this.#carry.subarray(this.#carryStart, this.#carryEnd));
        giveBytes(this.#carry);
        this.#carry = larger;
      }
      this.#carryEnd -= this.#carryStart;
      this.#carryStart = 0;
    }
    const from = this.#position;
    this.#carry.set(this.#piece.subarray(from, from + count), this.#carryEnd);
    this.#carryEnd += count;
    this.#position += count;
    return count;
  }

  /**
   * What a large request will take in all, once a quarter of it is there: so it takes no more, and is
   * copied seldom. Twice as much as is needed now, where the end is far off, or not known.
   */
  #takeCarry(needed: number): Uint8Array<ArrayBuffer> {
    const { bytesNeeded } = this.request;
    const isKnown = bytesNeeded >= needed * 1.25 && bytesNeeded <= needed * 4;
    if (bytesNeeded > LONG_BYTES && isKnown) {
      const tail = bytesNeeded < TAILED_BYTES_MAX ? TAIL_BYTES : 0;
      const length = Math.min(needed * 4, bytesNeeded + tail);
      return takeBytes(length, length);
    }
    return takeBytes(needed, Math.max(CARRY_BYTES_MIN, needed * 2));
  }

  /** Gives back what a large request took. */
  #trim(): void {
    this.request.trim();
    const needed = this.bytesCarried;
    if (needed === 0) {
      this.#carryStart = 0;
      this.#carryEnd = 0;
    }
    if (this.#carry.length <= Math.max(this.#bytesKept, needed * 4)) return;
    const large = this.#carry;
    this.#carry = needed === 0 ? NO_BYTES : this.#takeCarry(needed);
    this.#carry.set(large.subarray(this.#carryStart, this.#carryEnd));
    giveBytes(large);
    this.#carryStart = 0;
    this.#carryEnd = needed;
  }
}
