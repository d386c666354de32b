/** What a `FollowerLink` needs of its node. */
import type { NodeId, ShardId } from '../../model/index.ts';
import type { Domain } from '../../engine/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { DeferredEffects } from './deferred-effects.ts';
import type { HeldShard } from './held-shard.ts';

/** Suspended scripts, transactions and commands that read this node's replicas. */
export interface ReplicaReaders {
  /** False if there are none. */
  readonly isUsed: boolean;
  /** The databases that they keep from changing in the shard. */
  domainsRead(shard: ShardId): Domain[];
  /** Whether a change must wait for one of them, which then gives way to no tenant of higher priority. */
  isRead(shard: ShardId, domains?: ReadonlySet<Domain | undefined>): boolean;
  /** Runs them to their end, now. */
  finishReads(shards: Iterable<ShardId>): void;
}

export interface FollowerHost {
  readonly runtime: Runtime;
  readonly clusterId: () => string | undefined;
  readonly nodeId: NodeId;
  /** The proof of cluster membership to present to that node. */
  credentialFor(node: NodeId): string;
  readonly rules: FollowerRules;
  readonly readers?: ReplicaReaders | undefined;
  readonly deferred: Pick<DeferredEffects, 'take'>;
  /** The domain of a namespace number in an effect. */
  domainOf(namespace: number): Domain | undefined;
  /** Called before a frame's effects are applied. */
  readonly begin: () => void;
  /** Applies the next effects, `effects[start, end)`; false if they are invalid. */
  apply(held: HeldShard, effects: Uint8Array, start: number, end: number): boolean;
  isValid(held: HeldShard, effects: Uint8Array, start: number, end: number): boolean;
  /** Applies the valid effect at `start` if it sets a long string or copies a collection; false if it has not. */
  storeInSteps(held: HeldShard, effects: Uint8Array, start: number): Generator<undefined, boolean>;
  /** Prepares for a full sync. Calls `done` when ready, unless it was called again meanwhile. */
  beginSync(held: HeldShard, done: () => void): void;
  /** The share of memory still available to replica data. */
  freeShare(): number;
  /** How long ago a node was last blocked by work that cannot be suspended. Absent: never. */
  readonly sinceBlockedUs?: ((node: NodeId) => number) | undefined;
  /** See `FrameReceiver`. It keeps the node from being declared dead. */
  readonly frameContinues?: ((bytes: number, isBlocking: boolean) => void) | undefined;
  /** All of a full sync has arrived: `done` once it has replaced the previous data. */
  finishSync(held: HeldShard, done: () => void): void;
  /** Called when the expected node answers at the address. */
  onReached(): void;
  /** Called when a full sync is complete, and its freshness is known. */
  onWhole(held: HeldShard): void;
  /** Called after a frame's effects were applied. */
  onApplied(): void;
}

/** A seam for tests, which inject bugs here. */
export interface FollowerRules {
  /** Whether a frame of this epoch is accepted. */
  takesEpoch(held: HeldShard, epoch: number): boolean;
  /** Whether effects leave alone a namespace that suspended work reads. */
  awaitsReaders(): boolean;
  /**
   * The time up to which a replica is current once it has applied all that was reported.
   *
   * @param coveredUs the source's reports cover all writes before this time
   */
  freshAtUs(coveredUs: number, nowUs: number): number;
}

export const FOLLOWER_RULES: FollowerRules = Object.freeze({
  takesEpoch: (held: HeldShard, epoch: number) => epoch === held.epoch && epoch >= held.epochMin,
  awaitsReaders: () => true,
  freshAtUs: (coveredUs: number) => coveredUs,
});
