/**
 * Evicts the record that expires soonest. Records are queued by expiry time in five rings of 256
 * queues: one queue spans a second for TTLs of minutes, and days for TTLs of years. No record
 * changes queue as time passes. The order is accurate to about 1% of a record's TTL, or a sixth at
 * worst.
 *
 * Access bits: 3 for the ring, 18 for the last access in units of 8 seconds.
 */
import { UNDECIDED, type Exclusion } from './exclusion.ts';
import { LruPolicy } from './lru.ts';
import type { EvictionPolicy, PolicyLinks } from './policy.ts';
import { RecordQueues } from './record-queues.ts';

/** How many seconds a queue of each ring spans, as powers of two. */
const WIDTH_SHIFTS = [0, 5, 10, 15, 20] as const;
const RING = 256;
const RING_MASK = RING - 1;
/** How many queues before the current one may still hold expired records. */
const LATE = 64;
/** Beyond all rings. */
const FAR = WIDTH_SHIFTS.length;
const FAR_QUEUE = FAR * RING;

const RING_BITS = 3;
const STAMP_SHIFT = 3;
const STAMP_MASK = 2 ** 18 - 1;

export class NearestDeadlinePolicy implements EvictionPolicy {
  nowSeconds = 0;
  readonly #links: PolicyLinks;
  readonly #queues: RecordQueues;

  constructor(links: PolicyLinks) {
    this.#links = links;
    this.#queues = new RecordQueues(links, FAR_QUEUE + 1);
  }

  get bytes(): number {
    return this.#queues.bytes;
  }

  inserted(ref: number): void {
    const deadline = this.#links.deadlineSeconds(ref);
    const left = deadline - this.nowSeconds;
    let ring = 0;
    while (ring < FAR && left >= (RING - LATE - 1) * 2 ** WIDTH_SHIFTS[ring]) ring++;
    this.#stamp(ref, ring);
    this.#queues.pushNewest(queueOf(ring, deadline), ref);
  }

  accessed(ref: number): void {
    this.#stamp(ref, this.#ringOf(ref));
  }

  removed(ref: number): void {
    this.#queues.remove(queueOf(this.#ringOf(ref), this.#links.deadlineSeconds(ref)), ref);
  }

  rescheduled(ref: number, _hash: number, secondsBefore: number): void {
    this.#queues.remove(queueOf(this.#ringOf(ref), secondsBefore), ref);
    if (this.#links.hasDeadline(ref)) this.inserted(ref);
  }

  relocated(_from: number, to: number): void {
    this.#queues.relocated(queueOf(this.#ringOf(to), this.#links.deadlineSeconds(to)), to);
  }

  resized(): void {}

  victim(): number {
    return this.victimExcept();
  }

  victimExcept(exclusion?: Exclusion): number {
    let nearest = 0;
    let deadlineLeast = Infinity;
    for (let ring = 0; ring <= FAR; ring++) {
      const ref =
        ring < FAR ? this.#firstOf(ring, exclusion) : this.#oldestOf(FAR_QUEUE, exclusion);
      if (ref === UNDECIDED) return ref;
      if (ref === 0) continue;
      const deadline = this.#links.deadlineSeconds(ref);
      if (deadline >= deadlineLeast) continue;
      nearest = ref;
      deadlineLeast = deadline;
    }
    return nearest;
  }

  clear(): void {
    this.#queues.clear();
  }

  /** Accurate to eight seconds. */
  idleSeconds(ref: number): number {
    const stamp = this.#links.accessBits(ref) >>> RING_BITS;
    return (((this.nowSeconds >>> STAMP_SHIFT) - stamp) & STAMP_MASK) << STAMP_SHIFT;
  }

  frequency(): undefined {
    return undefined;
  }

  /** A miniature's records may have no TTL, so LRU stands in. */
  miniature(links: PolicyLinks): LruPolicy {
    return new LruPolicy(links);
  }

  #firstOf(ring: number, exclusion?: Exclusion): number {
    const present = Math.floor(this.nowSeconds / 2 ** WIDTH_SHIFTS[ring]) - LATE;
    for (let step = 0; step < RING; step++) {
      const ref = this.#oldestOf(ring * RING + ((present + step) & RING_MASK), exclusion);
      if (ref !== 0) return ref;
    }
    return 0;
  }

  #oldestOf(queue: number, exclusion?: Exclusion): number {
    const ref = this.#queues.oldest(queue);
    return ref === 0 || exclusion === undefined ? ref : exclusion.oldestOf(this.#queues, queue);
  }

  #ringOf(ref: number): number {
    return this.#links.accessBits(ref) & (2 ** RING_BITS - 1);
  }

  #stamp(ref: number, ring: number): void {
    const stamp = (this.nowSeconds >>> STAMP_SHIFT) & STAMP_MASK;
    this.#links.setAccessBits(ref, (stamp << RING_BITS) | ring);
  }
}

function queueOf(ring: number, deadlineSeconds: number): number {
  if (ring === FAR) return FAR_QUEUE;
  return ring * RING + (Math.floor(deadlineSeconds / 2 ** WIDTH_SHIFTS[ring]) & RING_MASK);
}
