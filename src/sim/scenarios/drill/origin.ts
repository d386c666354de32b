/** The origin's load and its limit, at the scale of the real cluster. */
import { formatDuration } from '../../../model/index.ts';
import { ASSUMED_ORIGIN, capturedTenant } from '../capture/index.ts';
import { isRecord } from '../scenario-source.ts';
import type { ServiceFile } from '../service/schema.ts';
import type { ReadServiceFile } from '../service/service-file.ts';
import type { Impact } from './impact.ts';
import { groupsOf, hasOrigin, scaleIn, sumOf, type Plan } from './plan.ts';
import { bestHitRateOf, readRateOf } from './working-set.ts';

export interface OriginLimit {
  readonly perSecond: number;
  /** Whether it applies to all tenants together, or to each. */
  readonly isShared: boolean;
  readonly text: string;
}

/** @returns undefined if the limit is unknown: a default or an assumed capacity is not evidence */
export function originLimitOf({ service, raw }: ReadServiceFile): OriginLimit | undefined {
  const { originLoad } = service.drill;
  if (originLoad !== undefined) {
    return { perSecond: originLoad, isShared: false, text: `limit ${originLoad}` };
  }
  const { capacity, latency } = service.origin;
  const isStated = isRecord(raw['origin']) && 'capacity' in raw['origin'];
  const isAssumed =
    service.captured.assumptions.length > 0 &&
    capacity === ASSUMED_ORIGIN.capacity &&
    latency === ASSUMED_ORIGIN.latency;
  if (!isStated || isAssumed) return undefined;
  const perSecond = (1000 * capacity) / latency;
  const rounded = Number(perSecond.toPrecision(3));
  const text = `the origin manages ${rounded}: ${capacity} at a time, ${formatDuration(latency)} each`;
  return { perSecond, isShared: true, text };
}

/** Per second: as measured, or else those of the keys that do not fit. */
function usualMissesOf(service: ServiceFile, tenant: string): number {
  const { hitRate, misses = 0, calls } = capturedTenant(service, tenant);
  if (hitRate !== undefined) return misses;
  const reads = sumOf(groupsOf(service, tenant).filter(hasOrigin), readRateOf);
  return calls * reads * (1 - bestHitRateOf(service, tenant));
}

/** Loads in the busiest second. Null if the tenant has no origin. */
export function originPeakOf(service: ServiceFile, plan: Plan, impact: Impact): number | null {
  const groups = groupsOf(service, impact.tenant).filter(hasOrigin);
  if (groups.length === 0) return null;
  const scale = scaleIn(service, plan, impact.tenant);
  const misses = usualMissesOf(service, impact.tenant);
  // The simulated cache starts with all keys, so it lacks some of the real misses. A cold start has them all.
  const unmodeled = plan.atMs === 0 ? 0 : Math.max(0, misses - impact.originBefore * scale);
  // Limits on concurrent loads are real numbers, like the capacity: the scale does not multiply them.
  const concurrent = sumOf(
    groups,
    ({ processes, fanOut, loadsMax = Infinity }) => processes * fanOut * loadsMax,
  );
  const ceiling = (1000 * concurrent) / service.origin.latency;
  return Math.min(Math.floor(ceiling), Math.round(impact.originPeak * scale + unmodeled));
}
