/** Evicts down to a lowered limit, a bounded number of records per turn. */
import type { DomainMaintenance } from './domain-maintenance.ts';
import type { Domain } from './domain.ts';
import type { HousekeepingJob } from './housekeeping.ts';

/** Cost of one eviction, which touches many cache lines. */
const EVICTION_WORK_BYTES = 1024;

export class LimitEviction implements HousekeepingJob {
  isBehind = false;
  readonly #maintenance: DomainMaintenance;
  readonly #shrink: (domain: Domain, countMax: number) => number;

  /** @param shrink evicts towards a domain's limits and returns the number of evictions */
  constructor(
    maintenance: DomainMaintenance,
    shrink: (domain: Domain, countMax: number) => number,
  ) {
    this.#maintenance = maintenance;
    this.#shrink = shrink;
  }

  run(budgetBytes: number): number {
    const countMax = Math.ceil(budgetBytes / EVICTION_WORK_BYTES);
    let count = 0;
    this.#maintenance.forSome((domain) => {
      count += this.#shrink(domain, countMax - count);
      return count < countMax;
    });
    this.isBehind = count >= countMax;
    return count * EVICTION_WORK_BYTES;
  }
}
