/** The core's settings: identity, timeouts and limits. */
import { invariant } from '../base/runtime/invariant.ts';
import type { ClusterId, PeerId } from './types.ts';

export interface RaftLimits {
  /**
   * A follower campaigns after hearing from no leader for a random time in [this, twice this). A
   * leader steps down after hearing from no majority for this long. Too short a timeout causes
   * needless elections, and too long a one prolongs outages. Set it to several heartbeat intervals.
   * It is extended while the peer's machine is busy (`base/runtime/lag.ts`).
   */
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** Bytes of entries in one append message. One entry always fits. */
  readonly messageBytesMax: number;
  /**
   * Limits on the append messages in flight to one follower. Multiplied by the number of followers,
   * they bound the leader's send buffers.
   */
  readonly inflightMessagesMax: number;
  readonly inflightBytesMax: number;
  /** A longer command is refused as `tooLarge`. */
  readonly commandBytesMax: number;
  /** Limit on a leader's uncommitted entries. Further proposals are refused as `overloaded`. */
  readonly uncommittedBytesMax: number;
  /** Entries handed to the state machine in one step. */
  readonly applyBytesMax: number;
  readonly snapshotChunkBytes: number;
  /**
   * Entries kept before a snapshot, within both limits, so that a slightly lagging follower needs
   * no snapshot.
   */
  readonly trailingEntries: number;
  readonly trailingBytes: number;
  /** A learner this close to the commit index is promoted. */
  readonly promotionLagEntriesMax: number;
  /** Limit on reads that wait for the leader or for a majority. Further ones are refused. */
  readonly pendingReadsMax: number;
}

export const RAFT_LIMITS: RaftLimits = Object.freeze({
  electionTimeoutMs: 450,
  heartbeatIntervalMs: 100,
  messageBytesMax: 1024 * 1024,
  inflightMessagesMax: 128,
  inflightBytesMax: 8 * 1024 * 1024,
  commandBytesMax: 8 * 1024 * 1024,
  uncommittedBytesMax: 64 * 1024 * 1024,
  applyBytesMax: 4 * 1024 * 1024,
  snapshotChunkBytes: 512 * 1024,
  trailingEntries: 4096,
  trailingBytes: 16 * 1024 * 1024,
  promotionLagEntriesMax: 64,
  pendingReadsMax: 65_536,
});

export interface RaftIdentity {
  readonly cluster: ClusterId;
  readonly id: PeerId;
}

/** @throws {InvariantError} on limits that cannot work together. */
export function checkLimits(limits: RaftLimits): void {
  for (const value of Object.values(limits)) {
    invariant(Number.isSafeInteger(value) && value >= 0, 'a limit is negative or not an integer');
  }
  invariant(limits.heartbeatIntervalMs > 0, 'heartbeatIntervalMs is 0');
  invariant(
    limits.electionTimeoutMs >= 2 * limits.heartbeatIntervalMs,
    'the election timeout is shorter than two heartbeats',
  );
  invariant(
    limits.inflightMessagesMax > 0 && limits.inflightBytesMax > 0,
    'an in-flight limit is 0',
  );
  invariant(limits.snapshotChunkBytes > 0, 'snapshotChunkBytes is 0');
}
