/**
 * Reads the state of a stopped peer from its disk, to recover a group that has lost its majority.
 *
 * All entries of its log are applied. Only the group could tell which were committed, but they
 * include every write that was committed with this peer's acknowledgement.
 */
import type { Runtime } from '../base/runtime/index.ts';
import { restoreSteps } from './peer-machine.ts';
import { openLogOf, openSnapshots } from './peer-open.ts';
import { reconcile } from './recovery.ts';
import { SESSION_LIMITS, SESSION_RULES, SessionStateMachine } from './sessions.ts';
import { waitFor, type Coroutine } from '../base/runtime/coroutine.ts';
import type { StateMachine } from './stores.ts';
import { StorageError, runStorageSteps } from '../base/wal/storage-error.ts';
import { ownerSteps } from './log-owner.ts';

export interface StoppedPeer {
  readonly runtime: Runtime;
  /** As in `PeerOptions`. */
  readonly directory: string;
  /** Receives the state. */
  readonly stateMachine: StateMachine;
}

/** @param done an error's message names the directory and the cause */
export function readStoppedPeer(
  peer: StoppedPeer,
  done: (error: StorageError | undefined) => void,
): void {
  runStorageSteps(
    readSteps(peer),
    peer.directory,
    ({ message }) => `the state in ${peer.directory} cannot be read: ${message}`,
    ({ error }) => done(error),
  );
}

function* readSteps({ runtime, directory, stateMachine }: StoppedPeer): Coroutine<void> {
  const owner = yield* ownerSteps(runtime.disk, directory);
  if (owner === undefined) {
    const message = `${directory} contains no peer data: pass the --data-dir of a meta peer`;
    throw new StorageError('unusable', directory, message);
  }
  const options = { runtime, directory, ...owner };
  const snapshots = yield* openSnapshots(options);
  try {
    const { log, contents: found } = yield* openLogOf(options, snapshots);
    try {
      const { snapshot, entries } = reconcile(found, snapshots.latest).contents;
      const machine = new SessionStateMachine(stateMachine, SESSION_LIMITS, SESSION_RULES);
      if (snapshot !== undefined) yield* restoreSteps(machine, snapshots, snapshot);
      for (const { index, kind, bytes } of entries) {
        if (kind === 'data' && index > (snapshot?.index ?? 0)) machine.apply(bytes, index);
      }
    } finally {
      yield* waitFor((done) => log.close(done));
    }
  } finally {
    yield* waitFor((done) => snapshots.close(done));
  }
}
