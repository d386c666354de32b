/**
 * The Raft core: each step takes one input and returns its effects.
 *
 * It is synchronous and deterministic: no clock, disk or network, and only the randomness that is
 * passed in. This file has the rules common to all roles: message filtering, term handling and role
 * changes. The roles are in `election.ts`, `follower.ts` and `leader.ts`.
 */
import { invariant } from '../base/runtime/invariant.ts';
import type { Random } from '../base/runtime/ports.ts';
import { answerPreVote, answerVote, Candidacy, hasLiveLeader, mayStand } from './election.ts';
import type { AdministrationOutcome, Effects, Input, Role } from './effects.ts';
import { Follower } from './follower.ts';
import { bootstrapGroup } from './bootstrap.ts';
import { ForwardedReads } from './forwarded-reads.ts';
import { isSilent } from './leader-probe.ts';
import { Leader } from './leader.ts';
import type { RaftLog } from './log.ts';
import { checkLimits, type RaftIdentity, type RaftLimits } from './options.ts';
import { refuseRead } from './read-index.ts';
import type { Rules } from './rules.ts';
import { RaftState } from './state.ts';
import type { LogContents } from './stores.ts';
import type { Message, PeerId, SnapshotMetadata, Term } from './types.ts';

export interface RaftCoreOptions {
  readonly identity: RaftIdentity;
  readonly limits: RaftLimits;
  /** `RAFT_RULES`. */
  readonly rules: Rules;
  /** For election timeouts and for the first context of forwarded reads. */
  readonly random: Pick<Random, 'uint32'>;
  /** From `reconcile`. The state machine has been restored from its snapshot, if any. */
  readonly contents: LogContents;
  /** Monotonic, as in every step. */
  readonly nowUs: number;
  /** Whether all peers can decode a vote with `leaderSilentMs`. Default: no. */
  readonly reportsLeaderSilence?: (() => boolean) | undefined;
}

export class RaftCore {
  readonly #state: RaftState;
  readonly #random: Pick<Random, 'uint32'>;
  readonly #follower: Follower;
  readonly #forwardedReads: ForwardedReads;
  readonly #reportsLeaderSilence: () => boolean;
  #leaderlessSinceUs: number | undefined;
  #candidacy: Candidacy | undefined;
  #leader: Leader | undefined;
  #waitsSinceUs = 0;
  /** The randomized wait before campaigning, in election timeouts: from one to two. */
  #waitsTimeouts = 1;
  #restore: SnapshotMetadata | undefined;

  constructor(options: RaftCoreOptions) {
    checkLimits(options.limits);
    const { identity, limits, rules, contents, nowUs } = options;
    this.#random = options.random;
    this.#reportsLeaderSilence = options.reportsLeaderSilence ?? (() => false);
    this.#state = new RaftState(identity, limits, rules, contents, nowUs);
    this.#follower = new Follower(this.#state);
    this.#forwardedReads = new ForwardedReads(this.#state, options.random);
    this.#resetElectionTimer();
  }

  get id(): PeerId {
    return this.#state.id;
  }

  get role(): Role {
    return this.#leader === undefined ? (this.#candidacy?.role ?? 'follower') : 'leader';
  }

  get term(): Term {
    return this.#state.term;
  }

  get vote(): PeerId | undefined {
    return this.#state.vote;
  }

  /** The known leader, which may be this peer. */
  get leader(): PeerId | undefined {
    return this.#state.leader;
  }

  /** Whether the leader that this peer follows is unreachable, or has missed heartbeats. */
  isLeaderSilent(nowUs: number): boolean {
    const { leader, id, limits, leaderHeardAtUs, isLeaderUnreachable } = this.#state;
    if (leader === undefined || leader === id) return false;
    return isLeaderUnreachable || isSilent(limits, nowUs - leaderHeardAtUs);
  }

  /**
   * While this peer leads: no earlier leader has confirmed a read that it received after this time.
   */
  get leaderlessSinceUs(): number | undefined {
    return this.#leader === undefined ? undefined : this.#leaderlessSinceUs;
  }

  get log(): RaftLog {
    return this.#state.log;
  }

  /** The followers' progress; undefined unless this peer is the leader. */
  get replication(): Leader['replication'] | undefined {
    return this.#leader?.replication;
  }

  get transferringTo(): PeerId | undefined {
    return this.#leader?.transferringTo;
  }

  get wakeAtUs(): number {
    return Math.min(this.#leader?.wakeAtUs ?? this.#electionDueUs, this.#forwardedReads.wakeAtUs);
  }

  get #electionDueUs(): number {
    return this.#waitsSinceUs + Math.round(this.#waitsTimeouts * this.#state.electionTimeoutUs);
  }

  /** @param nowUs monotonic; never less than at the last step. */
  step(input: Input, nowUs: number): Effects {
    const state = this.#state;
    invariant(nowUs >= state.nowUs, 'monotonic time went backwards');
    state.nowUs = nowUs;
    this.#take(input);
    if (this.#leader?.isOver === true) this.#follow();
    return this.#flush();
  }

  #take(input: Input): void {
    const { log, outbox } = this.#state;
    switch (input.kind) {
      case 'tick':
        this.#tick();
        break;
      case 'waitLimit':
        this.#state.waitLimitUs = input.waitLimitUs;
        break;
      case 'message':
        this.#receive(input.message);
        break;
      case 'persisted':
        this.#written(input.sequence);
        break;
      case 'applied':
        log.appliedThrough(input.index);
        break;
      case 'propose':
        this.#propose(input.proposal, input.commands);
        break;
      case 'read':
        this.#read(input.read);
        break;
      case 'found': {
        const outcome = bootstrapGroup(this.#state, input.voters);
        outbox.administration(outcome);
        if (outcome.accepted) this.#preVote();
        break;
      }
      case 'change':
        outbox.administration(this.#leader?.change(input.change) ?? this.#notLeader());
        break;
      case 'transfer':
        outbox.administration(this.#leader?.transfer(input.to) ?? this.#notLeader());
        break;
      case 'campaign':
        if (this.#leader === undefined && mayStand(this.#state)) this.#preVote();
        break;
      case 'snapshotSaved':
        this.#compact(input.snapshot);
        break;
      case 'snapshotRead':
        this.#leader?.replication.snapshotRead(input.to, input.index, input.offset, input.bytes);
        break;
      case 'unreachable':
        this.#leader?.replication.unreachable(input.peer);
        if (input.peer === this.#state.leader) this.#state.isLeaderUnreachable = true;
        break;
    }
  }

  #tick(): void {
    this.#forwardedReads.expire();
    if (this.#leader !== undefined) {
      this.#leader.tick();
    } else if (this.#state.nowUs >= this.#electionDueUs) {
      if (mayStand(this.#state)) this.#preVote();
      else this.#forgetLeader();
    }
  }

  #receive(message: Message): void {
    const state = this.#state;
    if (message.cluster !== state.cluster || message.to !== state.id) return;
    if (message.term > state.term) {
      if (message.kind === 'vote' && !message.transfer && this.#hasLiveLeader()) return;
      if (state.rules.adoptsTermOf(message)) this.#follow(message.term);
    } else if (message.term < state.term && !this.#answerEarlierTerm(message)) return;
    this.#dispatch(message);
  }

  /**
   * Rejects a message of an earlier term with a reply in the current one, so that a stale leader or
   * candidate steps down.
   * @returns whether the message must still be dispatched.
   */
  #answerEarlierTerm(message: Message): boolean {
    const state = this.#state;
    const { kind, from } = message;
    if (!state.rules.answersEarlierTerm(message)) return false;
    if (kind === 'append' || kind === 'heartbeat' || kind === 'snapshotChunk') {
      state.send(from, { kind: 'heartbeatResponse', readContext: 0 });
    } else if (kind === 'vote') {
      state.send(from, { kind: 'voteResponse', granted: false });
    }
    // A pre-vote is decided by its `nextTerm`, and its responses may have an earlier term.
    return kind === 'preVote' || kind === 'preVoteResponse';
  }

  #dispatch(message: Message): void {
    const state = this.#state;
    switch (message.kind) {
      case 'preVote': {
        const isGranted = answerPreVote(state, message, this.#hasLiveLeader());
        if (isGranted && this.#candidacy?.yieldsTo(message) === true) this.#follow();
        break;
      }
      case 'preVoteResponse':
        if (this.#candidacy?.isAnsweredBy(message) === true) {
          this.#count(message.from, message.granted);
        }
        break;
      case 'vote':
        if (answerVote(state, message, this.#reportsLeaderSilence())) this.#resetElectionTimer();
        break;
      case 'voteResponse':
        if (this.#candidacy?.role !== 'candidate') break;
        this.#candidacy.noteSilence(message);
        this.#count(message.from, message.granted);
        break;
      case 'append':
        this.#followLeader(message.from);
        this.#follower.append(message);
        break;
      case 'heartbeat':
        this.#followLeader(message.from);
        this.#follower.heartbeat(message);
        break;
      case 'snapshotChunk':
        this.#followLeader(message.from);
        this.#follower.snapshotChunk(message);
        break;
      case 'appendAccepted':
        this.#leader?.accepted(message);
        break;
      case 'appendRejected':
        this.#leader?.rejected(message);
        break;
      case 'heartbeatResponse':
        this.#leader?.heartbeatAnswered(message);
        break;
      case 'snapshotResponse':
        this.#leader?.snapshotWanted(message);
        break;
      case 'timeoutNow':
        if (this.#leader === undefined && mayStand(state)) this.#standForElection(true);
        break;
      case 'propose':
        this.#proposeFor(message.from, message.proposal, message.commands);
        break;
      case 'proposeResponse':
        if (message.refused !== undefined) {
          state.outbox.proposal({ proposal: message.proposal, refused: message.refused });
        }
        break;
      case 'readIndex':
        this.#readFor(message.from, message.readContext);
        break;
      case 'readIndexResponse':
        this.#forwardedReads.answered(message.readContext, message.index);
        break;
    }
  }

  #written(sequence: number): void {
    const { log, outbox } = this.#state;
    outbox.written(sequence);
    log.written(sequence);
    const snapshot = this.#follower.written(sequence);
    if (snapshot !== undefined) this.#restore = snapshot;
    if (this.#candidacy?.role === 'candidate' && this.#candidacy.ownVoteSequence <= sequence) {
      this.#count(this.#state.id, true);
    }
    this.#leader?.written();
  }

  #propose(proposal: number, commands: readonly Uint8Array[]): void {
    const { leader, limits, outbox, term } = this.#state;
    if (this.#leader !== undefined) {
      const result = this.#leader.propose(commands);
      outbox.proposal(
        typeof result === 'string'
          ? { proposal, refused: result }
          : { proposal, index: result, term },
      );
    } else if (leader === undefined) {
      outbox.proposal({ proposal, refused: 'noLeader' });
    } else if (commands.some((command) => command.length > limits.commandBytesMax)) {
      outbox.proposal({ proposal, refused: 'tooLarge' });
    } else {
      this.#state.send(leader, { kind: 'propose', proposal, commands });
      outbox.proposal({ proposal, forwardedTo: leader });
    }
  }

  /** Proposals are forwarded only once: a non-leader refuses a forwarded one. */
  #proposeFor(peer: PeerId, proposal: number, commands: readonly Uint8Array[]): void {
    const result = this.#leader?.propose(commands) ?? 'notLeader';
    const refused = typeof result === 'string' ? result : undefined;
    this.#state.send(peer, { kind: 'proposeResponse', proposal, refused });
  }

  #read(read: number): void {
    if (this.#leader !== undefined) this.#leader.reads.add({ kind: 'local', read });
    else this.#forwardedReads.forward(read);
  }

  #readFor(peer: PeerId, readContext: number): void {
    const reader = { kind: 'remote', peer, readContext } as const;
    if (this.#leader !== undefined) this.#leader.reads.add(reader);
    else refuseRead(this.#state, reader, 'notLeader');
  }

  #compact(snapshot: SnapshotMetadata): void {
    const { limits, log, outbox } = this.#state;
    const { trailingEntries, trailingBytes } = limits;
    const dropTo = log.dropBehind(snapshot.index, trailingEntries, trailingBytes);
    if (log.compact(snapshot, dropTo)) outbox.compact(snapshot, dropTo);
  }

  #notLeader(): AdministrationOutcome {
    const { leader } = this.#state;
    const message = leader === undefined ? 'no leader is known' : `the leader is ${leader}`;
    return { accepted: false, refused: 'notLeader', message };
  }

  #hasLiveLeader(): boolean {
    return hasLiveLeader(this.#state, this.#leader !== undefined);
  }

  #preVote(): void {
    this.#forwardedReads.abandon();
    this.#become(Candidacy.preVote(this.#state));
  }

  #standForElection(transfer: boolean): void {
    this.#become(Candidacy.vote(this.#state, transfer));
  }

  #become(candidacy: Candidacy): void {
    this.#candidacy = candidacy;
    this.#resetElectionTimer();
    this.#roleChanged();
    this.#decideElection();
  }

  #count(from: PeerId, granted: boolean): void {
    this.#candidacy?.count(from, granted);
    this.#decideElection();
  }

  #decideElection(): void {
    const candidacy = this.#candidacy;
    if (candidacy === undefined) return;
    switch (candidacy.result) {
      case 'won':
        if (candidacy.role === 'preCandidate') this.#standForElection(false);
        else this.#lead();
        break;
      case 'lost':
        this.#follow();
        break;
      case 'pending':
        break;
    }
  }

  #lead(): void {
    this.#leaderlessSinceUs = this.#candidacy?.leaderlessSinceUs;
    this.#candidacy = undefined;
    this.#state.setLeader(this.#state.id);
    this.#leader = new Leader(this.#state);
    this.#roleChanged();
  }

  #followLeader(leader: PeerId): void {
    invariant(this.#leader === undefined, 'election safety violated: two leaders in one term');
    if (this.#candidacy !== undefined) this.#follow();
    this.#state.heardFromLeader(leader);
    this.#resetElectionTimer();
  }

  /** Becomes a follower without a known leader, in the same or a later term. */
  #follow(term = this.#state.term): void {
    const wasFollower = this.role === 'follower';
    const ending = this.#leader;
    this.#leader = undefined;
    this.#candidacy = undefined;
    ending?.end();
    if (term > this.#state.term) this.#state.enterTerm(term);
    else if (ending !== undefined) this.#state.setLeader(undefined);
    this.#forwardedReads.abandon();
    this.#resetElectionTimer();
    if (!wasFollower) this.#roleChanged();
  }

  #forgetLeader(): void {
    this.#state.setLeader(undefined);
    this.#forwardedReads.abandon();
    this.#resetElectionTimer();
  }

  #resetElectionTimer(): void {
    const { limits, nowUs } = this.#state;
    const spanUs = limits.electionTimeoutMs * 1000;
    this.#waitsSinceUs = nowUs;
    this.#waitsTimeouts = 1 + (this.#random.uint32() % spanUs) / spanUs;
  }

  #roleChanged(): void {
    this.#state.outbox.event({ kind: 'role', role: this.role, term: this.term });
  }

  #flush(): Effects {
    const { limits, log, outbox, term } = this.#state;
    const restore = this.#restore;
    this.#restore = undefined;
    const apply = log.takeCommitted(limits.applyBytesMax);
    return outbox.flush(log, term, restore, apply, this.wakeAtUs);
  }
}
