/** What a data file holds, for deciding whether it may be removed without a load. */
import type { Disk, Done } from '../../base/runtime/index.ts';
import { DAMAGED, DataFileReader } from './data-file.ts';
import { decodeHead, keysOf } from './file-format.ts';

export interface SavedSummary {
  readonly stoppedAtMs: number;
  readonly keys: number;
  readonly isStandalone: boolean;
  /** Whether the tenant `default` had function libraries. */
  readonly hasLibraries: boolean;
}

/** The result is undefined for a file that this release can never load. */
export function summarizeDataFile(disk: Disk, done: Done<SavedSummary | undefined>): void {
  new DataFileReader(disk).open((error, payload) => {
    const head = error === undefined ? decodeHead(payload) : undefined;
    if (head === undefined) {
      done(error?.code === DAMAGED ? undefined : error, undefined);
      return;
    }
    const { stoppedAtMs, cluster, libraries } = head;
    const hasLibraries = libraries.length > 0;
    done(undefined, { stoppedAtMs, keys: keysOf(head), isStandalone: !cluster, hasLibraries });
  });
}
