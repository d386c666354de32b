/**
 * Random eviction. A clock hand cycles through the records in insertion order and stops after a
 * random, small number of steps, so each record has the same chance per cycle.
 */
import { secondsSinceAccess, stampAccess } from './access-time.ts';
import type { Exclusion } from './exclusion.ts';
import type { EvictionPolicy, PolicyLinks } from './policy.ts';
import { RecordQueues } from './record-queues.ts';
import { Xorshift } from './xorshift.ts';

const ALL = 0;
/** One less than a power of two. */
const STEPS_MASK = 7;

export class RandomPolicy implements EvictionPolicy {
  nowSeconds = 0;
  readonly #links: PolicyLinks;
  readonly #queues: RecordQueues;
  readonly #random: Xorshift;
  /** Where the hand is; 0: before the oldest. */
  #hand = 0;
  /** Whether the hand's record is the victim, until it is removed. */
  #isChosen = false;

  constructor(links: PolicyLinks, seed: number) {
    this.#links = links;
    this.#queues = new RecordQueues(links, 1);
    this.#random = new Xorshift(seed);
  }

  get bytes(): number {
    return this.#queues.bytes;
  }

  inserted(ref: number): void {
    stampAccess(this.#links, ref, this.nowSeconds);
    this.#queues.pushNewest(ALL, ref);
  }

  accessed(ref: number): void {
    stampAccess(this.#links, ref, this.nowSeconds);
  }

  removed(ref: number): void {
    if (ref === this.#hand) {
      this.#hand = this.#links.newer(ref);
      this.#isChosen = false;
    }
    this.#queues.remove(ALL, ref);
  }

  relocated(from: number, to: number): void {
    if (from === this.#hand) this.#hand = to;
    this.#queues.relocated(ALL, to);
  }

  resized(): void {}

  victim(): number {
    if (this.#isChosen) return this.#hand;
    const oldest = this.#queues.oldest(ALL);
    if (oldest === 0) return 0;
    let ref = this.#hand || oldest;
    for (let steps = this.#random.next() & STEPS_MASK; steps > 0; steps--) {
      ref = this.#links.newer(ref) || oldest;
    }
    this.#hand = ref;
    this.#isChosen = true;
    return ref;
  }

  victimExcept(exclusion: Exclusion): number {
    return exclusion.oldestOf(this.#queues, ALL);
  }

  clear(): void {
    this.#queues.clear();
    this.#hand = 0;
    this.#isChosen = false;
  }

  idleSeconds(ref: number): number {
    return secondsSinceAccess(this.#links, ref, this.nowSeconds);
  }

  frequency(): undefined {
    return undefined;
  }

  miniature(links: PolicyLinks): RandomPolicy {
    return new RandomPolicy(links, this.#random.next());
  }
}
