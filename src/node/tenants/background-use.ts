/** A tenant's use of spare quota. It is no demand for more, but tells the leader where spare quota helps. Pure. */
import type { TenantUsage } from '../../model/index.ts';
import { RecentRate } from '../stats/recent-rate.ts';

export class BackgroundUse {
  operations = 0;
  bytes = 0;
  cpuUs = 0;
  /** Allocated on first use, since few tenants have any. */
  #rates: readonly RecentRate[] | undefined;
  #owesOperations = false;

  /**
   * To be called about every quarter of a second while the tenant is active.
   *
   * @param bytesOwed these count when they are repaid. One batch can take seconds of a small quota, and
   *   the node must keep its share meanwhile.
   * @param operationsOwed while there are any, it reports some use. Without a share it would have none,
   *   and so never get one.
   */
  sample(nowUs: number, bytesOwed: number, operationsOwed: number): void {
    this.#owesOperations = operationsOwed > 0;
    const counts = [this.operations, this.bytes - bytesOwed, this.cpuUs];
    if (this.#rates === undefined && counts.every((count) => count === 0)) return;
    this.#rates ??= counts.map(() => {
      const rate = new RecentRate();
      rate.restart(0, nowUs);
      return rate;
    });
    for (const [at, rate] of this.#rates.entries()) rate.sample(counts[at], nowUs);
  }

  /** Per second. Undefined if there is none. */
  get recent(): TenantUsage['background'] {
    const rates = this.#rates?.map(({ perSecond }) => perSecond) ?? [];
    if (this.#owesOperations) rates[0] ||= 1;
    const [opsPerSecond, bandwidthBytes, cpuUs] = rates;
    return rates.some((rate) => rate > 0) ? { opsPerSecond, bandwidthBytes, cpuUs } : undefined;
  }
}
