/**
 * LFU with decay, in constant time and with an 8-bit counter per record.
 *
 * The counter works as in Redis: it starts at 5, an access increments it with probability 1 /
 * ((counter - 5) * 10 + 1), and it drops by one per idle minute, down to 0. So 255 represents about
 * a million accesses.
 *
 * All counters decay at the same rate, so the order of two records changes only when one is
 * accessed or reaches 0. Records are therefore queued by rank = counter + minute of last access,
 * which is constant over time, so decay visits no record. The ranks form a ring. Each minute, the
 * queue that has just reached 0 is appended to the zero queue. The victim is the oldest record of
 * the zero queue, or else of the lowest rank.
 *
 * Invariant: a record is in its rank's queue, or in the zero queue if its rank has been reached by
 * `#minute`. Only the two ends of a queue need to know which, and they are compared with the ends
 * of the zero queue.
 */
import type { Exclusion } from './exclusion.ts';
import type { EvictionPolicy, PolicyLinks } from './policy.ts';
import { RecordQueues } from './record-queues.ts';
import { Xorshift } from './xorshift.ts';

const COUNTER_NEW = 5;
const COUNTER_MAX = 255;
/** Each increment takes this many more accesses than the previous one. */
const LOG_FACTOR = 10;
const SECONDS_PER_MINUTE = 60;
/** The minute takes 13 of the access bits, and so wraps after 5.7 days; the counter the other 8. */
const MINUTE_BITS = 13;
const MINUTE_MASK = 2 ** MINUTE_BITS - 1;
/** More than twice the ranks in use at any time, and a divisor of 2^13. */
const RING = 512;
const RING_MASK = RING - 1;
const ZEROS = RING;

export class LfuPolicy implements EvictionPolicy {
  nowSeconds = 0;
  readonly #links: PolicyLinks;
  readonly #queues: RecordQueues;
  /** One bit per rank: whether its queue is non-empty. */
  readonly #occupied = new Int32Array(RING / 32);
  readonly #random: Xorshift;
  #minute = 0;

  constructor(links: PolicyLinks, seed: number) {
    this.#links = links;
    this.#queues = new RecordQueues(links, RING + 1);
    this.#random = new Xorshift(seed);
  }

  get bytes(): number {
    return this.#queues.bytes + this.#occupied.byteLength;
  }

  inserted(ref: number): void {
    this.#catchUp();
    this.#push(ref, COUNTER_NEW);
  }

  accessed(ref: number): void {
    this.#catchUp();
    const counter = this.frequency(ref);
    this.#remove(ref);
    this.#push(ref, counter + (this.#mayRaise(counter) ? 1 : 0));
  }

  removed(ref: number): void {
    this.#remove(ref);
  }

  relocated(from: number, to: number): void {
    this.#queues.relocated(this.#queueOf(to, from), to);
  }

  resized(): void {}

  victim(): number {
    this.#catchUp();
    const zero = this.#queues.oldest(ZEROS);
    if (zero !== 0) return zero;
    const rank = this.#lowestRank();
    return rank < 0 ? 0 : this.#queues.oldest(rank);
  }

  victimExcept(exclusion: Exclusion): number {
    let ref = exclusion.oldestOf(this.#queues, ZEROS);
    for (let counter = 1; counter <= COUNTER_MAX && ref === 0; counter++)
      ref = exclusion.oldestOf(this.#queues, (this.#minute + counter) & RING_MASK);
    return ref;
  }

  clear(): void {
    this.#queues.clear();
    this.#occupied.fill(0);
  }

  /** Accurate to one minute. */
  idleSeconds(ref: number): number {
    return this.#minutesIdle(ref) * SECONDS_PER_MINUTE;
  }

  /** The counter as it is now, 0 to 255. */
  frequency(ref: number): number {
    return Math.max(0, (this.#links.accessBits(ref) >>> MINUTE_BITS) - this.#minutesIdle(ref));
  }

  miniature(links: PolicyLinks): LfuPolicy {
    return new LfuPolicy(links, this.#random.next());
  }

  #minutesIdle(ref: number): number {
    const minute = Math.floor(this.nowSeconds / SECONDS_PER_MINUTE);
    return (minute - this.#links.accessBits(ref)) & MINUTE_MASK;
  }

  #mayRaise(counter: number): boolean {
    if (counter === COUNTER_MAX) return false;
    const steps = Math.max(0, counter - COUNTER_NEW);
    return this.#random.next() % (steps * LOG_FACTOR + 1) === 0;
  }

  #push(ref: number, counter: number): void {
    const minute = this.#minute & MINUTE_MASK;
    this.#links.setAccessBits(ref, (counter << MINUTE_BITS) | minute);
    if (counter === 0) {
      this.#queues.pushNewest(ZEROS, ref);
      return;
    }
    const rank = (counter + minute) & RING_MASK;
    this.#queues.pushNewest(rank, ref);
    this.#occupied[rank >>> 5] |= 1 << (rank & 31);
  }

  #remove(ref: number): void {
    const queue = this.#queueOf(ref, ref);
    this.#queues.remove(queue, ref);
    if (queue !== ZEROS && this.#queues.oldest(queue) === 0) this.#vacate(queue);
  }

  /** The queue of `ref`; exact only at a queue's ends. `end` is the ref that the queue stores. */
  #queueOf(ref: number, end: number): number {
    if (this.#queues.oldest(ZEROS) === end || this.#queues.newest(ZEROS) === end) return ZEROS;
    const bits = this.#links.accessBits(ref);
    return ((bits >>> MINUTE_BITS) + bits) & RING_MASK;
  }

  #vacate(rank: number): void {
    this.#occupied[rank >>> 5] &= ~(1 << (rank & 31));
  }

  /** Appends the queues that reached 0 since the last call, at most 255, to the zero queue. */
  #catchUp(): void {
    const minute = Math.floor(this.nowSeconds / SECONDS_PER_MINUTE);
    if (minute === this.#minute) return;
    const last = Math.min(minute, this.#minute + COUNTER_MAX);
    for (let due = this.#minute + 1; due <= last; due++) {
      const rank = due & RING_MASK;
      this.#queues.append(rank, ZEROS);
      this.#vacate(rank);
    }
    this.#minute = minute;
  }

  /** The first non-empty rank after the current minute's, or -1. */
  #lowestRank(): number {
    const start = (this.#minute + 1) & RING_MASK;
    const message = this.#occupied.length;
    let word = start >>> 5;
    let bits = this.#occupied[word] & (-1 << (start & 31));
    for (let step = 0; step <= message; step++) {
      if (bits !== 0) return (word << 5) + 31 - Math.clz32(bits & -bits);
      word = (word + 1) % message;
      bits = this.#occupied[word];
    }
    return -1;
  }
}
