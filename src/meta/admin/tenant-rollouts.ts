/** Rollouts of tenant settings. */
import {
  BAKE_MS_DEFAULT,
  CachectlError,
  METADATA_KEYS,
  ROLLOUT_GATES,
  tenantRolloutSchema,
  type RolloutGate,
  type Tenant,
  type TenantRollout,
} from '../../model/index.ts';
import type { Draft, Stored } from '../change/index.ts';
import { conflict, notFound, type Writing } from './handlers.ts';
import { refuseUnreported } from './rollout-plans.ts';
import type { RolloutView } from './views.ts';

export interface RolloutOptions {
  readonly gates?: readonly RolloutGate[] | undefined;
  readonly bakeMs?: number | undefined;
}

export const isInProgress = ({ phase }: Pick<TenantRollout, 'phase'>): boolean =>
  phase !== 'done' && phase !== 'rolled-back';

/** Starts a rollout of the settings that differ between `before` and `after`. */
export function putTenantRollout(
  context: Writing,
  before: Tenant,
  after: Tenant,
  { gates = ROLLOUT_GATES, bakeMs = BAKE_MS_DEFAULT }: RolloutOptions,
): void {
  const { draft, nowMs } = context;
  if (before.replicas !== after.replicas) {
    const message =
      'the replica count is shared by all tenants and cannot be rolled out in waves: omit it';
    throw new CachectlError('ERR_CACHECTL_VALUE', message);
  }
  for (const gate of gates) if (gates !== ROLLOUT_GATES) refuseUnreported(context, gate);
  const key = METADATA_KEYS.tenantRollout(before.name);
  const last = draft.read(key, tenantRolloutSchema)?.value;
  const fields = new Map<string, unknown>(Object.entries(after));
  const names = new Set([...Object.keys(before), ...fields.keys()]);
  const known = new Map<string, unknown>(Object.entries(before));
  const changes = [...names]
    .filter((name) => JSON.stringify(known.get(name)) !== JSON.stringify(fields.get(name)))
    .map((name): [string, unknown] => [name, fields.get(name) ?? null]);
  const rollout: TenantRollout = {
    tenant: before.name,
    version: (last?.version ?? 0) + 1,
    changes: Object.fromEntries(changes),
    phase: 'canary',
    isPaused: false,
    nodes: [],
    waveSinceMs: nowMs,
    gates: [...gates],
    bakeMs,
  };
  draft.put(key, rollout);
}

/** @throws {CachectlError} `ERR_CACHECTL_CONFLICT` if the tenant has a rollout in progress */
export function refuseWhileRolling(draft: Draft, tenant: string): void {
  const rollout = draft.read(METADATA_KEYS.tenantRollout(tenant), tenantRolloutSchema)?.value;
  if (rollout === undefined || !isInProgress(rollout)) return;
  const hint = `Wait for it, or: cachectl rollout rollback ${tenant} --tenant`;
  throw conflict(`settings of tenant '${tenant}' are still being rolled out`, hint);
}

export function readTenantRollout(draft: Draft, tenant: string): Stored<TenantRollout> {
  const found = draft.read(METADATA_KEYS.tenantRollout(tenant), tenantRolloutSchema);
  if (found !== undefined) return found;
  throw notFound(`rollout of tenant '${tenant}'`, 'See: cachectl rollout status');
}

/** The same view as for a config document's rollout. */
export function tenantRolloutView({ value, revision }: Stored<TenantRollout>): RolloutView {
  const { tenant, changes: _changes, before: _before, ...shown } = value;
  return { ...shown, document: tenant, isTenant: true, versionBefore: shown.version - 1, revision };
}
