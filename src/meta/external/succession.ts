/**
 * The follower role: tracks the leader, and decides when to take over.
 *
 * When the leader's heartbeats stop, the follower polls the other peers (`canvass.ts`), and claims
 * the leader record if a majority hears no leader. A peer that is not a member yet finds the leader
 * in that record, and asks to join.
 *
 * A full store rejects every takeover. If the leader record is still this process's own, no other
 * peer has led since it was written, so the process leads again under that record, without a write.
 */
import { formatAddress } from '../../model/index.ts';
import { asTerm, isSilent, type PeerId, type Term } from '../../raft/index.ts';
import { waitFor, type Steps } from '../../base/runtime/steps.ts';
import { Canvass, Signs } from './canvass.ts';
import type { StoredValue, WriteOutcome } from './external-store.ts';
import { nowUsOf, othersOf, type Host } from './host.ts';
import { read } from './log-follower.ts';
import type { Leadership } from './log-writer.ts';
import { mayJoin } from './newcomers.ts';
import { decodeIdentity, KEYS } from './records.ts';
import { ownLeadership, recordOf, takeOver } from './takeover.ts';
import { refusedChanges } from './troubles.ts';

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
  #canvass: Canvass | undefined;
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
    return this.#isBusy && this.#canvass !== undefined;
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
    this.#canvass = undefined;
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
  get patienceMs(): number | undefined {
    const leftUs = this.#waitsSinceUs + this.#patienceUs - nowUsOf(this.#host);
    return leftUs > 0 ? Math.ceil(leftUs / 1000) : undefined;
  }

  get #patienceUs(): number {
    return this.#waitsTimeouts * this.#host.electionTimeoutUs;
  }

  /** Must be called periodically while this peer does not lead. */
  tick(): void {
    const { log, options, troubles } = this.#host;
    const isMember = log.configuration.voters.includes(options.peer);
    this.#wasMember ||= isMember;
    if (this.isSettled) troubles.clear('membership');
    if (this.#wasMember && !isMember) {
      const words = `${options.peer} was removed from the group: stop it, or restart it to rejoin`;
      troubles.set('membership', words);
      return;
    }
    if (this.#isBusy) return;
    const nowUs = nowUsOf(this.#host);
    if (!this.isSettled) this.#lookForSigns();
    else if (nowUs - this.#waitsSinceUs < this.#patienceUs) return;
    else if (this.#canvass === undefined) this.#ask(nowUs);
    else if (nowUs < this.#canvass.endsAtUs) return;
    else if (this.#canvass.isRefused) this.beginWaiting();
    else this.#lookForSigns();
  }

  /** Handles another peer's pre-vote response. */
  answered(peer: PeerId, term: Term, agrees: boolean): void {
    const canvass = this.#canvass;
    if (canvass?.nextTerm !== term || this.#isBusy) return;
    if (agrees) canvass.agrees(peer);
    else canvass.isRefused = true;
    if (canvass.hasMajority) this.takeOver();
  }

  takeOver(): void {
    if (this.#isBusy) return;
    this.#do(this.#takeOverNow());
  }

  #ask(nowUs: number): void {
    const { log, options, limits } = this.#host;
    const endsAtUs = nowUs + 2 * limits.heartbeatIntervalMs * 1000;
    const nextTerm = asTerm(this.#term + 1);
    this.#canvass = new Canvass(log.configuration, options.peer, nextTerm, endsAtUs);
    const { index: lastIndex, term: lastTerm } = log.place;
    for (const peer of othersOf(this.#host).keys()) {
      this.#host.send(peer, { kind: 'preVote', nextTerm, lastIndex, lastTerm });
    }
    if (this.#canvass.hasMajority) this.takeOver();
  }

  #lookForSigns(): void {
    this.#do(this.#signSteps());
  }

  *#signSteps(): Steps<void> {
    const { log, options, troubles } = this.#host;
    const { store, transport, peer } = options;
    yield* this.#host.catchUp();
    if (yield* this.#isStranger()) return;
    const value = yield* read(store, KEYS.leader);
    const alive = yield* read(store, KEYS.alive);
    const record = recordOf(value);
    const isNew = record === undefined && this.#term === 0;
    const sign = `${value?.version} ${alive?.version}`;
    if (isNew || this.#signs.look(sign, nowUsOf(this.#host))) {
      yield* this.#takeOver(value);
      return;
    }
    this.#canvass = undefined;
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
      const words = `another peer named ${peer} is active at ${formatAddress(known)}: stop one and restart the other, or give each cluster a prefix of its own`;
      troubles.set('membership', words);
    }
    if (isLeader) return;
    transport.setPeers(new Map([...othersOf(this.#host), [record.peer, record.address]]));
    this.#host.send(record.peer, { kind: 'readIndex', readContext: 0 });
  }

  /** Whether this peer must stay out, so that one with another cluster's prefix changes nothing. */
  *#isStranger(): Steps<boolean> {
    const { log, options, troubles } = this.#host;
    const { store, peer, address, runtime } = options;
    const { voters } = log.configuration;
    if (this.isSettled) return false;
    if (this.#isDouble) return true;
    if (mayJoin(peer, voters, Infinity)) return false;
    const found = yield* read(store, KEYS.identity);
    const foundedAtMs = found === undefined ? 0 : decodeIdentity(found.bytes).foundedAtMs;
    if (mayJoin(peer, voters, runtime.clock.wallUs() / 1000 - foundedAtMs)) return false;
    const words = `the store holds the metadata of ${voters.join(', ')}, and ${peer} is not a member. To add it: cachectl meta add ${peer} ${formatAddress(address)}. Another cluster needs a prefix of its own`;
    troubles.set('membership', words);
    return true;
  }

  *#takeOverNow(): Steps<void> {
    yield* this.#takeOver(yield* read(this.#host.options.store, KEYS.leader));
  }

  *#takeOver(before: StoredValue | undefined): Steps<void> {
    const { log, options, troubles } = this.#host;
    const { store, peer, address, runtime } = options;
    const attempt = Buffer.from(runtime.random.bytes(ATTEMPT_BYTES)).toString('hex');
    const isWhole = yield* log.isWhole();
    const earlier = this.#ownAttempts;
    if (isWhole) this.#ownAttempts = [attempt, ...earlier].slice(0, OWN_ATTEMPTS_MAX);
    const outcome = isWhole
      ? yield* takeOver(store, before, { peer, address, attempt, term: this.#term })
      : ({ kind: 'lostHistory' } as const);
    if (outcome.kind !== 'lostHistory') troubles.clear('history');
    if (outcome.kind === 'refused') this.#ownAttempts = earlier;
    const resumed = outcome.kind === 'refused' ? ownLeadership(before, earlier) : undefined;
    const leadership = outcome.kind === 'leads' ? outcome.leadership : resumed;
    if (leadership !== undefined) {
      if (outcome.kind === 'refused') troubles.set('refusal', refusedChanges(store, outcome.words));
      else troubles.clear('refusal');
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
      const words = `the store at ${store.place} rejects writes, so no leader can be elected: ${outcome.words}`;
      troubles.set('refusal', words);
    } else if (outcome.kind === 'lostHistory') {
      const { index, term } = log.place;
      const words = `the store at ${store.place} has lost data: this peer has already read entry ${index} of term ${Math.max(term, this.#term)}. No leader can be elected without it. Restore a backup of the store that contains it`;
      troubles.set('history', words);
    }
  }

  #do(steps: Steps<void>): void {
    const { troubles, options } = this.#host;
    this.#isBusy = true;
    this.#host.run(steps, (error) => {
      this.#isBusy = false;
      if (error === undefined) {
        troubles.clear('silence');
        return;
      }
      troubles.set(
        'silence',
        `the store at ${options.store.place} does not answer: ${error.message}`,
      );
      // The leader may be silent only because the store is, so restart the wait.
      this.beginWaiting();
    });
  }
}
