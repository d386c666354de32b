/**
 * Merges the replies to forwarded requests with a batch's local replies, in request order.
 *
 * They may arrive in any order, and a long one in parts. Replies that are in order go to `ready` at
 * once and can be sent; early ones are buffered.
 */
import { invariant, type OutputBuffer } from '../../base/runtime/index.ts';

/** Lends empty buffers. Allocating one costs as much as forwarding a reply. */
export interface BufferPool {
  take(): OutputBuffer;
  recycle(output: OutputBuffer): void;
}

/** The most forwarded requests in one batch. */
export const FORWARDED_MAX = 512;
/** Replies are charged as they arrive. So under a bandwidth quota, batches grow until theirs have this size. */
export const PACED = { first: 8, growth: 4, replyBytes: 1024 * 1024 } as const;

/** The forwarded replies that one client waits for. */
export class ForwardedReplies {
  /** The bytes that can be sent to the client. */
  ready: OutputBuffer;
  /** Whether the client's next requests must wait for all these replies. */
  isLast = false;
  /** The size of the forwarded requests. */
  requestBytes = 0;
  /** The size of the buffered early replies. */
  earlyBytes = 0;
  /** The number of forwarded requests in this batch. */
  count = 0;
  /** Whether a reply will never come. The output ends before it. */
  isCut = false;
  /** Each reply's offset in the local output. Never truncated: setting `length` costs 0.2 µs. */
  readonly #places: number[] = [];
  /** By number: what has arrived of each early reply, and whether that is all of it. */
  readonly #early: Array<OutputBuffer | undefined> = [];
  readonly #isWhole: boolean[] = [];
  readonly #pool: BufferPool;
  /** The number of the next reply in order. */
  #next = 0;
  /** How much of the local output is already in `ready`. */
  #ownBytes = 0;
  #replyBytes = 0;

  constructor(pool: BufferPool) {
    this.#pool = pool;
    this.ready = pool.take();
  }

  get areComplete(): boolean {
    return this.#next >= this.count;
  }

  /** Reserves a place for a reply at offset `at` of the local output; returns its number. */
  expect(at: number): number {
    invariant(
      this.count === 0 || at >= this.#places[this.count - 1],
      'a reply is expected out of order',
    );
    this.#places[this.count] = at;
    this.#early[this.count] = undefined;
    this.#isWhole[this.count] = false;
    return this.count++;
  }

  /**
   * Adds a reply, or a part of it: `bytes[start, end)`.
   *
   * @param own the batch's local output
   */
  add(
    number: number,
    own: OutputBuffer,
    bytes: Uint8Array,
    start: number,
    end: number,
    isWhole: boolean,
  ): void {
    if (this.isCut && number >= this.count) return;
    this.#replyBytes += end - start;
    if (number !== this.#next) {
      invariant(number > this.#next && number < this.count, 'a reply is duplicate or unexpected');
      this.#keep(number, bytes, start, end, isWhole);
      return;
    }
    this.#begin(own);
    this.ready.append(bytes, start, end);
    if (!isWhole) return;
    this.#next++;
    while (this.#next < this.count && this.#takeEarly(own)) this.#next++;
  }

  /** Stops waiting for this reply and all later ones. */
  cut(number: number): void {
    this.isCut = true;
    this.count = Math.min(this.count, number);
  }

  /** Appends the rest of the local output, once all replies have arrived. */
  finish(own: OutputBuffer): void {
    const end = this.isCut ? this.#places[this.count] : own.length;
    if (this.#ownBytes < end) this.ready.append(own.bytes, this.#ownBytes, end);
  }

  /** The limit of the next batch under a bandwidth quota, once all replies to this one have arrived. */
  pacedAfter(countMax: number): number {
    const fitting = Math.ceil((PACED.replyBytes * (this.count || 1)) / (this.#replyBytes || 1));
    return Math.min(FORWARDED_MAX, fitting, countMax * (this.count < countMax ? 1 : PACED.growth));
  }

  /** Frees the early replies of a client that has left. Requests in flight may still refer to it. */
  abandon(): void {
    this.#early.length = 0;
  }

  /** Resets it, but keeps its buffers. */
  clear(): void {
    this.count = this.#next = this.#ownBytes = this.earlyBytes = this.requestBytes = 0;
    this.#replyBytes = 0;
    this.isLast = this.isCut = false;
  }

  #keep(number: number, bytes: Uint8Array, start: number, end: number, isWhole: boolean): void {
    invariant(!this.#isWhole[number], 'data follows the end of a reply');
    (this.#early[number] ??= this.#pool.take()).append(bytes, start, end);
    this.#isWhole[number] = isWhole;
    this.earlyBytes += end - start;
  }

  /** Moves the buffered part of the next reply to `ready`; returns whether it is complete. */
  #takeEarly(own: OutputBuffer): boolean {
    const early = this.#early[this.#next];
    if (early === undefined) return false;
    this.#early[this.#next] = undefined;
    this.#begin(own);
    this.ready.append(early.bytes, 0, early.length);
    this.earlyBytes -= early.length;
    early.clear();
    this.#pool.recycle(early);
    return this.#isWhole[this.#next];
  }

  /** Appends the local output that precedes the next reply. */
  #begin(own: OutputBuffer): void {
    const at = this.#places[this.#next];
    if (at === this.#ownBytes) return;
    this.ready.append(own.bytes, this.#ownBytes, at);
    this.#ownBytes = at;
  }
}
