/**
 * Keeps requests in order across a split. Those that were still in flight or held for the whole
 * shard move to a queue of their own, a former shard. The parts wait until it is empty: otherwise a
 * request that a node has returned could be overtaken by a later one for the same key.
 *
 * The parts may get different primaries. The queue then goes to that of the part that a node has last
 * named in `MOVED`, and so to each in turn.
 */
import { containsSlots, SLOT_COUNT, type Shard, type SlotRange } from '../model/index.ts';
import type { Request } from './request.ts';

export class FormerShards {
  /** By queue number, oldest first. The numbers are above all shard ids. */
  readonly #byNumber = new Map<number, Shard>();
  /** Those that still have requests. The others are kept for a request that a stalled link resends. */
  readonly open = new Set<number>();
  /** By queue number: its last `MOVED`, and the request that got it. */
  readonly #moves = new Map<number, { slot: number; receiver: object; number: number }>();

  /** Returns the number of the new queue. */
  add(whole: Shard): number {
    const number = SLOT_COUNT + this.#byNumber.size;
    this.#byNumber.set(number, whole);
    this.open.add(number);
    return number;
  }

  get(number: number): Shard | undefined {
    return this.#byNumber.get(number);
  }

  /** Call when a queue has no requests left. */
  close(number: number): void {
    this.open.delete(number);
    this.#moves.delete(number);
  }

  /** Call when a queue's requests are held. Returns whether it is that of a former shard. */
  reopen(number: number): boolean {
    if (this.#byNumber.has(number)) this.open.add(number);
    return this.#byNumber.has(number);
  }

  /** Call for the first request that a node returns with `MOVED`. Returns the slot of its last one, if any. */
  moved({ shard, receiver, number }: Request, slot: number): number | undefined {
    const last = this.#moves.get(shard);
    if (this.#byNumber.has(shard)) this.#moves.set(shard, { slot, receiver, number });
    return last?.receiver === receiver && last.number === number ? last.slot : undefined;
  }

  /** A slot of the part to which a former shard's queue goes. */
  slotOf(number: number): number | undefined {
    return this.#moves.get(number)?.slot ?? this.get(number)?.slotFirst;
  }

  /** The older queues for which that of a shard, or of a former one, has to wait. */
  before(number: number, slots: SlotRange): number[] {
    return [...this.open].filter((older) => {
      const whole = this.get(older);
      const isOlder = number < SLOT_COUNT || older < number;
      return isOlder && whole !== undefined && containsSlots(whole, slots);
    });
  }
}
