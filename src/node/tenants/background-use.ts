/** A tenant's use of spare quota. It is no demand for more, but tells the leader where spare quota helps. Pure. */
import type { TenantUsage } from '../../model/index.ts';
import { RecentRate } from '../stats/recent-rate.ts';

export class BackgroundUse {
  operations = 0;
  bytes = 0;
  cpuUs = 0;
  /** Allocated on first use, since few tenants have any. */
  #rates: readonly RecentRate[] | undefined;

  /**
   * To be called about every quarter of a second while the tenant is active.
   *
   * @param bytesOwed these count when they are repaid. One batch can take seconds of a small quota, and
   *   the node must keep its share meanwhile.
   */
  sample(nowUs: number, bytesOwed: number): void {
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
    const [opsPerSecond, bandwidthBytes, cpuUs] = rates;
    return rates.some((rate) => rate > 0) ? { opsPerSecond, bandwidthBytes, cpuUs } : undefined;
  }
}
