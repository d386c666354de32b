/** A common interface for what is rolled out in waves: config documents and tenant settings. */
import {
  BAKE_MS_DEFAULT,
  changedTenant,
  METADATA_KEYS,
  ROLLOUT_GATES,
  type HeartbeatCall,
  type NodeId,
  type Rollout,
  type RolloutPlan,
  type TenantRollout,
} from '../../../model/index.ts';
import type { Change } from '../../change/index.ts';
import { configOf, type ClusterState } from '../../fleet/index.ts';

export interface RolloutSubject {
  /** The store key of the rollout's record. */
  readonly key: string;
  /** For the audit log. */
  readonly name: string;
  readonly rollout: Rollout;
  readonly plan: RolloutPlan;
  /** Whether the node has applied the version that is meant for it. */
  hasApplied(node: NodeId, heartbeat: HeartbeatCall): boolean;
  write(change: Change, next: Rollout, plan: RolloutPlan): void;
}

export function* rolloutSubjects(state: ClusterState): Iterable<RolloutSubject> {
  for (const rollout of state.rollouts.values()) yield ofConfig(state, rollout);
  for (const rollout of state.tenantRollouts.values()) yield ofTenant(state, rollout);
}

function ofConfig(state: ClusterState, rollout: Rollout): RolloutSubject {
  const { document, version } = rollout;
  const known = state.rolloutPlans.get(document);
  // A rollout started by an earlier release has no stored plan.
  const usual = { document, version, bakeMs: BAKE_MS_DEFAULT, gates: [...ROLLOUT_GATES] };
  const plan = known?.version === version ? known : usual;
  const key = METADATA_KEYS.rollout(document);
  return {
    key,
    name: `config ${document}`,
    rollout,
    plan,
    hasApplied: (node, { configVersion }) => configVersion === configOf(state, node).version,
    write: (change, next, planNow) => {
      change.put(key, next);
      if (planNow !== plan) change.put(METADATA_KEYS.rolloutPlan(document), planNow);
    },
  };
}

function ofTenant(state: ClusterState, record: TenantRollout): RolloutSubject {
  const { tenant, changes, gates, bakeMs, before, ...rest } = record;
  const { version } = rest;
  const key = METADATA_KEYS.tenantRollout(tenant);
  const known = before === undefined ? {} : { before };
  return {
    key,
    name: `tenant ${tenant}`,
    rollout: { ...rest, document: tenant, versionBefore: 0 },
    plan: { document: tenant, version, gates, bakeMs, ...known },
    hasApplied: (_node, { tenantsRevision }) => tenantsRevision >= state.revisionOf(key),
    write: (change, { phase, nodes, isPaused, waveSinceMs, error }, plan) => {
      const usual = plan.before === undefined ? {} : { before: plan.before };
      const why = error === undefined ? {} : { error };
      change.put(key, { ...record, phase, nodes, isPaused, waveSinceMs, ...usual, ...why });
      const current = state.tenants.get(tenant);
      if (phase !== 'done' || current === undefined) return;
      change.dependsOn(METADATA_KEYS.tenant(tenant));
      change.put(METADATA_KEYS.tenant(tenant), changedTenant(current, changes));
    },
  };
}
