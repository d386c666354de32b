/**
 * How much of a shard's replication stream a node has: one part per epoch, and the end offset. A
 * copy contains an effect if it has that epoch's part and the part reaches the effect's offset.
 */
import type { NodeId } from '../../../model/index.ts';
import type { HeldShard, StreamPosition } from '../../../node/replication/index.ts';
import type { SimProcess } from '../../kernel/process.ts';

export interface Extent {
  /** The epoch and start offset of each part. */
  readonly parts: readonly StreamPosition[];
  readonly end: number;
}

/** A snapshot of one process's extent. */
export interface Copy extends Extent {
  readonly node: NodeId;
  readonly process: SimProcess;
  readonly life: number;
}

/** The simulator's global view of all nodes. */
export interface NodesView {
  nowUs(): number;
  /** The complete copies of a slot's shard on running nodes. */
  copiesOf(slot: number): Copy[];
  /** Whether the meta group has declared the node dead. */
  isDown(node: NodeId): boolean;
  /** Whether the process was asked to shut down gracefully. */
  isStopping(process: SimProcess): boolean;
  /** Whether the process runs, and would answer this node's check that it is gone. */
  isInReach(process: SimProcess, of: NodeId): boolean;
}

export const extentOf = ({ history, backlog }: HeldShard): Extent => ({
  parts: history.parts,
  end: backlog.end,
});

export function has({ parts, end }: Extent, { epoch, offset }: StreamPosition): boolean {
  const index = parts.findIndex((part) => part.epoch === epoch);
  if (index === -1) return false;
  // A follower adopts its primary's history before it has caught up with it.
  return offset <= Math.min(end, parts.at(index + 1)?.offset ?? end);
}

/** Whether `one` ends in a later epoch, or at a higher offset in the same epoch. */
export function isFurther(one: Extent, other: Extent): boolean {
  const epoch = one.parts.at(-1)?.epoch ?? 0;
  const otherEpoch = other.parts.at(-1)?.epoch ?? 0;
  return epoch === otherEpoch ? one.end > other.end : epoch > otherEpoch;
}

/** Whether the process incarnation that held the copy is still alive. */
export const livesStill = ({ process, life }: Copy): boolean =>
  process.life === life && process.status !== 'down';
