/**
 * Plans the moves from the current map to the desired one.
 *
 * The same input gives the same plan. If each shard's moves are executed in order, no step leaves a
 * shard with fewer live copies than it had or should have: a node leaves only after its replacement
 * has joined.
 */
import { asShardId, type Epoch, type NodeId, type ShardId } from '../ids.ts';
import type { PlannedMove } from '../move.ts';
import {
  changeShards,
  replicaSet,
  shardSlots,
  type Shard,
  type ShardChange,
  type ShardMap,
} from '../shard-map.ts';
import { CopyPlacer } from './copies.ts';
import { topologyOf, type PlacementNode } from './ideal.ts';
import type { ShardLoad } from './loads.ts';
import { Primaries } from './primaries.ts';

export interface PlacementRequest {
  /** The map as it will be after the moves in progress. */
  readonly map: ShardMap;
  /** All nodes. Only those that are up and have a positive weight get shards. */
  readonly nodes: Iterable<PlacementNode>;
  /** Copies in addition to the primary. */
  readonly replicas: number;
  /**
   * `repair` only replaces copies that are missing, or on nodes that are down, draining or have no
   * weight. `rebalance` also improves spread and balance.
   */
  readonly scope: 'repair' | 'rebalance';
  /** Unreachable nodes. They get no new shards, and keep theirs unless they must give them up. */
  readonly unreached?: ReadonlySet<NodeId>;
  /** Reported shard loads. Without them, shards are balanced by count. */
  readonly loads?: ReadonlyMap<ShardId, ShardLoad>;
}

export interface Plan {
  /** The moves of one shard must be executed in this order, one at a time. */
  readonly moves: readonly PlannedMove[];
  /** Shards that remain under-replicated because there are too few nodes. */
  readonly short: ReadonlyArray<{ readonly shard: ShardId; readonly missing: number }>;
}

/** A cluster's first map. If no node can take shards, they have no primary. */
export function placeShards(request: {
  readonly shardCount: number;
  readonly replicas: number;
  readonly nodes: Iterable<PlacementNode>;
  readonly epoch: Epoch;
}): ShardMap {
  const { shardCount, replicas, epoch } = request;
  const topology = topologyOf(request.nodes, replicas + 1);
  const placer = new CopyPlacer(topology, shardCount);
  placer.fill();
  placer.balance(undefined);
  const primaries = new Primaries(placer.assignment);
  primaries.settle(placer.leads);
  primaries.balance(undefined);
  const shards = shardSlots(shardCount).map((slots, shard): Shard => {
    const nodes = [...placer.assignment.nodesOf(shard)];
    const primary = primaries.of(shard);
    return {
      id: asShardId(shard),
      ...slots,
      primary: topology.nodes[primary]?.id ?? null,
      replicas: nodes.filter((node) => node !== primary).map((node) => topology.nodes[node].id),
      learners: [],
      epoch,
    };
  });
  return { epoch, shards };
}

/** A shard's desired replica set. */
interface Wanted {
  readonly primary: NodeId | undefined;
  readonly nodes: readonly NodeId[];
}

export function planMoves(request: PlacementRequest): Plan {
  const { map, replicas, unreached } = request;
  const isUnreached = (id: NodeId): boolean => unreached?.has(id) === true;
  const staying = new Set<NodeId>();
  const nodes = [...request.nodes].map((node) => {
    if (!isUnreached(node.id)) return node;
    if (node.state === 'up' && node.weight > 0) staying.add(node.id);
    return { ...node, weight: 0 };
  });
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const states: NodeStates = {
    isLive: (id) => (byId.get(id)?.state ?? 'down') !== 'down',
    takesShards: (id) => byId.get(id)?.state === 'up' && (byId.get(id)?.weight ?? 0) > 0,
  };
  const wanted = wantedOf({ ...request, nodes }, states);
  const groups: Array<{ readonly rank: number; readonly moves: readonly PlannedMove[] }> = [];
  const short: Array<{ shard: ShardId; missing: number }> = [];
  for (const [index, shard] of map.shards.entries()) {
    const missing = replicas + 1 - wanted[index].nodes.length;
    if (missing > 0) short.push({ shard: shard.id, missing });
    // A shard without a live copy cannot be copied. Failover handles it.
    if (!replicaSet(shard).some(states.isLive)) continue;
    if (shard.primary !== null && isUnreached(shard.primary)) continue;
    const moves = movesOf(shard, wanted[index], states).filter(
      ({ from }) => from === null || !staying.has(from),
    );
    if (moves.length > 0) groups.push({ rank: Math.min(...moves.map(rankOf)), moves });
  }
  groups.sort((a, b) => a.rank - b.rank);
  return { moves: groups.flatMap(({ moves }) => moves), short };
}

function wantedOf(
  { map, nodes, replicas, scope, loads }: PlacementRequest,
  { isLive }: NodeStates,
): Wanted[] {
  const topology = topologyOf(nodes, replicas + 1);
  const indexOf = new Map(topology.nodes.map(({ id }, index) => [id, index]));
  const placer = new CopyPlacer(topology, map.shards.length);
  placer.keep(map, indexOf);
  placer.fill();
  if (scope === 'rebalance') {
    placer.spread();
    placer.balance(loads);
  }
  const primaries = new Primaries(placer.assignment);
  primaries.settle(placer.leads);
  if (scope === 'rebalance') primaries.balance(loads);
  return map.shards.map((shard, index) => {
    const placed = [...placer.assignment.nodesOf(index)].map((node) => topology.nodes[node].id);
    // A departing node stays until there is a node to replace it.
    const staying = replicaSet(shard).filter((id) => isLive(id) && !indexOf.has(id));
    const places = Math.max(0, replicas + 1 - placed.length);
    const primary = topology.nodes[primaries.of(index)]?.id ?? staying[0];
    return { primary, nodes: [...placed, ...staying.slice(0, places)] };
  });
}

interface NodeStates {
  isLive(id: NodeId): boolean;
  takesShards(id: NodeId): boolean;
}

/** The moves that give a shard its desired replica set. A dead primary is left to failover. */
function movesOf(shard: Shard, wanted: Wanted, states: NodeStates): PlannedMove[] {
  const primary = shard.primary !== null && states.isLive(shard.primary) ? shard.primary : null;
  const present = replicaSet(shard);
  const joining = wanted.nodes.filter((id) => !present.includes(id));
  const leaving = present.filter(
    (id) => !wanted.nodes.includes(id) && (id === primary || id !== shard.primary),
  );
  const moves: PlannedMove[] = [];
  const move = (from: NodeId | null, to: NodeId | null, toPrimary: boolean): void => {
    moves.push({ shard: shard.id, reason: reasonOf(from, states), from, to, toPrimary });
  };
  const successor = wanted.primary;
  if (primary !== null && successor !== undefined && successor !== primary) {
    if (joining.includes(successor)) {
      const from = leaving.includes(primary) ? primary : (leaving[0] ?? null);
      move(from, successor, true);
      remove(joining, successor);
      if (from !== null) remove(leaving, from);
    } else {
      moves.push({ shard: shard.id, reason: 'switch', from: null, to: successor, toPrimary: true });
    }
  }
  // Replace dead nodes first: their copies are already lost.
  leaving.sort((a, b) => Number(states.isLive(a)) - Number(states.isLive(b)));
  for (const to of joining) move(leaving.shift() ?? null, to, false);
  for (const from of leaving) move(from, null, false);
  return moves;
}

function remove(ids: NodeId[], id: NodeId): void {
  ids.splice(ids.indexOf(id), 1);
}

function reasonOf(from: NodeId | null, { isLive, takesShards }: NodeStates): PlannedMove['reason'] {
  if (from === null || !isLive(from)) return 'repair';
  return takesShards(from) ? 'rebalance' : 'drain';
}

/** More urgent moves rank lower. */
function rankOf({ reason }: PlannedMove): number {
  return ['repair', 'drain', 'rebalance', 'switch'].indexOf(reason);
}

interface ReplicaSet {
  readonly primary: NodeId | null;
  readonly replicas: readonly NodeId[];
}

/** The replica set of a shard after a move of it. */
export function replicaSetAfter(
  { primary, replicas }: ReplicaSet,
  { from, to, toPrimary }: PlannedMove,
): ReplicaSet {
  const isSwitch = to !== null && (toPrimary || (from !== null && from === primary));
  const others = [...(isSwitch && primary !== null ? [primary] : []), ...replicas];
  if (to !== null && !isSwitch && to !== primary && !others.includes(to)) others.push(to);
  return {
    primary: isSwitch ? to : primary,
    replicas: others.filter((id) => id !== from && !(isSwitch && id === to)),
  };
}

/** The map when these moves are done, one epoch later. */
export function mapAfter(map: ShardMap, moves: readonly PlannedMove[]): ShardMap {
  const changes = new Map<ShardId, ReplicaSet>();
  for (const move of moves) {
    const before = changes.get(move.shard) ?? map.shards[move.shard];
    changes.set(move.shard, replicaSetAfter(before, move));
  }
  return changeShards(
    map,
    [...changes].map(([id, { primary, replicas }]): ShardChange => {
      return { id, primary, replicas: [...replicas], learners: [] };
    }),
  );
}
