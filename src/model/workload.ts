/**
 * The shape of a tenant's traffic, as nodes estimate it from sampled operations. It consists of
 * rates and averages only: no key or value, and nothing from which one could be derived.
 */
import { z } from 'zod';
import { nameSchema, nodeIdSchema } from './id-schemas.ts';

/** Tenants that one node samples at a time. Busy ones are likely to come first. */
export const WORKLOAD_TENANTS_MAX = 64;

const amount = z.number().min(0);
const share = z.number().min(0).max(1);

/** A null field had no samples. */
export const workloadSchema = z.strictObject({
  tenant: nameSchema,
  readsPerSecond: amount.meta({ description: 'Each key of a command counts once.' }),
  writesPerSecond: amount,
  leaseShare: share.meta({ description: 'Fraction of operations that use fill leases.' }),
  collectionShare: share.meta({ description: 'Fraction of operations on collections.' }),
  valueBytes: amount.nullable().meta({ description: 'Mean size of the values in use.' }),
  valueBytesDeviation: amount.nullable(),
  ttlShare: share.nullable().meta({ description: 'Fraction of writes that leave a TTL.' }),
  ttlMs: amount.nullable().meta({ description: 'Geometric mean of those TTLs.' }),
  repeatChance: share
    .nullable()
    .meta({ description: 'Probability that two operations use the same key.' }),
});

/** Replaces the previous call. A leader of an earlier release rejects it, which is harmless. */
export const workloadCallSchema = z.strictObject({
  id: nodeIdSchema,
  tenants: z.array(workloadSchema).max(WORKLOAD_TENANTS_MAX),
});

export type Workload = Readonly<z.infer<typeof workloadSchema>>;
export type WorkloadCall = Readonly<z.infer<typeof workloadCallSchema>>;

const rateOf = (part: Workload): number => part.readsPerSecond + part.writesPerSecond;

/**
 * One tenant's workload from several parts.
 *
 * @param across `nodes`: the parts are simultaneous and have different keys; `time`: they are
 *   successive and have the same keys
 */
export function mergeWorkloads(parts: readonly Workload[], across: 'nodes' | 'time'): Workload {
  const sum = (of: (part: Workload) => number): number =>
    parts.reduce((total, part) => total + of(part), 0);
  const mean = (of: (part: Workload) => number | null, weightOf = rateOf): number | null => {
    const weight = sum((part) => (of(part) === null ? 0 : weightOf(part)));
    return weight === 0 ? null : sum((part) => (of(part) ?? 0) * weightOf(part)) / weight;
  };
  const periods = across === 'time' ? parts.length : 1;
  const rate = sum(rateOf);
  const valueBytes = mean((part) => part.valueBytes);
  const variance = mean(({ valueBytes: own, valueBytesDeviation }) =>
    own === null ? null : (valueBytesDeviation ?? 0) ** 2 + (own - (valueBytes ?? 0)) ** 2,
  );
  const ttlLogarithm = mean(
    ({ ttlMs }) => (ttlMs === null ? null : Math.log(Math.max(1, ttlMs))),
    (part) => part.writesPerSecond * (part.ttlShare ?? 0),
  );
  return {
    tenant: parts[0].tenant,
    readsPerSecond: sum((part) => part.readsPerSecond) / periods,
    writesPerSecond: sum((part) => part.writesPerSecond) / periods,
    leaseShare: mean((part) => part.leaseShare) ?? 0,
    collectionShare: mean((part) => part.collectionShare) ?? 0,
    valueBytes,
    valueBytesDeviation: variance === null ? null : Math.sqrt(variance),
    ttlShare: mean(
      (part) => part.ttlShare,
      (part) => part.writesPerSecond,
    ),
    ttlMs: ttlLogarithm === null ? null : Math.exp(ttlLogarithm),
    // Two operations can use the same key only if both reach the same node.
    repeatChance: mean((part) =>
      part.repeatChance === null || across === 'time'
        ? part.repeatChance
        : (part.repeatChance * rateOf(part)) / rate,
    ),
  };
}
