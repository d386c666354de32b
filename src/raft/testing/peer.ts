/**
 * One peer of a test world: a core, an in-memory disk, and a state machine that keeps a list.
 *
 * The test decides when a write becomes durable, and which writes survive a crash.
 */
import { crc32 } from 'node:zlib';
import { encodeConfiguration, initialConfiguration } from '../../base/wal/configuration.ts';
import { RaftCore } from '../core.ts';
import type { Effects, Input, Persist, ProposalOutcome, ReadOutcome } from '../effects.ts';
import type { RaftIdentity, RaftLimits } from '../options.ts';
import { reconcile } from '../recovery.ts';
import type { RaftChecker } from '../checker/checker.ts';
import type { Rules } from '../rules.ts';
import { SessionStateMachine, SESSION_LIMITS } from '../sessions.ts';
import type { SessionAnswer, SessionRules } from '../sessions.ts';
import type { StateMachine } from '../stores.ts';
import { asIndex, asTerm } from '../types.ts';
import type { Configuration, Entry, Index, PeerId, SnapshotMetadata } from '../types.ts';
import { concat, MemoryDisk } from './disk.ts';

/** Records every command in the order applied, and returns its position. */
export class ListMachine implements StateMachine {
  commands: string[] = [];
  /** Digest of all commands. */
  digest = 0;
  readonly #onApply: (index: Index, digest: number, command: string) => void;

  /** @param onApply called after each command, with the digest of all applied so far */
  constructor(onApply: (index: Index, digest: number, command: string) => void = () => undefined) {
    this.#onApply = onApply;
  }

  apply(command: Uint8Array, index: Index): Uint8Array {
    const text = new TextDecoder().decode(command);
    this.#add(text);
    this.#onApply(index, this.digest, text);
    return new TextEncoder().encode(String(this.commands.length));
  }

  snapshot(): Iterable<Uint8Array> {
    return [new TextEncoder().encode(JSON.stringify(this.commands))];
  }

  restore(pieces: Iterable<Uint8Array>): void {
    const parsed: unknown = JSON.parse(new TextDecoder().decode(concat(pieces)));
    this.commands = [];
    this.digest = 0;
    if (Array.isArray(parsed)) for (const command of parsed) this.#add(String(command));
  }

  #add(command: string): void {
    this.commands.push(command);
    this.digest = crc32(`${command} `, this.digest);
  }
}

export interface TestPeerOptions {
  readonly identity: RaftIdentity;
  readonly limits: RaftLimits;
  readonly rules: Rules;
  /** `undefined`: commands are applied as they are, without sessions. */
  readonly sessionRules: SessionRules | undefined;
  readonly random: { uint32(): number };
  /** The checker, which sees everything that the peer does. */
  readonly checker: RaftChecker;
  /** Called for every step, before its effects are performed. */
  readonly observe: (peer: TestPeer, effects: Effects) => void;
}

export class TestPeer {
  readonly id: PeerId;
  readonly disk = new MemoryDisk();
  readonly #options: TestPeerOptions;
  #core: RaftCore | undefined;
  machine: ListMachine;
  #sessions: SessionStateMachine | undefined;
  /** Writes that the core has requested and that are not durable yet. */
  writes: Persist[] = [];
  reads: ReadOutcome[] = [];
  proposals: ProposalOutcome[] = [];
  answers: SessionAnswer[] = [];
  lastEffects: Effects | undefined;

  constructor(options: TestPeerOptions) {
    this.id = options.identity.id;
    this.#options = options;
    this.machine = this.#newMachine();
  }

  get core(): RaftCore {
    if (this.#core === undefined) throw new Error(`${this.id} is down`);
    return this.#core;
  }

  get isUp(): boolean {
    return this.#core !== undefined;
  }

  /** Writes the first entry of a new cluster to the disk. */
  bootstrap(voters: Configuration['addresses']): void {
    const bytes = encodeConfiguration(initialConfiguration(voters));
    const term = asTerm(1);
    this.disk.entries = [{ index: asIndex(1), term, kind: 'configuration', bytes }];
    this.disk.hardState = { term, vote: undefined };
  }

  start(nowUs: number): void {
    const { identity, limits, rules, random } = this.#options;
    const { latest } = this.disk;
    const { contents, repair } = reconcile(this.disk.contents, latest?.metadata);
    if (repair !== 'none') this.disk.repair(contents);
    this.machine = this.#newMachine();
    if (latest !== undefined) (this.#sessions ?? this.machine).restore([latest.bytes]);
    this.#options.checker.opened(this.id, contents);
    this.#core = new RaftCore({ identity, limits, rules, random, contents, nowUs });
  }

  /** Stops at once. The first `completed` of the pending writes still reach the disk. */
  crash(completed: number, halfSnapshot: boolean): void {
    const reaching = this.writes.slice(0, completed);
    for (const [at, write] of reaching.entries()) {
      this.disk.persist(write, halfSnapshot && at === reaching.length - 1);
      if (halfSnapshot && write.snapshot !== undefined && at === reaching.length - 1) break;
    }
    this.writes = [];
    this.reads = [];
    this.proposals = [];
    this.answers = [];
    this.#core = undefined;
    this.#options.checker.ended(this.id);
  }

  step(input: Input, nowUs: number): Effects {
    const effects = this.core.step(input, nowUs);
    this.lastEffects = effects;
    this.#options.checker.stepped(this.id, this.core, input, effects, nowUs);
    this.#options.observe(this, effects);
    if (effects.persist !== undefined) this.writes.push(effects.persist);
    this.reads.push(...effects.reads);
    this.proposals.push(...effects.proposals);
    if (effects.restore !== undefined) this.#restore(effects.restore, nowUs);
    if (effects.apply.length > 0) this.#apply(effects.apply, nowUs);
    return effects;
  }

  /** Completes the first `count` writes, and reports the last one's sequence number to the core. */
  persist(count: number, nowUs: number): void {
    const done = this.writes.splice(0, count);
    for (const write of done) this.disk.persist(write);
    const last = done.at(-1);
    if (last !== undefined) this.step({ kind: 'persisted', sequence: last.sequence }, nowUs);
  }

  /** Stores a snapshot of what has been applied. */
  saveSnapshot(nowUs: number): void {
    const { log } = this.core;
    const term = log.termAt(log.applied);
    if (term === undefined || log.applied <= (this.disk.latest?.metadata.index ?? 0)) return;
    const bytes = concat((this.#sessions ?? this.machine).snapshot());
    const metadata: SnapshotMetadata = {
      index: log.applied,
      term,
      configuration: log.configurationAt(log.applied),
      sizeBytes: bytes.length,
      checksum: crc32(bytes),
    };
    this.#options.checker.saved(this.id, log.applied, this.machine.digest);
    this.disk.addSnapshot({ metadata, bytes });
    this.step({ kind: 'snapshotSaved', snapshot: metadata }, nowUs);
  }

  #apply(entries: readonly Entry[], nowUs: number): void {
    let index: Index = asIndex(0);
    for (const entry of entries) {
      if (entry.kind === 'data') {
        if (this.#sessions === undefined) this.machine.apply(entry.bytes, entry.index);
        else this.answers.push(this.#sessions.apply(entry.bytes, entry.index));
      }
      index = entry.index;
    }
    this.step({ kind: 'applied', index }, nowUs);
  }

  #restore(snapshot: SnapshotMetadata, nowUs: number): void {
    const stored = this.disk.readSnapshot(snapshot.index, 0, snapshot.sizeBytes);
    if (stored === undefined) throw new Error('the snapshot to restore is not on the disk');
    (this.#sessions ?? this.machine).restore([stored]);
    this.step({ kind: 'applied', index: snapshot.index }, nowUs);
  }

  #newMachine(): ListMachine {
    const { sessionRules, checker } = this.#options;
    const machine = new ListMachine((index, digest, command) =>
      checker.applied(this.id, index, digest, command),
    );
    this.#sessions = sessionRules && new SessionStateMachine(machine, SESSION_LIMITS, sessionRules);
    return machine;
  }
}
