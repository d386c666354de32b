/**
 * Maintains `Shard.replicasPeak`, by which a failover misses a replica beyond the configured
 * number (`failover/proof.ts`). Pure.
 *
 * With one replica configured, a move from A to B briefly has two. If only A has acknowledged a
 * write and then restarts, the shard looks fully replicated, although B may lack the write. The
 * peak of 2 shows the vacancy, also to a new leader.
 *
 * Moves raise the peak as they add replicas, so the many ways of losing one need not record
 * anything. It falls only when enough of the remaining replicas have reached the shard's baseline.
 */
import {
  hasFeature,
  quorumReplicasOf,
  replicasForAck,
  type NodeId,
  type Shard,
} from '../../../model/index.ts';
import type { Fleet } from '../../fleet/index.ts';

/**
 * The peak after a step of a move.
 *
 * @param isLeaving whether the step makes the source a learner, which the primary may still count
 */
export function peakAfter(
  fleet: Fleet,
  before: Shard,
  after: Shard,
  isLeaving: boolean,
): number | undefined {
  const { featureVersion, settings } = fleet.state;
  if (!hasFeature(featureVersion, 'replicaPeaks')) return undefined;
  // A baseline is valid only for the replicas that it was taken with.
  const isSame = after.replicas.join() === before.replicas.join();
  if (isSame && after.learners.length === 0) return settledPeak(fleet, after);
  const peak = Math.max(before.replicasPeak ?? 0, after.replicas.length + (isLeaving ? 1 : 0));
  return peak > quorumReplicasOf(settings) ? peak : undefined;
}

/**
 * The peak of a shard that no source is leaving: lowered if no write depends on a former replica. A
 * surplus that no move has made, as after a restore, gets one here.
 */
export function settledPeak(fleet: Fleet, shard: Shard): number | undefined {
  const { featureVersion, settings } = fleet.state;
  const { id, epoch, replicas, replicasPeak = replicas.length } = shard;
  const wanted = quorumReplicasOf(settings);
  if (replicasPeak <= wanted || !hasFeature(featureVersion, 'replicaPeaks')) return undefined;
  const baseline = fleet.baselines.of(shard) ?? Infinity;
  const isComplete = (node: NodeId): boolean => {
    const report = fleet.isLive(node) ? fleet.copyOf(node, id) : undefined;
    return report?.epoch === epoch && report.isLacking !== true && report.offset >= baseline;
  };
  const needed = Math.min(replicasForAck('quorum', wanted + 1), replicas.length);
  const peak = replicas.filter(isComplete).length >= needed ? replicas.length : replicasPeak;
  return peak > wanted ? peak : undefined;
}
