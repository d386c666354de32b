/**
 * Keeps departed nodes in `CLUSTER SLOTS` for a while: nodes that have given away all their slots,
 * and replica endpoints of nodes without replicas. Pure.
 *
 * A client that finds a node in no range may close its connection at once, failing the requests in
 * flight. It refreshes its map at the first `MOVED`, exactly when others are in flight. So a
 * departed node is listed for one slot: the client learns where the others are, stops using the
 * node, and has nothing in flight when a later answer omits it.
 *
 * That one slot is wrong, as any answer may be when it arrives, and its requests are redirected.
 * Each answer picks another slot, so a client that refreshes its map is not redirected twice, and
 * no busy slot stays wrong.
 */
import type { MapNode, NodeId, ShardMap } from '../../model/index.ts';
import type { DepartedNode } from '../routing/topology.ts';

/** How long a departed node is listed. Active clients are redirected sooner. */
const NAMED_US = 30_000_000;

/** Odd, so that it visits all of the 2^14 slots; large, so that neighbors come late. */
const STRIDE = 4099;

/** A shard map, with the states of its nodes. */
export interface Routes {
  readonly map: ShardMap;
  readonly nodes: ReadonlyMap<NodeId, Pick<MapNode, 'state'>>;
}

/** The departed nodes of one role. */
class Leaving {
  readonly #untilUs = new Map<NodeId, number>();

  mapChanged(before: ReadonlySet<NodeId>, now: ReadonlySet<NodeId>, nowUs: number): void {
    for (const id of before) if (!now.has(id)) this.#untilUs.set(id, nowUs + NAMED_US);
    for (const id of now) this.#untilUs.delete(id);
  }

  forget(isGone: (node: NodeId) => boolean): void {
    for (const id of this.#untilUs.keys()) if (isGone(id)) this.#untilUs.delete(id);
  }

  at(nowUs: number): NodeId[] {
    this.forget((id) => nowUs >= (this.#untilUs.get(id) ?? 0));
    return [...this.#untilUs.keys()];
  }
}

export class DepartedNodes {
  readonly #primaries = new Leaving();
  readonly #replicas = new Leaving();
  #turn = 0;

  mapChanged(before: ShardMap, { map, nodes }: Routes, nowUs: number): void {
    this.#primaries.mapChanged(primariesOf(before), primariesOf(map), nowUs);
    this.#replicas.mapChanged(replicasOf(before), replicasOf(map), nowUs);
    const isGone = (id: NodeId): boolean => {
      const node = nodes.get(id);
      return node === undefined || node.state === 'down';
    };
    this.#primaries.forget(isGone);
    this.#replicas.forget(isGone);
  }

  /** The departed nodes for one `CLUSTER SLOTS` reply. */
  next(nowUs: number): DepartedNode[] {
    const name = (role: DepartedNode['role']) => (node: NodeId) => ({
      node,
      role,
      turn: STRIDE * this.#turn++,
    });
    return [
      ...this.#primaries.at(nowUs).map(name('primary')),
      ...this.#replicas.at(nowUs).map(name('replica')),
    ];
  }
}

function primariesOf({ shards }: ShardMap): Set<NodeId> {
  return new Set(shards.flatMap(({ primary }) => primary ?? []));
}

/** The replicas of shards that are served. */
function replicasOf({ shards }: ShardMap): Set<NodeId> {
  return new Set(shards.flatMap(({ primary, replicas }) => (primary === null ? [] : replicas)));
}
