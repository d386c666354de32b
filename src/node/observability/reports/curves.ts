/**
 * Reports tenants' hit rate curves to the leader every 15 seconds, as estimated by the ghost caches
 * of their databases. Pure.
 */
import { CURVES_REPORTED_MAX, type ReportedCurve } from '../../../model/index.ts';
import type { Domain } from '../../../engine/index.ts';
import type { TenantState } from '../../tenants/tenant-state.ts';

const PERIOD_US = 15_000_000;

export class Curves {
  readonly #tenants: () => Iterable<TenantState>;
  readonly #memoryBytes: () => number;
  /** Each domain's read count at the last report. */
  readonly #read = new WeakMap<Domain, number>();
  #dueAtUs = PERIOD_US;
  #hasReported = false;

  /** @param memoryBytes the node's memory limit */
  constructor(tenants: () => Iterable<TenantState>, memoryBytes: () => number) {
    this.#tenants = tenants;
    this.#memoryBytes = memoryBytes;
  }

  /** The report that is due now, if any. An empty one is sent only once. */
  due(nowUs: number): ReportedCurve[] | undefined {
    if (nowUs < this.#dueAtUs) return undefined;
    this.#dueAtUs = nowUs + PERIOD_US;
    const curves: ReportedCurve[] = [];
    for (const tenant of this.#tenants()) {
      const curve = this.#curveOf(tenant);
      if (curve !== undefined) curves.push(curve);
    }
    const hasChanged = curves.length > 0 || this.#hasReported;
    this.#hasReported = curves.length > 0;
    if (!hasChanged) return undefined;
    return curves
      .toSorted((one, other) => other.readsPerSecond - one.readsPerSecond)
      .slice(0, CURVES_REPORTED_MAX);
  }

  /** Undefined if the tenant had no recent reads. */
  #curveOf({ record, account, namespaces }: TenantState): ReportedCurve | undefined {
    const domains = [...namespaces.values()].flatMap(({ databases }) => [...databases.values()]);
    const read = domains.map((domain) => ({ domain, reads: this.#newReads(domain) }));
    const reads = read.reduce((sum, one) => sum + one.reads, 0);
    if (reads === 0) return undefined;
    const points = new Map<number, Mean>();
    const policies = new Map<ReportedCurve['policies'][number]['policy'], Mean>();
    for (const { domain, reads: weight } of read) {
      for (const { capacityFactor, hitRate } of domain.ghost.estimates()) {
        add(points, capacityFactor, hitRate, weight);
      }
      for (const { policy, hitRate } of domain.ghost.otherPolicies()) {
        add(policies, policy, hitRate, weight);
      }
    }
    if (points.size === 0) return undefined;
    return {
      tenant: record.name,
      readsPerSecond: (reads * 1e6) / PERIOD_US,
      capacityBytes: Math.floor(Math.min(account.bytesLimit, this.#memoryBytes())),
      points: Array.from(points, ([factor, { sum, weight }]) => ({
        factor,
        hitRate: sum / weight,
      })),
      policies: Array.from(policies, ([policy, { sum, weight }]) => {
        return { policy, hitRate: sum / weight };
      }),
    };
  }

  /** Reads since the last report. A lower count means that the counters were reset. */
  #newReads(domain: Domain): number {
    const now = domain.hits + domain.misses;
    const before = this.#read.get(domain) ?? 0;
    this.#read.set(domain, now);
    return now < before ? now : now - before;
  }
}

interface Mean {
  sum: number;
  weight: number;
}

function add<Key>(
  means: Map<Key, Mean>,
  key: Key,
  value: number | undefined,
  weight: number,
): void {
  if (value === undefined || weight === 0) return;
  const mean = means.get(key) ?? { sum: 0, weight: 0 };
  mean.sum += value * weight;
  mean.weight += weight;
  means.set(key, mean);
}
