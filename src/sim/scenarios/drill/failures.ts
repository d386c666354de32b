/** The standard failures. Each is an overlay that gives a scenario its timeline. */
import { formatSize, parseSize } from '../../../model/index.ts';
import { hottestShare, capturedTenant, unusedName } from '../capture/index.ts';
import type { Raw } from '../scenario-source.ts';
import type { DrillName } from '../service/drill-fields.ts';
import type { Group, ServiceFile } from '../service/schema.ts';
import { tenantOf } from '../service/topology.ts';
import { ratesOf } from '../service/traffic.ts';

export interface Plan {
  readonly overlay: Raw;
  readonly timeline: readonly Raw[];
  /** When the failure begins. */
  readonly atMs: number;
  /** The group that causes the failure. Its own calls are not measured. */
  readonly culprit?: { readonly group: string; readonly tenant: string };
  /** Whether rates are those of the real cluster, so that neither scaled quotas nor the scale apply. */
  readonly isRealScale?: boolean;
}

/** @returns a string if the failure does not apply: the reason */
type Failure = (service: ServiceFile) => Plan | string;

/** Probes write for this long first, so that there is something to lose. */
const LEAD_MS = 1500;
/** Long enough for the cluster to give up on a dead node and replace its replicas. */
const OUTAGE_MS = 13_000;
const RESTART_EVERY_MS = 2500;
const WRITES_PER_SECOND_MIN = 5;
const HOT_CALLS_MAX = 1000;
const FLOOD = { perSecond: 300, forMs: 3000, valueBytesMax: 256 * 1024 };
/** SDK clients load this many keys before the traffic begins, even if they start cold. */
const PRELOADED_KEYS = 100;

const ms = (value: number): string => `${Math.round(value)}ms`;

export const peakRateOf = (group: Pick<Group, 'rate'>): number =>
  Math.max(...ratesOf(group).map(({ perSecond }) => perSecond));

export const mapValues = <T>(
  all: Readonly<Record<string, T>>,
  change: (value: T, name: string) => Raw,
): Raw => Object.fromEntries(Object.entries(all).map(([name, own]) => [name, change(own, name)]));

function after(forMs: number, steps: readonly Raw[], more: Raw = {}): Plan {
  const timeline = steps.map((step) => ({ at: ms(LEAD_MS), ...step }));
  return { atMs: LEAD_MS, timeline, overlay: { lasts: ms(LEAD_MS + forMs), ...more } };
}

function crash(service: ServiceFile, who: string, forMs = OUTAGE_MS): Plan {
  const traffic = mapValues(service.traffic, (group) => ({ reads: readShareOf(service, group) }));
  const steps = [{ do: 'crash', who, how: 'power' }];
  return after(Math.max(forMs, service.drill.downtime + 3000), steps, { traffic });
}

/** Writes that wait for replicas can fail while reads succeed. Rare writes would not show that. */
function readShareOf(service: ServiceFile, group: Group): number {
  const { ack = 'primary', maxUnreplicated } = tenantOf(service, group.tenant) ?? {};
  if (group.reads === 1 || (ack === 'primary' && maxUnreplicated === undefined)) return group.reads;
  return Math.min(group.reads, Math.max(0.5, 1 - WRITES_PER_SECOND_MIN / peakRateOf(group)));
}

export const FAILURES: Readonly<Record<DrillName, Failure>> = {
  'node-dies': (service) => crash(service, 'n1'),
  'zone-lost': (service) => {
    const { zones } = service.cluster;
    return new Set(zones).size < 2
      ? 'the cluster has one zone'
      : crash(service, `zone:${zones[0]}`);
  },
  'control-plane-down': (service) => crash(service, 'peers', 0),
  'rolling-restart': ({ cluster }) =>
    after(cluster.nodes * RESTART_EVERY_MS + 500, [
      { do: 'stop', who: 'nodes', every: ms(RESTART_EVERY_MS), restart: '500ms' },
    ]),
  'node-added': ({ cluster }) =>
    after(5000, [
      { do: 'add-node', node: `n${cluster.nodes + 1}` },
      { do: 'rebalance', at: ms(LEAD_MS + 1000) },
    ]),
  'hot-key-expires': hotKeyExpires,
  'tenant-floods': tenantFloods,
  'cold-start': ({ traffic }) => ({
    atMs: 0,
    overlay: {
      lasts: '3s',
      traffic: mapValues(traffic, () => ({ warm: false, grace: null })),
    },
    timeline: Object.entries(traffic)
      .filter(([, { client }]) => client === 'sdk')
      .map(([name, { keys }]) => ({
        ...{ at: '0s', do: 'expire', traffic: name },
        keys: Math.min(1, Math.ceil((1e4 * PRELOADED_KEYS) / keys) / 1e4),
      })),
  }),
};

/**
 * A stampede is the readers that arrive during one load, which does not scale down. So each group reads
 * only its hottest key, in one burst of as many reads as the real key gets in that time.
 */
function hotKeyExpires(service: ServiceFile): Plan | string {
  const { traffic, tenants, origin, captured } = service;
  const groups = Object.entries(traffic);
  if (groups.length === 0) return 'the scenario has no traffic groups';
  const steps = groups.flatMap(([name, group]) => {
    if (group.reads === 0) return [];
    const { skew = group.pick === 'zipf' ? 1 : 0 } = group;
    const reads = peakRateOf(group) * group.reads * capturedTenant(service, group.tenant).calls;
    const perSecond = reads * hottestShare(group.keys * captured.scale.keys, skew);
    const calls = Math.min(HOT_CALLS_MAX, 1 + Math.round((perSecond * origin.latency) / 1000));
    return [
      { do: 'expire', traffic: name },
      { do: 'burst', traffic: name, calls, at: ms(LEAD_MS + 100) },
    ];
  });
  const plan = after(2 * origin.latency + 1000, steps, {
    traffic: mapValues(traffic, () => ({ keys: 1, reads: 1, rate: 0, warm: true })),
    // The real reads are not one pipeline.
    tenants: mapValues(tenants, () => ({ guardrails: { 'max-pipeline': null } })),
  });
  return { ...plan, isRealScale: true };
}

/** The tenant with the largest memory quota, or none, writes more than the cluster can hold. */
function tenantFloods(service: ServiceFile): Plan | string {
  const { cluster, traffic, queues, tenants } = service;
  const quotaOf = ({ tenant }: Group, quota: 'maxMemory' | 'maxQps'): number =>
    tenantOf(service, tenant)?.[quota] ?? Number.MAX_SAFE_INTEGER;
  const tenant = Object.values(traffic)
    .toSorted(
      (one, other) =>
        quotaOf(other, 'maxMemory') - quotaOf(one, 'maxMemory') ||
        quotaOf(other, 'maxQps') - quotaOf(one, 'maxQps') ||
        peakRateOf(one) - peakRateOf(other),
    )
    .at(0)?.tenant;
  if (tenant === undefined) return 'the scenario has no traffic groups';
  const capacityBytes = (cluster.nodes * cluster.memory) / (cluster.replicas + 1);
  const admitted = Math.min(FLOOD.perSecond, tenantOf(service, tenant)?.maxQps ?? Infinity);
  const valueBytes = Math.min(
    Math.ceil((1.5 * capacityBytes) / ((admitted * FLOOD.forMs) / 1000)),
    FLOOD.valueBytesMax,
    parseSize(tenantOf(service, tenant)?.guardrails['max-value-size'] ?? '') ?? Infinity,
  );
  const group = unusedName('flood', new Set(Object.keys({ ...traffic, ...queues, ...tenants })));
  const flood = {
    ...{ client: 'plain', tenant, processes: 1, keys: 100_000, warm: false, reads: 0 },
    size: formatSize(valueBytes),
    rate: { '0s': 1, [ms(LEAD_MS)]: FLOOD.perSecond },
  };
  const plan = after(FLOOD.forMs + 1500, [], { traffic: { [group]: flood } });
  return { ...plan, culprit: { group, tenant } };
}
