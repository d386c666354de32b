/** What was read from a cluster, and each tenant's traffic according to it. */
import { mergeWorkloads, type Workload } from '../../../model/index.ts';
import type { LiveState } from '../../../tools/manifest/index.ts';
import type { ClusterStatus, OperationOutput } from '../../../meta/admin/index.ts';
import type { Reported } from './locations.ts';
import { growthOf, mean, rejectionsOf, type Rejection } from './rejections.ts';
import { fitSkew } from './skew.ts';

export type Usage = Omit<
  OperationOutput<'cluster.usage'>['tenants'][number],
  'items' | 'processorUsPerSecond'
>;

/** A member's count of the errors with one code. */
export interface Counter {
  readonly member: string;
  readonly code: string;
  readonly count: number;
  /** When it last grew. */
  readonly lastMs: number;
}

/** The violations of an enforced guardrail. */
export interface Violations {
  readonly tenant: string;
  /** Undefined: the rule is the tenant's. */
  readonly namespace: string | undefined;
  readonly rule: string;
  readonly value: string;
  readonly count: number;
  readonly sinceMs: number;
  readonly lastMs: number;
}

/** One reading of the cluster's load. */
export interface Sample {
  /** Time since the start of the capture. */
  readonly atMs: number;
  readonly usage: readonly Usage[];
  readonly counters: readonly Counter[];
  /** Empty if the meta peers are of a release without workloads. */
  readonly workloads: ReadonlyArray<Workload & { readonly proxiedPerSecond: number }>;
  /** Whether every live node contributed to `workloads`. */
  readonly isComplete: boolean;
}

type Member = Pick<
  ClusterStatus['nodes'][number],
  'name' | 'host' | 'zone' | 'machine' | 'memoryBytes' | 'usedBytes' | 'weight' | 'isDraining'
>;

export interface ObservedPeer extends Reported {
  readonly isVoter: boolean;
  readonly hasExternalStore?: boolean;
}

export interface Observation {
  readonly status: Pick<ClusterStatus, 'health' | 'featureVersion' | 'leaseMs' | 'failover'> & {
    readonly peers: readonly ObservedPeer[];
    readonly nodes: readonly Member[];
    readonly proxies?:
      | ReadonlyArray<Member & { readonly namespace?: string | undefined }>
      | undefined;
  };
  /** For each shard, the names of the nodes with its primary and replicas. */
  readonly shards: ReadonlyArray<readonly string[]>;
  /** The names of proxies that have recently stopped. */
  readonly stoppedProxies?: readonly string[];
  readonly settings: { readonly shardCount: number; readonly replicas: number };
  readonly live: Pick<LiveState, 'tenants' | 'configs'>;
  /** As of the start of the capture. */
  readonly counters: readonly Counter[];
  /** As of its end. */
  readonly violations: readonly Violations[];
  /** At least one, evenly spaced. */
  readonly samples: readonly Sample[];
  readonly durationMs: number;
}

/** A tenant's traffic at real scale. */
export interface Profile {
  readonly tenant: string;
  /** `rate`: only the rate was measured, and the rest is assumed. `nothing`: it was idle. */
  readonly measured: 'all' | 'rate' | 'nothing';
  /** The demand, including rejected calls. Each key of a command is a call. */
  readonly callsPerSecond: number;
  /** Quotas count commands, such as one `MGET`, where the simulator sends one for each key. */
  readonly keysPerCommand: number;
  readonly rejections: readonly Rejection[];
  readonly isEvicting: boolean;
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
/** Below this ratio, keys and commands per second differ only because they are sampled. */
const KEYS_PER_COMMAND_MIN = 1.5;
/** A hit rate from fewer reads would be mostly noise. */
const READS_MIN = 30;

const rateOf = (part: Workload | undefined): number =>
  part === undefined ? 0 : part.readsPerSecond + part.writesPerSecond;

/** Busiest first. */
export function profilesOf(observation: Observation): Profile[] {
  const { live, samples } = observation;
  const { byTenant: rejections } = rejectionsOf(observation);
  const indexed = samples.map(({ usage, workloads, isComplete }) => ({
    usage: new Map(usage.map((own) => [own.tenant, own])),
    workloads: new Map(workloads.map((own) => [own.tenant, own])),
    isComplete,
  }));
  return [...live.tenants.keys()]
    .map((tenant) =>
      profileOf(
        tenant,
        rejections.get(tenant) ?? [],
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
  readonly usage: Usage | undefined;
  readonly workload: Sample['workloads'][number] | undefined;
  readonly isComplete: boolean;
}

function profileOf(
  tenant: string,
  rejections: readonly Rejection[],
  readings: readonly Reading[],
): Profile {
  const parts = readings.flatMap(({ workload }) => workload ?? []);
  const workload = parts.length === 0 ? undefined : mergeWorkloads(parts, 'time');
  const rates = readings.map((own) =>
    own.isComplete && workload !== undefined
      ? rateOf(own.workload)
      : (own.usage?.opsPerSecond ?? 0),
  );
  const operations = mean(readings.map(({ usage }) => usage?.opsPerSecond ?? 0));
  const ratio = operations < IDLE_BELOW_PER_SECOND ? 1 : mean(rates) / operations;
  const keysPerCommand = ratio < KEYS_PER_COMMAND_MIN ? 1 : Number(ratio.toPrecision(2));
  const rejected = (isOfWrites: boolean): number =>
    rejections.reduce((sum, own) => sum + (own.isOfWrites === isOfWrites ? own.perSecond : 0), 0);
  // Other rejections are assumed to have the same read share as the executed calls.
  const mixed = mean(rates) + rejected(false) * keysPerCommand;
  const demand = mixed + rejected(true);
  const isIdle = demand < IDLE_BELOW_PER_SECOND;
  const shape = isIdle ? undefined : workload;
  const readShare = shape === undefined ? ASSUMED.readShare : shape.readsPerSecond / rateOf(shape);
  const proxied = mean(readings.map((own) => own.workload?.proxiedPerSecond ?? 0));
  const stored = Math.max(...readings.map(({ usage }) => usage?.keys ?? 0));
  // Nodes that report see only their own part of the keys.
  const seen = shape === undefined ? 1 : Math.min(1, rateOf(shape) / mean(rates));
  const repeatChance = (shape?.repeatChance ?? 0) * seen;
  const inUse = repeatChance > 0 ? Math.round(1 / repeatChance) : 0;
  const keys = (inUse > 2 * stored ? inUse : stored) || ASSUMED.keys;
  const usages = readings.flatMap(({ usage }) => usage ?? []);
  const hits = growthOf(usages, (usage) => usage.hits);
  const misses = growthOf(usages, (usage) => usage.misses);
  const usedBytes = usages.at(-1)?.bytes ?? 0;
  // If every write is rejected, no value is sampled.
  const storedBytes = stored === 0 ? undefined : usedBytes / stored;
  return {
    tenant,
    measured: isIdle ? 'nothing' : shape === undefined ? 'rate' : 'all',
    callsPerSecond: isIdle ? 0 : demand,
    keysPerCommand,
    rejections,
    isEvicting: growthOf(usages, ({ evicted }) => evicted) > 0,
    readShare: isIdle ? readShare : (readShare * mixed) / demand,
    proxyShare: isIdle || proxied === 0 ? 0 : Math.min(1, proxied / operations),
    leaseShare: shape?.leaseShare ?? 0,
    collectionShare: shape?.collectionShare ?? 0,
    keys,
    usedBytes,
    skew: fitSkew(keys, repeatChance),
    valueBytes:
      shape?.valueBytes ??
      (isIdle || rejected(true) === 0 ? undefined : storedBytes) ??
      ASSUMED.valueBytes,
    valueBytesDeviation: shape?.valueBytesDeviation ?? 0,
    ttlMs: (shape?.ttlShare ?? 1) < 0.5 ? 0 : (shape?.ttlMs ?? ASSUMED.ttlMs),
    // The counters of a node that restarts begin at zero.
    hitRate:
      hits >= 0 && misses >= 0 && hits + misses >= READS_MIN ? hits / (hits + misses) : undefined,
  };
}
