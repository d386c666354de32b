/**
 * Starts the required moves: adds copies after a death or a higher replica count, drains nodes, and
 * drops surplus copies. A shard with an open move is skipped.
 *
 * A dead node is awaited for a while and keeps its place in the plan; only the moves that involve
 * it wait. So a restart copies nothing to other nodes, and one dead node delays no unrelated
 * repair.
 */
import {
  MEMORY_RETRY_MS,
  mapAfter,
  planMoves,
  replicaSet,
  takesShards,
  type NodeId,
  type NodeRecord,
  type PlannedMove,
  type ShardId,
  type ShardMap,
} from '../../../model/index.ts';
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
import { dropsBetterReplica, inOrderOfKeeping } from './surplus.ts';

/** Moves per commit; the rest go into later commits. */
const MOVES_MAX = 256;
/** Pause after each plan, so that infeasible moves are not retried in a tight loop. */
const PAUSE_US = 1_000_000;
/** Retry interval when no target has free memory. */
const NO_MEMORY_US = MEMORY_RETRY_MS * 1000;
/** Weight factor for a node that ran out of memory for a copy, so that others are preferred. */
const SHORT_WEIGHT = 0.001;

export class RepairLoop implements ControllerLoop {
  readonly name = 'repair';
  readonly #shortages = new Shortages();
  /** Fingerprint of the last state that needed no repair. */
  #seen = '';
  #notBeforeUs = 0;

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    const { state } = fleet;
    const { settings, map, revision } = state;
    if (settings === undefined || map.shards.length === 0) return NO_STEP;
    // After `cluster stop`, the first nodes to come back would get all the replicas.
    if (state.isResuming) return NO_STEP;
    this.#shortages.tick(fleet, nowUs);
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
      map: inOrderOfKeeping(without(mapAfter(map, openMoves), short), fleet, copies),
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
      .filter((move) => !dropsBetterReplica(fleet, move))
      .flatMap((move) => (memory.take(move) ? move : (memory.elsewhere(move) ?? [])))
      .slice(0, MOVES_MAX);
    if (begun.length === 0 && wanted.length + short.length === 0) return this.#rest(seen);
    if (begun.length === 0) {
      this.#notBeforeUs = nowUs + NO_MEMORY_US;
      return { wakeAtUs: this.#notBeforeUs };
    }
    this.#notBeforeUs = nowUs + PAUSE_US;
    const change = new Change(state, wallMs);
    change.begin(map, begun);
    const message = [...new Set(begun.map(({ reason }) => reason))].join(', ');
    change.event({ operation: 'move.begin', subject: `${begun.length} shards`, message });
    return { commit: change };
  }

  /** Does nothing until something changes. */
  #rest(seen: string): LoopStep {
    this.#seen = seen;
    return NO_STEP;
  }
}

/** Dead nodes that are still awaited, and those that are shutting down with their copies. */
function awaitedNodes(fleet: Fleet): ReadonlySet<NodeId> {
  const isAwaited = (node: NodeRecord): boolean =>
    fleet.isDown(node.id)
      ? !fleet.isGone(node.id)
      : fleet.shuttingDown.has(node.id) && takesShards(node);
  return new Set([...fleet.state.nodes.values()].filter(isAwaited).map(({ id }) => id));
}

/**
 * Omits the moves that need an awaited node, or that drop a copy while counting on that node's. If
 * such a move changes the primary, the shard's other moves wait too, because they depend on it.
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

/** The map without the replicas that are out of memory. */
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

/**
 * Makes the planned additions replace the replicas that are out of memory, or drops surplus ones.
 */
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

/** Whether every shard has the desired copies, or as many as possible, all on eligible nodes. */
function isWhole({ map, nodes }: ClusterState, copiesWanted: number): boolean {
  const takers = new Set([...nodes.values()].filter(takesShards).map(({ id }) => id));
  const copies = Math.min(copiesWanted, takers.size);
  return map.shards.every((shard) => {
    const members = replicaSet(shard);
    return members.length === copies && members.every((node) => takers.has(node));
  });
}
