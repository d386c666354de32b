/**
 * Whether the copies that a failover can reach provably have every write that replicas
 * acknowledged. docs/durability.md states the rule. Pure.
 *
 * Each such write is on W replicas, so it is on a reachable one if fewer than W are missing. The
 * most up-to-date reachable copy then has them all. Dead replicas count as missing, and so do the
 * vacancies that former ones have left, until a copy has reached the shard's baseline. Moves keep
 * vacancies visible: see `moves/replica-peaks.ts`.
 */
import {
  changedTenant,
  FAILOVER_WAIT_RANGE_MS,
  quorumReplicasOf,
  type Ack,
  type NodeId,
  type Shard,
  type ShardPosition,
  type Tenant,
} from '../../../model/index.ts';
import type { ClusterState, Fleet } from '../../fleet/index.ts';
import { CONTROLLER_RULES, type ControllerRules } from '../../rules.ts';
import { candidatesFor, leavingFrom } from './candidates.ts';

/** The cluster's failover wait. Infinity: until an operator ends it. */
export function failoverWaitMs({ settings }: ClusterState): number {
  const waitMs = settings?.failoverWaitMs ?? FAILOVER_WAIT_RANGE_MS.min;
  return waitMs === 'forever' ? Infinity : waitMs;
}

/** Valid for one `Fleet`. */
export class Proofs {
  readonly #fleet: Fleet;
  readonly #rules: ControllerRules;
  readonly #replicasWanted: number;
  #allowed: number | undefined;

  constructor(fleet: Fleet, rules: ControllerRules = CONTROLLER_RULES) {
    const { state } = fleet;
    this.#fleet = fleet;
    this.#rules = rules;
    this.#replicasWanted = quorumReplicasOf(state.settings);
  }

  /** Computed on demand, because it reads all tenants. */
  get #missingAllowed(): number {
    const allowedFor = (ack: Ack): number =>
      this.#rules.missingAllowed(ack, this.#replicasWanted + 1);
    return (this.#allowed ??= Math.min(...Array.from(acksInUse(this.#fleet.state), allowedFor)));
  }

  /** The nodes whose acknowledgements the primary may have counted. */
  acknowledgers(shard: Shard): readonly NodeId[] {
    if (shard.learners.length === 0) return shard.replicas;
    const leaving = leavingFrom(this.#fleet.state, shard);
    return [...shard.replicas, ...shard.learners.filter((node) => leaving.has(node))];
  }

  /** How many former replicas may have acknowledged writes that the present ones lack. */
  vacancies(shard: Shard): number {
    const { replicas, replicasPeak = 0 } = shard;
    const belowPeak = replicasPeak - this.acknowledgers(shard).length;
    return Math.max(0, this.#replicasWanted - replicas.length, belowPeak);
  }

  /** @param positionOf the position of a node's copy; undefined if the node is unreachable */
  isProven(shard: Shard, positionOf: (node: NodeId) => ShardPosition | undefined): boolean {
    const acknowledgers = this.acknowledgers(shard);
    const positions = acknowledgers.flatMap((node) => {
      const position = positionOf(node);
      return position !== undefined && this.#isIntact(node, position) ? [position] : [];
    });
    const baseline = this.#fleet.baselines.of(shard) ?? Infinity;
    const isPastBaseline = positions.some(
      ({ epoch, offset }) => epoch === shard.epoch && offset >= baseline,
    );
    const vacant = isPastBaseline ? 0 : this.vacancies(shard);
    return acknowledgers.length - positions.length + vacant <= this.#missingAllowed;
  }

  /** Whether the shard has a replica to promote without a wait, judging by heartbeats. */
  canFailOverNow(shard: Shard): boolean {
    const fleet = this.#fleet;
    const { id, epoch } = shard;
    // A node that has not reported to this leader yet will soon answer or be declared dead.
    const expected = (node: NodeId): ShardPosition | undefined =>
      fleet.isDown(node) ? undefined : (fleet.copyOf(node, id) ?? { shard: id, epoch, offset: 0 });
    const candidates = candidatesFor(shard, fleet, this.#rules);
    return candidates.some((node) => !fleet.isDown(node)) && this.isProven(shard, expected);
  }

  /** The shard's unreachable nodes that may still have their data. */
  survivors(shard: Shard): NodeId[] {
    const fleet = this.#fleet;
    const candidates = candidatesFor(shard, fleet, this.#rules);
    const nodes = shard.primary === null ? candidates : [shard.primary, ...candidates];
    return nodes.filter((node) => fleet.mayHaveSurvived(node));
  }

  /** A replica that has discarded data during a full sync reports offset 0. */
  #isIntact(node: NodeId, { shard, epoch, offset }: ShardPosition): boolean {
    return epoch > 0 && (offset > 0 || this.#fleet.copyOf(node, shard)?.isCaughtUp !== false);
  }
}

/** The tenants' ack modes, including those that a rollout has applied to only some nodes. */
function acksInUse({ tenants, tenantRollouts }: ClusterState): ReadonlySet<Ack> {
  const acks = new Set<Ack>(['primary']);
  for (const tenant of tenants.values()) {
    acks.add(ackOf(tenant));
    const rollout = tenantRollouts.get(tenant.name);
    if (rollout === undefined || rollout.phase === 'done' || rollout.phase === 'rolled-back') {
      continue;
    }
    acks.add(ackOf(changedTenant(tenant, rollout.changes)));
  }
  return acks;
}

/** A limit on unreplicated writes is measured at the most up-to-date replica, as `replica` is. */
function ackOf({ ack, maxUnreplicated: { ms, bytes } }: Tenant): Ack {
  return ms === undefined && bytes === undefined ? ack : 'replica';
}
