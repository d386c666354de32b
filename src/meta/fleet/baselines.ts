/**
 * For each shard that has vacancies or learners, the offset after which only its current replicas
 * acknowledged writes.
 *
 * A write may have been acknowledged by a replica that the shard has since lost, so the remaining
 * ones prove nothing about it. A copy that has reached the baseline has all such writes. Baselines
 * are not stored: a leader has none until it gets a heartbeat from the primary.
 */
import {
  quorumReplicasOf,
  type Epoch,
  type NodeId,
  type Shard,
  type ShardId,
  type ShardMap,
  type ShardReport,
} from '../../model/index.ts';
import type { ClusterState } from './cluster-state.ts';

interface Baseline {
  /** The members and the quorum size that it is valid for. */
  readonly membership: string;
  /** A primary that routes by this map, or a later one, has that membership. */
  readonly mapEpoch: Epoch;
  offset: number | undefined;
}

type CopyOf = (node: NodeId, shard: ShardId, mapEpochMin: Epoch) => ShardReport | undefined;

export class Baselines {
  #byShard = new Map<ShardId, Baseline>();
  #seen: { readonly map: ShardMap; readonly replicas: number } | undefined;

  /** An offset in the stream of the shard's current epoch. */
  of({ id }: Shard): number | undefined {
    return this.#byShard.get(id)?.offset;
  }

  update({ map, settings }: ClusterState, copyOf: CopyOf): void {
    const replicas = quorumReplicasOf(settings);
    if (map !== this.#seen?.map || replicas !== this.#seen.replicas) this.#follow(map, replicas);
    for (const [id, baseline] of this.#byShard) {
      const { primary, epoch } = map.shards[id];
      if (baseline.offset !== undefined || primary === null) continue;
      const report = copyOf(primary, id, baseline.mapEpoch);
      if (report?.epoch === epoch) baseline.offset = report.offset;
    }
  }

  #follow(map: ShardMap, replicasWanted: number): void {
    const before = this.#byShard;
    this.#byShard = new Map();
    this.#seen = { map, replicas: replicasWanted };
    for (const { id, epoch, replicas, learners, replicasPeak = 0 } of map.shards) {
      const isFull = replicas.length >= Math.max(replicasWanted, replicasPeak);
      if (isFull && learners.length === 0) continue;
      const membership = [epoch, replicasWanted, ...replicas].join();
      const known = before.get(id);
      const fresh = { membership, mapEpoch: map.epoch, offset: undefined };
      this.#byShard.set(id, known?.membership === membership ? known : fresh);
    }
  }
}
