/** Compares an impact with the limits in the `drill` section of its scenario. */
import { formatDuration, plural } from '../../../model/index.ts';
import { capturedTenant } from '../capture/index.ts';
import type { DrillName } from '../service/drill-fields.ts';
import { CALL_WEIGHTS } from '../service/limits.ts';
import type { ServiceFile } from '../service/schema.ts';
import { tenantOf } from '../service/topology.ts';
import { peakRateOf, type Plan } from './failures.ts';
import type { Impact } from './impact.ts';

export type Symptom = 'downtime' | 'loss' | 'rejections' | 'origin' | 'evictions';

export interface Finding {
  readonly symptom: Symptom;
  readonly text: string;
}

/** The drop in hit rate that shows that a flood has evicted another tenant's keys. */
const EVICTED_SHARE = 0.2;
/** With a shorter TTL, keys expire by themselves during a flood. */
const STEADY_TTL_MS = 30_000;

const percent = (share: number): string => `${Math.round(share * 100)}%`;
export const seconds = (ms: number): string => `${(Math.floor(ms / 100) / 10).toFixed(1)} s`;

/** The factor from a tenant's simulated calls to its real ones. */
export const scaleIn = (service: ServiceFile, plan: Plan, tenant: string): number =>
  plan.isRealScale === true ? 1 : capturedTenant(service, tenant).calls;

/** @returns nothing if the tenant is within all limits */
export function findingsOf(
  name: DrillName,
  service: ServiceFile,
  plan: Plan,
  impact: Impact,
): Finding[] {
  const { drill: limits, traffic } = service;
  const { tenant, downtimeMs, lostWrites, rejectedShare, loadsPerKey, hitRateDrop } = impact;
  const { jobsLost = 0 } = impact;
  const ack = tenantOf(service, tenant)?.ack ?? 'primary';
  const originPeak = Math.round(impact.originPeak * scaleIn(service, plan, tenant));
  const findings: Finding[] = [];
  const add = (symptom: Symptom, text: string) => findings.push({ symptom, text });
  if (downtimeMs > limits.downtime) {
    add('downtime', `${outageOf(impact)} (limit ${formatDuration(limits.downtime)})`);
  }
  // Asynchronous replication can lose the write that is in flight.
  const lostMax = limits.lostWrites ?? (ack === 'primary' ? 1 : 0);
  if (lostWrites > lostMax) add('loss', `${plural(lostWrites, 'acknowledged write')} lost`);
  if (jobsLost > lostMax) add('loss', `${plural(jobsLost, 'job')} lost`);
  // A tenant that floods is meant to run into its quotas.
  if (plan.culprit?.tenant === tenant) return findings;
  if (rejectedShare > limits.rejectedCalls) {
    add('rejections', `${percent(rejectedShare)} of calls rejected${overQuota(service, tenant)}`);
  }
  if (name === 'hot-key-expires' && loadsPerKey > limits.loadsPerKey) {
    add('origin', `one key loaded ${loadsPerKey} times (limit ${limits.loadsPerKey})`);
  }
  if (originPeak > (limits.originLoad ?? Infinity)) {
    add('origin', `${originPeak} origin loads per second (limit ${limits.originLoad})`);
  }
  const isSteady = Object.values(traffic).every(
    (group) => group.tenant !== tenant || group.ttl === 0 || group.ttl >= STEADY_TTL_MS,
  );
  if (plan.culprit !== undefined && isSteady && hitRateDrop > EVICTED_SHARE) {
    const { tenant: culprit } = plan.culprit;
    add('evictions', `hit rate down ${Math.round(hitRateDrop * 100)} points as ${culprit} floods`);
  }
  return findings;
}

/** Says so if the tenant's own traffic explains its rejections. */
function overQuota(service: ServiceFile, tenant: string): string {
  const commands = Object.values(service.traffic)
    .filter((group) => group.tenant === tenant)
    .reduce((sum, group) => sum + peakRateOf(group) * CALL_WEIGHTS[group.data], 0);
  const isOver = commands > (tenantOf(service, tenant)?.maxQps ?? Infinity);
  return isOver ? ' (its traffic exceeds max-qps even without a failure)' : '';
}

function outageOf({ failedReadShare, failedWriteShare, downtimeMs, isStillDown }: Impact): string {
  const parts = [
    ...(failedReadShare >= 0.01 ? [`${percent(failedReadShare)} of reads`] : []),
    ...(failedWriteShare >= 0.01 ? [`${percent(failedWriteShare)} of writes`] : []),
  ];
  const what = parts.length === 0 ? 'requests to the cache' : parts.join(' and ');
  return `${what} fail for ${isStillDown ? 'over ' : ''}${seconds(downtimeMs)}`;
}
