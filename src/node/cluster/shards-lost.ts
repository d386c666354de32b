import type { NodeId, ShardId, ShardMap } from '../../model/index.ts';

/** The shards that a node leads in one map, and no longer leads in the same epoch in the next. */
export function shardsLost(before: ShardMap, after: ShardMap, self: NodeId): ShardId[] {
  const lost = before.shards.filter(({ id, primary, epoch }) => {
    const next = after.shards.at(id);
    return primary === self && (next?.primary !== self || next.epoch !== epoch);
  });
  return lost.map(({ id }) => id);
}
