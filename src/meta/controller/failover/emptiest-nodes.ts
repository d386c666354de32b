/**
 * Picks primaries for shards that restart empty. Prefers reachable nodes, then nodes with no copy
 * of the shard, then those with the fewest primary shards.
 */
import type { NodeId, Shard } from '../../../model/index.ts';
import type { Fleet } from '../../fleet/index.ts';

/** Grace period for the other nodes to connect to one that has just started. */
const UNREACHED_MS = 2000;

export class EmptiestNodes {
  /** Primary shards of each eligible node, including those assigned by `take`. */
  readonly #counts: Map<NodeId, number>;
  readonly #unreached: ReadonlySet<NodeId>;

  constructor({ takers, state }: Fleet) {
    this.#counts = new Map(takers.map(({ record }) => [record.id, 0]));
    const unreached = takers.filter(({ unreachedMs }) => unreachedMs >= UNREACHED_MS);
    this.#unreached = new Set(unreached.map(({ record }) => record.id));
    for (const { primary } of state.map.shards) if (primary !== null) this.#count(primary);
  }

  #count(node: NodeId): void {
    const count = this.#counts.get(node);
    if (count !== undefined) this.#counts.set(node, count + 1);
  }

  /** Assigns the shard to the best node. Undefined if no node is eligible. */
  take({ replicas, learners }: Shard): NodeId | undefined {
    let found: { readonly node: NodeId; readonly rank: number } | undefined;
    for (const [node, count] of this.#counts) {
      const isHolder = replicas.includes(node) || learners.includes(node);
      const rank = count + (isHolder ? 1e5 : 0) + (this.#unreached.has(node) ? 1e6 : 0);
      const isBetter =
        found === undefined || rank < found.rank || (rank === found.rank && node < found.node);
      if (isBetter) found = { node, rank };
    }
    if (found !== undefined) this.#count(found.node);
    return found?.node;
  }
}
