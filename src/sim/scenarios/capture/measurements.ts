/**
 * The entry of a tenant under `captured.tenants`: what was measured on the real cluster, and what a
 * scale model cannot be trusted to reproduce. A drill reports it in the steady state.
 */
import { formatSize, parseSize } from '../../../model/index.ts';
import type { TenantSpec } from '../../../tools/manifest/index.ts';
import type { Raw } from '../scenario-source.ts';
import type { Observation, Profile } from './observation.ts';
import { mean, memoryLimitOf, usageOf, type Rejection } from './rejections.ts';
import { RECORD_OVERHEAD_BYTES, rough } from './scale.ts';
import { dataNodesOf } from './topology.ts';

/** A limit that was hit must grow at least by this factor. It exceeds the rounding of scales. */
const GROWTH_MIN = 1.25;
/** Limits the working set that is estimated from a hit rate. */
const HIT_RATE_MIN = 0.05;

const percent = (share: number): string =>
  `${rough(100 * Math.min(1, share), 2)
    .toFixed(1)
    .replace(/\.0$/, '')}%`;

export function measurementsOf(observation: Observation, profile: Profile, spec: TenantSpec): Raw {
  const { measured, usedBytes, keysPerCommand, hitRate, callsPerSecond, readShare } = profile;
  const limits = [
    ...evictionsOf(observation, profile, spec),
    ...profile.rejections.map((rejection) => rejectionOf(observation, profile, spec, rejection)),
  ];
  return {
    replicas: spec.settings.replicas,
    used: formatSize(Math.floor(usedBytes / 1024) * 1024),
    ...(keysPerCommand > 1 && { keysPerCommand }),
    ...(measured === 'nothing' && { idle: true }),
    ...(hitRate !== undefined && {
      hitRate: percent(hitRate),
      misses: `${Math.round(callsPerSecond * readShare * (1 - hitRate))}/s`,
    }),
    ...(limits.length > 0 && { limitsHit: Object.fromEntries(limits) }),
  };
}

const totalMemoryOf = (observation: Observation): number =>
  dataNodesOf(observation).reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);

function rejectionOf(
  observation: Observation,
  { tenant, callsPerSecond, keysPerCommand }: Profile,
  { settings }: TenantSpec,
  { limit, perSecond, namespace, value }: Rejection,
): [string, Raw] {
  const commands = callsPerSecond / keysPerCommand;
  const share = commands === 0 ? 0 : Math.min(1, perSecond / commands);
  const usage = usageOf(observation, tenant);
  const bandwidth = mean(usage.map(({ bandwidthPerSecond }) => bandwidthPerSecond));
  const atLeast = (current = 0, demand = 0): number =>
    Math.ceil(Math.max(GROWTH_MIN * current, demand));
  const needs = new Map([
    ['max-qps', atLeast(settings['max-qps'], commands)],
    [
      'max-bandwidth',
      atLeast(parseSize(settings['max-bandwidth'] ?? ''), bandwidth / Math.max(0.01, 1 - share)),
    ],
    ['max-connections', atLeast(settings['max-connections'])],
    ['max-memory', atLeast(parseSize(settings['max-memory'] ?? ''))],
    ['memory', atLeast(totalMemoryOf(observation))],
  ]).get(limit);
  return [
    limit,
    {
      ...(perSecond > 0 && { rejected: percent(share) }),
      ...(needs !== undefined && { needs }),
      ...(value !== undefined && { value }),
      ...(namespace !== undefined && { namespace }),
    },
  ];
}

function evictionsOf(
  observation: Observation,
  { tenant, isEvicting, hitRate, usedBytes, keys, valueBytes }: Profile,
  spec: TenantSpec,
): Array<[string, Raw]> {
  if (!isEvicting || hitRate === undefined) return [];
  const { limit } = memoryLimitOf(observation, tenant, spec);
  const heldBytes =
    limit === 'max-memory' ? parseSize(spec.settings['max-memory'] ?? '') : usedBytes;
  const workingSetBytes = Math.max(
    keys * (valueBytes + RECORD_OVERHEAD_BYTES),
    (heldBytes ?? usedBytes) / Math.max(HIT_RATE_MIN, hitRate),
  );
  const total = totalMemoryOf(observation);
  const missingBytes = (workingSetBytes - usedBytes) * (observation.settings.replicas + 1);
  const needs =
    limit === 'memory' ? Math.max(GROWTH_MIN * total, total + missingBytes) : workingSetBytes;
  return [[limit, { evicts: true, needs: Math.ceil(needs) }]];
}
