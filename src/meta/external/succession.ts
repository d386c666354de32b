/**
 * The follower role: tracks the leader, and decides when to take over.
 *
 * When the leader's heartbeats stop, the follower polls the other peers (`leader-check.ts`), and claims
 * the leader record if a majority hears no leader. A peer that is not a member yet finds the leader
 * in that record, and asks to join.
 *
 * A full store rejects every takeover. If the leader record is still this process's own, no other
 * peer has led since it was written, so the process leads again under that record, without a write.
 */
import { formatAddress } from '../../model/index.ts';
import { asTerm, isSilent, type PeerId, type Term } from '../../raft/index.ts';
import { waitFor, type Coroutine } from '../../base/runtime/coroutine.ts';
import { LeaderCheck, Signs } from './leader-check.ts';
import type { StoredValue, WriteOutcome } from './external-store.ts';
import { nowUsOf, othersOf, type Host } from './host.ts';
import { read } from './log-follower.ts';
import type { Leadership } from './log-writer.ts';
import { mayJoin } from './newcomers.ts';
import { decodeIdentity, KEYS } from './records.ts';
import { ownLeadership, recordOf, takeOver } from './takeover.ts';
import { refusedChanges } from './store-problems.ts';

const ATTEMPT_BYTES = 8;
const OWN_ATTEMPTS_MAX = 16;
/** A peer whose address has changed is admitted well within this time. */
const LEFT_OUT_US = 5_000_000;

export class Succession {
  readonly #host: Host;
  readonly #onLeads: (leadership: Leadership) => void;
  readonly #signs = new Signs();
  #term = asTerm(0);
  #leader: PeerId | undefined;
  /** When the last heartbeat of a leader arrived. */
  #leaderAtUs = -Infinity;
  /** When the election timer was last reset. */
  #waitsSinceUs = -Infinity;
  /** The randomized wait, between one and two election timeouts. */
  #waitsTimeouts = 0;
  #leaderCheck: LeaderCheck | undefined;
  /** A store query or a takeover is in progress. */
  #isBusy = false;
  #wasMember = false;
  readonly #startedAtUs: number;
  /** Another peer with this name is still active, so this one must not replace it. */
  #isDouble = false;
  /** This process's recent takeovers that may have been written, under which it may lead again. */
  #ownAttempts: readonly string[] = [];

  /** @param onLeads called once this peer leads and has read the whole log */
  constructor(host: Host, onLeads: (leadership: Leadership) => void) {
    this.#host = host;
    this.#onLeads = onLeads;
    this.#startedAtUs = nowUsOf(host);
  }

  /** The newest term that this peer knows. */
  get term(): Term {
    return this.#term;
  }

  get leader(): PeerId | undefined {
    return this.#leader;
  }

  get isTakingOver(): boolean {
    return this.#isBusy && this.#leaderCheck !== undefined;
  }

  /** Whether this peer is a member at its current address. */
  get isSettled(): boolean {
    const { log, options } = this.#host;
    const at = log.configuration.addresses.get(options.peer);
    return at?.host === options.address.host && at.port === options.address.port;
  }

  /** Whether a leader's heartbeat has arrived recently. */
  get hearsLeader(): boolean {
    const isRecent = nowUsOf(this.#host) - this.#leaderAtUs < this.#host.electionTimeoutUs;
    return this.#leader !== undefined && isRecent;
  }

  /** Whether the leader that this peer follows has missed heartbeats. */
  get isLeaderSilent(): boolean {
    const { options, limits } = this.#host;
    if (this.#leader === undefined || this.#leader === options.peer) return false;
    return isSilent(limits, nowUsOf(this.#host) - this.#leaderAtUs);
  }

  /** Resets the election timer. */
  beginWaiting(): void {
    this.#waitsSinceUs = nowUsOf(this.#host);
    this.#waitsTimeouts = 1 + this.#host.options.runtime.random.uint32() / 2 ** 32;
    this.#leaderCheck = undefined;
  }

  /** Records a leader's heartbeat. Returns false if its term is outdated. */
  heard(leader: PeerId, term: Term): boolean {
    if (term < this.#term) return false;
    this.#term = term;
    this.#leader = leader;
    this.#leaderAtUs = nowUsOf(this.#host);
    this.beginWaiting();
    return true;
  }

  /** @param isWriting a record may still arrive in the log: only a new leader record fences it */
  follow(isWriting: boolean): void {
    if (isWriting) this.#ownAttempts = [];
    this.#leader = undefined;
    this.beginWaiting();
  }

  /** Milliseconds until the election timer expires; undefined if it has. */
  get waitLimitMs(): number | undefined {
    const leftUs = this.#waitsSinceUs + this.#waitLimitUs - nowUsOf(this.#host);
    return leftUs > 0 ? Math.ceil(leftUs / 1000) : undefined;
  }

  get #waitLimitUs(): number {
    return this.#waitsTimeouts * this.#host.electionTimeoutUs;
  }

  /** Must be called periodically while this peer does not lead. */
  tick(): void {
    const { log, options, problems } = this.#host;
    const isMember = log.configuration.voters.includes(options.peer);
    this.#wasMember ||= isMember;
    if (this.isSettled) problems.clear('membership');
    if (this.#wasMember && !isMember) {
      const message = `${options.peer} was removed from the group: stop it, or restart it to rejoin`;
      problems.set('membership', message);
      if (this.#isBusy || this.waitLimitMs !== undefined) return;
      // It gets no more heartbeats, and the revocation of its certificate may follow.
      this.beginWaiting();
      this.#do(this.#host.catchUp());
      return;
    }
    if (this.#isBusy) return;
    const nowUs = nowUsOf(this.#host);
    if (!this.isSettled) this.#checkForSigns();
    else if (nowUs - this.#waitsSinceUs < this.#waitLimitUs) return;
    else if (this.#leaderCheck === undefined) this.#ask(nowUs);
    else if (nowUs < this.#leaderCheck.endsAtUs) return;
    else if (this.#leaderCheck.isRefused) this.beginWaiting();
    else this.#checkForSigns();
  }

  /** Handles another peer's pre-vote response. */
  answered(peer: PeerId, term: Term, agrees: boolean): void {
    const leaderCheck = this.#leaderCheck;
    if (leaderCheck?.nextTerm !== term || this.#isBusy) return;
    if (agrees) leaderCheck.agrees(peer);
    else leaderCheck.isRefused = true;
    if (leaderCheck.hasMajority) this.takeOver();
  }

  takeOver(): void {
    if (this.#isBusy) return;
    this.#do(this.#takeOverNow());
  }

  #ask(nowUs: number): void {
    const { log, options, limits } = this.#host;
    const endsAtUs = nowUs + 2 * limits.heartbeatIntervalMs * 1000;
    const nextTerm = asTerm(this.#term + 1);
    this.#leaderCheck = new LeaderCheck(log.configuration, options.peer, nextTerm, endsAtUs);
    const { index: lastIndex, term: lastTerm } = log.place;
    for (const peer of othersOf(this.#host).keys()) {
      this.#host.send(peer, { kind: 'preVote', nextTerm, lastIndex, lastTerm });
    }
    if (this.#leaderCheck.hasMajority) this.takeOver();
  }

  #checkForSigns(): void {
    this.#do(this.#signSteps());
  }

  *#signSteps(): Coroutine<void> {
    const { log, options, problems } = this.#host;
    const { store, transport, peer } = options;
    yield* this.#host.catchUp();
    if (yield* this.#isStranger()) return;
    const value = yield* read(store, KEYS.leader);
    const alive = yield* read(store, KEYS.alive);
    const record = recordOf(value);
    const isNew = record === undefined && this.#term === 0;
    const sign = `${value?.version} ${alive?.version}`;
    if (isNew || this.#signs.tick(sign, nowUsOf(this.#host))) {
      yield* this.#takeOver(value);
      return;
    }
    this.#leaderCheck = undefined;
    if (this.#signs.seeks(nowUsOf(this.#host))) {
      const bytes = new Uint8Array(1);
      yield* waitFor<WriteOutcome>((done) =>
        store.write({ key: KEYS.seek, bytes, expected: 'any', demands: [] }, done),
      );
    }
    if (this.isSettled || record === undefined) return;
    const isLeader = record.peer === peer;
    const isLeftOut = nowUsOf(this.#host) - this.#startedAtUs > LEFT_OUT_US;
    const known = isLeader ? record.address : log.configuration.addresses.get(peer);
    if (known !== undefined && (isLeader || isLeftOut)) {
      this.#isDouble = isLeftOut;
      const message = `another peer named ${peer} is active at ${formatAddress(known)}: stop one and restart the other, or give each cluster a prefix of its own`;
      problems.set('membership', message);
    }
    if (isLeader) return;
    transport.setPeers(new Map([...othersOf(this.#host), [record.peer, record.address]]));
    this.#host.send(record.peer, { kind: 'readIndex', readContext: 0 });
  }

  /** Whether this peer must stay out, so that one with another cluster's prefix changes nothing. */
  *#isStranger(): Coroutine<boolean> {
    const { log, options, problems } = this.#host;
    const { store, peer, address, runtime } = options;
    const { voters } = log.configuration;
    if (this.isSettled) return false;
    if (this.#isDouble) return true;
    if (mayJoin(peer, voters, Infinity)) return false;
    const found = yield* read(store, KEYS.identity);
    const foundedAtMs = found === undefined ? 0 : decodeIdentity(found.bytes).foundedAtMs;
    if (mayJoin(peer, voters, runtime.clock.wallUs() / 1000 - foundedAtMs)) return false;
    const message = `the store holds the metadata of ${voters.join(', ')}, and ${peer} is not a member. To add it: cachectl meta add ${peer} ${formatAddress(address)}. Another cluster needs a prefix of its own`;
    problems.set('membership', message);
    return true;
  }

  *#takeOverNow(): Coroutine<void> {
    yield* this.#takeOver(yield* read(this.#host.options.store, KEYS.leader));
  }

  *#takeOver(before: StoredValue | undefined): Coroutine<void> {
    const { log, options, problems } = this.#host;
    const { store, peer, address, runtime } = options;
    const attempt = Buffer.from(runtime.random.bytes(ATTEMPT_BYTES)).toString('hex');
    const isWhole = yield* log.isWhole();
    const earlier = this.#ownAttempts;
    if (isWhole) this.#ownAttempts = [attempt, ...earlier].slice(0, OWN_ATTEMPTS_MAX);
    const outcome = isWhole
      ? yield* takeOver(store, before, { peer, address, attempt, term: this.#term })
      : ({ kind: 'lostHistory' } as const);
    if (outcome.kind !== 'lostHistory') problems.clear('history');
    if (outcome.kind === 'refused') this.#ownAttempts = earlier;
    const resumed = outcome.kind === 'refused' ? ownLeadership(before, earlier) : undefined;
    const leadership = outcome.kind === 'leads' ? outcome.leadership : resumed;
    if (leadership !== undefined) {
      if (outcome.kind === 'refused')
        problems.set('refusal', refusedChanges(store, outcome.message));
      else problems.clear('refusal');
      this.#term = leadership.term;
      this.#leader = undefined;
      // Earlier leaders are fenced now, so this reads all that they wrote.
      yield* this.#host.catchUp();
      if (this.#term === leadership.term && this.#leader === undefined) {
        this.#leader = peer;
        this.#onLeads(leadership);
      }
      return;
    }
    this.beginWaiting();
    if (outcome.kind === 'refused') {
      const message = `the store at ${store.place} rejects writes, so no leader can be elected: ${outcome.message}`;
      problems.set('refusal', message);
    } else if (outcome.kind === 'lostHistory') {
      const { index, term } = log.place;
      const message = `the store at ${store.place} has lost data: this peer has already read entry ${index} of term ${Math.max(term, this.#term)}. No leader can be elected without it. Restore a backup of the store that contains it`;
      problems.set('history', message);
    }
  }

  #do(steps: Coroutine<void>): void {
    const { problems, options } = this.#host;
    this.#isBusy = true;
    this.#host.run(steps, (error) => {
      this.#isBusy = false;
      if (error === undefined) {
        problems.clear('silence');
        return;
      }
      problems.set(
        'silence',
        `the store at ${options.store.place} does not answer: ${error.message}`,
      );
      // The leader may be silent only because the store is, so restart the wait.
      this.beginWaiting();
    });
  }
}
