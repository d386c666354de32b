/** Errors of the log and snapshot directories. Messages name the file and the remedy. */
import { runCoroutine, type Coroutine } from '../runtime/coroutine.ts';
import { SystemError } from '../runtime/index.ts';

/**
 * - `locked`: a running process uses the directory.
 * - `foreign`: it holds other files, or the data of another cluster or peer.
 * - `newerVersion`: a later release wrote it.
 * - `damaged`: the disk has lost or corrupted acknowledged data.
 * - `unusable`: a disk operation failed: full, read-only or broken.
 */
export type StorageErrorCode = 'locked' | 'foreign' | 'newerVersion' | 'damaged' | 'unusable';

export class StorageError extends Error {
  override readonly name = 'StorageError';
  readonly code: StorageErrorCode;
  /** Relative to the disk's root. */
  readonly path: string;

  /** @param cause the underlying disk error */
  constructor(code: StorageErrorCode, path: string, message: string, cause?: Error) {
    super(message, cause === undefined ? {} : { cause });
    this.code = code;
    this.path = path;
  }
}

/**
 * Runs steps that use a directory. A disk error becomes an `unusable` error, and any other exception
 * except a `StorageError` is rethrown.
 *
 * @param describe the message for a disk error
 */
export function runStorageSteps<Result>(
  steps: Coroutine<Result>,
  directory: string,
  describe: (error: SystemError) => string,
  done: (outcome: { error: undefined; value: Result } | { error: StorageError }) => void,
): void {
  runCoroutine(steps, (outcome) => {
    if ('value' in outcome) return done({ error: undefined, value: outcome.value });
    const { thrown } = outcome;
    if (thrown instanceof StorageError) return done({ error: thrown });
    if (!(thrown instanceof SystemError)) throw thrown;
    done({ error: new StorageError('unusable', directory, describe(thrown), thrown) });
  });
}

/** The remedy for a disk error, by its POSIX code. */
export function remedyFor(code: string): string {
  switch (code) {
    case 'ENOSPC':
    case 'EDQUOT':
      return 'Free some disk space, then restart this peer.';
    case 'EROFS':
    case 'EACCES':
    case 'EPERM':
      return 'Make the directory writable for this process, then restart this peer.';
    default:
      return 'Check the disk, then restart or replace this peer.';
  }
}
