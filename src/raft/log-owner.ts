/** Reads which peer owns a log directory, without opening the log. */
import { SystemError, type Disk } from '../base/runtime/index.ts';
import { runCoroutine, type Coroutine, waitFor } from '../base/runtime/coroutine.ts';
import { asClusterId, asPeerId, type ClusterId, type PeerId } from './types.ts';
import { readSegmentHeader, SEGMENT_HEADER_BYTES_MAX } from '../base/wal/format.ts';

interface Owner {
  readonly cluster: ClusterId;
  readonly peer: PeerId;
}

type LogOwner =
  /** `peer` is undefined if there is no log, or no valid segment header. */
  | { readonly error: undefined; readonly peer: PeerId | undefined }
  | { readonly error: SystemError };

/** @param directory as in `PeerOptions` */
export function readLogOwner(disk: Disk, directory: string, done: (owner: LogOwner) => void): void {
  runCoroutine(ownerSteps(disk, directory), (outcome) => {
    if ('value' in outcome) done({ error: undefined, peer: outcome.value?.peer });
    else if (outcome.thrown instanceof SystemError) done({ error: outcome.thrown });
    else throw outcome.thrown;
  });
}

/** @param parent as `PeerOptions.directory` */
export function* ownerSteps(disk: Disk, parent: string): Coroutine<Owner | undefined> {
  const directory = `${parent}/log`;
  const names = yield* waitFor<readonly string[]>((done) =>
    disk.list(directory, (error, found) => {
      if (error?.code === 'ENOENT') done(undefined, []);
      else done(error, found);
    }),
  );
  for (const name of names.filter((one) => one.endsWith('.wal'))) {
    const path = `${directory}/${name}`;
    const bytes = yield* waitFor<Uint8Array>((done) =>
      disk.read(path, 0, SEGMENT_HEADER_BYTES_MAX, done),
    );
    const read = readSegmentHeader(bytes);
    if (read.kind !== 'good') continue;
    const { cluster, peer } = read.header;
    return { cluster: asClusterId(cluster), peer: asPeerId(peer) };
  }
  return undefined;
}
