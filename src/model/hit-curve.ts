/**
 * Merges the nodes' estimates of a tenant's hit rate at other memory sizes, and derives sizing
 * advice. Pure.
 */
import type { EvictionPolicyName } from './tenant.ts';
import type { ReportedCurve } from './wire.ts';

export interface HitCurve {
  /** The tenant's current capacity over all nodes, excluding replicas. */
  readonly capacityBytes: number;
  readonly readsPerSecond: number;
  /** Hit rates from 0 to 1, in ascending order of memory. */
  readonly points: ReadonlyArray<{ readonly memoryBytes: number; readonly hitRate: number }>;
  /** Hit rates of eviction policies at the current capacity. */
  readonly policies: ReadonlyArray<{
    readonly policy: EvictionPolicyName;
    readonly hitRate: number;
  }>;
  /** Set if smaller or larger sizes have no estimate: too few samples, or data that still grow. */
  readonly isPartial?: true;
}

/** The share of the reads for which an estimate must be known. */
const KNOWN_SHARE_MIN = 0.8;

/** A weighted mean, or undefined unless most of the weight has a value. */
export function meanOfMost<Item>(
  items: readonly Item[],
  weightOf: (item: Item) => number,
  valueOf: (item: Item) => number | undefined,
): number | undefined {
  const known = items.filter((item) => valueOf(item) !== undefined);
  const weight = sumOf(known, weightOf);
  if (weight === 0 || weight < KNOWN_SHARE_MIN * sumOf(items, weightOf)) return undefined;
  return sumOf(known, (item) => (valueOf(item) ?? 0) * weightOf(item)) / weight;
}

/** The hit rate range of a plot, wide enough that a flat curve looks flat. */
export function plottedRates({ points }: Pick<HitCurve, 'points'>): {
  top: number;
  bottom: number;
} {
  const rates = points.map(({ hitRate }) => hitRate);
  const top = Math.min(1, Math.ceil(Math.max(...rates) * 10 + 0.5) / 10);
  return {
    top,
    bottom: Math.max(0, Math.min(Math.floor(Math.min(...rates) * 10) / 10, top - 0.2)),
  };
}

/** The cluster-wide curve, or undefined if there were no recent reads. */
export function mergeCurves(reported: readonly ReportedCurve[]): HitCurve | undefined {
  const capacityBytes = sumOf(reported, (one) => one.capacityBytes);
  const readsPerSecond = sumOf(reported, (one) => one.readsPerSecond);
  if (readsPerSecond === 0) return undefined;
  const factors = new Set(reported.flatMap(({ points }) => points.map(({ factor }) => factor)));
  const policies = new Set(reported.flatMap((one) => one.policies.map(({ policy }) => policy)));
  const readsOf = (one: ReportedCurve): number => one.readsPerSecond;
  const atFactor = (factor: number) => (one: ReportedCurve) =>
    one.points.find((point) => point.factor === factor)?.hitRate;
  const measuredIn = atFactor(1);
  const measured = meanOfMost(reported, readsOf, measuredIn);
  if (measured === undefined) return undefined;
  /** Averages differences, because the nodes that have an estimate may differ from the others. */
  const meanOf = (hitRateIn: (one: ReportedCurve) => number | undefined): number | undefined => {
    const gain = meanOfMost(reported, readsOf, (one) => {
      const [other, own] = [hitRateIn(one), measuredIn(one)];
      return other === undefined || own === undefined ? undefined : other - own;
    });
    return gain === undefined ? undefined : Math.max(0, Math.min(1, measured + gain));
  };
  let reached = 0;
  const points = [...factors]
    .toSorted((one, other) => one - other)
    .flatMap((factor) => {
      const hitRate = meanOf(atFactor(factor));
      if (hitRate === undefined) return [];
      // More memory cannot lower the hit rate, so treat a dip as estimation noise.
      reached = Math.max(reached, factor < 1 ? Math.min(hitRate, measured) : hitRate);
      return [{ memoryBytes: Math.round(capacityBytes * factor), hitRate: reached }];
    });
  const isPartial = [points.at(0), points.at(-1)].some((it) => it?.memoryBytes === capacityBytes);
  return {
    capacityBytes,
    readsPerSecond,
    points,
    policies: [...policies].flatMap((policy) => {
      const hitRate = meanOf(
        ({ policies: all }) => all.find((one) => one.policy === policy)?.hitRate,
      );
      return hitRate === undefined ? [] : [{ policy, hitRate }];
    }),
    ...(isPartial && { isPartial }),
  };
}

/**
 * The curve of a tenant with a memory quota. While much of it is free, each node may grow into all
 * of that, so their capacities add up to more than the tenant may hold. The measured hit rate is
 * still that of the quota.
 */
export function withinQuota(curve: HitCurve, quotaBytes: number): HitCurve {
  const { capacityBytes } = curve;
  if (capacityBytes <= quotaBytes) return curve;
  const points = [
    ...curve.points.filter(({ memoryBytes }) => memoryBytes < quotaBytes),
    { memoryBytes: quotaBytes, hitRate: hitRateAt(curve, capacityBytes) },
    ...curve.points.filter(({ memoryBytes }) => memoryBytes > capacityBytes),
  ];
  return { ...curve, capacityBytes: quotaBytes, points };
}

/** Interpolates on the logarithm of the memory, and is constant beyond the end points. */
export function hitRateAt({ points }: Pick<HitCurve, 'points'>, memoryBytes: number): number {
  const above = points.findIndex((point) => point.memoryBytes >= memoryBytes);
  if (above === -1) return points.at(-1)?.hitRate ?? 0;
  const [low, high] = [points[Math.max(0, above - 1)], points[above]];
  if (low === high || memoryBytes <= 0) return high.hitRate;
  const part =
    Math.log(memoryBytes / low.memoryBytes) / Math.log(high.memoryBytes / low.memoryBytes);
  return low.hitRate + (high.hitRate - low.hitRate) * part;
}

/** A suggested change of a tenant's memory or eviction policy. */
export interface Advice {
  readonly kind: 'give-back' | 'grow' | 'policy';
  /** The memory to add or give back; 0 for a policy change. */
  readonly bytes: number;
  readonly policy?: EvictionPolicyName;
  /** The change of the hit rate, in percentage points. */
  readonly points: number;
}

/** The largest hit rate loss that is acceptable for giving memory back. */
const LOST_POINTS_MAX = 0.5;
/** The smallest hit rate gain that justifies more memory or another policy. */
const WON_POINTS_MIN = 2;
const GIVEN_BYTES_MIN = 1024 ** 2;
const FULL_SHARE = 0.9;

/** A tenant that does not fill its quota keeps this multiple of what it uses. */
const HEADROOM = 2;

interface Occupancy {
  readonly usedBytes: number;
  /** Undefined: no quota. */
  readonly maxMemoryBytes?: number | undefined;
}

/** Suggests giving memory back, doubling it, or a better policy, where each is worthwhile. */
export function adviceFor(curve: HitCurve, occupancy?: Occupancy): Advice[] {
  if (curve.isPartial === true) return [];
  const { capacityBytes, points, policies } = curve;
  const now = hitRateAt(curve, capacityBytes);
  const pointsTo = (hitRate: number): number => Number((100 * (hitRate - now)).toFixed(2));
  const advice: Advice[] = [];
  const enough = points.find(
    ({ memoryBytes, hitRate }) =>
      memoryBytes < capacityBytes && pointsTo(hitRate) >= -LOST_POINTS_MAX,
  );
  const { usedBytes = capacityBytes, maxMemoryBytes } = occupancy ?? {};
  const roomyBytes = Math.max(GIVEN_BYTES_MIN, HEADROOM * usedBytes);
  // The curve starts at a fraction of the capacity, which may be far above what is in use.
  const kept =
    roomyBytes < (enough?.memoryBytes ?? capacityBytes)
      ? { memoryBytes: roomyBytes, hitRate: now }
      : enough;
  // Without a quota, nothing is set aside for a tenant beyond what it uses.
  const heldBytes = Math.min(capacityBytes, maxMemoryBytes ?? usedBytes);
  const won = pointsTo(hitRateAt(curve, 2 * capacityBytes));
  // Below its quota, a tenant is short of the nodes' memory, if of any.
  if (won >= WON_POINTS_MIN && usedBytes >= FULL_SHARE * (maxMemoryBytes ?? 0)) {
    advice.push({ kind: 'grow', bytes: capacityBytes, points: won });
  } else if (kept !== undefined && heldBytes - kept.memoryBytes >= GIVEN_BYTES_MIN) {
    const bytes = heldBytes - kept.memoryBytes;
    advice.push({ kind: 'give-back', bytes, points: pointsTo(kept.hitRate) });
  }
  const [best] = policies.toSorted((one, other) => other.hitRate - one.hitRate);
  if (best !== undefined && pointsTo(best.hitRate) >= WON_POINTS_MIN) {
    advice.push({ kind: 'policy', bytes: 0, policy: best.policy, points: pointsTo(best.hitRate) });
  }
  return advice;
}

function sumOf<Item>(items: readonly Item[], of: (item: Item) => number): number {
  return items.reduce((sum, item) => sum + of(item), 0);
}
