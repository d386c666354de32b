/**
 * Whether the shards have had all their copies again since this node has started. Until then whatever ends
 * the next node may end the last copy of one.
 */
import { isProxy, type NodeId } from '../../cluster/index.ts';
import type { Routing } from './routing.ts';

export class WholeCopies {
  #haveBeen = false;

  /** Stays so: what other nodes lose later is not for this one to tell. */
  get haveBeen(): boolean {
    return this.#haveBeen;
  }

  /** There is a new map. */
  mapChanged({ map, nodes }: Pick<Routing, 'map' | 'nodes'>, copiesWanted: number): void {
    if (this.#haveBeen) return;
    const takers = [...nodes.values()].filter(
      (node) => node.state === 'up' && node.weight > 0 && !isProxy(node),
    );
    const wanted = Math.min(copiesWanted, takers.length);
    // One that was declared dead may never come back.
    const isThere = (node: NodeId): boolean => nodes.get(node)?.state !== 'down';
    this.#haveBeen =
      map.shards.length > 0 &&
      map.shards.every(
        ({ primary, replicas }) =>
          primary !== null && replicas.filter(isThere).length + 1 >= wanted,
      );
  }
}
