/**
 * The error budget of one objective: total and bad events over several windows. Pure.
 *
 * A target of 99.9% leaves a budget of 0.1% of the period's traffic. A window's burn rate is the
 * speed at which the budget is spent: at 1 it lasts exactly for the period.
 *
 * Alerts follow chapter 5 of Google's "Site Reliability Workbook": both windows of a pair must
 * reach its threshold. The long one shows that the burn is significant, the short one that it
 * continues.
 */
import type { BudgetRecord, Objective, ServiceCounts } from '../../model/index.ts';
import { LATENCY_BOUNDS_MS } from '../../model/index.ts';
import { Ring, type Sum } from './ring.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

/** The order is part of the stored format. */
export const WINDOWS_MS = Object.freeze([
  5 * MINUTE_MS,
  30 * MINUTE_MS,
  HOUR_MS,
  6 * HOUR_MS,
  3 * DAY_MS,
]);
const BUCKETS = 12;
/** Length of the longest period. */
const DAYS = 90;

/** An alert fires at a burn rate that spends `share` of the budget within the long window. */
const PAIRS = Object.freeze([
  { shortMs: 5 * MINUTE_MS, longMs: HOUR_MS, share: 0.02 },
  { shortMs: 30 * MINUTE_MS, longMs: 6 * HOUR_MS, share: 0.05 },
  { shortMs: 6 * HOUR_MS, longMs: 3 * DAY_MS, share: 0.1 },
]);

type Kept = BudgetRecord['budgets'][number];
type Promise = Pick<Objective, 'kind' | 'thresholdMs'>;

export interface BurnRate {
  readonly windowMs: number;
  readonly rate: number;
}

export class Budget {
  readonly #windows: readonly Ring[];
  readonly #days: Ring;

  constructor(record?: Kept) {
    const rings = record?.rings ?? [];
    this.#windows = WINDOWS_MS.map((ms, at) => new Ring(ms / BUCKETS, BUCKETS, rings.at(at)));
    this.#days = new Ring(DAY_MS, DAYS, rings.at(WINDOWS_MS.length));
  }

  spend(elapsedMs: number, sum: Sum): void {
    if (sum.all === 0) return;
    for (const ring of this.#rings()) ring.add(elapsedMs, sum);
  }

  /** The recent event rate, from which the cost of an outage is estimated. */
  perMs(elapsedMs: number): number {
    const [ring] = this.#windows;
    const spanMs = ring.spanMs(elapsedMs);
    return spanMs === 0 ? 0 : ring.sum(elapsedMs).all / spanMs;
  }

  isIdle(elapsedMs: number): boolean {
    return this.#windows[0].sum(elapsedMs).all === 0;
  }

  /** The remaining fraction of the budget; negative if it is overspent. */
  left({ target, periodMs }: Pick<Objective, 'target' | 'periodMs'>, elapsedMs: number): number {
    const sum = this.#days.sum(elapsedMs, periodMs / DAY_MS);
    return 1 - rateOf(sum, target);
  }

  burnRates({ target }: Pick<Objective, 'target'>, elapsedMs: number): BurnRate[] {
    return this.#windows.map((ring, at) => ({
      windowMs: WINDOWS_MS[at],
      rate: rateOf(ring.sum(elapsedMs), target),
    }));
  }

  record(): Kept['rings'] {
    return this.#rings().map((ring) => ring.record());
  }

  #rings(): readonly Ring[] {
    return [...this.#windows, this.#days];
  }
}

/** Whether the budget burns fast enough for an alert. */
export function isBurning(
  { periodMs }: Pick<Objective, 'periodMs'>,
  rates: readonly BurnRate[],
): boolean {
  const rateIn = (ms: number) => rates.find(({ windowMs }) => windowMs === ms)?.rate ?? 0;
  return PAIRS.some(({ shortMs, longMs, share }) => {
    // Below a rate of 1, the budget outlasts the period.
    const least = Math.max(1, (share * periodMs) / longMs);
    return rateIn(shortMs) >= least && rateIn(longMs) >= least;
  });
}

/** Converts a node's counters into an objective's total and bad events. */
export function sumFor({ kind, thresholdMs = 0 }: Promise, counts: ServiceCounts): Sum {
  switch (kind) {
    case 'availability':
      return { all: counts.operations, bad: counts.failed };
    case 'hit-rate':
      return { all: counts.hits + counts.misses, bad: counts.misses };
    case 'latency': {
      const total = (from: number) => counts.latencies.slice(from).reduce((a, b) => a + b, 0);
      return { all: total(0), bad: total(LATENCY_BOUNDS_MS.indexOf(thresholdMs) + 1) };
    }
  }
}

function rateOf({ all, bad }: Sum, target: number): number {
  return all === 0 ? 0 : bad / all / (1 - target);
}
