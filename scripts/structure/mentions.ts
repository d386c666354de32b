/** Checks that the files named in comments exist. */
import { posix } from 'node:path';
import type { Sources } from './sources.ts';

/**
 * One line for each file that a comment names but that does not exist. A name is resolved from the
 * commenting file's folder, or from any folder above it.
 *
 * @param exists takes a path from the repository's root
 */
export function wrongMentions(
  sources: Sources,
  exists: (path: string) => boolean,
): readonly string[] {
  const isSeenFrom = (folder: string, mention: string): boolean =>
    exists(posix.join(folder, mention)) ||
    (folder !== '.' && isSeenFrom(posix.dirname(folder), mention));
  return [...sources].flatMap(([path, { mentions }]) =>
    mentions
      .filter((mention) => !isSeenFrom(posix.dirname(path), mention))
      .map((mention) => `${path} names ${mention}, which is not there`),
  );
}
