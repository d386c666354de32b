/**
 * Raft's messages. The types of ids, entries, configurations and snapshots come from the log.
 *
 * A message's `term` is always its sender's current term. A pre-vote has a separate field for its
 * hypothetical term, so one rule about terms holds for every kind of message.
 *
 * See `effects.ts` for a step's inputs and effects, and `stores.ts` for the I/O interfaces.
 */
import type {
  ClusterId,
  Entry,
  Index,
  PeerId,
  SnapshotMetadata,
  Term,
} from '../base/wal/records.ts';

export * from '../base/wal/records.ts';

interface Envelope {
  readonly cluster: ClusterId;
  readonly from: PeerId;
  readonly to: PeerId;
  /** The sender's current term, whatever the kind of message. */
  readonly term: Term;
}

/** Would you vote for me in `nextTerm`? Changes nothing at the receiver. */
export interface PreVote extends Envelope {
  readonly kind: 'preVote';
  readonly nextTerm: Term;
  readonly lastIndex: Index;
  readonly lastTerm: Term;
}

export interface PreVoteResponse extends Envelope {
  readonly kind: 'preVoteResponse';
  /** Repeats the request, so that an answer to an older one is told apart. */
  readonly nextTerm: Term;
  readonly granted: boolean;
}

export interface Vote extends Envelope {
  readonly kind: 'vote';
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /** The leader asked for this election, so the receiver's loyalty to it is no reason to refuse. */
  readonly transfer: boolean;
}

export interface VoteResponse extends Envelope {
  readonly kind: 'voteResponse';
  readonly granted: boolean;
  /** How long ago the voter last heard from a leader or was one. Absent: unknown. */
  readonly leaderSilentMs?: number;
}

export interface Append extends Envelope {
  readonly kind: 'append';
  /** The entry before `entries`; the receiver's log must have it. */
  readonly previousIndex: Index;
  readonly previousTerm: Term;
  readonly entries: readonly Entry[];
  /** The leader's commit index. The receiver commits only as far as this message verifies. */
  readonly commit: Index;
}

/** The log agrees with the leader's through `match`, durably. */
export interface AppendAccepted extends Envelope {
  readonly kind: 'appendAccepted';
  readonly match: Index;
}

/** The log lacks the entry (`previousIndex`, its term). */
export interface AppendRejected extends Envelope {
  readonly kind: 'appendRejected';
  readonly previousIndex: Index;
  /** The last index at which the logs may agree, as far as the receiver can tell, and its term. */
  readonly hintIndex: Index;
  readonly hintTerm: Term;
  /** The receiver's disk has lost entries that it had acknowledged: forget its `match`. */
  readonly lostEntries: boolean;
}

export interface Heartbeat extends Envelope {
  readonly kind: 'heartbeat';
  /** Never beyond what the receiver is known to have. */
  readonly commit: Index;
  /** The latest round of read confirmations; 0 where there is none. */
  readonly readContext: number;
}

export interface HeartbeatResponse extends Envelope {
  readonly kind: 'heartbeatResponse';
  readonly readContext: number;
}

/** One chunk of a snapshot, starting at `offset`. */
export interface SnapshotChunk extends Envelope {
  readonly kind: 'snapshotChunk';
  readonly snapshot: SnapshotMetadata;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export interface SnapshotResponse extends Envelope {
  readonly kind: 'snapshotResponse';
  /** The index of the snapshot that this answers. */
  readonly index: Index;
  /** The offset at which to continue, also after a lost message or a restart. */
  readonly nextOffset: number;
}

/** Sent by a leader that transfers leadership: start an election now. */
export interface TimeoutNow extends Envelope {
  readonly kind: 'timeoutNow';
}

/** Proposals on their way from a follower to the leader. */
export interface Propose extends Envelope {
  readonly kind: 'propose';
  /** Made by the forwarder, returned in the response. */
  readonly proposal: number;
  readonly commands: readonly Uint8Array[];
}

export interface ProposeResponse extends Envelope {
  readonly kind: 'proposeResponse';
  readonly proposal: number;
  readonly refused: RefusalReason | undefined;
}

/** Asks the leader for an index that a linearizable read must wait for. */
export interface ReadIndex extends Envelope {
  readonly kind: 'readIndex';
  /** Chosen by the follower, and never reused, even across restarts. */
  readonly readContext: number;
}

export interface ReadIndexResponse extends Envelope {
  readonly kind: 'readIndexResponse';
  readonly readContext: number;
  /** `undefined`: refused. */
  readonly index: Index | undefined;
}

export type Message =
  | PreVote
  | PreVoteResponse
  | Vote
  | VoteResponse
  | Append
  | AppendAccepted
  | AppendRejected
  | Heartbeat
  | HeartbeatResponse
  | SnapshotChunk
  | SnapshotResponse
  | TimeoutNow
  | Propose
  | ProposeResponse
  | ReadIndex
  | ReadIndexResponse;

/**
 * Why a request was refused. It had no effect and never will.
 *
 * - `noLeader`: no leader is known; try again after an election timeout.
 * - `notLeader`: only the leader does this.
 * - `overloaded`: too many bytes are waiting to be committed.
 * - `tooLarge`: the command could never be sent in one message.
 * - `transferring`: leadership is being transferred.
 * - `changePending`: another configuration change is in progress.
 * - `invalidChange`: the change is invalid; `message` says why.
 * - `notMember`: the given peer is not a voter.
 * - `stopped`: this peer has stopped.
 */
export type RefusalReason =
  | 'noLeader'
  | 'notLeader'
  | 'overloaded'
  | 'tooLarge'
  | 'transferring'
  | 'changePending'
  | 'invalidChange'
  | 'notMember'
  | 'stopped';
