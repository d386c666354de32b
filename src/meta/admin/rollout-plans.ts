/** The health gates and bake time of a config document's rollout. */
import {
  BAKE_MS_DEFAULT,
  METADATA_KEYS,
  ROLLOUT_GATES,
  rolloutPlanSchema,
  type RolloutGate,
  type RolloutPlan,
} from '../../model/index.ts';
import type { Draft } from '../change/index.ts';
import { conflict, type Reading, type Writing } from './handlers.ts';

interface Wanted {
  readonly gates?: readonly RolloutGate[] | undefined;
  readonly bakeMs?: number | undefined;
}

/** @throws {CachectlError} `ERR_CACHECTL_CONFLICT` if no node reports a requested gate */
export function putRolloutPlan(
  context: Writing,
  { document, version }: Pick<RolloutPlan, 'document' | 'version'>,
  { gates, bakeMs = BAKE_MS_DEFAULT }: Wanted,
): void {
  for (const gate of gates ?? []) refuseUnreported(context, gate);
  const plan: RolloutPlan = { document, version, bakeMs, gates: [...(gates ?? ROLLOUT_GATES)] };
  context.draft.put(METADATA_KEYS.rolloutPlan(document), plan);
}

/** @throws {CachectlError} `ERR_CACHECTL_CONFLICT` that names the gate */
export function refuseUnreported({ fleet }: Reading, gate: RolloutGate): void {
  if (gate === 'restarts') return;
  const reported = fleet.leaseholders.flatMap(({ heartbeat }) => heartbeat?.measures ?? []);
  if (reported.length === 0) {
    const hint = 'Upgrade the nodes first, or omit the gate: --gates restarts';
    throw conflict(
      `no node reports ${gate}: none is up, or their release does not report it`,
      hint,
    );
  }
  if (gate !== 'p99' || reported.some(({ p99Us }) => p99Us !== null)) return;
  const hint = 'Omit the gate, or start the rollout while there is traffic.';
  throw conflict('no node reports p99: there was no GET or SET in the last second', hint);
}

/** A rollout's gates and bake time; empty if an earlier release started it. */
export function shownPlan(
  draft: Draft,
  { document, version }: Pick<RolloutPlan, 'document' | 'version'>,
): Partial<Pick<RolloutPlan, 'gates' | 'bakeMs'>> {
  const plan = draft.read(METADATA_KEYS.rolloutPlan(document), rolloutPlanSchema)?.value;
  return plan?.version === version ? { gates: plan.gates, bakeMs: plan.bakeMs } : {};
}
