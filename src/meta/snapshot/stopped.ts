/** The metadata in a stopped peer's data directory. */
import { storedSettingsSchema, METADATA_KEYS, type Revision } from '../../model/index.ts';
import { readStoppedPeer } from '../../raft/index.ts';
import type { Runtime } from '../../base/runtime/index.ts';
import { currentDirectory } from '../migration/index.ts';
import { StoreMachine, type Entry } from '../store/index.ts';

export interface StoppedState {
  readonly clusterId: string;
  readonly revision: Revision;
  readonly entries: readonly Entry[];
}

/** @param done gets the state, or an error that says why it cannot be read */
export function readStoppedState(
  runtime: Runtime,
  directory: string,
  done: (outcome: StoppedState | Error) => void,
): void {
  currentDirectory(runtime.disk, directory, (error, current) => {
    if (error === undefined) readFrom(runtime, current, done);
    else done(error);
  });
}

function readFrom(
  runtime: Runtime,
  directory: string,
  done: (outcome: StoppedState | Error) => void,
): void {
  const machine = new StoreMachine(runtime.timers);
  readStoppedPeer({ runtime, directory, stateMachine: machine }, (error) => {
    const { keyspace } = machine;
    const settings = keyspace.get(METADATA_KEYS.settings);
    if (error !== undefined) {
      done(error);
    } else if (settings === undefined) {
      done(new Error('no metadata found: this peer has never joined a cluster'));
    } else {
      const { id: clusterId } = storedSettingsSchema.parse(JSON.parse(settings.value));
      done({ clusterId, revision: keyspace.revision, entries: keyspace.list('') });
    }
  });
}
