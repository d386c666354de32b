/**
 * A meta peer's interface to its group, whether the log is replicated by the peers (`src/raft`) or
 * kept in an external store (`src/meta/external`).
 */
import type { PeerId, RaftPeer } from '../../raft/index.ts';
import type { Identity } from './identity.ts';
import type { Moved } from './moved-members.ts';

export type GroupPeer = Pick<
  RaftPeer,
  'propose' | 'read' | 'status' | 'change' | 'transferLeadership' | 'takeSnapshot' | 'stop'
>;

/** The peer's identity and membership status. */
export interface GroupMembership {
  /** Why the peer is not a member or the group is unhealthy, and how to fix that. */
  readonly problem: string | undefined;
  /** Members found at a new address, for which the configuration still has the old one. */
  readonly moved: ReadonlyMap<PeerId, Moved>;
  identity(): Identity;
  /** Fences any leader that has not read the end of the log. */
  seal(done: (error: Error | undefined) => void): void;
  stop(): void;
}
