/**
 * Stops and resumes the service of shards around a handover, and releases the requests and replies
 * that have waited for a shard or for the lease.
 */
import type { NodeId, Push, ShardId, ShardMap } from '../../model/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import type { Routing } from '../routing/routing.ts';
import type { ClusterHost } from './cluster-host.ts';
import { Freezes } from './freezes.ts';
import type { ReportPositions } from './push-answers.ts';
import type { ReplicatedShards } from './replicated-shards.ts';
import { ShardWaiters } from './shard-waiters.ts';
import { UnconfirmedReplies } from './unconfirmed-replies.ts';

interface GatedCluster {
  readonly self: NodeId;
  readonly routing: Routing;
  readonly states: ReplicatedShards;
  isOpenNow(): boolean;
  leaseDueMs(): number;
}

export class ShardGates {
  readonly freezes = new Freezes();
  readonly waiters: ShardWaiters;
  readonly unconfirmed: UnconfirmedReplies;
  readonly #cluster: GatedCluster;
  readonly #node: Pick<ClusterHost, 'turn'>;
  readonly #timers: Runtime['timers'];

  constructor(
    cluster: GatedCluster,
    node: Pick<ClusterHost, 'blocked' | 'turn'>,
    timers: Runtime['timers'],
  ) {
    this.#cluster = cluster;
    this.#node = node;
    this.#timers = timers;
    this.waiters = new ShardWaiters(node.blocked, cluster);
    this.unconfirmed = new UnconfirmedReplies(timers);
  }

  /** Stops the shards that are frozen or being cleared, since a new map resumes all. */
  restore({ shards }: ShardMap): void {
    for (const { id } of shards) if (!this.#mayServe(id)) this.#cluster.routing.setFrozen(id, true);
  }

  thaw(push: Push<'thaw'>): void {
    if (!this.freezes.thaw(push)) return;
    this.#cluster.states.thaw(push.shard);
    this.shardReady(push.shard);
  }

  freeze(push: Push<'freeze'>, answer: ReportPositions): void {
    if (!this.freezes.freeze(push, this.#cluster.routing.map, this.#cluster.self)) {
      answer([], `this node cannot freeze shard ${push.shard} at epoch ${push.epoch}`);
      return;
    }
    this.#cluster.routing.setFrozen(push.shard, true);
    const position = this.#cluster.states.freeze(push.shard);
    if (position !== undefined) answer([position]);
  }

  /** Resumes serving a shard, unless it is still frozen or being cleared. */
  shardReady(shard: ShardId): void {
    if (!this.#mayServe(shard)) return;
    this.#cluster.routing.setFrozen(shard, false);
    this.releaseHeld();
  }

  #mayServe(shard: ShardId): boolean {
    return this.freezes.frozenBy(shard) === undefined && this.#cluster.states.isReady(shard);
  }

  releaseHeld(): void {
    if (this.#node.turn.isSkipped) {
      this.#timers.defer(() => this.releaseHeld());
      return;
    }
    this.unconfirmed.tick(this.#cluster.isOpenNow());
    this.waiters.release((shard) => this.#mayServe(shard));
  }
}
