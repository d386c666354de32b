/** Which suspended work must end before a node applies a new shard map. */
import {
  followsFrom,
  ledSince,
  roleOf,
  type NodeId,
  type ShardId,
  type ShardMap,
} from '../../model/index.ts';
import type { Suspensions } from '../exec/suspensions.ts';

export function finishLostWork(
  suspensions: Pick<Suspensions, 'finishOn'>,
  before: ShardMap,
  after: ShardMap,
  self: NodeId,
): void {
  const shardOf = ({ shards }: ShardMap, slot: number) =>
    shards.find(({ slotFirst, slotLast }) => slotFirst <= slot && slot <= slotLast);
  suspensions.finishOn(shardsLost(before, after, self), (slot) => {
    const [whole, part] = [shardOf(before, slot), shardOf(after, slot)];
    if (whole?.primary !== self || part?.primary !== self) return false;
    return ledSince(part) <= whole.epoch && followsFrom(before.shards, after.shards);
  });
}

/** The shards that a node holds in one map, and no longer in the same role and epoch in the next. */
function shardsLost(before: ShardMap, after: ShardMap, self: NodeId): ShardId[] {
  const lost = before.shards.filter((shard) => {
    const [role, next] = [roleOf(shard, self), after.shards.at(shard.id)];
    return role !== undefined && (next?.epoch !== shard.epoch || roleOf(next, self) !== role);
  });
  return lost.map(({ id }) => id);
}
