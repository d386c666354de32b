/**
 * What a node has of a shard: parts of its stream, each written by the primary of one epoch, and
 * where it ends. A copy has an effect where it has that epoch's part, and the part reaches so far.
 */
import type { NodeId, ShardId } from '../../../model/index.ts';
import type { HeldShard, StreamPosition } from '../../../node/replication/index.ts';
import type { SimProcess } from '../../kernel/process.ts';

export interface Extent {
  /** Each with the offset at which it begins. */
  readonly parts: readonly StreamPosition[];
  readonly end: number;
}

/** What a process had at some moment. */
export interface Copy extends Extent {
  readonly node: NodeId;
  readonly process: SimProcess;
  readonly life: number;
}

/** All nodes, as only someone sees who looks into them at once. */
export interface NodesView {
  nowUs(): number;
  /** The whole copies of nodes that run. */
  copiesOf(shard: ShardId): Copy[];
  /** Whether the meta peers have declared it dead. */
  isDown(node: NodeId): boolean;
  /** Whether it was told to end in order. */
  isStopping(process: SimProcess): boolean;
}

export const extentOf = ({ history, backlog }: HeldShard): Extent => ({
  parts: history.parts,
  end: backlog.end,
});

export function has({ parts, end }: Extent, { epoch, offset }: StreamPosition): boolean {
  const index = parts.findIndex((part) => part.epoch === epoch);
  if (index === -1) return false;
  return offset <= (parts.at(index + 1)?.offset ?? end);
}

/** Whether it ends in a later epoch, or later in the same. */
export function isFurther(one: Extent, other: Extent): boolean {
  const epoch = one.parts.at(-1)?.epoch ?? 0;
  const otherEpoch = other.parts.at(-1)?.epoch ?? 0;
  return epoch === otherEpoch ? one.end > other.end : epoch > otherEpoch;
}

/** Whether the process has not ended since. */
export const livesStill = ({ process, life }: Copy): boolean =>
  process.life === life && process.status !== 'down';
