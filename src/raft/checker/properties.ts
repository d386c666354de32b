/**
 * Raft's safety properties, by name. `checker.ts` checks all of them except `stable-leadership`, for
 * which the test world must stop injecting faults and compare the leader before and after.
 */
import type { Configuration, PeerId } from '../types.ts';

export const RAFT_PROPERTIES = [
  { name: 'election-safety', promise: 'at most one leader is elected in a term, by a quorum' },
  { name: 'one-vote-a-term', promise: 'a peer votes for at most one candidate in a term' },
  {
    name: 'election-restriction',
    promise: 'a peer votes only for a candidate whose log is at least as up to date as its own',
  },
  { name: 'leader-append-only', promise: 'a leader never overwrites or drops entries of its log' },
  {
    name: 'log-matching',
    promise: 'two logs with an entry of the same index and term are equal up to that entry',
  },
  {
    name: 'cut-on-conflict',
    promise: 'a follower truncates its log only where it conflicts with the log of its leader',
  },
  {
    name: 'compared-first',
    promise:
      'a follower acknowledges and commits only entries that it has compared with its leader',
  },
  {
    name: 'leader-completeness',
    promise: 'an entry that was committed is in the log of every later leader',
  },
  {
    name: 'state-machine-safety',
    promise: 'no two peers commit or apply different entries at one index',
  },
  {
    name: 'durable-before-visible',
    promise: 'a term, vote or entry is on disk before a peer sends it or treats it as durable',
  },
  {
    name: 'commit-on-quorum',
    promise: 'a leader commits an entry of its own term that is on the disks of a quorum',
  },
  { name: 'commit-never-regresses', promise: 'a commit index never decreases' },
  {
    name: 'quorums-intersect',
    promise: 'quorums of consecutive configurations overlap',
  },
  {
    name: 'one-change-at-a-time',
    promise:
      'a membership change begins only after the previous one and an entry of the term are committed',
  },
  {
    name: 'stable-leadership',
    promise: 'a leader that reaches a quorum is not deposed by a peer that does not hear it',
  },
  { name: 'heard-leader', promise: 'a leader that hears from no quorum steps down' },
  {
    name: 'fresh-reads',
    promise: 'a read sees everything that was committed before it began',
  },
  {
    name: 'configuration-of-snapshot',
    promise: 'a snapshot includes the configuration in force at its last entry',
  },
  {
    name: 'state-of-snapshot',
    promise: 'the state in a snapshot is that of its last entry',
  },
  { name: 'equal-states', promise: 'peers that have applied the same entries have the same state' },
  { name: 'exactly-once', promise: 'an operation is applied once, however often it is proposed' },
  { name: 'disk-keeps-promises', promise: 'data acknowledged as durable survives a restart' },
] as const;

export type RaftProperty = (typeof RAFT_PROPERTIES)[number]['name'];

/** Reports a violated property. Must throw. */
export type Broken = (promise: RaftProperty, message: string) => never;

/** Whether `has` holds for a majority of each set of voters. */
export function decides(configuration: Configuration, has: (peer: PeerId) => boolean): boolean {
  return [configuration.voters, configuration.votersOutgoing].every(
    (voters) => voters.length === 0 || voters.filter(has).length * 2 > voters.length,
  );
}

/** Whether every quorum of `a` intersects every quorum of `b`. */
export function quorumsIntersect(a: Configuration, b: Configuration): boolean {
  const peers = [...new Set([...votersOf(a), ...votersOf(b)])];
  // To find disjoint quorums, it suffices to test each subset against its complement.
  for (let set = 0; set < 2 ** peers.length; set += 1) {
    const isIn = (peer: PeerId): boolean => (set & (1 << peers.indexOf(peer))) !== 0;
    if (decides(a, isIn) && decides(b, (peer) => !isIn(peer))) return false;
  }
  return true;
}

function votersOf({ voters, votersOutgoing }: Configuration): PeerId[] {
  return [...voters, ...votersOutgoing];
}
