/** Compares the impact of one run with the limits in the `drill` section of its scenario. */
import { formatDuration, plural } from '../../../model/index.ts';
import { capturedTenant } from '../capture/index.ts';
import type { DrillName } from '../service/drill-fields.ts';
import type { ServiceFile } from '../service/schema.ts';
import { tenantOf } from '../service/topology.ts';
import { exceededQuota, fitsWhenCold } from './demand.ts';
import { FAILURES, STEADY_STATE } from './failures.ts';
import type { Impact, Impacts } from './impact.ts';
import { originPeakOf, type OriginLimit } from './origin.ts';
import { groupsOf, sumOf, type Plan } from './plan.ts';
import { bestHitRateOf, capacityOf } from './working-set.ts';

export type Symptom = 'downtime' | 'loss' | 'rejections' | 'origin' | 'evictions' | 'placement';

export interface Finding {
  readonly symptom: Symptom;
  readonly text: string;
  /** The quota or guardrail that causes it, or `memory` for that of the nodes. */
  readonly limit?: string | undefined;
}

export interface Measured {
  readonly name: DrillName;
  readonly service: ServiceFile;
  readonly originLimit: OriginLimit | undefined;
  readonly plan: Plan;
  readonly impacts: Impacts;
}

/** The drop in hit rate that shows that a flood has evicted another tenant's keys. */
const EVICTED_SHARE = 0.2;
/** With a shorter TTL, keys expire by themselves during a run. */
const STEADY_TTL_MS = 30_000;
/** A run has few calls, so that one or two rejections can exceed the limit by chance. */
const REJECTED_CALLS_MIN = 3;

export const percent = (share: number): string =>
  `${share < 0.1 ? Number((share * 100).toPrecision(2)) : Math.round(share * 100)}%`;
export const seconds = (ms: number): string => `${(Math.floor(ms / 100) / 10).toFixed(1)} s`;

/** @returns nothing if the tenant is within all limits */
export function findingsOf(run: Measured, impact: Impact): Finding[] {
  const availability = [downtime(run, impact), ...losses(run, impact)];
  // A tenant that floods is meant to run into its quotas.
  const load =
    run.plan.culprit?.tenant === impact.tenant
      ? []
      : [rejections(run, impact), ...originLoad(run, impact), evictions(run, impact)];
  const findings = [...availability, ...load].filter((finding) => finding !== false);
  // A quota that both throttles and rejects is one finding.
  return findings.filter(
    ({ limit }, i) =>
      limit === undefined || !findings.slice(i + 1).some((own) => own.limit === limit),
  );
}

/** Such a tenant can never write, so a run would wait for its probes forever. It runs with `ack: primary`. */
export const canNeverWrite = (service: ServiceFile, tenant: string): boolean =>
  service.cluster.replicas === 0 && tenantOf(service, tenant)?.ack === 'replica';

function downtime({ name, service, impacts }: Measured, impact: Impact): Finding | false {
  const { drill } = service;
  const symptom = 'downtime';
  if (canNeverWrite(service, impact.tenant)) {
    return { symptom, text: '100% of writes fail for lack of replicas, which ack: replica needs' };
  }
  if (impact.downtimeMs <= drill.downtime) return false;
  // A node stops reading from a client that keeps exceeding its quota, so its calls time out.
  const limit = exceededQuota(service, impact.tenant);
  if (limit !== undefined) {
    const text = `${outageOf(impact)}, throttled because its traffic exceeds ${limit}`;
    return { symptom: 'rejections', limit, text };
  }
  if (name !== 'node-and-meta-down') {
    return { symptom, text: `${outageOf(impact)} (limit ${formatDuration(drill.downtime)})` };
  }
  if (impacts.fencedNodes > 0) {
    return { symptom, text: `${outageOf(impact)}, because the surviving nodes stop serving too` };
  }
  // No configuration can fail over without a meta leader, so this is the best possible result.
  const text = `${outageOf(impact)}, because the dead node's shards cannot fail over`;
  return drill.faults < 2 && { symptom, text };
}

function outageOf(impact: Impact): string {
  const { failedReadShare, failedWriteShare, downtimeMs, isStillDown, lacksReplicas } = impact;
  const parts = [
    ...(failedReadShare >= 0.01 ? [`${percent(failedReadShare)} of reads`] : []),
    ...(failedWriteShare >= 0.01 ? [`${percent(failedWriteShare)} of writes`] : []),
  ];
  const what = parts.length === 0 ? 'requests to the cache' : parts.join(' and ');
  const why = lacksReplicas ? ' for lack of replicas' : '';
  return `${what} fail for ${isStillDown ? 'over ' : ''}${seconds(downtimeMs)}${why}`;
}

/** With `ack: primary`, a partition loses writes by design. Only a stated limit makes that a finding. */
export const acceptsLosses = (name: DrillName, service: ServiceFile, tenant: string): boolean =>
  FAILURES[name].isPartition === true &&
  service.drill.lostWrites === undefined &&
  (tenantOf(service, tenant)?.ack ?? 'primary') === 'primary';

function losses(
  { name, service }: Measured,
  { tenant, lostWrites, jobsLost = 0 }: Impact,
): Array<Finding | false> {
  if (acceptsLosses(name, service, tenant)) return [];
  const ack = tenantOf(service, tenant)?.ack ?? 'primary';
  // Asynchronous replication can lose the write that is in flight.
  const lostMax = service.drill.lostWrites ?? (ack === 'primary' ? 1 : 0);
  const symptom = 'loss';
  return [
    lostWrites > lostMax && { symptom, text: `${plural(lostWrites, 'acknowledged write')} lost` },
    jobsLost > lostMax && { symptom, text: `${plural(jobsLost, 'job')} lost` },
  ];
}

function rejections({ name, service, plan }: Measured, impact: Impact): Finding | false {
  const { tenant, calls, rejectedCalls, rejectedBy } = impact;
  const { rejectedCalls: shareMax } = service.drill;
  const isChance = shareMax > 0 && rejectedCalls < Math.min(calls, REJECTED_CALLS_MIN);
  if (isChance || rejectedCalls <= shareMax * calls) return false;
  // Scaled-down quotas have tiny bursts, so they reject some calls of a demand that fits.
  if (name === 'cold-start' && rejectedBy === 'max-qps' && fitsWhenCold(service, tenant))
    return false;
  const { maxMemory = Infinity } = tenantOf(service, tenant) ?? {};
  const areNodesFull = plan.culprit !== undefined || maxMemory > capacityOf(service);
  const limit = rejectedBy === 'max-memory' && areNodesFull ? 'memory' : rejectedBy;
  const isOver = limit !== undefined && limit === exceededQuota(service, tenant);
  const note = isOver ? `; its traffic exceeds ${limit} even without a failure` : '';
  const text = `${percent(rejectedCalls / calls)} of calls rejected${causeOf(limit)} (limit ${percent(shareMax)}${note})`;
  return { symptom: 'rejections', limit, text };
}

export function causeOf(limit: string | undefined): string {
  if (limit === undefined) return '';
  if (limit === 'memory') return ' because nodes are full';
  if (limit === 'overload') return ' because nodes are overloaded';
  return limit === 'namespace-memory' ? " by a namespace's max-memory" : ` by ${limit}`;
}

function originLoad(run: Measured, impact: Impact): Array<Finding | false> {
  const { name, service, plan, originLimit: limit, impacts } = run;
  const { loadsPerKey } = service.drill;
  const symptom = 'origin';
  const stampede: Finding | false = name === 'hot-key-expires' &&
    impact.loadsPerKey > loadsPerKey && {
      symptom,
      text: `one key loaded ${impact.loadsPerKey} times (limit ${loadsPerKey})`,
    };
  if (limit === undefined) return [stampede];
  const peakOf = (own: Impact): number => originPeakOf(service, plan, own) ?? 0;
  const sharers = limit.isShared
    ? impacts.tenants.filter(({ tenant }) => tenant !== plan.culprit?.tenant)
    : [impact];
  const [peak, total] = [peakOf(impact), sumOf(sharers, peakOf)];
  // A tenant within an equal share of the capacity is not the cause.
  const isOver = total > limit.perSecond && peak > limit.perSecond / sharers.length;
  const others = total > peak ? `, ${total} with other tenants` : '';
  const text = `${peak} origin loads per second${others} (${limit.text})`;
  return [stampede, isOver && { symptom, text }];
}

function evictions({ name, service, plan }: Measured, impact: Impact): Finding | false {
  const { tenant, hitRateDrop } = impact;
  if (groupsOf(service, tenant).some(({ ttl }) => ttl > 0 && ttl < STEADY_TTL_MS)) return false;
  if (plan.culprit !== undefined) {
    const text = `hit rate down ${Math.round(hitRateDrop * 100)} points as ${plan.culprit.tenant} floods`;
    return hitRateDrop > EVICTED_SHARE && { symptom: 'evictions', text };
  }
  // A measured hit rate takes precedence: see `measured.ts`.
  if (name !== STEADY_STATE || capturedTenant(service, tenant).hitRate !== undefined) return false;
  const { maxMemory = Infinity, policy = 'tinylfu' } = tenantOf(service, tenant) ?? {};
  const hitRate = bestHitRateOf(service, tenant);
  if (hitRate >= service.drill.hitRate || policy === 'noeviction') return false;
  return lowHitRate(service, hitRate, maxMemory < capacityOf(service) ? 'max-memory' : 'memory');
}

export function lowHitRate({ drill }: ServiceFile, hitRate: number, limit: string): Finding {
  const text = `hit rate ${percent(hitRate)} (limit ${percent(drill.hitRate)}), with keys evicted${causeOf(limit)}`;
  return { symptom: 'evictions', limit, text };
}
