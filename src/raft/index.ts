/**
 * Raft: a log that a majority agrees on, and a state machine that follows it.
 *
 * Guarantees, as long as a majority of disks keeps what they have confirmed: a command is applied
 * in one order at every peer; a command acknowledged is never lost; a command proposed again in its
 * session is applied once; a read sees all that was acknowledged before it was asked for. Nothing
 * that a peer says depends on bytes that its own disk may still lose.
 *
 * Reading order:
 * - The core: `types.ts` and `effects.ts` (the words), `options.ts`, `rules.ts` (what makes it safe, on
 *   one page), `state.ts` and `core.ts` (one step), and the roles `election.ts`, `follower.ts` and
 *   `leader.ts`. They use `quorum.ts`, `configuration.ts`, `log.ts`, `progress.ts` with `inflights.ts`,
 *   `replication.ts`, `read-index.ts`, `forwarded-reads.ts`, `configuration-change.ts`, `membership.ts`,
 *   `snapshot-receiver.ts`, and `outbox.ts` (durable before visible).
 * - Its disk: `stores.ts` (the interfaces), `wal.ts`, `wal-format.ts`, `wal-open.ts`, `wal-recovery.ts`
 *   and `snapshot-store.ts`, over `wal-directory.ts`; `wal-owner.ts` and `wal-error.ts` are for operators.
 * - Its network: `transport.ts`, `transport-outbound.ts` and `transport-inbound.ts`, with
 *   `transport-frames.ts` and `transport-codec.ts`.
 * - The peer, which joins them: `peer.ts`, `peer-open.ts` with `recovery.ts`, `peer-storage.ts`,
 *   `peer-machine.ts`, `peer-requests.ts`, `leader-probe.ts`. `sessions.ts` and `proposer.ts` have commands applied once.
 *   `founding.ts`, `seed.ts` and `handover.ts` begin a group, and `peer-read.ts` reads a peer that has stopped.
 * - What all this promises: `judge/promises.ts`, checked by `judge/judge.ts` with `judge/states.ts`,
 *   `judge/durable.ts`, `judge/ballots.ts`, `judge/comparisons.ts`, `judge/memberships.ts` and
 *   `judge/attention.ts`.
 * - Quick worlds of the core alone: `testing/script.ts` (stories), `testing/solo.ts` (one core),
 *   `testing/any-leader.ts` (all that a leader may send) and `testing/world.ts` (a group), of
 *   `testing/peer.ts`, `testing/disk.ts`, `testing/dice.ts` and `testing/violation.ts`.
 *   `testing/mutants.ts` are historical mistakes that all worlds must notice.
 *
 * Beside them: `bytes.ts` and `steps.ts`.
 */
export { openPeer } from './peer-open.ts';
export type { PeerOpening, PeerOptions } from './peer-open.ts';
export type { PeerObserver, PeerStatus, RaftPeer } from './peer.ts';
export type { ReadOutcome, SubmitOutcome } from './peer-requests.ts';
export type { ProposeOutcome } from './proposer.ts';
export type { SessionAnswer, SessionCommand } from './sessions.ts';
export type { AdministrationOutcome, ConfigurationChange, RaftEvent, Role } from './effects.ts';
export { seedPeer } from './seed.ts';
export { handOverTo, preparePeer } from './handover.ts';
export { HANDED_OVER_INDEX, SEED_INDEX } from './founding.ts';
export { readStoppedPeer } from './peer-read.ts';
export { readLogOwner } from './wal-owner.ts';
export { RAFT_LIMITS } from './options.ts';
export type { RaftLimits } from './options.ts';
export type { StateMachine, Transport, TransportHandler } from './stores.ts';
export { PeerTransport } from './transport.ts';
export type { TransportLimits, TransportOptions } from './transport.ts';
export { StorageError } from './wal-error.ts';
export { asClusterId, asIndex, asPeerId, asTerm } from './types.ts';
export type {
  ClusterId,
  Configuration,
  Index,
  Message,
  PeerId,
  RefusalReason,
  SnapshotMetadata,
  Term,
} from './types.ts';
export { isSilent, LeaderProbe } from './leader-probe.ts';
