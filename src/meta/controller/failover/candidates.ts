/**
 * Who may take the place of a shard's primary. Pure.
 *
 * A learner may where it is as good as a replica: one that leaves was a replica until a moment ago,
 * and may be counted still by a primary that does not know; one that has all might have joined just
 * now. Any other may hold a whole copy of long ago: better an empty shard than one in which deleted
 * values are back.
 */
import { TIMING, type Epoch, type NodeId, type Shard } from '../../../cluster/index.ts';
import type { ClusterState, Fleet } from '../../fleet/index.ts';
import type { ControllerRules } from '../../rules.ts';

/** Living or not, a replica before a learner. */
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

/** Undefined: by no move that is known of. */
function joinedAt({ moves }: ClusterState, { id }: Shard, node: NodeId): Epoch | undefined {
  let latest: Epoch | undefined;
  for (const { shard, to, joinsAt } of moves.values()) {
    if (shard !== id || to !== node || joinsAt === undefined) continue;
    if (latest === undefined || joinsAt > latest) latest = joinsAt;
  }
  return latest;
}

/** Learners that were replicas until a move began to drop them. The primary may still count them. */
export function leavingFrom({ moves }: ClusterState, { id }: Shard): ReadonlySet<NodeId> {
  const leaving = new Set<NodeId>();
  for (const { shard, phase, from, leavesAt } of moves.values()) {
    if (shard === id && phase === 'dropping' && from !== null && leavesAt !== undefined) {
      leaving.add(from);
    }
  }
  return leaving;
}
