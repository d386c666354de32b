/**
 * Begins the moves that must be: copies that are missing after a death, or because more are wanted;
 * those of nodes that are drained; copies that are too many. A shard that is being moved is left
 * until it is done.
 *
 * A node that has died is awaited for a while, and keeps its place in the plan: only the moves that involve it
 * wait. So a restart copies nothing to other nodes, and one dead node delays no unrelated repair.
 */
import {
  ROOM_AFTER_MS,
  mapAfter,
  planMoves,
  replicaSet,
  takesShards,
  type NodeId,
  type PlannedMove,
  type ShardId,
  type ShardMap,
} from '../../../cluster/index.ts';
import type { ClusterState, Fleet } from '../../fleet/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../../change/index.ts';
import { FreeMemory } from './free-memory.ts';
import { Shortages, type Shortage } from './shortages.ts';

/** Moves in one commit; the rest follows when these are under way. */
const MOVES_MAX = 256;
/** After a plan, so that moves which cannot be are not tried in a circle without rest. */
const PAUSE_US = 1_000_000;
/** Where the targets have no room, they are looked at again after this. */
const NO_ROOM_US = ROOM_AFTER_MS * 1000;
/** Share of its weight that a node keeps where it had no room for a copy: others come first. */
const SHORT_WEIGHT = 0.001;

export class RepairLoop implements ControllerLoop {
  readonly name = 'repair';
  readonly #shortages = new Shortages();
  /** The state in which there was nothing to do. */
  #seen = '';
  #notBeforeUs = 0;

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    const { state } = fleet;
    const { settings, map, revision } = state;
    if (settings === undefined || map.shards.length === 0) return NO_STEP;
    // After `cluster stop`, the first nodes to come back would get all the replicas.
    if (state.isResuming) return NO_STEP;
    this.#shortages.look(fleet, nowUs);
    const short = this.#shortages.lasting(nowUs);
    const { unreached } = fleet;
    const awaited = awaitedNodes(fleet);
    const seen = [revision, ...unreached, '/', ...awaited].join(' ');
    if (seen === this.#seen && short.length === 0) return NO_STEP;
    if (nowUs < this.#notBeforeUs) return { wakeAtUs: this.#notBeforeUs };
    const copies = settings.replicas + 1;
    if (short.length === 0 && isWhole(state, copies)) return this.#rest(seen);

    const { openMoves } = fleet;
    const busy = new Set(openMoves.map(({ shard }) => shard));
    const memory = new FreeMemory(fleet, wallMs, short);
    const { moves } = planMoves({
      map: without(mapAfter(map, openMoves), short),
      nodes: [...state.nodes.values()].map((node) => ({
        ...node,
        state: awaited.has(node.id) && !node.isDraining ? 'up' : node.state,
        weight: memory.isShort(node.id) ? node.weight * SHORT_WEIGHT : node.weight,
      })),
      replicas: settings.replicas,
      unreached,
      scope: 'repair',
    });
    const planned = replacing(moves, short, map, copies).filter(({ shard }) => !busy.has(shard));
    const wanted = withoutAwaited(planned, map, awaited);
    const begun = wanted
      .flatMap((move) => (memory.take(move) ? move : (memory.elsewhere(move) ?? [])))
      .slice(0, MOVES_MAX);
    if (begun.length === 0 && wanted.length + short.length === 0) return this.#rest(seen);
    if (begun.length === 0) {
      this.#notBeforeUs = nowUs + NO_ROOM_US;
      return { wakeAtUs: this.#notBeforeUs };
    }
    this.#notBeforeUs = nowUs + PAUSE_US;
    const change = new Change(state, wallMs);
    change.begin(map, begun);
    const words = [...new Set(begun.map(({ reason }) => reason))].join(', ');
    change.event({ operation: 'move.begin', subject: `${begun.length} shards`, words });
    return { commit: change };
  }

  /** Does nothing until something changes. */
  #rest(seen: string): LoopStep {
    this.#seen = seen;
    return NO_STEP;
  }
}

/** Dead nodes that are not given up yet. */
function awaitedNodes(fleet: Fleet): ReadonlySet<NodeId> {
  return new Set([...fleet.members.keys()].filter((id) => fleet.isDown(id) && !fleet.isGone(id)));
}

/**
 * Leaves out the moves that need an awaited node, or that drop a copy in the belief that its copy is there.
 * If such a move changes the primary, the shard's other moves wait too, because they depend on it.
 */
function withoutAwaited(
  moves: readonly PlannedMove[],
  { shards }: ShardMap,
  awaited: ReadonlySet<NodeId>,
): PlannedMove[] {
  const mustWait = ({ shard: id, from, to }: PlannedMove): boolean => {
    const needed = to === null ? replicaSet(shards[id]) : [shards[id].primary, from, to];
    return needed.some((node) => node !== null && awaited.has(node));
  };
  const held = new Set(moves.filter((it) => it.toPrimary && mustWait(it)).map((it) => it.shard));
  return moves.filter((move) => !held.has(move.shard) && !mustWait(move));
}

/** The map as it would be without copies for which there is no room. */
function without(map: ShardMap, short: readonly Shortage[]): ShardMap {
  if (short.length === 0) return map;
  const isShort = (id: ShardId, node: NodeId): boolean =>
    short.some((of) => of.shard === id && of.node === node);
  const shards = map.shards.map((shard) => ({
    ...shard,
    replicas: shard.replicas.filter((node) => !isShort(shard.id, node)),
  }));
  return { ...map, shards };
}

/** Has copies for which there is no room replaced by those that are missing without them. */
function replacing(
  planned: readonly PlannedMove[],
  short: readonly Shortage[],
  map: ShardMap,
  copies: number,
): readonly PlannedMove[] {
  if (short.length === 0) return planned;
  const moves = [...planned];
  for (const { shard, node: from } of short) {
    const isOf = (move: PlannedMove): boolean => move.shard === shard;
    const joining = moves.findIndex((move) => isOf(move) && move.from === null);
    if (joining !== -1) moves[joining] = { ...moves[joining], from };
    else if (!moves.some(isOf) && replicaSet(map.shards[shard]).length > copies) {
      moves.push({ shard, reason: 'repair', from, to: null, toPrimary: false });
    }
  }
  return moves;
}

/** Whether every shard has as many copies as it can, on nodes that may have them. */
function isWhole({ map, nodes }: ClusterState, copiesWanted: number): boolean {
  const takers = new Set([...nodes.values()].filter(takesShards).map(({ id }) => id));
  const copies = Math.min(copiesWanted, takers.size);
  return map.shards.every((shard) => {
    const members = replicaSet(shard);
    return members.length === copies && members.every((node) => takers.has(node));
  });
}
