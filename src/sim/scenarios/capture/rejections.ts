/**
 * The calls that a cluster rejected during a capture, by tenant and cause. Workload samples have
 * only executed operations, so without these a tenant in trouble would look small and healthy.
 *
 * Quotas are counted per tenant. `-OOM`, `-GUARD` and `-NOREPLICAS` are counted per node, and are
 * divided among the tenants whose settings, usage and violations can explain them.
 */
import { parseSize } from '../../../model/index.ts';
import type { TenantSpec } from '../../../tools/manifest/index.ts';
import type { Counter, Observation, Usage } from './observation.ts';

export interface Rejection {
  /** A quota, a guardrail, `memory` (of the nodes), `replicas` or `overload`. */
  readonly limit: string;
  /** Commands per second. 0 for rejected connections. */
  readonly perSecond: number;
  readonly isOfWrites: boolean;
  readonly namespace?: string | undefined;
  /** The value of a guardrail. */
  readonly value?: string | undefined;
}

/** Nodes report their error counts every five seconds. */
export const COUNTER_PERIOD_MS = 6000;
/** The record of a guardrail that keeps being violated is updated every 30 to 35 seconds. */
const VIOLATION_AGE_MS_MAX = 45_000;
/** A quota or a node counts as full from this fraction on: some memory is always reserved. */
const FULL = 0.7;
/** The other guardrails change a request instead of rejecting it. */
const REJECTING = new Set([
  ...['max-key-size', 'max-value-size', 'max-pipeline', 'max-scan'],
  ...['denied-commands', 'max-new-connections'],
]);

export const mean = (numbers: readonly number[]): number =>
  numbers.reduce((sum, number) => sum + number, 0) / numbers.length;

export const evictsAnyKey = (policy: string): boolean =>
  policy !== 'noeviction' && !policy.startsWith('volatile-');

/** One tenant's usage in each sample that has it. */
export const usageOf = ({ samples }: Observation, tenant: string): Usage[] =>
  samples.flatMap(({ usage }) => usage.find((own) => own.tenant === tenant) ?? []);

export const growthOf = (all: readonly Usage[], of: (usage: Usage) => number): number =>
  all.length === 0 ? 0 : of(all[all.length - 1]) - of(all[0]);

/** A tenant that may have received errors of a code, and its weight among those that may. */
type Suspect = Omit<Rejection, 'perSecond'> & { readonly tenant: string; readonly weight: number };

/** @returns with the error codes that grew although no tenant explains them */
export function rejectionsOf(observation: Observation) {
  const tenants = [...observation.live.tenants];
  const byTenant = new Map(
    tenants.map(([name, spec]) => [name, quotaRejections(observation, name, spec)]),
  );
  const active = tenants.filter(([name]) =>
    usageOf(observation, name).some((own) => own.connections + own.opsPerSecond > 0),
  );
  const suspectsByCode: Record<string, readonly Suspect[]> = {
    OOM: outOfMemory(observation, active),
    GUARD: violators(observation),
    NOREPLICAS: active
      .filter(([, spec]) => needsReplicas(spec))
      .map(([tenant]) => ({ tenant, limit: 'replicas', isOfWrites: true, weight: 1 })),
  };
  const unexplained: string[] = [];
  for (const [code, suspects] of Object.entries(suspectsByCode)) {
    const total = errorRateOf(observation, code);
    if (total === 0) continue;
    if (suspects.length === 0) unexplained.push(code);
    const weights = suspects.reduce((sum, { weight }) => sum + weight, 0);
    for (const { tenant, weight, ...cause } of suspects) {
      byTenant.get(tenant)?.push({ ...cause, perSecond: (total * weight) / weights });
    }
  }
  return { byTenant, unexplained };
}

/** The enforced guardrails that were being violated at the last report of a `-GUARD` error. */
function violators({ samples, violations }: Observation): Suspect[] {
  const errors = samples[samples.length - 1].counters.filter(({ code }) => code === 'GUARD');
  const latestMs = Math.max(...errors.map(({ lastMs }) => lastMs));
  return violations
    .filter(({ rule, lastMs }) => REJECTING.has(rule) && latestMs - lastMs < VIOLATION_AGE_MS_MAX)
    .map(({ tenant, namespace, rule: limit, value, count, sinceMs, lastMs }) => ({
      ...{ tenant, namespace, limit, value, isOfWrites: limit.endsWith('-size') },
      weight: count / (lastMs - sinceMs + COUNTER_PERIOD_MS),
    }));
}

const needsReplicas = ({ settings }: TenantSpec): boolean =>
  settings.ack !== 'primary' ||
  (settings['max-unreplicated-time'] ?? settings['max-unreplicated-bytes']) !== undefined;

/** Errors per second, on all members together. */
function errorRateOf({ samples, counters, durationMs }: Observation, code: string): number {
  // A report within a shorter capture would mostly describe the time before it.
  if (durationMs < COUNTER_PERIOD_MS) return 0;
  const [first, last] = [samples[0], samples[samples.length - 1]];
  // The counts at the start can be seconds old, so a later baseline is preferred.
  const isLong = last.atMs - first.atMs >= COUNTER_PERIOD_MS;
  const [baseline, windowMs] = isLong
    ? [first.counters, last.atMs - first.atMs]
    : [counters, durationMs];
  const byMember = (all: readonly Counter[]) =>
    new Map(all.filter((own) => own.code === code).map((own) => [own.member, own]));
  const before = byMember(baseline);
  let total = 0;
  for (const [member, after] of byMember(last.counters)) {
    const { count = 0, lastMs = -Infinity } = before.get(member) ?? {};
    // Reports are seconds apart, so their own times give a better rate than the capture's.
    const betweenMs = after.lastMs - lastMs;
    const ms = Math.abs(betweenMs - windowMs) < COUNTER_PERIOD_MS ? betweenMs : windowMs;
    total += (1000 * Math.max(0, after.count - count)) / Math.max(1000, ms);
  }
  return total;
}

function quotaRejections(observation: Observation, tenant: string, spec: TenantSpec): Rejection[] {
  const { 'max-qps': qps, 'max-bandwidth': bandwidth, 'max-connections': most } = spec.settings;
  const all = usageOf(observation, tenant);
  if (all.length === 0) return [];
  const peak = (of: (usage: Usage) => number | undefined): number =>
    Math.max(...all.map((usage) => of(usage) ?? 0));
  const [byRate, byBytes] = [
    qps === undefined ? 0 : peak(({ refused }) => refused?.operations),
    bandwidth === undefined ? 0 : peak(({ refused }) => refused?.bandwidth),
  ];
  // The counts cover the last minute, so their growth is a lower bound. It catches short bursts.
  const counted = growthOf(
    all,
    ({ refused }) => (refused?.operations ?? 0) + (refused?.bandwidth ?? 0),
  );
  const perSecond = Math.max(
    mean(all.map(({ demandPerSecond, opsPerSecond }) => demandPerSecond - opsPerSecond)),
    (1000 * counted) / observation.durationMs,
  );
  const isOverQps = byRate > 0 || peak((usage) => usage.demandPerSecond) > (qps ?? Infinity);
  const limit =
    byBytes > byRate ? 'max-bandwidth' : isOverQps ? 'max-qps' : qps === undefined && 'overload';
  // A cluster client needs a connection on each node, so it can be rejected below the quota.
  const lacksConnections =
    most !== undefined &&
    peak(({ refused }) => refused?.connections) > 0 &&
    (growthOf(all, ({ refused }) => refused?.connections ?? 0) > 0 ||
      peak(({ connections }) => connections) >= FULL * most);
  return [
    ...(limit !== false && perSecond > 0 ? [{ limit, perSecond, isOfWrites: false }] : []),
    ...(lacksConnections ? [{ limit: 'max-connections', perSecond: 0, isOfWrites: false }] : []),
  ];
}

/** The limit that a tenant reaches when it runs out of memory, and whether it is near it. */
export function memoryLimitOf(observation: Observation, tenant: string, spec: TenantSpec) {
  const bytes = usageOf(observation, tenant).at(-1)?.bytes ?? 0;
  const isNear = (quota: string | undefined): boolean =>
    bytes >= FULL * (parseSize(quota ?? '') ?? Infinity);
  if (isNear(spec.settings['max-memory'])) return { limit: 'max-memory', isFull: true };
  const isFull = observation.status.nodes.some((node) => node.usedBytes >= FULL * node.memoryBytes);
  const hasFullNamespace = [...spec.namespaces.values()].some((own) => isNear(own['max-memory']));
  return hasFullNamespace && !isFull
    ? { limit: 'namespace-memory', isFull: true }
    : { limit: 'memory', isFull };
}

function outOfMemory(
  observation: Observation,
  tenants: ReadonlyArray<[string, TenantSpec]>,
): Suspect[] {
  const candidates = tenants
    .filter(([, { settings }]) => !evictsAnyKey(settings.policy))
    .map(([name, spec]) => ({ name, ...memoryLimitOf(observation, name, spec) }));
  const full = candidates.filter(({ isFull }) => isFull);
  return (full.length > 0 ? full : candidates).map(({ name, limit }) => ({
    tenant: name,
    limit,
    isOfWrites: true,
    weight: 1,
  }));
}
