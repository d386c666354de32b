/**
 * Raft's safety rules, one function each. Section numbers refer to the Raft paper.
 *
 * Each of them has been a bug in some Raft implementation. They are passed to the core as one
 * object, so that a test can replace a rule with a mutant and check that the oracles catch it.
 * Production uses only `RAFT_RULES`.
 */
import type { Tally } from './election.ts';
import { isJoint, isVoter } from '../base/wal/configuration.ts';
import type { SortNumbers } from './quorum.ts';
import type { RaftLog } from './log.ts';
import {
  asIndex,
  type Append,
  type Configuration,
  type HardState,
  type Heartbeat,
  type Index,
  type Message,
  type PeerId,
  type Position,
  type SnapshotMetadata,
  type Term,
} from './types.ts';

/**
 * What must be durable before a message is sent:
 * - `term`: this peer's current term and vote,
 * - `everything`: all writes issued up to the creation of the message.
 */
export type Durability = 'nothing' | 'term' | 'everything';

/** @returns the last index that a write through `through` still covers after a truncation. */
export type StoredThrough = (through: Index, keptThrough: Index) => Index;

export interface Rules {
  /** §5.1, figure 2: term, vote and entries are durable before a message reveals them. */
  durabilityOf(message: Message, log: RaftLog): Durability;
  /** A leader counts itself towards a majority only for entries on its own disk. */
  ownMatch(log: RaftLog): Index;
  /** A completed write does not cover entries that have since replaced those written. */
  storedThrough: StoredThrough;
  /** §5.1: a vote is cleared when the term changes, and not before. */
  voteInTerm(hardState: HardState, term: Term): PeerId | undefined;
  /** §5.1: which messages make the receiver adopt their later term. */
  adoptsTermOf(message: Message): boolean;
  /** Thesis 9.6: a sender in an earlier term gets a reply, or it would retry forever. */
  answersEarlierTerm(message: Message): boolean;
  /** §5.2: one vote a term. */
  mayVoteFor(vote: PeerId | undefined, candidate: PeerId): boolean;
  /** §5.4.1: only for a candidate whose log is at least as up to date as one's own. */
  isUpToDate(candidate: Position, own: Position): boolean;
  /** Entries lost from the disk still count when voting, until they are replicated again. */
  votesAs(log: RaftLog, lostThrough: Position | undefined): Position;
  /**
   * Voters may campaign, and so may removed voters until their removal is committed. They may be
   * the only ones that have that entry, in which case no other peer could win (thesis 4.2.2).
   */
  mayStand(log: RaftLog, peer: PeerId): boolean;
  /** §5.2: each voter's answer counts once, and only voters' answers count. */
  countVote(tally: Tally, configuration: Configuration, from: PeerId, granted: boolean): void;
  /** §6, thesis 4.2.3: who hears from a leader does not help to depose it. */
  hasLiveLeader(heardAtUs: number, nowUs: number, electionTimeoutUs: number): boolean;
  /**
   * Thesis 6.2: a leader that hears from no majority for an election timeout stands down. Either
   * this rule or `hasLiveLeader` alone can leave a group that elects leaders for ever.
   */
  mustStandDown(hasQuorum: boolean): boolean;
  /** Numbers are compared as numbers. */
  sortNumbers: SortNumbers;
  /** §5.4.2, figure 8: a leader counts replicas only for entries of its own term. */
  mayCommit(entryTerm: Term, currentTerm: Term): boolean;
  /** Responses can be reordered, so an older one never lowers the match index. */
  matchAfter(known: Index, acknowledged: Index): Index;
  /** §5.3: a follower acknowledges up to the message's last entry, not its own last entry. */
  acknowledges(append: Append, log: RaftLog): Index;
  /** §5.3: a follower commits only as far as the message has verified its log. */
  commitAfterAppend(append: Append, log: RaftLog): Index;
  /** A heartbeat verifies nothing, so its commit index is capped at the follower's match. */
  heartbeatCommit(match: Index, commit: Index): Index;
  /** What a follower commits on a heartbeat. */
  commitAfterHeartbeat(heartbeat: Heartbeat, log: RaftLog): Index;
  /**
   * §5.3: the log is truncated only at the first conflict, so a duplicate or reordered message
   * removes nothing. @returns how many of the entries the log already has.
   */
  entriesHeld(append: Append, log: RaftLog): number;
  /** §8: no reads before an entry of the leader's own term is committed. */
  mayRead(committedTerm: Term | undefined, currentTerm: Term): boolean;
  /** §8: a read waits for a majority to confirm the leader in a round begun after it arrived. */
  confirmsRead(confirmed: number, context: number): boolean;
  /** A reused context could be confirmed by a response that is older than the read. */
  nextReadContext(previous: number): number;
  /** §6: in a joint configuration both majorities decide. */
  decidingConfiguration(configuration: Configuration): Configuration;
  /** §6: one change at a time, begun by a leader that knows what is committed. */
  mayChange(log: RaftLog, committedTerm: Term | undefined, currentTerm: Term): boolean;
  /** §6: two configurations without a common majority never follow each other directly. */
  needsJoint(keepsVoters: boolean): boolean;
  /** §6: a joint configuration is left only when it is committed. */
  mayLeaveJoint(log: RaftLog): boolean;
  /** §7: the log is kept after a snapshot only if it contains the snapshot's last entry. */
  keepsLogAfter(snapshot: SnapshotMetadata, log: RaftLog): boolean;
  /** §7: a snapshot that brings nothing new is not installed. */
  isStaleSnapshot(snapshot: SnapshotMetadata, log: RaftLog): boolean;
  /** §7: with a snapshot comes the configuration of its last entry. */
  configurationOf(snapshot: SnapshotMetadata, log: RaftLog): Configuration;
}

export const RAFT_RULES: Rules = Object.freeze({
  durabilityOf(message: Message, log: RaftLog): Durability {
    if (message.kind === 'appendAccepted') {
      return message.match > log.stable ? 'everything' : 'term';
    }
    return message.kind === 'snapshotResponse' ? 'everything' : 'term';
  },
  ownMatch: (log: RaftLog) => log.stable,
  storedThrough: (through: Index, keptThrough: Index) =>
    through < keptThrough ? through : keptThrough,
  voteInTerm: (hardState: HardState, term: Term) =>
    term === hardState.term ? hardState.vote : undefined,
  adoptsTermOf: (message: Message) => message.kind !== 'preVote',
  answersEarlierTerm: () => true,
  mayVoteFor: (vote: PeerId | undefined, candidate: PeerId) =>
    vote === undefined || vote === candidate,
  isUpToDate: isAtOrAfter,
  votesAs: (log: RaftLog, lostThrough: Position | undefined) =>
    lostThrough === undefined || isAtOrAfter(log.last, lostThrough) ? log.last : lostThrough,
  mayStand: (log: RaftLog, peer: PeerId) =>
    isVoter(log.configuration, peer) ||
    (log.configurationIndex > log.commit && isVoter(log.configurationBefore, peer)),
  countVote(tally: Tally, configuration: Configuration, from: PeerId, granted: boolean): void {
    if (isVoter(configuration, from) && !tally.has(from)) tally.set(from, granted);
  },
  hasLiveLeader: (heardAtUs: number, nowUs: number, electionTimeoutUs: number) =>
    nowUs - heardAtUs < electionTimeoutUs,
  mustStandDown: (hasQuorum: boolean) => !hasQuorum,
  sortNumbers: (values: number[]) => {
    values.sort((a, b) => a - b);
  },
  mayCommit: (entryTerm: Term, currentTerm: Term) => entryTerm === currentTerm,
  matchAfter: (known: Index, acknowledged: Index) => (acknowledged > known ? acknowledged : known),
  acknowledges: verifiedThrough,
  commitAfterAppend: (append: Append) => asIndex(Math.min(append.commit, verifiedThrough(append))),
  heartbeatCommit: (match: Index, commit: Index) => (match < commit ? match : commit),
  commitAfterHeartbeat: (heartbeat: Heartbeat) => heartbeat.commit,
  entriesHeld(append: Append, log: RaftLog): number {
    const conflict = append.entries.findIndex((entry) => !log.has(entry));
    return conflict < 0 ? append.entries.length : conflict;
  },
  mayRead: (committedTerm: Term | undefined, currentTerm: Term) => committedTerm === currentTerm,
  confirmsRead: (confirmed: number, context: number) => confirmed >= context,
  nextReadContext: (previous: number) => previous + 1,
  decidingConfiguration: (configuration: Configuration) => configuration,
  mayChange: (log: RaftLog, committedTerm: Term | undefined, currentTerm: Term) =>
    log.configurationIndex <= log.commit && committedTerm === currentTerm,
  needsJoint: (keepsVoters: boolean) => !keepsVoters,
  mayLeaveJoint: (log: RaftLog) =>
    isJoint(log.configuration) && log.configurationIndex <= log.commit,
  keepsLogAfter: (snapshot: SnapshotMetadata, log: RaftLog) => log.has(snapshot),
  isStaleSnapshot: (snapshot: SnapshotMetadata, log: RaftLog) => snapshot.index <= log.commit,
  configurationOf: (snapshot: SnapshotMetadata) => snapshot.configuration,
});

/** The log order of §5.4.1: by last term, then by length. */
export function isAtOrAfter(a: Position, b: Position): boolean {
  return a.term > b.term || (a.term === b.term && a.index >= b.index);
}

function verifiedThrough(append: Append): Index {
  return asIndex(append.previousIndex + append.entries.length);
}
