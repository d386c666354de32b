/**
 * Reports tenants' hit rate curves to the leader every 15 seconds, as estimated by the ghost caches
 * of their databases. Pure.
 *
 * The hit rate at the current capacity is measured, and the others are estimated as differences from
 * it. A point without evidence is left out.
 */
import { CURVES_REPORTED_MAX, meanOfMost, type ReportedCurve } from '../../../model/index.ts';
import { CAPACITY_FACTORS, type Domain } from '../../../engine/index.ts';
import type { TenantState } from '../../tenants/tenant-state.ts';

const PERIOD_US = 15_000_000;
/** The periods over which the hit rate, evictions and growth are measured. */
const PERIODS = 4;
/** The fewest sampled reads that an estimate may rest on. The sparsest samples settle at more. */
const SAMPLES_MIN = 300;
/** A tenant at this share of its limit is full, even if its policy evicts nothing. */
const FULL_SHARE = 0.95;
/** Data that grow by more than this factor in `PERIODS` have not reached their size. */
const GROWTH_MAX = 1.02;

interface Period {
  readonly hits: number;
  readonly reads: number;
  readonly evicted: number;
  /** At its end. */
  readonly bytes: number;
}

export class Curves {
  readonly #tenants: () => Iterable<TenantState>;
  readonly #memoryBytes: () => number;
  /** Each domain's counts at the last report. */
  readonly #counts = new WeakMap<Domain, Omit<Period, 'bytes'>>();
  readonly #periods = new WeakMap<TenantState, readonly Period[]>();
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
  #curveOf(tenant: TenantState): ReportedCurve | undefined {
    const { record, account } = tenant;
    const domains = Array.from(tenant.domains(), (domain) => this.#since(domain));
    const last = { ...totalOf(domains), bytes: account.ownBytes };
    if (last.reads === 0) {
      this.#periods.delete(tenant);
      return undefined;
    }
    const periods = [...(this.#periods.get(tenant) ?? []), last].slice(-PERIODS);
    this.#periods.set(tenant, periods);
    const { hits, reads, evicted } = totalOf(periods);
    const capacityBytes = Math.floor(Math.min(account.bytesLimit, this.#memoryBytes()));
    const isFull = evicted > 0 || last.bytes >= FULL_SHARE * capacityBytes;
    const isGrowing = periods.length < PERIODS || last.bytes > GROWTH_MAX * periods[0].bytes;
    const gains = domains.map(({ domain, reads: weight }) => ({
      byChoice: gainsOf(domain),
      weight,
    }));
    /** @param fits whether all of the tenant's data would stay, so that nothing changes */
    const hitRateWith = (choice: number | string, fits: boolean): number | undefined => {
      const gain = fits
        ? 0
        : meanOfMost(
            gains,
            (it) => it.weight,
            (it) => it.byChoice.get(choice),
          );
      return gain === undefined ? undefined : Math.max(0, Math.min(1, hits / reads + gain));
    };
    const points = CAPACITY_FACTORS.flatMap((factor) => {
      if (factor < 1 && !isFull && isGrowing) return [];
      const fits = factor === 1 || (!isFull && last.bytes <= factor * capacityBytes);
      const hitRate = hitRateWith(factor, fits);
      return hitRate === undefined ? [] : [{ factor, hitRate }];
    });
    const others = domains.flatMap(({ domain }) => domain.ghost.otherPolicies());
    const policies = [...new Set(others.map(({ policy }) => policy))].flatMap((policy) => {
      const hitRate = hitRateWith(policy, !isFull);
      return hitRate === undefined ? [] : [{ policy, hitRate }];
    });
    const readsPerSecond = (last.reads * 1e6) / PERIOD_US;
    return { tenant: record.name, readsPerSecond, capacityBytes, points, policies };
  }

  /** The counts since the last report. A lower count means that the counters were reset. */
  #since(domain: Domain) {
    const now = { hits: domain.hits, reads: domain.hits + domain.misses, evicted: domain.evicted };
    const before = this.#counts.get(domain) ?? totalOf([]);
    this.#counts.set(domain, now);
    const wasReset = now.reads < before.reads || now.hits < before.hits;
    const growth = (name: keyof typeof now): number => now[name] - (wasReset ? 0 : before[name]);
    return { domain, hits: growth('hits'), reads: growth('reads'), evicted: growth('evicted') };
  }
}

function totalOf(parts: ReadonlyArray<Omit<Period, 'bytes'>>): Omit<Period, 'bytes'> {
  const sum = (name: 'hits' | 'reads' | 'evicted'): number =>
    parts.reduce((before, part) => before + part[name], 0);
  return { hits: sum('hits'), reads: sum('reads'), evicted: sum('evicted') };
}

/** The changes of the hit rate, by capacity factor and by policy. None if the samples are too few. */
function gainsOf({ ghost }: Domain): ReadonlyMap<number | string, number> {
  const estimates = ghost.estimates();
  const own = estimates.find(({ capacityFactor }) => capacityFactor === 1)?.hitRate;
  const byChoice = new Map<number | string, number>();
  if (own === undefined || estimates.some(({ readsSampled }) => readsSampled < SAMPLES_MIN)) {
    return byChoice;
  }
  for (const { capacityFactor, hitRate = own } of estimates)
    byChoice.set(capacityFactor, hitRate - own);
  for (const { policy, hitRate = own } of ghost.otherPolicies())
    byChoice.set(policy, hitRate - own);
  return byChoice;
}
