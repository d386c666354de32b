/**
 * Reconciles the snapshot store with the log at startup.
 *
 * A snapshot becomes durable before the log records it, so a crash can leave a snapshot that is
 * newer than the log knows. A damaged disk may also keep the snapshot and lose the log's tail.
 *
 * - If the log contains the snapshot's last entry, the log stays valid and only has to record the
 *   snapshot.
 * - Otherwise the snapshot came from a leader and was about to replace the log, or the entry was
 *   lost. All of the log's entries are discarded.
 */
import { asTerm, type SnapshotMetadata } from './types.ts';
import type { LogContents } from './stores.ts';

export interface Recovered {
  /** What the core starts from, once `repair` is durable. `snapshot` is the store's newest. */
  readonly contents: LogContents;
  /** `note`: record the snapshot in the log. `reset`: restart the log after the snapshot. */
  readonly repair: 'none' | 'note' | 'reset';
}

/** @param snapshot the newest in the snapshot store; never older than the one the log knows. */
export function reconcile(
  contents: LogContents,
  snapshot: SnapshotMetadata | undefined,
): Recovered {
  if (snapshot === undefined) return { contents, repair: 'none' };
  const isNoted = contents.snapshot?.index === snapshot.index;
  const [first] = contents.entries;
  // A log that begins right after the snapshot it has noted continues it, too.
  const continues =
    contents.entries.some(
      ({ index, term }) => index === snapshot.index && term === snapshot.term,
    ) ||
    (isNoted && (first === undefined || first.index > snapshot.index));
  if (isNoted && continues) return { contents, repair: 'none' };
  if (continues) return { contents: { ...contents, snapshot }, repair: 'note' };
  // The snapshot's term may not have become durable. In that case no vote was cast in it.
  const { hardState } = contents;
  const isBehind = hardState.term < snapshot.term;
  return {
    contents: {
      ...contents,
      hardState: isBehind ? { term: asTerm(snapshot.term), vote: undefined } : hardState,
      snapshot,
      entries: [],
    },
    repair: 'reset',
  };
}
