/**
 * Tracks whether all shards have been fully replicated since this node started. Until then,
 * stopping the next node could destroy the last copy of a shard.
 */
import { isProxy, type NodeId } from '../../model/index.ts';
import type { Routing } from '../routing/routing.ts';

export class FullReplication {
  #haveBeen = false;

  /** Stays true: later failures of other nodes are not this node's to report. */
  get haveBeen(): boolean {
    return this.#haveBeen;
  }

  mapChanged({ map, nodes }: Pick<Routing, 'map' | 'nodes'>, copiesWanted: number): void {
    if (this.#haveBeen) return;
    const takers = [...nodes.values()].filter(
      (node) => node.state === 'up' && node.weight > 0 && !isProxy(node),
    );
    const wanted = Math.min(copiesWanted, takers.length);
    // A node that was declared dead may never return.
    const isThere = (node: NodeId): boolean => nodes.get(node)?.state !== 'down';
    this.#haveBeen =
      map.shards.length > 0 &&
      map.shards.every(
        ({ primary, replicas }) =>
          primary !== null && replicas.filter(isThere).length + 1 >= wanted,
      );
  }
}
