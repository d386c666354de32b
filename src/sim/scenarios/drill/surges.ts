/** The failures in which the load changes, and no process dies. */
import { formatSize, parseSize } from '../../../model/index.ts';
import { capturedTenant, hottestShare, unusedName } from '../capture/index.ts';
import type { Group, ServiceFile } from '../service/schema.ts';
import { tenantOf } from '../service/topology.ts';
import { afterLead, always, LEAD_MS, mapValues, ms, peakRateOf, type Series } from './plan.ts';

const HOT_CALLS_MAX = 1000;
const FLOOD = { perSecond: 300, forMs: 3000, valueBytesMax: 256 * 1024 };
/** SDK clients load this many keys before the traffic begins, even if they start cold. */
const PRELOADED_KEYS = 100;

export function coldStart({ traffic }: ServiceFile): Series {
  return always({
    fault: 'The traffic begins on an empty cache',
    atMs: 0,
    // Rate quotas begin with the traffic, and take this long to be divided by demand.
    graceMs: LEAD_MS,
    overlay: { lasts: '3s', traffic: mapValues(traffic, () => ({ warm: false, grace: null })) },
    timeline: Object.entries(traffic)
      .filter(([, { client }]) => client === 'sdk')
      .map(([name, { keys }]) => ({
        ...{ at: '0s', do: 'expire', traffic: name },
        keys: Math.min(1, Math.ceil((1e4 * PRELOADED_KEYS) / keys) / 1e4),
      })),
  });
}

/**
 * A stampede is the readers that arrive during one load, which does not scale down. So each group reads
 * only its hottest key, in one burst of as many reads as the real key gets in that time.
 */
export function hotKeyExpires(service: ServiceFile): Series | string {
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
  const plan = afterLead("Each group's hottest key expires", 2 * origin.latency + 1000, steps, {
    traffic: mapValues(traffic, () => ({ keys: 1, reads: 1, rate: 0, warm: true })),
    // The real reads are not one pipeline.
    tenants: mapValues(tenants, () => ({ guardrails: { 'max-pipeline': null } })),
  });
  return always({ ...plan, isRealScale: true });
}

/** @param culprit default: the tenant with the largest memory quota, or with none */
export function tenantFloods(service: ServiceFile, culprit?: string): Series | string {
  const { cluster, traffic, queues, tenants } = service;
  const quotaOf = ({ tenant }: Group, quota: 'maxMemory' | 'maxQps'): number =>
    tenantOf(service, tenant)?.[quota] ?? Number.MAX_SAFE_INTEGER;
  const tenant =
    culprit ??
    Object.values(traffic)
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
  const plan = afterLead(
    `Tenant ${tenant} writes more than the cluster can hold`,
    FLOOD.forMs + 1500,
    [],
    { traffic: { [group]: flood } },
  );
  return always({ ...plan, culprit: { group, tenant } });
}
