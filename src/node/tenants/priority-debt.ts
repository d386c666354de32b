/**
 * Limits how long a tenant's slow commands may delay tenants of a higher priority: to its weighted
 * share of the time, plus one burst. The debt lapses once the delayed tenant is idle. Pure.
 */

/** The delay that is tolerated at once. */
const BURST_US = 100_000;
/** How long to wait for the sockets to show whether a long command has delayed anyone. */
const SETTLE_MS = 2;
/** A tenant counts as idle this long after its last operation. */
const IDLE_US = 1_000_000;

interface Weighted {
  readonly weight: number;
  readonly servedAtUs: number;
}

export class PriorityDebt {
  /** Recent execution time that may yet turn out to have delayed another tenant. */
  unsettledUs = 0;
  readonly #owner: Weighted;
  #delayed: Weighted | undefined;
  #repaidAtUs = -Infinity;

  constructor(owner: Weighted) {
    this.#owner = owner;
  }

  /** Records that the owner has just delayed another tenant for this long. */
  add(delayed: Weighted, durationUs: number, nowUs: number): void {
    this.#delayed = delayed;
    const fromUs = Math.max(this.#repaidAtUs, nowUs - durationUs);
    this.#repaidAtUs = fromUs + durationUs / this.#shareBeside(delayed);
  }

  /** How long until the owner may start another slow command; 0: now. */
  waitMs(nowUs: number): number {
    const leastMs = this.unsettledUs >= BURST_US ? SETTLE_MS : 0;
    const delayed = this.#delayed;
    if (delayed === undefined) return leastMs;
    if (nowUs - delayed.servedAtUs > IDLE_US || delayed.weight <= this.#owner.weight) {
      this.#delayed = undefined;
      this.#repaidAtUs = -Infinity;
      return leastMs;
    }
    const allowedAtUs = this.#repaidAtUs - BURST_US / this.#shareBeside(delayed);
    return Math.max(leastMs, Math.ceil((allowedAtUs - nowUs) / 1000));
  }

  #shareBeside(other: Weighted): number {
    return this.#owner.weight / (this.#owner.weight + other.weight);
  }
}
