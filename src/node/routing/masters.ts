/**
 * Assigns each replica endpoint one master for `CLUSTER NODES`, which allows only one, although a
 * node replicates shards of several primaries. Pure.
 *
 * Some clients read only that list, and cannot route a replica read if the primary has no replica
 * there. So a maximum matching gives as many primaries as possible a node that replicates some of
 * their shards. Reads that reach the wrong node are redirected.
 */
import type { NodeId, Shard } from '../../model/index.ts';

/** @param shards each with a primary; only nodes for which `isReplica` holds get a master */
export function mastersOf(
  shards: readonly Shard[],
  isReplica: (node: NodeId) => boolean,
): ReadonlyMap<NodeId, NodeId> {
  const followers = followersOf(shards, isReplica);
  const masters = new Map<NodeId, NodeId>();
  for (const master of followers.keys()) giveOne(master, followers, masters, new Set());
  // Unmatched nodes follow the primary of which they replicate the most shards.
  const most = new Map<NodeId, number>();
  for (const [master, counts] of followers) {
    for (const [node, count] of counts) {
      if (masters.has(node) && !most.has(node)) continue;
      if (count <= (most.get(node) ?? 0)) continue;
      most.set(node, count);
      masters.set(node, master);
    }
  }
  return masters;
}

type Followers = ReadonlyMap<NodeId, ReadonlyMap<NodeId, number>>;

/** By primary: how many of its shards each node replicates, in descending order. */
function followersOf(shards: readonly Shard[], isReplica: (node: NodeId) => boolean): Followers {
  const followers = new Map<NodeId, Map<NodeId, number>>();
  for (const { primary, replicas } of shards) {
    if (primary === null) continue;
    const counts = followers.get(primary) ?? new Map<NodeId, number>();
    followers.set(primary, counts);
    for (const node of replicas) if (isReplica(node)) counts.set(node, (counts.get(node) ?? 0) + 1);
  }
  return new Map(
    [...followers].map(([master, counts]) => [
      master,
      new Map([...counts].toSorted((one, next) => next[1] - one[1])),
    ]),
  );
}

/** Finds an augmenting path: a free replica, or one whose master can take another. */
function giveOne(
  master: NodeId,
  followers: Followers,
  masters: Map<NodeId, NodeId>,
  asked: Set<NodeId>,
): boolean {
  for (const node of followers.get(master)?.keys() ?? []) {
    if (asked.has(node)) continue;
    asked.add(node);
    const other = masters.get(node);
    if (other !== undefined && !giveOne(other, followers, masters, asked)) continue;
    masters.set(node, master);
    return true;
  }
  return false;
}
