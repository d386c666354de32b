/**
 * Moves shards off the nodes that have announced their shutdown, and tells each what it must wait
 * for (`node/cluster/graceful-shutdown.ts`). Only the leader knows all of these nodes, so only it
 * can tell which copies will remain.
 *
 * A shard goes to its best remaining replica. If there is none, it is copied to another node, which
 * may evict keys for it. No other data is copied: the nodes usually return before repair begins.
 */
import {
  replicaSet,
  replicasNeeded,
  type Move,
  type NodeId,
  type PlannedMove,
  type Shard,
  type ShardId,
  type ShutdownAnswer,
} from '../../../model/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../../change/index.ts';
import type { Fleet } from '../../fleet/index.ts';
import { FreeMemory } from './free-memory.ts';

/** Nothing is copied this soon after a node's announcement: all other nodes may be stopping too. */
const COPY_AFTER_MS = 1000;
/** Moves per commit; the rest go into later commits. */
const MOVES_MAX = 256;

export class ShutdownLoop implements ControllerLoop {
  readonly name = 'shutdowns';
  readonly #actorOf: (node: NodeId) => string | undefined;

  /** @param actorOf how the audit log names a node's credentials */
  constructor(actorOf: (node: NodeId) => string | undefined) {
    this.#actorOf = actorOf;
  }

  step(fleet: Fleet, { wallMs }: LoopTime): LoopStep {
    const { state, shuttingDown } = fleet;
    if (shuttingDown.size === 0) return NO_STEP;
    const moving = new Set(fleet.openMoves.map(({ shard }) => shard));
    const memory = new FreeMemory(fleet, wallMs, []);
    const mayCopy = canCopy(fleet);
    const planned = state.map.shards.flatMap((shard): PlannedMove | [] => {
      const { id, primary } = shard;
      if (primary === null || !shuttingDown.has(primary) || moving.has(id)) return [];
      const promotion = { shard: id, toPrimary: true };
      const to = successorOf(fleet, shard);
      if (to !== undefined) return { ...promotion, reason: 'switch', from: null, to };
      if (!mayCopy || fleet.isLeftToSave(shard)) return [];
      if (fleet.shuttingDownMs(primary) < COPY_AFTER_MS) return [];
      // The primary leaves, so that the shard gets no surplus replica.
      return memory.toNewNode({ ...promotion, reason: 'repair', from: primary }) ?? [];
    });
    if (planned.length === 0) return NO_STEP;
    const change = new Change(state, wallMs);
    for (const { id, shard } of change.begin(state.map, planned.slice(0, MOVES_MAX))) {
      const { primary } = state.map.shards[shard];
      const asked = change.fork(primary === null ? undefined : this.#actorOf(primary));
      asked.event({
        operation: 'shard.failover.planned',
        subject: `shard ${shard}`,
        message: `move ${id}`,
      });
      change.merge(asked);
    }
    return { commit: change };
  }
}

/**
 * What a node that is shutting down must wait for. It does not wait for a handover behind a move
 * that copies data, which may take long: the shard then fails over when the node leaves.
 */
export function shutdownAnswer(fleet: Fleet, node: NodeId): ShutdownAnswer {
  const held = fleet.state.map.shards.filter((shard) => replicaSet(shard).includes(node));
  const active = new Map<ShardId, Move>(fleet.openMoves.toReversed().map((it) => [it.shard, it]));
  const handovers = held.filter(
    (shard) =>
      shard.primary === node &&
      (active.get(shard.id)?.reason ?? 'switch') === 'switch' &&
      successorOf(fleet, shard) !== undefined,
  );
  const unsaved = canCopy(fleet) ? held.filter((shard) => !fleet.isLeftToSave(shard)) : [];
  const copies = unsaved.map((shard) => remainingCopies(fleet, shard));
  // Any other node may have crashed before this one began to shut down.
  const isHeard = (other: NodeId): boolean =>
    (fleet.heardAgoMs(other) ?? Infinity) < fleet.shuttingDownMs(node);
  return {
    handovers: handovers.length,
    hasLastCopy: copies.some((nodes) => nodes.length === 0),
    mayHaveLastCopy: copies.some((nodes) => !nodes.some(isHeard)),
    isNeededForWrites: canCopy(fleet) && lackReplicas(fleet, held),
  };
}

function lackReplicas(fleet: Fleet, shards: readonly Shard[]): boolean {
  const { settings, tenants } = fleet.state;
  const copies = (settings?.replicas ?? 0) + 1;
  let needed = 0;
  for (const tenant of tenants.values()) needed = Math.max(needed, replicasNeeded(tenant, copies));
  const isShort = (shard: Shard): boolean =>
    replicaSet(shard).filter((node) => fleet.remains(node)).length <= needed;
  return needed > 0 && fleet.takers.length > needed && shards.some(isShort);
}

/** Whether the shard is lost at its primary's exit unless it is copied to another node. */
export function isEndangered(fleet: Fleet, shard: Shard): boolean {
  const isLeft = shard.primary !== null && fleet.shuttingDown.has(shard.primary);
  if (!isLeft || !wantsReplicas(fleet) || fleet.isLeftToSave(shard)) return false;
  return successorOf(fleet, shard) === undefined;
}

/** After `cluster stop`, no replicas are made until all nodes are back. */
const wantsReplicas = ({ state }: Fleet): boolean =>
  (state.settings?.replicas ?? 0) > 0 && !state.isResuming;

const canCopy = (fleet: Fleet): boolean => wantsReplicas(fleet) && fleet.takers.length > 0;

function successorOf(fleet: Fleet, { id, replicas }: Shard): NodeId | undefined {
  const fits = (node: NodeId): boolean => fleet.copyOf(node, id)?.isLacking !== true;
  return fleet.mostRecent(
    id,
    replicas.filter((node) => fleet.remains(node) && fits(node)),
  );
}

/** The remaining nodes that have a complete copy. */
function remainingCopies(fleet: Fleet, shard: Shard): NodeId[] {
  return replicaSet(shard).filter((node) => {
    const { isCaughtUp = false, isLacking = false } = fleet.copyOf(node, shard.id) ?? {};
    return fleet.remains(node) && (node === shard.primary || (isCaughtUp && !isLacking));
  });
}
