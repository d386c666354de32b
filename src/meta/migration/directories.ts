/**
 * Numbered subdirectories of a peer's data directory. Metadata that is migrated back from an
 * external store forms a new group, so it gets a new subdirectory. The highest number is current:
 * it is prepared before the migration, and points to the external store until then.
 */
import type { Disk, Done } from '../../base/runtime/index.ts';

const NUMBER = /^[1-9]\d*$/;

/** @param done gets the current directory */
export function currentDirectory(
  disk: Pick<Disk, 'list'>,
  directory: string,
  done: Done<string>,
): void {
  newestNumber(disk, directory, (error, newest) =>
    done(error, newest === 0 ? directory : `${directory}/${newest}`),
  );
}

/** @param done gets the path of the next, unused directory */
export function nextDirectory(
  disk: Pick<Disk, 'list'>,
  directory: string,
  done: Done<string>,
): void {
  newestNumber(disk, directory, (error, newest) => done(error, `${directory}/${newest + 1}`));
}

function newestNumber(disk: Pick<Disk, 'list'>, directory: string, done: Done<number>): void {
  disk.list(directory, (error, names) => {
    const numbers =
      error === undefined ? names.filter((name) => NUMBER.test(name)).map(Number) : [];
    done(error?.code === 'ENOENT' ? undefined : error, Math.max(0, ...numbers));
  });
}
