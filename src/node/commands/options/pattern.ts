/** Glob patterns in arguments. */
import { BYTES_AT_ONCE } from '../../exec/work.ts';
import { WorkingMemoryError } from '../../exec/working-memory.ts';
import {
  compiledBytesMax,
  globMatcher,
  type GlobMatcher,
  type GlobOptions,
} from '../../request/glob.ts';

/** Aborts the command if the compiled pattern, up to 34 times as large, would take long to build. */
export function matcherOf(pattern: Uint8Array, options: GlobOptions = {}): GlobMatcher {
  if (
    pattern.length > BYTES_AT_ONCE ||
    compiledBytesMax(pattern, options.ignoreCase) > BYTES_AT_ONCE
  ) {
    throw new WorkingMemoryError(`ERR the pattern is too long: it has ${pattern.length} bytes`);
  }
  return globMatcher(pattern, options);
}
