/**
 * The inputs and effects of a step of the core.
 *
 * **Durable before visible.** A step never returns a write together with a message that depends on
 * it. It returns a `Persist` with a sequence number, and holds back whatever depends on it (votes,
 * acknowledgements, its own share in a commit) until the input `persisted` reports that number. The
 * caller therefore cannot send too early. It may start any number of `Persist`s at once, and report
 * only the highest number (group commit).
 *
 * **Time** is monotonic microseconds, passed in with every step. `wakeAtUs` is when the next step
 * is due if nothing else happens. A late one is harmless.
 */
import type {
  Configuration,
  Entry,
  HardState,
  Index,
  Message,
  PeerId,
  RefusalReason,
  SnapshotMetadata,
  Term,
} from './types.ts';
import type { Address } from '../base/runtime/ports.ts';

/**
 * Data to make durable, in the order of `sequence` (1, 2, 3, …).
 *
 * Write `chunk`, then `snapshot`, then `entries` and `hardState` in one atomic log batch, then
 * `compact`. If any of it fails, the peer must stop rather than retry.
 */
export interface Persist {
  readonly sequence: number;
  readonly hardState: HardState | undefined;
  /**
   * Consecutive. If the first index is already in the log, the log is truncated before it.
   * Otherwise it directly follows the log's last entry.
   */
  readonly entries: readonly Entry[];
  /**
   * A fully received snapshot. Make it the current one, and reset the log to an empty one that
   * starts after it.
   */
  readonly snapshot: SnapshotMetadata | undefined;
  /** A chunk of an incoming snapshot. Offset 0 discards any unfinished one. */
  readonly chunk: ReceivedChunk | undefined;
  /** This durable local snapshot covers the entries through `dropTo`, which may be deleted. */
  readonly compact: { readonly snapshot: SnapshotMetadata; readonly dropTo: Index } | undefined;
  /** False if `persisted` need not wait for a sync (a chunk, a compaction). */
  readonly mustSync: boolean;
}

export interface ReceivedChunk {
  readonly snapshot: SnapshotMetadata;
  readonly offset: number;
  readonly bytes: Uint8Array;
}

/** A snapshot chunk to read for a follower; answered by the input `snapshotRead`. */
export interface SnapshotReadRequest {
  readonly to: PeerId;
  readonly snapshot: SnapshotMetadata;
  readonly offset: number;
  readonly lengthMax: number;
}

export type ReadOutcome =
  /** Serve the read once the state machine has applied `index`. */
  | { readonly read: number; readonly index: Index }
  | { readonly read: number; readonly refused: RefusalReason };

/** The outcome of a batch; `proposal` is the number given with the input `propose`. */
export type ProposalOutcome =
  /** They are the log entries from `index` on, unless another leader overwrites them. */
  | { readonly proposal: number; readonly index: Index; readonly term: Term }
  /** Sent to the leader. May or may not arrive. */
  | { readonly proposal: number; readonly forwardedTo: PeerId }
  | { readonly proposal: number; readonly refused: RefusalReason };

/** The outcome of `change` and `transfer`. */
export type AdministrationOutcome =
  | { readonly accepted: true }
  | { readonly accepted: false; readonly refused: RefusalReason; readonly message: string };

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

/** Events for operators, test oracles and the peer. The core does not depend on them. */
export type RaftEvent =
  | { readonly kind: 'role'; readonly role: Role; readonly term: Term }
  | { readonly kind: 'leader'; readonly leader: PeerId | undefined; readonly term: Term }
  | { readonly kind: 'configuration'; readonly configuration: Configuration; readonly index: Index }
  | { readonly kind: 'truncated'; readonly from: Index }
  | { readonly kind: 'committed'; readonly index: Index }
  | { readonly kind: 'snapshotInstalled'; readonly index: Index }
  | { readonly kind: 'snapshotBegun'; readonly to: PeerId; readonly index: Index }
  | { readonly kind: 'caughtUp'; readonly peer: PeerId }
  | { readonly kind: 'transferAborted'; readonly to: PeerId }
  /** A peer's log is shorter than what it has acknowledged: its disk was lost. */
  | { readonly kind: 'lostData'; readonly peer: PeerId };

export interface Effects {
  /** Start writing this, and report completion with `persisted`. */
  readonly persist: Persist | undefined;
  /** May be sent now. */
  readonly messages: readonly Message[];
  /** Replace the state machine's state by this durable snapshot, before `apply`. */
  readonly restore: SnapshotMetadata | undefined;
  /** Committed and locally durable. Apply in order, then report with `applied`. */
  readonly apply: readonly Entry[];
  readonly reads: readonly ReadOutcome[];
  readonly proposals: readonly ProposalOutcome[];
  readonly administration: AdministrationOutcome | undefined;
  readonly snapshotReads: readonly SnapshotReadRequest[];
  readonly events: readonly RaftEvent[];
  /** When to step with `tick` at the latest, on the clock that `now` is read from. */
  readonly wakeAtUs: number;
}

/** The desired members. Peers in neither list are removed. */
export interface ConfigurationChange {
  readonly voters: ReadonlyMap<PeerId, Address>;
  readonly learners: ReadonlyMap<PeerId, Address>;
}

export type Input =
  /** Time has passed. */
  | { readonly kind: 'tick' }
  /** Extends the election timeout by this much while the machine is busy; 0 otherwise. */
  | { readonly kind: 'waitLimit'; readonly waitLimitUs: number }
  | { readonly kind: 'message'; readonly message: Message }
  /** All `Persist`s through `sequence` are durable. */
  | { readonly kind: 'persisted'; readonly sequence: number }
  /** The state machine has applied all through `index` (by entries, or by restoring). */
  | { readonly kind: 'applied'; readonly index: Index }
  /** `proposal` is the caller's number; it comes back in `ProposalOutcome`. */
  | {
      readonly kind: 'propose';
      readonly proposal: number;
      readonly commands: readonly Uint8Array[];
    }
  /** Requests a linearizable read. `read` is the caller's number, and is never sent. */
  | { readonly kind: 'read'; readonly read: number }
  /** Bootstraps a group of these voters, on a peer that belongs to none. */
  | { readonly kind: 'found'; readonly voters: ReadonlyMap<PeerId, Address> }
  /** Leader only. New voters are learners first, and are promoted when they have caught up. */
  | { readonly kind: 'change'; readonly change: ConfigurationChange }
  /** Leader only. `undefined` picks the most up-to-date voter. */
  | { readonly kind: 'transfer'; readonly to: PeerId | undefined }
  /** Start an election now, without waiting for the timeout. */
  | { readonly kind: 'campaign' }
  /** A snapshot of this peer's applied state is durable. */
  | { readonly kind: 'snapshotSaved'; readonly snapshot: SnapshotMetadata }
  /** Answers a `SnapshotReadRequest`; `bytes` is undefined if the snapshot was deleted. */
  | {
      readonly kind: 'snapshotRead';
      readonly to: PeerId;
      readonly index: Index;
      readonly offset: number;
      readonly bytes: Uint8Array | undefined;
    }
  /** The transport cannot reach the peer: probe instead of streaming. */
  | { readonly kind: 'unreachable'; readonly peer: PeerId };
