/**
 * Replaces replicas that cannot connect to their primary, although both nodes are up.
 *
 * - A replacement is an ordinary move: the old replica is dropped only once the new one is in sync.
 * - The target must not be cut off from the primary itself. Nodes keep probing a link that they
 *   have lost, so no replica moves back across it, and nothing moves when it heals.
 * - Without such a target the replica stays, and catches up when the link returns.
 */
import {
  few,
  GONE_AFTER_MS,
  holders,
  STALE_AFTER_MS,
  type NodeId,
  type NodeRecord,
  type PlannedMove,
  type Shard,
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

const EVERY_US = 1_000_000;
/** Moves per commit. */
const MOVES_MAX = 256;

export class CutReplicaLoop implements ControllerLoop {
  readonly name = 'cut-replicas';
  #notBeforeUs = 0;

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    const { state } = fleet;
    if (nowUs < this.#notBeforeUs || state.stops.size > 0) return NO_STEP;
    this.#notBeforeUs = nowUs + EVERY_US;
    if (fleet.leaseholders.every(({ heartbeat }) => heartbeat?.unreached === undefined)) {
      return NO_STEP;
    }
    const moving = new Set(fleet.openMoves.map(({ shard }) => shard));
    const memory = new FreeMemory(fleet, wallMs, []);
    const held = countCopies(fleet);
    const moves: PlannedMove[] = [];
    const links = new Set<string>();
    for (const shard of state.map.shards) {
      if (moves.length === MOVES_MAX) break;
      const from = shard.replicas.find((node) => isCutOff(fleet, shard, node));
      if (from === undefined || moving.has(shard.id)) continue;
      const moveTo = (to: NodeId): PlannedMove => {
        return { shard: shard.id, reason: 'repair', from, to, toPrimary: false };
      };
      const to = targetsOf(fleet, shard, from, held).find((node) => memory.take(moveTo(node)));
      if (to === undefined) continue;
      held.set(to, (held.get(to) ?? 0) + 1);
      moves.push(moveTo(to));
      links.add(`${fleet.nameOf(from)} cannot reach ${fleet.nameOf(shard.primary)}`);
    }
    if (moves.length === 0) return NO_STEP;
    const change = new Change(state, wallMs);
    change.begin(state.map, moves);
    const message = `repair: ${few([...links])}`;
    change.event({ operation: 'move.begin', subject: `${moves.length} shards`, message });
    return { commit: change };
  }
}

/** A replica gets as long to return as a dead node does. */
function isCutOff(fleet: Fleet, { id, primary }: Shard, replica: NodeId): boolean {
  if (primary === null || fleet.cutMs(replica, primary) <= STALE_AFTER_MS) return false;
  return (fleet.copyOf(replica, id)?.lagMs ?? 0) >= GONE_AFTER_MS;
}

function countCopies({ state, openMoves }: Fleet): Map<NodeId, number> {
  const counts = new Map<NodeId, number>();
  const joining = openMoves.flatMap(({ to, phase }) => (phase === 'pending' ? (to ?? []) : []));
  for (const node of [...state.map.shards.flatMap((shard) => holders(shard)), ...joining]) {
    counts.set(node, (counts.get(node) ?? 0) + 1);
  }
  return counts;
}

/** Nodes in another zone first, then those with the fewest copies for their weight. */
function targetsOf(
  fleet: Fleet,
  shard: Shard,
  from: NodeId,
  held: ReadonlyMap<NodeId, number>,
): NodeId[] {
  const { nodes } = fleet.state;
  const members = holders(shard);
  const staying = members.flatMap((node) => (node === from ? [] : (nodes.get(node) ?? [])));
  const shares = (place: 'zone' | 'machine', node: NodeRecord | undefined): boolean =>
    staying.some((other) => other[place] === node?.[place]);
  // A replica on the primary's machine is always reachable, but does not survive that machine.
  const mayShareMachine = shares('machine', nodes.get(from));
  const load = ({ id, weight }: NodeRecord): number => (held.get(id) ?? 0) / weight;
  return fleet.takers
    .filter(({ unreachedMs, heartbeat }) => unreachedMs === 0 && heartbeat !== undefined)
    .map(({ record }) => record)
    .filter((node) => !members.includes(node.id) && (mayShareMachine || !shares('machine', node)))
    .sort((a, b) => Number(shares('zone', a)) - Number(shares('zone', b)) || load(a) - load(b))
    .map(({ id }) => id);
}
