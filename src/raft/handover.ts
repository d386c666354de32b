/**
 * Starts a group that takes over its state from another store, in two steps:
 *
 * 1. Each member prepares a directory. This gives the disk an id, and a placeholder state that says
 *    where the real one is.
 * 2. Once the members and the state are decided, each member writes both locally, as if a leader of
 *    term 1 had committed them and sent a snapshot.
 *
 * An unprepared disk never takes the id of a prepared one, whose votes it would not remember.
 */
import type { Address } from '../base/runtime/index.ts';
import { EMPTY_CONFIGURATION, initialConfiguration } from '../base/wal/configuration.ts';
import { HANDED_OVER_INDEX, PREPARED_INDEX } from './bootstrap.ts';
import { openLogOf, openSnapshots } from './peer-open.ts';
import { refuseUsed, runSeeding, writeState, type SeedOptions } from './seed.ts';
import { waitFor, type Coroutine } from '../base/runtime/coroutine.ts';
import type { PeerId } from './types.ts';
import { StorageError } from '../base/wal/storage-error.ts';
import { ownerSteps } from './log-owner.ts';

type Settled = (error: StorageError | undefined) => void;

/** The first step, in an empty directory. */
export function preparePeer(options: SeedOptions, peer: PeerId, done: Settled): void {
  runSeeding(prepareSteps(options, peer), options.directory, done);
}

/** The second step, which is idempotent. Fails if the directory is not a member's. */
export function handOverTo(
  options: SeedOptions,
  members: ReadonlyMap<PeerId, Address>,
  done: Settled,
): void {
  runSeeding(handOverSteps(options, members), options.directory, done);
}

function* prepareSteps(options: SeedOptions, peer: PeerId): Coroutine<void> {
  yield* refuseUsed(options);
  const snapshots = yield* openSnapshots({ ...options, peer });
  try {
    yield* writeState(snapshots, options.stateMachine, PREPARED_INDEX, EMPTY_CONFIGURATION);
    const { log } = yield* openLogOf({ ...options, peer }, snapshots);
    yield* waitFor((done) => log.close(done));
  } finally {
    yield* waitFor((done) => snapshots.close(done));
  }
}

function* handOverSteps(
  options: SeedOptions,
  members: ReadonlyMap<PeerId, Address>,
): Coroutine<void> {
  const { directory, runtime } = options;
  const peer = (yield* ownerSteps(runtime.disk, directory))?.peer;
  if (peer === undefined || !members.has(peer)) {
    const message = `${directory} is not the directory that was prepared for the metadata`;
    throw new StorageError('foreign', directory, message);
  }
  const snapshots = yield* openSnapshots({ ...options, peer });
  try {
    if (snapshots.latest?.index !== PREPARED_INDEX) return;
    const configuration = initialConfiguration(members);
    yield* writeState(snapshots, options.stateMachine, HANDED_OVER_INDEX, configuration);
  } finally {
    yield* waitFor((done) => snapshots.close(done));
  }
}
