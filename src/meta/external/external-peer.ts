/**
 * A meta peer whose log is kept in an external store. It has the same interface as a Raft peer.
 *
 * - Any peer may lead: `takeover.ts` writes its name into the leader record, and all its writes are
 *   conditional on that record's version. So a deposed leader cannot write.
 * - Peers announce the leader and the log's position with Raft's messages. That is only for speed:
 *   safety depends on the store alone.
 * - A leader confirms its leadership with a read of the record that starts after `read` was called.
 *   See docs/one-primary.md.
 *
 * Nothing is kept on disk: a starting peer reads everything from the store.
 */
import {
  RAFT_LIMITS,
  LeaderProbe,
  type AdministrationOutcome,
  type Configuration,
  type ConfigurationChange,
  type Index,
  type Message,
  type PeerId,
  type PeerStatus,
  type ProposeOutcome,
  type RaftLimits,
  type ReadOutcome,
  type RefusalReason,
  type Role,
  type Term,
} from '../../raft/index.ts';
import { EMPTY_CONFIGURATION } from '../../base/wal/configuration.ts';
import { PendingProposals, type SubmitOutcome } from '../../raft/peer-requests.ts';
import { Proposer } from '../../raft/proposer.ts';
import {
  encodeCommand,
  SESSION_LIMITS,
  SESSION_RULES,
  SessionStateMachine,
  type SessionCommand,
} from '../../raft/sessions.ts';
import type { MessageBody } from '../../raft/state.ts';
import { runCoroutine, waitFor, type Coroutine } from '../../base/runtime/coroutine.ts';
import {
  adaptiveTimeouts,
  invariant,
  localLagUs,
  SystemError,
  type Timer,
} from '../../base/runtime/index.ts';
import { nowUsOf, othersOf, type ExternalPeerOptions, type Host } from './host.ts';
import { Lead } from './lead.ts';
import { LogFollower } from './log-follower.ts';
import type { Leadership } from './log-writer.ts';
import { Rounds } from './rounds.ts';
import { EXTERNAL_RULES, type ExternalRules } from './rules.ts';
import { Succession } from './succession.ts';
import { replaceLeader } from './takeover.ts';
import { StoreProblems } from './store-problems.ts';

/** Limit on pending proposals. */
const PROPOSALS_MAX = 16_384;
const NUMBERS_PER_LIFE = 2 ** 21;

export class ExternalPeer implements Host {
  readonly id: PeerId;
  readonly options: ExternalPeerOptions;
  readonly limits: RaftLimits;
  readonly rules: ExternalRules;
  readonly log: LogFollower;
  readonly machine: SessionStateMachine;
  readonly problems: StoreProblems;
  readonly #succession: Succession;
  readonly #leaderProbe: LeaderProbe;
  readonly #proposals = new PendingProposals();
  readonly #proposer: Proposer;
  readonly #reading: Rounds<SystemError | undefined>;
  /** The configuration last passed to the transport. */
  #configuration: Configuration | undefined;
  #lead: Lead | undefined;
  #lastNumber: number;
  /**
   * The leader, if it has become unreachable since its last message: it is likely dead, not late.
   */
  #unreachableLeader: PeerId | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(options: ExternalPeerOptions) {
    const { runtime, store, peer, stateMachine } = options;
    this.id = peer;
    this.options = options;
    this.limits = { ...RAFT_LIMITS, ...options.limits };
    this.rules = { ...EXTERNAL_RULES, ...options.rules };
    const { electionTimeoutMs, heartbeatIntervalMs } = this.limits;
    this.problems = new StoreProblems(runtime.log);
    this.#lastNumber = runtime.random.uint32() * NUMBERS_PER_LIFE;
    this.machine = new SessionStateMachine(stateMachine, SESSION_LIMITS, SESSION_RULES);
    this.log = new LogFollower(store, this.machine, {
      onAnswer: (answer) => this.#proposals.answered(answer),
      onApplied: (isRestored) => this.#applied(isRestored),
    });
    this.#leaderProbe = new LeaderProbe(runtime, this.limits);
    this.#succession = new Succession(this, (leadership) => this.#begin(leadership));
    this.#proposer = new Proposer(
      runtime,
      { pendingMax: 512, pauseMs: heartbeatIntervalMs, attemptMs: 2 * electionTimeoutMs },
      (command, untilUs, done) => this.#submit(command, untilUs, done),
    );
    this.#reading = new Rounds(runtime, 0, (done) => this.run(this.log.catchUp(), done));
  }

  /** Joins the group. Call it after the log has been read. */
  start(): void {
    this.options.transport.start({
      onMessage: (message) => this.#take(message),
      onUnreachable: (peer) => {
        if (peer === this.#succession.leader) this.#unreachableLeader = peer;
      },
    });
    this.#succession.beginWaiting();
    this.#tick();
  }

  get term(): Term {
    return this.#succession.term;
  }

  get electionTimeoutUs(): number {
    const { leader } = this.#succession;
    const isLeaderLost = leader !== undefined && leader === this.#unreachableLeader;
    const lagUs = isLeaderLost ? 0 : localLagUs(this.options.runtime.timers);
    return this.limits.electionTimeoutMs * 1000 + adaptiveTimeouts(lagUs).electionUs;
  }

  get role(): Role {
    if (this.#lead !== undefined) return 'leader';
    return this.#succession.isTakingOver ? 'candidate' : 'follower';
  }

  /** The most important current problem of this peer or its group. */
  get problem(): string | undefined {
    return this.problems.first;
  }

  propose(command: Uint8Array, timeoutMs: number, done: (outcome: ProposeOutcome) => void): void {
    this.#proposer.propose(command, timeoutMs, done);
  }

  /**
   * A linearizable read: `done` is called once the state machine is current, and must read it then.
   */
  read(done: (outcome: ReadOutcome) => void): void {
    const answer = (refused: RefusalReason | undefined): void =>
      done(refused === undefined ? { kind: 'ready' } : { kind: 'refused', reason: refused });
    if (this.#isStopped) this.#later(() => answer('stopped'));
    else if (this.#lead === undefined) this.#catchUpFor(answer);
    else {
      this.#lead.confirm((leads) => {
        if (!leads) answer('notLeader');
        // Other peers may already have read a record whose write is still in flight here.
        else if (this.#lead?.isWriting === true) this.#catchUpFor(answer);
        else answer(undefined);
      });
    }
  }

  #catchUpFor(answer: (refused: RefusalReason | undefined) => void): void {
    this.#reading.ask((error) => answer(error === undefined ? undefined : 'noLeader'));
  }

  /** New members vote at once, without a learner phase, because the log is in the store. */
  change(
    { voters, learners }: ConfigurationChange,
    done: (outcome: AdministrationOutcome) => void,
  ): void {
    this.#later(() => {
      const lead = this.#lead;
      if (lead === undefined) done(NOT_LEADING);
      else if (lead.isChangingMembers) {
        done(refusal('changePending', 'another change is in progress'));
      } else {
        lead.setMembers(new Map([...voters, ...learners]));
        done({ accepted: true });
      }
    });
  }

  /** @param to default: the most up-to-date peer */
  transferLeadership(to: PeerId | undefined, done: (outcome: AdministrationOutcome) => void): void {
    this.#later(() => {
      if (this.#lead === undefined) {
        done(NOT_LEADING);
        return;
      }
      const sinceUs = nowUsOf(this) - this.electionTimeoutUs;
      const able = [...this.#lead.followers]
        .filter(([peer, { atUs }]) => atUs >= sinceUs && othersOf(this).has(peer))
        .toSorted(([, one], [, other]) => other.match - one.match)
        .map(([peer]) => peer);
      const target = able.find((peer) => to === undefined || peer === to);
      if (target === undefined) done(refusal('notMember', 'no other peer can become leader'));
      else {
        this.send(target, { kind: 'timeoutNow' });
        done({ accepted: true });
      }
    });
  }

  /**
   * Deposes the leader, so that it answers no more heartbeats: its last record may be in the log
   * before it knows. The next leader will have read that record.
   */
  seal(done: (error: SystemError | undefined) => void): void {
    const { store, peer, address } = this.options;
    this.run(replaceLeader(store, { peer, address, attempt: '' }), done);
  }

  takeSnapshot(): void {
    this.#lead?.takeSnapshot();
  }

  status(): PeerStatus {
    const { index } = this.log.place;
    const nowUs = nowUsOf(this);
    const isIn = this.#lead !== undefined || this.#succession.isSettled;
    return {
      id: this.id,
      role: this.role,
      term: this.term,
      leader: this.#succession.leader,
      isLeaderSilent: this.#succession.isLeaderSilent,
      commitIndex: index,
      appliedIndex: index,
      lastIndex: index,
      snapshotIndex: this.log.base?.index,
      // A peer that is not a member must not redirect callers to the group.
      configuration: isIn ? this.log.configuration : EMPTY_CONFIGURATION,
      followers: [...(this.#lead?.followers ?? [])].map(([peer, { atUs, match }]) => ({
        peer,
        matchIndex: match,
        sending: 'replicate',
        heardAgoMs: Math.max(0, Math.round((nowUs - atUs) / 1000)),
      })),
      isStopped: this.#isStopped,
    };
  }

  stop(done: () => void): void {
    this.#silence();
    this.options.transport.stop(() => {
      this.options.store.close();
      done();
    });
  }

  send(to: PeerId, body: MessageBody): void {
    const { cluster, transport } = this.options;
    transport.send({ cluster, from: this.id, to, term: this.term, ...body });
  }

  *catchUp(): Coroutine<void> {
    yield* waitFor((done) => this.#reading.ask((error) => done(error)));
  }

  run(steps: Coroutine<void>, done: (error: SystemError | undefined) => void): void {
    runCoroutine(steps, (outcome) => {
      if (this.#isStopped) return;
      if ('value' in outcome) done(undefined);
      else if (outcome.thrown instanceof SystemError) done(outcome.thrown);
      else this.fail(outcome.thrown);
    });
  }

  /** Stops this peer permanently, because the store's contents are invalid. */
  fail(error: unknown): void {
    if (!(error instanceof Error)) throw error;
    if (this.#isStopped) return;
    const { runtime, store, transport, onFailure } = this.options;
    const message = `the store at ${store.place} cannot be used: ${error.message}`;
    runtime.log.write('error', 'meta peer is stopping', { peer: this.id, reason: message });
    this.#silence();
    transport.stop(() => onFailure(new Error(message, { cause: error })));
  }

  #silence(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#leaderProbe.cancel();
    this.#lead?.stop();
    this.#lead = undefined;
    this.#proposals.abandon();
  }

  #tick(): void {
    if (this.#isStopped) return;
    const { heartbeatIntervalMs } = this.limits;
    const nowUs = nowUsOf(this);
    this.#proposals.expire(nowUs);
    this.#probeLeader();
    if (this.#lead === undefined) this.#succession.tick();
    else this.#lead.tick();
    const waitLimitMs = this.#lead === undefined ? this.#succession.waitLimitMs : undefined;
    const delayMs = Math.min(heartbeatIntervalMs, waitLimitMs ?? Infinity);
    this.#timer = this.options.runtime.timers.after(delayMs, () => this.#tick());
  }

  #probeLeader(): void {
    const { leader, isLeaderSilent } = this.#succession;
    const isWaitingLonger = this.electionTimeoutUs > this.limits.electionTimeoutMs * 1000;
    if (leader === undefined || !isLeaderSilent || !isWaitingLonger) return;
    this.#leaderProbe.start(this.log.configuration.addresses.get(leader), () => {
      if (this.#succession.isLeaderSilent) this.#unreachableLeader = leader;
    });
  }

  #take(message: Message): void {
    if (this.#isStopped) return;
    const { from } = message;
    switch (message.kind) {
      case 'heartbeat':
        this.#takeHeartbeat(from, message.term, message.commit);
        break;
      case 'appendAccepted':
        this.#lead?.heard(from, message.match);
        break;
      case 'preVote': {
        const isThere = this.#lead?.isSeen ?? this.#succession.hearsLeader;
        const { nextTerm } = message;
        this.send(from, { kind: 'preVoteResponse', nextTerm, granted: !isThere });
        break;
      }
      case 'preVoteResponse':
        // Late responses can arrive after a majority has agreed and this peer leads.
        if (this.#lead !== undefined) break;
        this.#succession.answered(from, message.nextTerm, message.granted);
        break;
      case 'timeoutNow':
        if (this.#lead === undefined && this.#succession.isSettled) this.#succession.takeOver();
        break;
      case 'readIndex':
        this.#lead?.admit(from);
        break;
      case 'propose':
        for (const command of message.commands) this.#append(message.proposal, command, from);
        break;
      case 'proposeResponse':
        if (message.refused !== undefined) {
          this.#proposals.proposed({ proposal: message.proposal, refused: message.refused });
        }
        break;
      default:
        // The other messages apply only to logs on disk.
        break;
    }
  }

  #takeHeartbeat(from: PeerId, term: Term, commit: Index): void {
    const hasChanged = from !== this.#succession.leader || term !== this.term;
    if (this.#lead !== undefined && term <= this.term) return;
    if (!this.#succession.heard(from, term)) return;
    this.#unreachableLeader = undefined;
    if (this.#lead !== undefined) this.#end(this.#lead);
    if (hasChanged) {
      this.#proposals.leaderChanged(from);
      this.#notifyOfChange();
    }
    const respond = (): void =>
      this.send(from, { kind: 'appendAccepted', match: this.log.place.index });
    respond();
    if (commit > this.log.place.index) this.#reading.ask(() => respond());
  }

  #begin(leadership: Leadership): void {
    invariant(leadership.term === this.term, 'the peer leads in an outdated term');
    this.#lead?.stop();
    const lead = new Lead(this, leadership, () => {
      if (this.#lead !== lead) return;
      this.#succession.follow(lead.isWriting);
      this.#end(lead);
      this.#notifyOfChange();
    });
    this.#lead = lead;
    this.#proposals.leaderChanged(this.id);
    lead.notifyOthers();
    if (!this.#succession.isSettled) {
      const { addresses } = this.log.configuration;
      lead.setMembers(new Map([...addresses, [this.id, this.options.address]]));
    }
    this.#notifyOfChange();
  }

  #end(lead: Lead): void {
    lead.stop();
    if (this.#lead === lead) this.#lead = undefined;
  }

  #applied(isRestored: boolean): void {
    if (isRestored) this.#proposals.abandon();
    if (this.log.configuration === this.#configuration) return;
    this.#configuration = this.log.configuration;
    this.options.transport.setPeers(othersOf(this));
  }

  #submit(command: SessionCommand, untilUs: number, done: (outcome: SubmitOutcome) => void): void {
    const bytes = encodeCommand(command);
    const reason = this.#reasonAgainst(bytes);
    if (reason !== undefined) {
      this.#later(() => done({ kind: 'refused', reason }));
      return;
    }
    this.#lastNumber++;
    const proposal = this.#lastNumber;
    const { leader } = this.#succession;
    this.#proposals.add(command, proposal, leader, untilUs, done);
    this.#later(() => {
      if (this.#lead !== undefined) this.#append(proposal, bytes, this.id);
      else if (leader === undefined || leader === this.id) {
        this.#proposals.proposed({ proposal, refused: 'noLeader' });
      } else this.send(leader, { kind: 'propose', proposal, commands: [bytes] });
    });
  }

  #reasonAgainst(bytes: Uint8Array): RefusalReason | undefined {
    if (this.#isStopped) return 'stopped';
    if (bytes.length > this.limits.commandBytesMax) return 'tooLarge';
    return this.#proposals.size >= PROPOSALS_MAX ? 'overloaded' : undefined;
  }

  /** @param from the peer that proposed the command */
  #append(proposal: number, command: Uint8Array, from: PeerId): void {
    const refuse = (refused: RefusalReason): void => {
      if (from === this.id) this.#proposals.proposed({ proposal, refused });
      else this.send(from, { kind: 'proposeResponse', proposal, refused });
    };
    if (this.#lead === undefined) refuse('notLeader');
    else {
      this.#lead.append(command, (outcome) => {
        if (outcome.kind === 'refused' && !this.#isStopped) refuse('noLeader');
      });
    }
  }

  #notifyOfChange(): void {
    this.options.onChange(this.role, this.term);
  }

  #later(callback: () => void): void {
    this.options.runtime.timers.defer(callback);
  }
}

function refusal(refused: RefusalReason, message: string): AdministrationOutcome {
  return { accepted: false, refused, message };
}

const NOT_LEADING = refusal('notLeader', 'this peer is not the leader');
