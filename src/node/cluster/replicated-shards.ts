/** Adapts replication to the control plane: applies the leader's pushes and reports progress. */
import { invariant } from '../../base/runtime/index.ts';
import {
  asEpoch,
  isProxy,
  LAG_UNKNOWN_MS,
  type MapNode,
  type NodeId,
  type Push,
  type ShardId,
  type ShardMap,
  type ReachedPosition,
} from '../../model/index.ts';
import type { Replication, StreamPosition } from '../replication/index.ts';
import type { ReportPositions } from './push-answers.ts';
import type { ShardSizes } from './shard-sizes.ts';
import type { ShardProgress } from '../observability/reports/shard-reports.ts';

const NOTHING: ShardProgress = Object.freeze({
  epoch: asEpoch(0),
  offset: 0,
  isCaughtUp: false,
  lagBytes: 0,
  lagMs: LAG_UNKNOWN_MS,
  copiedBytes: 0,
  copyTotalBytes: 0,
  bytesAWrite: 0,
});

export class ReplicatedShards {
  readonly replication: Replication;
  readonly #nowUs: () => number;
  readonly #isCounted: (shard: ShardId) => boolean;

  constructor(replication: Replication, nowUs: () => number, sizes: Pick<ShardSizes, 'isCounted'>) {
    this.#isCounted = (shard) => sizes.isCounted(shard);
    this.replication = replication;
    this.#nowUs = nowUs;
  }

  /** The node routes by this map from now on. */
  mapChanged(map: ShardMap, nodes: ReadonlyMap<NodeId, MapNode>): void {
    const holders = [...nodes].filter(([, node]) => !isProxy(node));
    const addresses = new Map(
      holders.map(([id, { host, replicationPort: port }]) => [id, { host, port }]),
    );
    this.replication.applyMap(map, addresses);
  }

  progressOf(shard: ShardId): ShardProgress {
    const held = this.replication.held(shard);
    if (held === undefined) return NOTHING;
    const { copiedBytes, copyTotalBytes, bytesAWrite, backlog, position } = held;
    const isPrimary = held.role === 'primary';
    const isLacking = !isPrimary && held.isLacking;
    let lagBytes = isPrimary ? 0 : held.lagBytes;
    let lagMs = this.lagMsOf(shard);
    if (isPrimary && held.isWatched) {
      const acked = held.slowestAck;
      lagBytes = backlog.end - acked;
      lagMs = Math.round(held.marks.waitingUs(acked, backlog.end, this.#nowUs()) / 1000);
    }
    return {
      epoch: position.epoch,
      offset: position.offset,
      isCaughtUp: isPrimary || (held.isWhole && !isLacking),
      isLacking: isLacking || undefined,
      lagBytes,
      lagMs,
      copiedBytes,
      copyTotalBytes,
      bytesAWrite,
    };
  }

  /** Fences these shards: rejects replication from primaries of earlier epochs. */
  seal({ shards, epoch, upTo }: Push<'seal'>, answer: ReportPositions): void {
    if (upTo === undefined) {
      const positions = this.replication.seal(shards, epoch);
      answer(positions.map(({ shard, ...at }) => this.#positionOf(shard, at)));
      return;
    }
    this.replication.fence(shards, epoch);
    for (const [index, shard] of shards.entries()) {
      // The target of a handover, like its source, must know the shard's exact size.
      if (!this.#isCounted(shard)) continue;
      this.replication.arrivals.whenAt(shard, { epoch, offset: upTo[index] }, (position) =>
        answer([this.#positionOf(shard, position)]),
      );
    }
  }

  /** Freezes the shard and returns its final position, or undefined if it is not held. */
  freeze(shard: ShardId): ReachedPosition | undefined {
    const held = this.replication.held(shard);
    if (held === undefined) return undefined;
    held.setFrozen(true);
    invariant(held.isFrozen, 'a final position is reported for a shard that is not frozen');
    // Clients are blocked until the target has caught up.
    this.replication.writer.hurry();
    return this.#positionOf(shard, held.position);
  }

  #positionOf(shard: ShardId, { epoch, offset }: StreamPosition): ReachedPosition {
    return { shard, epoch, offset, lagMs: this.lagMsOf(shard) };
  }

  /** How long ago this node was last in sync with the primary. */
  lagMsOf(shard: ShardId): number {
    const held = this.replication.held(shard);
    if (held?.role === 'primary') return 0;
    const staleUs = this.#nowUs() - (held?.freshAtUs ?? -Infinity);
    return Number.isFinite(staleUs) ? Math.max(0, Math.ceil(staleUs / 1000)) : LAG_UNKNOWN_MS;
  }

  thaw(shard: ShardId): void {
    this.replication.thaw(shard);
  }

  /** False while the shard's stale data is being removed. */
  isReady(shard: ShardId): boolean {
    return this.replication.held(shard)?.isClearing !== true;
  }

  throttle({ shard, bytesPerSecond }: Push<'throttle'>): void {
    this.replication.sources.setThrottle(shard, bytesPerSecond);
  }
}
