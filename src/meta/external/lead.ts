/**
 * The leader role: writes the log, sends heartbeats, and reads the leader record to confirm its
 * leadership.
 *
 * A leader that reaches its peers but not the store stops its heartbeats, so that another takes
 * over.
 */
import { encodeConfiguration, initialConfiguration } from '../../base/wal/configuration.ts';
import type { Index, PeerId, Term } from '../../raft/index.ts';
import { keyOfCommand } from '../../raft/peer-requests.ts';
import { decodeCommand } from '../../raft/sessions.ts';
import { waitFor, type Coroutine } from '../../base/runtime/coroutine.ts';
import type { Address } from '../../base/runtime/index.ts';
import { SIGN_MS } from './leader-check.ts';
import type { Version, WriteOutcome } from './external-store.ts';
import { nowUsOf, othersOf, type Host } from './host.ts';
import { read } from './log-follower.ts';
import { LogWriter, type AppendOutcome, type Leadership } from './log-writer.ts';
import { KEYS } from './records.ts';
import { Rounds } from './rounds.ts';
import { SnapshotWriter } from './snapshot-writer.ts';
import { refusedChanges } from './store-problems.ts';

type LeadCheck = 'leads' | 'replaced' | 'unanswered';

interface Heard {
  readonly atUs: number;
  readonly match: Index;
}

const SNAPSHOT_RECORDS = 1000;
const TICK_MS = 25;
const TICKS_MISSED_MAX = 4;
/** A slower read uses up too much of the nodes' leases. */
const SLOW_US = 100_000;
/** A leader that cannot confirm its leadership for this long steps down. */
const UNSEEN_US = 3_000_000;

export class Lead {
  readonly term: Term;
  readonly followers = new Map<PeerId, Heard>();
  readonly #host: Host;
  readonly #version: string;
  readonly #onOver: () => void;
  readonly #writer: LogWriter;
  readonly #snapshots: SnapshotWriter;
  readonly #checks: Rounds<LeadCheck>;
  /** The callbacks of each command that is not written yet. */
  readonly #unwritten = new Map<string, Array<(outcome: AppendOutcome) => void>>();
  /** When the last read that confirmed this peer's leadership started. */
  #seenAtUs: number;
  /** The duration of the last answered read. */
  #tickUs = 0;
  #probedAtUs = -Infinity;
  #isLookingAround = false;
  #soughtBefore: Version | undefined;
  #isChangingMembers = false;
  #isOver = false;

  /** @param onOver called once, when this peer finds that it no longer leads */
  constructor(host: Host, leadership: Leadership, onOver: () => void) {
    const { runtime, store, snapshotRecords = SNAPSHOT_RECORDS } = host.options;
    const { rules } = host;
    this.term = leadership.term;
    this.#host = host;
    this.#version = leadership.version;
    this.#onOver = onOver;
    this.#seenAtUs = nowUsOf(host);
    const onFailure = (error: unknown): void => host.fail(error);
    this.#writer = new LogWriter(runtime, store, host.log, leadership, rules, {
      onWritten: (durationUs) => {
        host.options.onWrite(durationUs);
        host.problems.clear('refusal');
        this.#snapshots.writeIfDue();
        this.notifyOthers();
      },
      onRefused: (message) => host.problems.set('refusal', refusedChanges(store, message)),
      onReplaced: () => this.#end(),
      onFailure,
    });
    this.#snapshots = new SnapshotWriter(
      host.log,
      this.#writer,
      host.machine,
      snapshotRecords,
      onFailure,
    );
    this.#checks = new Rounds(runtime, TICK_MS, (done) => this.#tick(done), rules.needsFreshRead());
  }

  /** Whether a write is in flight, so that the log may have a record that is not applied here. */
  get isWriting(): boolean {
    return this.#writer.isWriting;
  }

  get isChangingMembers(): boolean {
    return this.#isChangingMembers;
  }

  /** Whether leadership was confirmed recently, so that no takeover is needed. */
  get isSeen(): boolean {
    // A store that is always slow is no reason for a takeover: another peer would do no better.
    const waitLimitUs = Math.max(this.#host.electionTimeoutUs, TICKS_MISSED_MAX * this.#tickUs);
    return nowUsOf(this.#host) - this.#seenAtUs < waitLimitUs;
  }

  /**
   * A retried command shares the write of its earlier attempt. Otherwise a slow command would fill
   * the queue with duplicates, and delay failovers.
   */
  append(command: Uint8Array, done: (outcome: AppendOutcome) => void): void {
    const key = keyOfCommand(decodeCommand(command));
    const waiting = this.#unwritten.get(key) ?? [];
    if (waiting.push(done) > 1) return;
    this.#unwritten.set(key, waiting);
    this.#writer.append([{ kind: 'data', bytes: command }], (outcome) => {
      this.#unwritten.delete(key);
      for (const notify of waiting) notify(outcome);
    });
  }

  takeSnapshot(): void {
    this.#snapshots.write();
  }

  /** Confirms leadership with a read of the store that starts after this call. */
  confirm(done: (leads: boolean) => void): void {
    if (this.#isOver) done(false);
    else this.#checks.ask((tick) => done(tick === 'leads' && !this.#isOver));
  }

  setMembers(members: ReadonlyMap<PeerId, Address>): void {
    this.#isChangingMembers = true;
    const bytes = encodeConfiguration(initialConfiguration(members));
    this.#writer.append([{ kind: 'configuration', bytes }], () => {
      this.#isChangingMembers = false;
      if (!members.has(this.#host.options.peer)) this.#end();
    });
  }

  /** Adds a peer that asks to join, or updates its address. */
  admit(peer: PeerId): void {
    const { log, options } = this.#host;
    const address = options.transport.announcedBy(peer);
    const { addresses } = log.configuration;
    const known = addresses.get(peer);
    const isThere = known?.host === address?.host && known?.port === address?.port;
    if (address === undefined || isThere || this.#isChangingMembers) return;
    this.setMembers(new Map([...addresses, [peer, address]]));
  }

  heard(peer: PeerId, match: Index): void {
    this.followers.set(peer, { atUs: nowUsOf(this.#host), match });
  }

  /** Must be called periodically. */
  tick(): void {
    this.confirm(() => undefined);
    this.notifyOthers();
    this.#probePeers();
    const isUnseen = nowUsOf(this.#host) - this.#seenAtUs >= UNSEEN_US;
    // No peer can take over while the store rejects writes.
    if (isUnseen && !this.#host.problems.has('refusal')) this.#end();
  }

  notifyOthers(): void {
    if (!this.isSeen) return;
    const { place } = this.#host.log;
    for (const peer of othersOf(this.#host).keys()) {
      this.#host.send(peer, { kind: 'heartbeat', commit: place.index, readContext: 0 });
    }
  }

  stop(): void {
    this.#isOver = true;
    this.#writer.stop();
  }

  #end(): void {
    if (this.#isOver) return;
    this.stop();
    this.#onOver();
  }

  #tick(done: (tick: LeadCheck) => void): void {
    const { options, problems } = this.#host;
    const begunAtUs = nowUsOf(this.#host);
    options.store.read(KEYS.leader, (error, value) => {
      const tookUs = nowUsOf(this.#host) - begunAtUs;
      if (error !== undefined) {
        problems.set(
          'silence',
          `the store at ${options.store.place} does not answer: ${error.message}`,
        );
        done('unanswered');
        return;
      }
      problems.clear('silence');
      if (tookUs < SLOW_US) problems.clear('slowness');
      else {
        const message = `the store at ${options.store.place} took ${Math.round(tookUs / 1000)} ms for a read: if reads take longer than half a second, the leader cannot renew leases or fail over`;
        problems.set('slowness', message);
      }
      this.#tickUs = tookUs;
      const leads = value?.version === this.#version;
      if (leads) this.#seenAtUs = begunAtUs;
      done(leads ? 'leads' : 'replaced');
      if (!leads) this.#end();
    });
  }

  /** Periodically responds to peers that look for a leader, and checks that the log is intact. */
  #probePeers(): void {
    const nowUs = nowUsOf(this.#host);
    if (this.#isLookingAround || nowUs - this.#probedAtUs < SIGN_MS * 1000) return;
    this.#isLookingAround = true;
    this.#probedAtUs = nowUs;
    this.#host.run(this.#probeSteps(), () => {
      this.#isLookingAround = false;
    });
  }

  *#probeSteps(): Coroutine<void> {
    const { options, log } = this.#host;
    const { store } = options;
    const sought = (yield* read(store, KEYS.seek))?.version;
    if (sought !== this.#soughtBefore) {
      const demands = [{ key: KEYS.leader, version: this.#version }];
      const bytes = new Uint8Array(1);
      yield* waitFor<WriteOutcome>((done) =>
        store.write({ key: KEYS.alive, bytes, expected: 'any', demands }, done),
      );
      this.#soughtBefore = sought;
    }
    if (!(yield* log.isWhole())) this.#end();
  }
}
