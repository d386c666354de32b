/** What a tenant asks of its rate quotas, at the scale of the scenario. */
import { CALL_WEIGHTS } from '../service/limits.ts';
import type { ServiceFile } from '../service/schema.ts';
import { tenantOf } from '../service/topology.ts';
import { groupsOf, peakRateOf, sumOf, workloadsOf } from './plan.ts';

export type RateQuota = 'max-qps' | 'max-bandwidth';

/** The key and the framing of a command and its reply. */
const COMMAND_BYTES = 60;

/** Commands or bytes per second. */
export function demandOf(service: ServiceFile, tenant: string, quota: RateQuota): number {
  const own = workloadsOf(service).filter((workload) => workload.tenant === tenant);
  return sumOf(own, (workload) => {
    const commands = 'data' in workload ? CALL_WEIGHTS[workload.data] : CALL_WEIGHTS.jobs;
    const bytes = (workload.size.from + workload.size.to) / 2 + commands * COMMAND_BYTES;
    return peakRateOf(workload) * (quota === 'max-qps' ? commands : bytes);
  });
}

/** The rate quota that the tenant's traffic exceeds even without a failure, if any. */
export function exceededQuota(service: ServiceFile, tenant: string): RateQuota | undefined {
  const { maxQps = Infinity, maxBandwidth = Infinity } = tenantOf(service, tenant) ?? {};
  if (demandOf(service, tenant, 'max-qps') > maxQps) return 'max-qps';
  return demandOf(service, tenant, 'max-bandwidth') > maxBandwidth ? 'max-bandwidth' : undefined;
}

/** Whether `max-qps` also admits the write that follows each miss in an empty cache. */
export function fitsWhenCold(service: ServiceFile, tenant: string): boolean {
  const fills = sumOf(groupsOf(service, tenant), (group) => peakRateOf(group) * group.reads);
  const { maxQps = Infinity } = tenantOf(service, tenant) ?? {};
  return demandOf(service, tenant, 'max-qps') + fills <= maxQps;
}
