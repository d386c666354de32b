/**
 * Lowers the replica count to `targetReplicas`, one replica at a time. Each step has two commits:
 *
 * 1. `replicas` falls, and `RepairLoop` drops the surplus copies. Quorums and the proofs of
 *    promotions still go by `previousReplicas`, so the step can be cancelled at any time.
 * 2. `previousReplicas` is removed, once enough of the remaining replicas of every shard have all
 *    writes that the departed ones may have acknowledged. A proof under the lower count no longer
 *    accounts for those replicas.
 */
import {
  changedTenant,
  mapAfter,
  METADATA_KEYS,
  replicasForAck,
  replicasToKeep,
  storedSettings,
  type ClusterSettings,
  type Shard,
} from '../../../model/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../../change/index.ts';
import type { ClusterState, Fleet } from '../../fleet/index.ts';
import type { ControllerRules } from '../../rules.ts';

export class ReplicaCountLoop implements ControllerLoop {
  readonly name = 'replica-count';
  readonly #rules: ControllerRules;

  constructor(rules: ControllerRules) {
    this.#rules = rules;
  }

  step(fleet: Fleet, { wallMs }: LoopTime): LoopStep {
    const { state } = fleet;
    const { settings } = state;
    if (settings?.targetReplicas === undefined || state.isRestoring) return NO_STEP;
    const next = this.#next(fleet, settings, settings.targetReplicas);
    if (next === undefined) return NO_STEP;
    const change = new Change(state, wallMs);
    // Every change of a tenant has an event, and so changes the counters.
    change.dependsOn(METADATA_KEYS.settings, METADATA_KEYS.epoch, METADATA_KEYS.counters);
    change.put(METADATA_KEYS.settings, storedSettings(next));
    if (next.replicas < settings.replicas) {
      const message = `replicas per shard: ${settings.replicas} → ${next.replicas}`;
      change.event({ operation: 'cluster.replicas', subject: `cluster ${settings.id}`, message });
    }
    return { commit: change };
  }

  #next(fleet: Fleet, settings: ClusterSettings, target: number): ClusterSettings | undefined {
    const { previousReplicas, targetReplicas: _target, ...rest } = settings;
    const { replicas } = settings;
    const { map } = fleet.state;
    if (previousReplicas !== undefined) {
      const isDone =
        map.shards.every((shard) => this.#isSettled(fleet, shard, replicas)) &&
        mapAfter(map, fleet.openMoves).shards.every((shard) => shard.replicas.length <= replicas);
      return isDone ? { ...rest, targetReplicas: target } : undefined;
    }
    if (replicas <= target) return rest;
    // A shard that is failing over may need every copy that it has.
    const isServed = map.shards.every(({ primary }) => primary !== null && fleet.isLive(primary));
    if (!isServed || replicas <= keptFor(fleet.state)) return undefined;
    return { ...settings, replicas: replicas - 1, previousReplicas: replicas };
  }

  #isSettled(fleet: Fleet, shard: Shard, replicas: number): boolean {
    if (shard.replicas.length > replicas) return false;
    // A replica that is leaving may still be counted, or return.
    const isLeaving = fleet.openMoves.some(
      (it) => it.shard === shard.id && it.phase === 'dropping',
    );
    if (isLeaving) return false;
    const baseline = fleet.baselines.of(shard) ?? Infinity;
    const complete = shard.replicas.filter((node) => {
      const report = fleet.isLive(node) ? fleet.copyOf(node, shard.id) : undefined;
      return report?.epoch === shard.epoch && report.isCaughtUp && report.offset >= baseline;
    });
    const needed = Math.min(replicasForAck('quorum', replicas + 1), shard.replicas.length);
    return this.#rules.mayForgetReplica(complete.length, needed);
  }
}

/** Includes the settings that a rollout has applied to only some nodes. */
function keptFor({ tenants, tenantRollouts }: ClusterState): number {
  const tried = [...tenantRollouts.values()].flatMap(({ tenant: name, phase, changes }) => {
    const tenant = tenants.get(name);
    const isOver = phase === 'done' || phase === 'rolled-back';
    return tenant === undefined || isOver ? [] : [changedTenant(tenant, changes)];
  });
  return replicasToKeep([...tenants.values(), ...tried]);
}
