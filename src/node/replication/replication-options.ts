/** The dependencies of `Replication`, and its rules. */
import type { NodeId, ShardId } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { AtomicEffects } from './atomic-effects.ts';
import type { ApplierOptions } from './effect-applier.ts';
import {
  FOLLOWER_RULES,
  type FollowerHost,
  type FollowerRules,
  type ReplicaReaders,
} from './follower-host.ts';
import type { HeldShard } from './held-shard.ts';
import { SOURCE_RULES, type SourceHost, type SourceRules } from './source-rules.ts';
import { SPLIT_RULES, type SplitRules } from './split.ts';

export interface ReplicationOptions extends ApplierOptions {
  readonly runtime: Runtime;
  /** Undefined until it is known. Until then the node neither follows nor accepts followers. */
  readonly clusterId: () => string | undefined;
  readonly nodeId: NodeId;
  /** What this node presents to another, and what it accepts, as proof of membership. */
  readonly credentialFor: (node: NodeId) => string;
  readonly isCredential: (text: string) => boolean;
  readonly backlogBytesMax: number;
  /** Index buckets (about one record each) that a step of a walk scans. Default 512. */
  readonly walkBuckets?: number;
  /** Larger collections are synced in pieces. Default `PIECE_BYTES`. */
  readonly pieceBytes?: number;
  /** The total size of the shard's records. */
  readonly bytesOf: (shard: ShardId) => number;
  readonly itemsOf: (shard: ShardId) => number;
  readonly hasCollections: (shard: ShardId) => boolean;
  /** Whether some namespace keeps all its keys in one of these slots. */
  readonly areHome: (slotFirst: number, slotLast: number) => boolean;
  /** The monotonic time of the current batch. */
  readonly nowUs: () => number;
  /** Brings the engine's clock up to date, before effects are applied. */
  readonly onBatch: () => void;
  /** Whether this node may act as a primary now. */
  readonly hasLease: () => boolean;
  /** See `FollowerHost`. */
  readonly sinceBlockedUs?: FollowerHost['sinceBlockedUs'];
  readonly frameContinues?: FollowerHost['frameContinues'];
  /** Answers other nodes as their witness. Absent: this node gives no promises. */
  readonly promise?: SourceHost['promise'];
  readonly standIn?: SourceHost['standIn'];
  /** Calls back at the end of the current event loop turn. */
  readonly afterReplies: (callback: () => void) => void;
  /** Whether the node is overloaded, so that full syncs and background work must yield. */
  readonly isOverloaded: () => boolean;
  /** See `SourceHost`. Absent: no work is ever suspended. */
  readonly isHalfWritten?: SourceHost['isHalfWritten'];
  /** Absent: no work is ever suspended. */
  readonly readers?: ReplicaReaders;
  /** Absent: no work is ever suspended. */
  readonly host?: { readonly context: BlockContext };
  readonly rules?: Partial<ReplicationRules>;
}

/** Replication's part of the running request's state. */
export interface BlockContext {
  /** The effects of the running transaction or script. */
  block?: AtomicEffects | undefined;
  /** Reused for each block. */
  spareBlock?: AtomicEffects | undefined;
}

/** A seam for tests, which inject bugs here. */
export interface ReplicationRules extends SourceRules, FollowerRules, SplitRules {
  /** Whether a removal goes into the stream. */
  streamsRemoval(held: HeldShard): boolean;
  /** Whether a replica keeps its old data until a full sync can replace it. */
  buffersSync(): boolean;
}

export const REPLICATION_RULES: ReplicationRules = Object.freeze({
  ...SOURCE_RULES,
  ...FOLLOWER_RULES,
  ...SPLIT_RULES,
  streamsRemoval: () => true,
  buffersSync: () => true,
});
