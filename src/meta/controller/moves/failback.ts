/**
 * Failback: gives a node that has returned or restarted its share of the shards again, by the moves
 * of a rebalance. Admission marks such a node, and each mark is used once, so an operator's later
 * placement stays. A node that has never held a shard still waits for `cachectl rebalance`.
 *
 * It waits until no node has changed its state or been late for a while, so it adds no work to an
 * overloaded cluster, and a flapping machine gets nothing back.
 */
import {
  holders,
  isProxy,
  METADATA_KEYS,
  planMoves,
  plural,
  STALE_AFTER_MS,
  takesShards,
  type NodeId,
  type NodeRecord,
  type PlannedMove,
  type ShardMap,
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

/** Longer than `GONE_AFTER_MS`, so that repair has dealt with the nodes that are still down. */
const STABLE_US = 15_000_000;
/** A node that is primary for at least this fraction of its share gets no failback. */
const SHARE_MIN = 0.75;
/** Moves per commit. The marks stay until all moves have been started. */
const MOVES_MAX = 256;

export class FailbackLoop implements ControllerLoop {
  readonly name = 'failback';
  #nodesRevision = -1;
  #stableSinceUs = 0;

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    const { state } = fleet;
    const nodes = [...state.nodes.values()].filter((node) => !isProxy(node));
    const revision = Math.max(
      0,
      ...nodes.map(({ id }) => state.revisionOf(METADATA_KEYS.node(id))),
    );
    const isAnyLate = nodes.some(
      ({ id }) => fleet.isLive(id) && (fleet.heardAgoMs(id) ?? Infinity) > STALE_AFTER_MS,
    );
    if (revision !== this.#nodesRevision || isAnyLate) {
      this.#nodesRevision = revision;
      this.#stableSinceUs = nowUs;
    }
    if (nowUs < this.#stableSinceUs + STABLE_US || state.isResuming) return NO_STEP;
    const returned = nodes.filter(({ id }) => state.revisionOf(METADATA_KEYS.failback(id)) > 0);
    if (returned.length === 0 || !isSettled(fleet)) return NO_STEP;

    const moves = state.settings?.failback === false ? [] : plan(fleet, returned, wallMs);
    const change = new Change(state, wallMs);
    for (const { id } of moves.length > MOVES_MAX ? [] : returned) {
      change.dependsOn(METADATA_KEYS.failback(id));
      change.delete(METADATA_KEYS.failback(id));
    }
    if (moves.length === 0) return { commit: change };
    if (moves.length > MOVES_MAX) this.#stableSinceUs = nowUs;
    const begun = change.begin(state.map, moves.slice(0, MOVES_MAX));
    const message = `failback after the return of ${returned.map(({ name }) => name).join(', ')}`;
    change.event({
      operation: 'move.begin',
      subject: plural(begun.length, 'shard'),
      message,
    });
    return { commit: change };
  }
}

function isSettled(fleet: Fleet): boolean {
  const isServed = (primary: NodeId | null): boolean => primary !== null && fleet.isLive(primary);
  return (
    fleet.openMoves.length === 0 &&
    fleet.unreached.size === 0 &&
    fleet.shuttingDown.size === 0 &&
    fleet.state.map.shards.every(({ primary }) => isServed(primary))
  );
}

function plan(fleet: Fleet, returned: readonly NodeRecord[], wallMs: number): PlannedMove[] {
  const { map, nodes, settings } = fleet.state;
  const inUse = new Set([...map.shards.flatMap(holders), ...returned.map(({ id }) => id)]);
  const placed = [...nodes.values()].filter(({ id }) => inUse.has(id));
  const weights = placed.filter(takesShards).reduce((sum, { weight }) => sum + weight, 0);
  const isUnderused = (node: NodeRecord): boolean =>
    takesShards(node) &&
    ledBy(map, node.id) < SHARE_MIN * Math.floor((map.shards.length * node.weight) / weights);
  if (!returned.some(isUnderused)) return [];
  const replicas = settings?.replicas ?? 0;
  const { moves } = planMoves({ map, nodes: placed, replicas, scope: 'rebalance' });
  const memory = new FreeMemory(fleet, wallMs, []);
  // The moves of one shard depend on each other.
  const blocked = new Set(moves.filter((move) => !memory.take(move)).map(({ shard }) => shard));
  return moves.filter(({ shard }) => !blocked.has(shard));
}

const ledBy = ({ shards }: ShardMap, node: NodeId): number =>
  shards.filter(({ primary }) => primary === node).length;
