/** The dependencies of a `SourceLink`, and its rule for resuming a stream. */
import { asEpoch, type NodeId, type ShardId } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { GreetingHost } from './greeting.ts';
import type { HeldShard } from './held-shard.ts';
import type { KeySpaces } from './shard-records.ts';
import type { SourceLink } from './source-link.ts';
import type { Domain } from '../../engine/index.ts';

/** A seam for tests, which inject bugs here. */
export interface SourceRules {
  /** Whether a follower at this position can resume without a full sync. */
  mayResume(held: HeldShard, epoch: number, offset: number): boolean;
  /** Whether a full sync waits for suspended work. */
  awaitsSuspended(): boolean;
}

export const SOURCE_RULES: SourceRules = Object.freeze({
  mayResume: (held: HeldShard, epoch: number, offset: number) =>
    held.history.includes({ epoch: asEpoch(epoch), offset }, held.backlog.end) &&
    held.backlog.holds(offset),
  awaitsSuspended: () => true,
});

export interface SourceHost extends GreetingHost {
  readonly runtime: Runtime;
  readonly spaces: KeySpaces;
  readonly nodeId: NodeId;
  readonly rules: SourceRules;
  /** Index buckets that a step of a full sync scans. */
  readonly walkBuckets: number;
  readonly pieceBytes: number;
  held(shard: ShardId): HeldShard | undefined;
  /** The size of the shard's records, if known. */
  bytesOf(shard: ShardId): number;
  hasCollections(shard: ShardId): boolean;
  /** See `Replication.setLimitsLag`. */
  limitsLag(): boolean;
  /** Whether some namespace keeps all its keys in the shard. */
  isHome(shard: ShardId): boolean;
  /** The rate limit of this shard's full syncs in bytes a second; undefined: none. 0: paused. */
  throttleOf(shard: ShardId): number | undefined;
  /** Whether the node is overloaded; see `Turn.isOverloaded`. */
  isOverloaded(): boolean;
  /** Whether suspended work may have changed records of the shard. A full sync must then wait. */
  isHalfWritten(shard: ShardId, domain: Domain): boolean;
  /** Whether no other node can be writing to the shards that this node leads. */
  leadsAlone(): boolean;
  /** Called when a follower acknowledges. */
  onAck(held: HeldShard): void;
  onClose(link: SourceLink): void;
}
