/**
 * Finds the refusals that persist. Any failover refuses a few requests, so a series is reported
 * only once it has lasted for a second, and only until it has paused for two. Pure.
 */
import { STALE_AFTER_MS, type RefusalReason, type ReportedRefusal } from '../../../model/index.ts';

const LASTING_US = 1_000_000;
const PAUSE_US = STALE_AFTER_MS * 1000;

interface Series {
  readonly firstUs: number;
  lastUs: number;
  count: number;
}

export class RefusalSeries {
  readonly #byReason = new Map<RefusalReason, Map<string | undefined, Series>>();

  /** @param waitedUs how long the request was held before it failed */
  add(reason: RefusalReason, tenant: string | undefined, nowUs: number, waitedUs: number): void {
    let byTenant = this.#byReason.get(reason);
    if (byTenant === undefined) {
      byTenant = new Map();
      this.#byReason.set(reason, byTenant);
    }
    const series = byTenant.get(tenant);
    if (series === undefined || nowUs - series.lastUs > PAUSE_US) {
      byTenant.set(tenant, { firstUs: nowUs - waitedUs, lastUs: nowUs, count: 1 });
      return;
    }
    series.lastUs = nowUs;
    series.count++;
  }

  /** The longest series first; those of quotas last, so that they never displace a fault. */
  lasting(nowUs: number): ReportedRefusal[] {
    const lasting: ReportedRefusal[] = [];
    for (const [reason, byTenant] of this.#byReason) {
      for (const [tenant, { firstUs, lastUs, count }] of byTenant) {
        if (nowUs - lastUs > PAUSE_US) byTenant.delete(tenant);
        else if (lastUs - firstUs >= LASTING_US) {
          lasting.push({ reason, count, ...(tenant === undefined ? {} : { tenant }) });
        }
      }
    }
    const isQuota = ({ reason }: ReportedRefusal): number => Number(reason === 'memory-quota');
    return lasting.sort((one, other) => isQuota(one) - isQuota(other) || other.count - one.count);
  }
}
