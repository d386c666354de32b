/**
 * Limits how long a tenant's slow commands may delay tenants of a higher priority: to a share of
 * the time, plus one burst. The debt lapses once the delayed tenant is idle. Pure.
 */

import { PRIORITY_WEIGHTS } from '../../model/index.ts';

/**
 * The share of the time between adjacent priorities, and of `low` beside `high`. The latter is a third
 * of its weighted share, because clients that wait for each reply keep a node only a third busy.
 */
const SHARES = { adjacent: 0.2, distant: 0.02 } as const;
/** The share of this much time may be used at once. */
const BURST_US = 500_000;
/** After this much execution, wait for the sockets to show whether it has delayed anyone. */
const SETTLE = { afterUs: 100_000, waitMs: 2 } as const;
/** Debt does not add up beyond this, as it would for work that is hurried for a switchover. */
const DEBT_US_MAX = 5_000_000;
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
    const owedUs = durationUs / this.#shareBeside(delayed);
    this.#repaidAtUs = Math.max(fromUs, Math.min(fromUs, nowUs + DEBT_US_MAX) + owedUs);
  }

  /** How long until the owner may start another slow command or slice; 0: now. */
  waitMs(nowUs: number): number {
    const leastMs = this.unsettledUs >= SETTLE.afterUs ? SETTLE.waitMs : 0;
    const delayed = this.#delayed;
    if (delayed === undefined) return leastMs;
    if (nowUs - delayed.servedAtUs > IDLE_US || delayed.weight <= this.#owner.weight) {
      this.#delayed = undefined;
      this.#repaidAtUs = -Infinity;
      return leastMs;
    }
    const allowedAtUs = this.#repaidAtUs - BURST_US;
    return Math.max(leastMs, Math.ceil((allowedAtUs - nowUs) / 1000));
  }

  #shareBeside(other: Weighted): number {
    const { low, high } = PRIORITY_WEIGHTS;
    return other.weight / this.#owner.weight < high / low ? SHARES.adjacent : SHARES.distant;
  }
}
