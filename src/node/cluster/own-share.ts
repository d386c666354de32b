/**
 * The fraction of a node's memory that its primary shards may use, leaving enough for its replicas.
 *
 * Each shard has a part of the memory: that of its holder with the least memory per slot. The primaries
 * pool their parts, so a large shard lives on those of the small ones. These are missing while shards
 * change hands, as in a stop, a drain or a failback. A node then keeps room for what it leads.
 */
import {
  replicaSet,
  roleOf,
  shardWeights,
  type MapNode,
  type NodeId,
  type ShardMap,
} from '../../model/index.ts';

/** Shards of equal size are within these multiples of their parts when the cluster is full. */
const FULL_MIN = 0.75;
const FULL_MAX = 1.25;
/** By how much the primaries may grow until the next map, unless the cluster is full. */
const GROWTH_FACTOR = 2;
/** They grow only within this share of the memory: the replicas may yet need their parts. */
const GROWN_SHARE_MAX = 2 / 3;

export interface Holdings {
  /** The fractions of the node's memory that its primaries and its replicas take now. */
  readonly own: number;
  readonly copies: number;
  /** How many nodes should hold each shard. */
  readonly copiesWanted: number;
}

export function ownShareOf(
  map: ShardMap,
  nodes: ReadonlyMap<NodeId, Pick<MapNode, 'memoryBytes'>>,
  self: NodeId,
  { own, copies, copiesWanted }: Holdings,
): number {
  const memoryOf = (node: NodeId): number => nodes.get(node)?.memoryBytes ?? 0;
  if (memoryOf(self) === 0) return 1;
  const held = new Map<NodeId, number>();
  const weights = shardWeights(map);
  for (const shard of map.shards) {
    for (const node of replicaSet(shard)) held.set(node, (held.get(node) ?? 0) + weights[shard.id]);
  }
  const parts = { primary: 0, replica: 0 };
  let smallestBytes = memoryOf(self);
  for (const shard of map.shards) {
    const role = roleOf(shard, self);
    if (role !== 'primary' && role !== 'replica') continue;
    const holders = replicaSet(shard);
    const slotBytes = Math.min(...holders.map((node) => memoryOf(node) / (held.get(node) ?? 1)));
    parts[role] += weights[shard.id] * slotBytes;
    if (role === 'primary') smallestBytes = Math.min(smallestBytes, ...holders.map(memoryOf));
  }
  const share = parts.primary / memoryOf(self);
  // More room would only let the primaries outgrow their replicas' parts.
  const mayBeFull = own <= FULL_MAX * share && copies * memoryOf(self) >= FULL_MIN * parts.replica;
  const balancedShare = smallestBytes / Math.min(copiesWanted, held.size) / memoryOf(self);
  const grownShare = mayBeFull ? 0 : Math.min(GROWTH_FACTOR * own, GROWN_SHARE_MAX - copies);
  const keptShare = Math.min(balancedShare, Math.max(own, grownShare));
  return Math.min(1, Math.max(share, keptShare));
}
