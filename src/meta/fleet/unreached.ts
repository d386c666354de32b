/**
 * Finds the nodes that no other node can reach, because their announced address is only valid
 * locally or is blocked. Pure.
 *
 * They get no new shards, since no replica could follow them, and keep their present ones, which
 * cannot be copied away. A failed connection may be either side's fault, so all other live nodes
 * must report it; a node without a report counts as reaching it.
 */
import type { NodeId } from '../../model/index.ts';
import type { Leases } from './leases.ts';

export function unreachedNodes(
  nodes: Iterable<NodeId>,
  lives: Pick<Leases, 'isAlive' | 'heartbeatOf'>,
): ReadonlySet<NodeId> {
  const counts = new Map<NodeId, number>();
  let alive = 0;
  for (const node of nodes) {
    if (!lives.isAlive(node)) continue;
    alive++;
    for (const other of lives.heartbeatOf(node)?.unreached ?? []) {
      if (other !== node) counts.set(other, (counts.get(other) ?? 0) + 1);
    }
  }
  const isUnreached = (node: NodeId): boolean =>
    lives.isAlive(node) && counts.get(node) === alive - 1;
  return new Set([...counts.keys()].filter(isUnreached));
}
