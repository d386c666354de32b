/** Locks a directory for one process. */
import { SystemError, type Disk, type FileLock } from '../runtime/index.ts';
import { type Coroutine, waitFor } from '../runtime/coroutine.ts';
import { StorageError } from './storage-error.ts';

const LOCK_NAME = 'LOCK';

/** Whether a name is not data: the lock file, or `lost+found` at the root of a volume. */
export function isDirectoryFixture(name: string): boolean {
  return name === LOCK_NAME || name === 'lost+found';
}

/**
 * Creates and locks the directory, and hands the lock to `open`. It is released if that fails.
 *
 * @throws {StorageError} `locked` if a running process holds the lock.
 */
export function* openLocked<Opened>(
  disk: Disk,
  directory: string,
  open: (lock: FileLock) => Coroutine<Opened>,
): Coroutine<Opened> {
  yield* waitFor((done) => disk.makeDirectory(directory, done));
  const lock = yield* lockDirectory(disk, directory);
  try {
    return yield* open(lock);
  } catch (error) {
    yield* waitFor((done) => lock.release(done));
    throw error;
  }
}

function* lockDirectory(disk: Disk, directory: string): Coroutine<FileLock> {
  const path = `${directory}/${LOCK_NAME}`;
  try {
    return yield* waitFor<FileLock>((done) => disk.lock(path, done));
  } catch (error) {
    if (!(error instanceof SystemError) || error.code !== 'EBUSY') throw error;
    const message = `${directory} is in use: a running process holds ${path}. Stop that one, or give this peer a data directory of its own.`;
    throw new StorageError('locked', path, message);
  }
}
