/**
 * Selects the nodes that may replace a shard's primary. Pure.
 *
 * Every replica is a candidate. A learner is one only if it is as good as a replica: a leaving
 * learner was just a replica, and the primary may still count its acknowledgements; a caught-up
 * learner was about to join. Any other learner may hold a complete but stale copy, and an empty
 * shard is better than one in which deleted values reappear.
 */
import { TIMING, type Epoch, type NodeId, type Shard } from '../../../model/index.ts';
import type { ClusterState, Fleet } from '../../fleet/index.ts';
import type { ControllerRules } from '../../rules.ts';

/** The candidates, live or dead: replicas first, then learners. */
export function candidatesFor(
  shard: Shard,
  fleet: Fleet,
  rules: Pick<ControllerRules, 'mayJoin'>,
): readonly NodeId[] {
  const { id, primary, replicas, learners } = shard;
  if (learners.length === 0) return replicas;
  const { state } = fleet;
  const silentMs =
    (primary === null ? undefined : fleet.members.get(primary)?.silentMs) ?? TIMING.leaderlessMs;
  const leaving = leavingFrom(state, shard);
  const isCandidate = (node: NodeId): boolean => {
    if (leaving.has(node)) return true;
    const report = fleet.copyOf(node, id, joinedAt(state, shard, node));
    return report !== undefined && rules.mayJoin(report, shard, silentMs);
  };
  return [...replicas, ...learners.filter(isCandidate)];
}

/** The epoch in which a move last made the node a learner. Undefined if no known move did. */
function joinedAt({ moves }: ClusterState, { id }: Shard, node: NodeId): Epoch | undefined {
  let latest: Epoch | undefined;
  for (const { shard, to, joinsAt } of moves.values()) {
    if (shard !== id || to !== node || joinsAt === undefined) continue;
    if (latest === undefined || joinsAt > latest) latest = joinsAt;
  }
  return latest;
}

/** Former replicas that a move is dropping. The primary may still count them. */
export function leavingFrom({ moves }: ClusterState, { id }: Shard): ReadonlySet<NodeId> {
  const leaving = new Set<NodeId>();
  for (const { shard, phase, from, leavesAt } of moves.values()) {
    if (shard === id && phase === 'dropping' && from !== null && leavesAt !== undefined) {
      leaving.add(from);
    }
  }
  return leaving;
}
