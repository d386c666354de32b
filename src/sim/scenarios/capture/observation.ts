/** What was read from a cluster, and each tenant's traffic according to it. */
import { mergeWorkloads, type Workload } from '../../../model/index.ts';
import type { LiveState } from '../../../tools/manifest/index.ts';
import type { ClusterStatus, OperationOutput } from '../../../meta/admin/index.ts';
import { fitSkew } from './skew.ts';

/** One reading of the cluster's load. */
export interface Sample {
  readonly usage: ReadonlyArray<
    Pick<
      OperationOutput<'cluster.usage'>['tenants'][number],
      'tenant' | 'opsPerSecond' | 'keys' | 'bytes' | 'hits' | 'misses'
    >
  >;
  /** Empty if the meta peers are of a release without workloads. */
  readonly workloads: ReadonlyArray<Workload & { readonly proxiedPerSecond: number }>;
  /** Whether every live node contributed to `workloads`. */
  readonly isComplete: boolean;
}

type Member = Pick<ClusterStatus['nodes'][number], 'zone' | 'memoryBytes'>;

export interface Observation {
  readonly status: Pick<ClusterStatus, 'health' | 'featureVersion' | 'leaseMs'> & {
    readonly peers: ReadonlyArray<{ readonly isVoter: boolean }>;
    readonly nodes: readonly Member[];
    readonly proxies?: readonly Member[] | undefined;
  };
  /** The names of proxies that have recently stopped. */
  readonly stoppedProxies?: readonly string[];
  readonly settings: { readonly shardCount: number; readonly replicas: number };
  readonly live: Pick<LiveState, 'tenants' | 'configs'>;
  /** At least one, evenly spaced. */
  readonly samples: readonly Sample[];
  readonly durationMs: number;
}

/** A tenant's traffic at real scale. */
export interface Profile {
  readonly tenant: string;
  /** `rate`: only the rate was measured, and the rest is assumed. `nothing`: it was idle. */
  readonly measured: 'all' | 'rate' | 'nothing';
  readonly callsPerSecond: number;
  readonly readShare: number;
  readonly proxyShare: number;
  readonly leaseShare: number;
  readonly collectionShare: number;
  readonly keys: number;
  /** Memory in use, which its quota limits. */
  readonly usedBytes: number;
  readonly skew: number;
  readonly valueBytes: number;
  readonly valueBytesDeviation: number;
  /** 0: most writes leave no TTL. */
  readonly ttlMs: number;
  readonly hitRate: number | undefined;
}

export const ASSUMED = { readShare: 0.8, valueBytes: 256, ttlMs: 600_000, keys: 200 } as const;
const IDLE_BELOW_PER_SECOND = 1;

const mean = (numbers: readonly number[]): number =>
  numbers.reduce((sum, number) => sum + number, 0) / numbers.length;

const rateOf = (part: Workload | undefined): number =>
  part === undefined ? 0 : part.readsPerSecond + part.writesPerSecond;

/** Busiest first. */
export function profilesOf({ live, samples }: Observation): Profile[] {
  const indexed = samples.map(({ usage, workloads, isComplete }) => ({
    usage: new Map(usage.map((own) => [own.tenant, own])),
    workloads: new Map(workloads.map((own) => [own.tenant, own])),
    isComplete,
  }));
  return [...live.tenants.keys()]
    .map((tenant) =>
      profileOf(
        tenant,
        indexed.map(({ usage, workloads, isComplete }) => ({
          usage: usage.get(tenant),
          workload: workloads.get(tenant),
          isComplete,
        })),
      ),
    )
    .toSorted((one, other) => other.callsPerSecond - one.callsPerSecond || other.keys - one.keys);
}

interface Reading {
  readonly usage: Sample['usage'][number] | undefined;
  readonly workload: Sample['workloads'][number] | undefined;
  readonly isComplete: boolean;
}

function profileOf(tenant: string, readings: readonly Reading[]): Profile {
  const parts = readings.flatMap(({ workload }) => workload ?? []);
  const workload = parts.length === 0 ? undefined : mergeWorkloads(parts, 'time');
  const rates = readings.map((own) =>
    own.isComplete && workload !== undefined
      ? rateOf(own.workload)
      : (own.usage?.opsPerSecond ?? 0),
  );
  const isIdle = mean(rates) < IDLE_BELOW_PER_SECOND;
  const shape = isIdle ? undefined : workload;
  const operations = mean(readings.map(({ usage }) => usage?.opsPerSecond ?? 0));
  const proxied = mean(readings.map((own) => own.workload?.proxiedPerSecond ?? 0));
  const stored = Math.max(...readings.map(({ usage }) => usage?.keys ?? 0));
  // Nodes that report see only their own part of the keys.
  const seen = shape === undefined ? 1 : Math.min(1, rateOf(shape) / mean(rates));
  const repeatChance = (shape?.repeatChance ?? 0) * seen;
  const inUse = repeatChance > 0 ? Math.round(1 / repeatChance) : 0;
  const keys = (inUse > 2 * stored ? inUse : stored) || ASSUMED.keys;
  const [first, last] = [readings[0].usage, readings[readings.length - 1].usage];
  const hits = (last?.hits ?? 0) - (first?.hits ?? 0);
  const misses = (last?.misses ?? 0) - (first?.misses ?? 0);
  return {
    tenant,
    measured: isIdle ? 'nothing' : shape === undefined ? 'rate' : 'all',
    callsPerSecond: isIdle ? 0 : mean(rates),
    readShare: shape === undefined ? ASSUMED.readShare : shape.readsPerSecond / rateOf(shape),
    proxyShare: shape === undefined || proxied === 0 ? 0 : Math.min(1, proxied / operations),
    leaseShare: shape?.leaseShare ?? 0,
    collectionShare: shape?.collectionShare ?? 0,
    keys,
    usedBytes: last?.bytes ?? 0,
    skew: fitSkew(keys, repeatChance),
    valueBytes: shape?.valueBytes ?? ASSUMED.valueBytes,
    valueBytesDeviation: shape?.valueBytesDeviation ?? 0,
    ttlMs: (shape?.ttlShare ?? 1) < 0.5 ? 0 : (shape?.ttlMs ?? ASSUMED.ttlMs),
    // The counters of a node that restarts begin at zero.
    hitRate: hits >= 0 && misses >= 0 && hits + misses > 0 ? hits / (hits + misses) : undefined,
  };
}
