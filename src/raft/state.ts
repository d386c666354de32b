/**
 * The state that all roles share: identity, term and vote, log, outbox, and the known leader.
 *
 * The roles (`election.ts`, `follower.ts`, `leader.ts`) operate on this object, and `core.ts`
 * dispatches to them.
 */
import { invariant } from '../base/runtime/invariant.ts';
import type { RaftIdentity, RaftLimits } from './options.ts';
import { RaftLog } from './log.ts';
import { Outbox } from './outbox.ts';
import type { Rules } from './rules.ts';
import type { LogContents } from './stores.ts';
import {
  asTerm,
  type ClusterId,
  type Configuration,
  type HardState,
  type Message,
  type PeerId,
  type Position,
  type Term,
} from './types.ts';

type Without<T, Keys extends PropertyKey> = T extends unknown ? Omit<T, Keys> : never;

/** A message without its envelope. */
export type MessageBody = Without<Message, 'cluster' | 'from' | 'to' | 'term'>;

/**
 * After a lost leader, this many failed elections are repeated without the adaptive timeout. If
 * more fail, the peers are probably too slow for the fixed one.
 */
const URGENT_ELECTIONS_MAX = 2;

export class RaftState {
  readonly id: PeerId;
  readonly cluster: ClusterId;
  readonly limits: RaftLimits;
  readonly rules: Rules;
  readonly log: RaftLog;
  readonly outbox: Outbox;
  readonly lostThrough: Position | undefined;
  #hardState: HardState;
  #leader: PeerId | undefined;
  /** The time of the current step. */
  nowUs: number;
  /** When the leader was last heard from. */
  leaderHeardAtUs = 0;
  /**
   * When this peer last heard from a leader or stopped being one. Undefined: not since it started.
   */
  leaderContactAtUs: number | undefined;
  /** The adaptive addition to the election timeout, from the last `timeouts` input. */
  waitLimitUs = 0;
  /**
   * The last leader has been unreachable since its last message, so it is more likely dead than
   * late.
   */
  isLeaderUnreachable = false;
  /** Elections that this peer has started since it last knew a leader. */
  elections = 0;

  constructor(
    identity: RaftIdentity,
    limits: RaftLimits,
    rules: Rules,
    contents: LogContents,
    nowUs: number,
  ) {
    this.id = identity.id;
    this.cluster = identity.cluster;
    this.limits = limits;
    this.rules = rules;
    this.nowUs = nowUs;
    this.outbox = new Outbox(rules);
    this.log = new RaftLog(contents.snapshot, contents.entries, rules.storedThrough);
    this.lostThrough = contents.lostThrough;
    this.#hardState = contents.hardState;
    invariant(this.log.last.term <= this.term, 'the log has an entry of a future term');
  }

  get term(): Term {
    return this.#hardState.term;
  }

  get vote(): PeerId | undefined {
    return this.#hardState.vote;
  }

  get leader(): PeerId | undefined {
    return this.#leader;
  }

  get configuration(): Configuration {
    return this.log.configuration;
  }

  get electionTimeoutUs(): number {
    const isUrgent = this.isLeaderUnreachable && this.elections <= URGENT_ELECTIONS_MAX;
    return this.limits.electionTimeoutMs * 1000 + (isUrgent ? 0 : this.waitLimitUs);
  }

  get heartbeatIntervalUs(): number {
    return this.limits.heartbeatIntervalMs * 1000;
  }

  /** The log position used for voting, which includes entries lost from the disk. */
  get votingPosition(): Position {
    return this.rules.votesAs(this.log, this.lostThrough);
  }

  /** Whether the log has every entry that this peer has ever acknowledged. */
  get isWhole(): boolean {
    const { log } = this;
    return (
      this.votingPosition.index === log.lastIndex && this.votingPosition.term === log.last.term
    );
  }

  /** Advances to a later term. */
  enterTerm(term: Term): void {
    invariant(term > this.term, 'the term did not increase');
    this.#setHardState({ term, vote: this.rules.voteInTerm(this.#hardState, term) });
    this.setLeader(undefined);
  }

  /** Enters the next term as a candidate and votes for itself. */
  enterOwnElection(): void {
    this.#setHardState({ term: asTerm(this.term + 1), vote: this.id });
    this.setLeader(undefined);
  }

  voteFor(candidate: PeerId): void {
    if (this.vote !== candidate) this.#setHardState({ term: this.term, vote: candidate });
  }

  setLeader(leader: PeerId | undefined): void {
    if (leader === this.#leader) return;
    if (this.#leader === this.id) this.leaderContactAtUs = this.nowUs;
    this.#leader = leader;
    if (leader !== undefined) {
      this.isLeaderUnreachable = false;
      this.elections = 0;
    }
    this.outbox.event({ kind: 'leader', leader, term: this.term });
  }

  /** Records a message from the current leader. */
  heardFromLeader(leader: PeerId): void {
    invariant(
      this.#leader === undefined || this.#leader === leader,
      'election safety violated: two leaders in one term',
    );
    this.setLeader(leader);
    this.leaderHeardAtUs = this.nowUs;
    this.leaderContactAtUs = this.nowUs;
    this.isLeaderUnreachable = false;
  }

  send(to: PeerId, body: MessageBody): void {
    this.outbox.send({ cluster: this.cluster, from: this.id, to, term: this.term, ...body });
  }

  #setHardState(hardState: HardState): void {
    this.#hardState = hardState;
    this.outbox.writeHardState(hardState);
  }
}
