/**
 * Campaigning and voting (Raft §5.2, §5.4.1; thesis 9.6 for the pre-vote).
 *
 * A peer first asks whether it *would* be elected (a pre-vote, which changes no term or vote). Only
 * if a majority agrees does it increment its term and request votes. So a partitioned peer returns
 * with its old term and does not disrupt the leader.
 *
 * A peer with a live leader rejects pre-votes and ignores vote requests, except in a leadership
 * transfer.
 *
 * Votes also limit when an earlier leader can last have confirmed its leadership. That takes a
 * majority, which includes one of the voters, and no voter follows an earlier leader after its
 * vote.
 */
import { isVoter, membersOf } from '../base/wal/configuration.ts';
import type { Role } from './effects.ts';
import { quorumVote, type VoteResult } from './quorum.ts';
import type { RaftState } from './state.ts';
import { asTerm } from './types.ts';
import type { PeerId, PreVote, PreVoteResponse, Term, Vote, VoteResponse } from './types.ts';

/** The votes received so far. */
export type Tally = Map<PeerId, boolean>;

/** A peer's campaign for one term. */
export class Candidacy {
  readonly #state: RaftState;
  readonly #tally: Tally = new Map();
  readonly role: Role & ('preCandidate' | 'candidate');
  /** The term that it campaigns for. */
  readonly term: Term;
  /** Its own vote counts once this write is durable. */
  readonly ownVoteSequence: number;
  /** The latest time at which this peer or one of its voters may have had a leader. */
  leaderlessSinceUs: number;

  private constructor(state: RaftState, role: 'preCandidate' | 'candidate', term: Term) {
    this.#state = state;
    this.role = role;
    this.term = term;
    this.ownVoteSequence = state.outbox.nextSequence;
    this.leaderlessSinceUs = state.leaderContactAtUs ?? state.nowUs;
  }

  /** Starts a pre-vote among the voters. */
  static preVote(state: RaftState): Candidacy {
    state.setLeader(undefined);
    state.elections++;
    const candidacy = new Candidacy(state, 'preCandidate', asTerm(state.term + 1));
    const { index: lastIndex, term: lastTerm } = state.log.last;
    for (const to of candidacy.#otherVoters()) {
      state.send(to, { kind: 'preVote', nextTerm: candidacy.term, lastIndex, lastTerm });
    }
    candidacy.count(state.id, true);
    return candidacy;
  }

  /** Enters the next term and requests votes. Its own vote counts once it is durable. */
  static vote(state: RaftState, transfer: boolean): Candidacy {
    state.enterOwnElection();
    const candidacy = new Candidacy(state, 'candidate', state.term);
    const { index: lastIndex, term: lastTerm } = state.log.last;
    for (const to of candidacy.#otherVoters()) {
      state.send(to, { kind: 'vote', lastIndex, lastTerm, transfer });
    }
    return candidacy;
  }

  get result(): VoteResult {
    const { rules, configuration } = this.#state;
    return quorumVote(rules.decidingConfiguration(configuration), (peer) => this.#tally.get(peer));
  }

  count(from: PeerId, granted: boolean): void {
    this.#state.rules.countVote(this.#tally, this.#state.configuration, from, granted);
  }

  noteSilence({ granted, leaderSilentMs = 0 }: VoteResponse): void {
    if (!granted) return;
    const contactAtUs = this.#state.nowUs - leaderSilentMs * 1000;
    this.leaderlessSinceUs = Math.max(this.leaderlessSinceUs, contactAtUs);
  }

  /** Whether the response belongs to this pre-vote and not to an earlier one. */
  isAnsweredBy(response: PreVoteResponse): boolean {
    return this.role === 'preCandidate' && response.nextTerm === this.term;
  }

  /**
   * Whether to withdraw in favor of a rival's pre-vote. Peers that resume from a stall time out
   * together, and would split the vote. The lower id goes on.
   */
  yieldsTo({ from, nextTerm }: PreVote): boolean {
    return this.role === 'preCandidate' && nextTerm === this.term && from < this.#state.id;
  }

  #otherVoters(): readonly PeerId[] {
    const { configuration, id } = this.#state;
    return membersOf(configuration).filter((peer) => peer !== id && isVoter(configuration, peer));
  }
}

/** Whether this peer is eligible to campaign. */
export function mayStand(state: RaftState): boolean {
  return state.rules.mayStand(state.log, state.id) && state.isWhole;
}

/** Leader stickiness: whether this peer has a live leader and so refuses to elect another. */
export function hasLiveLeader(state: RaftState, isLeader: boolean): boolean {
  if (isLeader) return true;
  const { leaderHeardAtUs, nowUs, electionTimeoutUs } = state;
  return (
    state.leader !== undefined &&
    state.rules.hasLiveLeader(leaderHeardAtUs, nowUs, electionTimeoutUs)
  );
}

/**
 * Answers a pre-vote. Even a peer that believes it is a learner answers, because its configuration
 * may be outdated.
 * @returns whether it was granted.
 */
export function answerPreVote(state: RaftState, message: PreVote, loyal: boolean): boolean {
  const granted =
    message.nextTerm > state.term &&
    !loyal &&
    state.rules.isUpToDate(positionOf(message), state.votingPosition);
  state.send(message.from, { kind: 'preVoteResponse', nextTerm: message.nextTerm, granted });
  return granted;
}

/**
 * Answers a request for a vote in the current term.
 * @returns whether the vote was given.
 */
export function answerVote(state: RaftState, message: Vote, reportsSilence: boolean): boolean {
  const granted =
    state.leader === undefined &&
    state.rules.mayVoteFor(state.vote, message.from) &&
    state.rules.isUpToDate(positionOf(message), state.votingPosition);
  if (granted) state.voteFor(message.from);
  const { nowUs, leaderContactAtUs } = state;
  const silence =
    reportsSilence && leaderContactAtUs !== undefined
      ? { leaderSilentMs: Math.floor((nowUs - leaderContactAtUs) / 1000) }
      : {};
  state.send(message.from, { kind: 'voteResponse', granted, ...silence });
  return granted;
}

function positionOf(message: PreVote | Vote): { index: Vote['lastIndex']; term: Term } {
  return { index: message.lastIndex, term: message.lastTerm };
}
