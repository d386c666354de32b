/**
 * Initializes a peer's data with an existing state, as its first snapshot.
 *
 * Peers of a new cluster that are seeded with the same state agree on it, as if it had been applied
 * in term 1. The directory must be empty: existing data is never overwritten.
 */
import { crc32 } from 'node:zlib';
import type { Runtime } from '../base/runtime/index.ts';
import { EMPTY_CONFIGURATION } from '../base/wal/configuration.ts';
import { SEED_INDEX } from './bootstrap.ts';
import { SESSION_LIMITS, SESSION_RULES, SessionStateMachine } from './sessions.ts';
import {
  openSnapshotStore,
  type FileSnapshotStore,
  type SnapshotStoreOpening,
} from './snapshot-store.ts';
import { waitFor, type Coroutine } from '../base/runtime/coroutine.ts';
import type { StateMachine } from './stores.ts';
import { asIndex, asTerm, type ClusterId, type Configuration } from './types.ts';
import { StorageError, runStorageSteps } from '../base/wal/storage-error.ts';

export interface SeedOptions {
  readonly runtime: Runtime;
  readonly cluster: ClusterId;
  /** As in `PeerOptions`. */
  readonly directory: string;
  /** Holds the state. */
  readonly stateMachine: StateMachine;
}

/** @param done an error's message names the directory and the cause */
export function seedPeer(
  options: SeedOptions,
  done: (error: StorageError | undefined) => void,
): void {
  runSeeding(seedSteps(options), options.directory, done);
}

export function runSeeding(
  steps: Coroutine<void>,
  directory: string,
  done: (error: StorageError | undefined) => void,
): void {
  runStorageSteps(
    steps,
    directory,
    ({ message }) => `the state cannot be written to ${directory}: ${message}`,
    ({ error }) => done(error),
  );
}

function* seedSteps(options: SeedOptions): Coroutine<void> {
  const { runtime, cluster } = options;
  yield* refuseUsed(options);
  const directory = `${options.directory}/snapshots`;
  const opening = yield* waitFor<SnapshotStoreOpening>((done) =>
    openSnapshotStore(runtime, { directory, cluster }, (opened) => done(undefined, opened)),
  );
  if (opening.error !== undefined) throw opening.error;
  // The members are recorded when the group is founded.
  yield* writeState(opening.store, options.stateMachine, SEED_INDEX, EMPTY_CONFIGURATION);
  yield* waitFor((done) => opening.store.close(done));
}

export function* refuseUsed({ runtime, directory }: SeedOptions): Coroutine<void> {
  const names = yield* waitFor<readonly string[]>((done) =>
    runtime.disk.list(directory, (error, found) => {
      if (error?.code === 'ENOENT') done(undefined, []);
      else done(error, found);
    }),
  );
  if (names.length === 0) return;
  const message = `${directory} already holds the data of a peer: restore into an empty directory`;
  throw new StorageError('unusable', directory, message);
}

/** Writes the state as a snapshot at `index` in term 1. */
export function* writeState(
  store: FileSnapshotStore,
  stateMachine: StateMachine,
  index: number,
  configuration: Configuration,
): Coroutine<void> {
  const machine = new SessionStateMachine(stateMachine, SESSION_LIMITS, SESSION_RULES);
  const sink = store.create();
  let sizeBytes = 0;
  let checksum = 0;
  for (const piece of machine.snapshot()) {
    sizeBytes += piece.length;
    checksum = crc32(piece, checksum);
    yield* waitFor((done) => sink.write(piece, done));
  }
  const place = { index: asIndex(index), term: asTerm(1) };
  yield* waitFor((done) => sink.finish({ ...place, configuration, sizeBytes, checksum }, done));
}
