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
  suspensions: Pick<Suspensions, 'finishOn' | 'finishReads'>,
  before: ShardMap,
  after: ShardMap,
  self: NodeId,
): void {
  const shardOf = ({ shards }: ShardMap, slot: number) =>
    shards.find(({ slotFirst, slotLast }) => slotFirst <= slot && slot <= slotLast);
  const isKept = (slot: number): boolean => {
    const [whole, part] = [shardOf(before, slot), shardOf(after, slot)];
    if (whole === undefined || part === undefined) return false;
    if (!followsFrom(before.shards, after.shards)) return false;
    if (whole.primary === self) return part.primary === self && ledSince(part) <= whole.epoch;
    const hasCopy = part.primary === self || part.replicas.includes(self);
    return hasCopy && part.emptyAt === whole.emptyAt;
  };
  const isLed = (id: ShardId): boolean =>
    [before, after].some(({ shards }) => shards.at(id)?.primary === self);
  const lost = shardsLost(before, after, self);
  suspensions.finishOn(lost.filter(isLed), isKept);
  suspensions.finishReads(lost, isKept);
}

/** The shards that a node holds in one map, and no longer in the same role and epoch in the next. */
function shardsLost(before: ShardMap, after: ShardMap, self: NodeId): ShardId[] {
  const isRelated = followsFrom(before.shards, after.shards);
  const lost = before.shards.filter((shard) => {
    const [role, next] = [roleOf(shard, self), after.shards.at(shard.id)];
    const isSame = isRelated && next?.epoch === shard.epoch && roleOf(next, self) === role;
    return role !== undefined && !isSame;
  });
  return lost.map(({ id }) => id);
}
