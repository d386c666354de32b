/**
 * Drives the state machine: applies entries and snapshots in commit order, and takes snapshots.
 *
 * Restoring reads the snapshot from disk, and entries committed meanwhile are queued. A snapshot
 * captures the state at the moment it starts, and is written in pieces while further entries are
 * applied.
 */
import { crc32 } from 'node:zlib';
import { invariant, SystemError } from '../base/runtime/index.ts';
import type { SessionAnswer, SessionStateMachine } from './sessions.ts';
import { runCoroutine, waitFor, type Coroutine } from '../base/runtime/coroutine.ts';
import type { SnapshotStore } from './stores.ts';
import type { Entry, Index, SnapshotMetadata } from './types.ts';

const READ_BYTES = 1024 * 1024;

export interface PeerMachineHandler {
  onAnswer(answer: SessionAnswer): void;
  /** Everything through `index` is applied; `isRestored` if that was done by a snapshot. */
  onApplied(index: Index, isRestored: boolean): void;
  onSnapshot(snapshot: SnapshotMetadata): void;
  onFailure(error: SystemError): void;
}

type Work =
  | { readonly kind: 'apply'; readonly entries: readonly Entry[] }
  | { readonly kind: 'restore'; readonly snapshot: SnapshotMetadata };

export class PeerMachine {
  readonly #machine: SessionStateMachine;
  readonly #snapshots: SnapshotStore;
  readonly #handler: PeerMachineHandler;
  #work: Work[] = [];
  #isRestoring = false;
  #isSaving = false;
  #bytesSinceSnapshot = 0;
  #applied: Index;

  /** @param applied the index of the state machine's current state. */
  constructor(
    machine: SessionStateMachine,
    snapshots: SnapshotStore,
    applied: Index,
    handler: PeerMachineHandler,
  ) {
    this.#machine = machine;
    this.#snapshots = snapshots;
    this.#applied = applied;
    this.#handler = handler;
  }

  /** The state machine's actual index. The core learns of it slightly later. */
  get applied(): Index {
    return this.#applied;
  }

  get isSaving(): boolean {
    return this.#isSaving;
  }

  get bytesSinceSnapshot(): number {
    return this.#bytesSinceSnapshot;
  }

  apply(entries: readonly Entry[]): void {
    this.#work.push({ kind: 'apply', entries });
    this.#proceed();
  }

  restore(snapshot: SnapshotMetadata): void {
    this.#work.push({ kind: 'restore', snapshot });
    this.#proceed();
  }

  /** @param about the last applied entry, and the configuration at that index. */
  save(about: Pick<SnapshotMetadata, 'index' | 'term' | 'configuration'>): void {
    invariant(!this.#isSaving, 'a snapshot is already being saved');
    this.#isSaving = true;
    this.#bytesSinceSnapshot = 0;
    // Capture the state now, before anything else is applied.
    const pieces = this.#machine.snapshot();
    runCoroutine(this.#saveSteps(pieces, about), (outcome) => {
      this.#isSaving = false;
      if ('value' in outcome) this.#handler.onSnapshot(outcome.value);
      else this.#fail(outcome.thrown);
    });
  }

  #proceed(): void {
    while (!this.#isRestoring) {
      // A restore supersedes all earlier queued work.
      const from = this.#work.findLastIndex(({ kind }) => kind === 'restore');
      if (from > 0) this.#work.splice(0, from);
      const work = this.#work.shift();
      if (work === undefined) return;
      if (work.kind === 'apply') this.#apply(work.entries);
      else this.#beginRestore(work.snapshot);
    }
  }

  #apply(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    for (const entry of entries) {
      if (entry.kind !== 'data') continue;
      this.#bytesSinceSnapshot += entry.bytes.length;
      this.#handler.onAnswer(this.#machine.apply(entry.bytes, entry.index));
    }
    this.#applied = last.index;
    this.#handler.onApplied(last.index, false);
  }

  #beginRestore(snapshot: SnapshotMetadata): void {
    this.#isRestoring = true;
    runCoroutine(restoreSteps(this.#machine, this.#snapshots, snapshot), (outcome) => {
      if ('thrown' in outcome) {
        this.#fail(outcome.thrown);
        return;
      }
      this.#isRestoring = false;
      const isOvertaken = this.#work.some(({ kind }) => kind === 'restore');
      invariant(outcome.value || isOvertaken, 'the snapshot to restore is missing');
      if (outcome.value) {
        this.#applied = snapshot.index;
        this.#handler.onApplied(snapshot.index, true);
      }
      this.#proceed();
    });
  }

  *#saveSteps(
    pieces: Iterable<Uint8Array>,
    about: Pick<SnapshotMetadata, 'index' | 'term' | 'configuration'>,
  ): Coroutine<SnapshotMetadata> {
    const sink = this.#snapshots.create();
    let sizeBytes = 0;
    let checksum = 0;
    for (const piece of pieces) {
      sizeBytes += piece.length;
      checksum = crc32(piece, checksum);
      yield* waitFor((done) => sink.write(piece, done));
    }
    const snapshot = { ...about, sizeBytes, checksum };
    yield* waitFor((done) => sink.finish(snapshot, done));
    return snapshot;
  }

  #fail(thrown: unknown): void {
    if (!(thrown instanceof SystemError)) throw thrown;
    this.#handler.onFailure(thrown);
  }
}

/**
 * Reads a snapshot and restores the state machine from it.
 * @returns false if the snapshot has been replaced by newer ones.
 */
export function* restoreSteps(
  machine: SessionStateMachine,
  snapshots: SnapshotStore,
  snapshot: SnapshotMetadata,
): Coroutine<boolean> {
  const pieces: Uint8Array[] = [];
  for (let offset = 0; offset < snapshot.sizeBytes;) {
    const from = offset;
    const piece = yield* waitFor<Uint8Array | undefined>((done) =>
      snapshots.read(snapshot, from, READ_BYTES, done),
    );
    if (piece === undefined) return false;
    invariant(piece.length > 0, 'the snapshot is shorter than its metadata says');
    pieces.push(piece);
    offset += piece.length;
  }
  machine.restore(pieces);
  return true;
}
