/**
 * Opens a log: locks its directory, checks its owner, and recovers its contents.
 *
 * Another peer's data is refused and left untouched. So is a log that has lost entries, unless
 * `onDamage` is `repair`. Then the entries before the damage are rewritten, the damaged segments
 * are renamed, and the lost entries must be replicated again (`LogContents.lostThrough`).
 */
import type { FileLock } from '../runtime/index.ts';
import { inPortions, type Coroutine, waitFor } from '../runtime/coroutine.ts';
import {
  type LogContents,
  asTerm,
  type ClusterId,
  type PeerId,
  type SnapshotMetadata,
} from './records.ts';
import { type LogRuntime, type LogSettings, segmentName, WriteAheadLog } from './log.ts';
import { isDirectoryFixture, openLocked } from './directory.ts';
import { remedyFor, StorageError, runStorageSteps } from './storage-error.ts';
import { readSegmentHeader, STORE_ID_BYTES } from './format.ts';
import { LOG_START, recoverLog, type Recovery, type Segment } from './recovery.ts';

export interface LogOptions extends Partial<Omit<LogSettings, 'directory'>> {
  /** Relative to the disk's root, and used only for this log. Created if missing. */
  readonly directory: string;
  readonly cluster: ClusterId;
  readonly peer: PeerId;
  /**
   * The newest snapshot that actually exists. If it is older than the one that the log continues
   * from, the entries in between are lost. By default the log's record is trusted.
   */
  readonly snapshotHeld?: { readonly latest: SnapshotMetadata | undefined };
  /** What to do with a log that has lost entries. Default: `refuse`. */
  readonly onDamage?: 'refuse' | 'repair';
}

const LOG_DEFAULTS = Object.freeze({
  segmentBytesMax: 8 * 1024 * 1024,
  groupBytesMax: 1024 * 1024,
  onSync: () => undefined,
});

export interface OpenedLog {
  readonly log: WriteAheadLog;
  readonly contents: LogContents;
  /** The disk's id. A different disk under the same peer id is a different peer. */
  readonly store: Uint8Array;
}

export type LogOpening =
  | (OpenedLog & { readonly error: undefined })
  | { readonly error: StorageError };

export function openLog(
  runtime: LogRuntime,
  options: LogOptions,
  done: (opening: LogOpening) => void,
): void {
  const { directory } = options;
  runStorageSteps(
    new Opening(runtime, options).steps(),
    directory,
    ({ message, code }) =>
      `the log in ${directory} cannot be opened: ${message}. ${remedyFor(code)}`,
    (opened) => done(opened.error ? opened : { ...opened.value, error: undefined }),
  );
}

const NAME = /^(\d{8,15})\.wal(\.new|\.damaged)?$/;
class Opening {
  readonly #runtime: LogRuntime;
  readonly #options: LogOptions;
  readonly #directory: string;

  constructor(runtime: LogRuntime, options: LogOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#directory = options.directory;
  }

  steps(): Coroutine<OpenedLog> {
    return openLocked(this.#runtime.disk, this.#directory, (lock) => this.#open(lock));
  }

  *#open(lock: FileLock): Coroutine<OpenedLog> {
    const segments = yield* this.#readSegments();
    return yield* segments.length === 0 ? this.#create(lock) : this.#continue(lock, segments);
  }

  *#readSegments(): Coroutine<Segment[]> {
    const { disk } = this.#runtime;
    const names = yield* waitFor<readonly string[]>((done) => disk.list(this.#directory, done));
    const segments: Segment[] = [];
    for (const name of names) {
      if (isDirectoryFixture(name)) continue;
      const path = `${this.#directory}/${name}`;
      const parts = NAME.exec(name);
      if (parts === null) {
        const message = `${path} is not a log file, so ${this.#directory} is not this peer's: give it a data directory of its own.`;
        throw new StorageError('foreign', path, message);
      }
      const [, number, ending] = parts;
      // Left by a process that ended before the segment was durable.
      if (ending === '.new') yield* waitFor((done) => disk.remove(path, done));
      if (ending === undefined) segments.push(yield* this.#readSegment(path, Number(number)));
    }
    return segments.sort((a, b) => a.number - b.number);
  }

  *#readSegment(path: string, number: number): Coroutine<Segment> {
    const { disk } = this.#runtime;
    const size = yield* waitFor<number>((done) => disk.size(path, done));
    const bytes = yield* waitFor<Uint8Array>((done) => disk.read(path, 0, size, done));
    const read = readSegmentHeader(bytes);
    switch (read.kind) {
      case 'damaged':
        return { path, bytes, number, header: undefined, headerLength: 0 };
      case 'foreign': {
        const message = `${path} is not a cachectl log: move it away, or give this peer a data directory of its own.`;
        throw new StorageError('foreign', path, message);
      }
      case 'newerVersion': {
        const message = `${path} was written in format ${read.version} by a later release of cachectl: start this peer with that release.`;
        throw new StorageError('newerVersion', path, message);
      }
      case 'good':
        this.#checkOwner(path, 'cluster', read.header.cluster, this.#options.cluster);
        this.#checkOwner(path, 'peer', read.header.peer, this.#options.peer);
        if (read.header.number !== number) {
          const message = `${path} is segment ${read.header.number} of a log: rename it to ${segmentName(read.header.number)}.`;
          throw new StorageError('foreign', path, message);
        }
        return { path, bytes, number, header: read.header, headerLength: read.length };
    }
  }

  #checkOwner(path: string, what: 'cluster' | 'peer', found: string, own: string): void {
    if (found === own) return;
    const message = `${path} belongs to ${what} ${found}, and not to ${own}: correct the name of the ${what}, or give this peer a data directory of its own.`;
    throw new StorageError('foreign', path, message);
  }

  *#create(lock: FileLock): Coroutine<OpenedLog> {
    const store = this.#runtime.random.bytes(STORE_ID_BYTES);
    const contents: LogContents = {
      hardState: { term: asTerm(0), vote: undefined },
      snapshot: undefined,
      entries: [],
      lostThrough: undefined,
    };
    return yield* this.#begin(lock, store, contents, {
      next: { sequence: 1, previousChecksum: 0, resetsLog: true, records: [] },
      highestIndexes: new Map(),
      number: 1,
    });
  }

  *#continue(lock: FileLock, segments: readonly Segment[]): Coroutine<OpenedLog> {
    const store = this.#storeOf(segments);
    const reading = recoverLog(segments, store, this.#options.snapshotHeld);
    const recovery = yield* inPortions(this.#runtime.timers, reading);
    if ('fatal' in recovery) {
      const { path, offset, reason } = recovery.fatal;
      throw new StorageError(
        'damaged',
        path,
        `${path} is damaged at byte ${offset} (${reason}), so this peer's votes and acknowledgments are unknown. Remove this peer from the cluster, start it with an empty data directory, and add it again.`,
      );
    }
    if (recovery.next.resetsLog && this.#options.onDamage !== 'repair') {
      const [{ path, offset, reason }] = recovery.damages;
      throw new StorageError(
        'damaged',
        path,
        `${path} is damaged at byte ${offset} (${reason}): acknowledged entries or votes are lost. Restore the file, or remove this peer from the cluster, start it with an empty data directory, and add it again.`,
      );
    }
    this.#logFindings(recovery);
    // A segment whose groups are all repeated in the new segment is obsolete.
    const highestIndexes = new Map(recovery.highestIndexes);
    for (const { number, header } of segments) {
      if (header !== undefined && header.firstSequence >= recovery.next.sequence) {
        highestIndexes.delete(number);
      }
    }
    const number = segments[segments.length - 1].number + 1;
    const { contents, next } = recovery;
    const opened = yield* this.#begin(lock, store, contents, { next, highestIndexes, number });
    for (const segment of segments) {
      if (!highestIndexes.has(segment.number)) yield* this.#leave(segment, next.resetsLog);
    }
    return opened;
  }

  *#begin(
    lock: FileLock,
    store: Uint8Array,
    contents: LogContents,
    how: Pick<Recovery, 'next' | 'highestIndexes'> & { readonly number: number },
  ): Coroutine<OpenedLog> {
    const { cluster, peer, directory } = this.#options;
    const { hardState, snapshot, entries, lostThrough } = contents;
    const { next, number } = how;
    const end = entries.at(-1) ?? snapshot ?? LOG_START;
    const last = { index: end.index, term: end.term };
    const log = new WriteAheadLog(
      this.#runtime,
      { ...LOG_DEFAULTS, ...this.#options, directory },
      { store, cluster, peer },
      lock,
      {
        last,
        hardState,
        snapshot,
        lost: lostThrough,
        sequence: next.sequence,
        previousChecksum: next.previousChecksum,
        highestIndexes: how.highestIndexes,
      },
    );
    yield* log.beginSegment(number, next.resetsLog, { last, hardState, snapshot }, next.records);
    return { log, contents, store };
  }

  /** Removes an obsolete segment, or renames it for inspection if the log was damaged. */
  *#leave({ path, number }: Segment, isEvidence: boolean): Coroutine<void> {
    const { disk } = this.#runtime;
    const aside = `${this.#directory}/${segmentName(number)}.damaged`;
    if (isEvidence) yield* waitFor((done) => disk.rename(path, aside, done));
    else yield* waitFor((done) => disk.remove(path, done));
    yield* waitFor((done) => disk.syncDirectory(this.#directory, done));
  }

  #storeOf(segments: readonly Segment[]): Uint8Array {
    const headers = segments.flatMap(({ header }) => (header === undefined ? [] : [header]));
    const [first] = headers;
    if (first === undefined) {
      const [{ path }] = segments;
      throw new StorageError(
        'damaged',
        path,
        `${path} is damaged at byte 0 (the header), as is every other segment of the log. Remove this peer from the cluster, start it with an empty data directory, and add it again.`,
      );
    }
    const other = headers.find(({ store }) => hex(store) !== hex(first.store));
    if (other !== undefined) {
      const path = `${this.#directory}/${segmentName(other.number)}`;
      const message = `${path} belongs to a different log than ${segmentName(first.number)}: move the files back to their own directories.`;
      throw new StorageError('foreign', path, message);
    }
    return first.store;
  }

  #logFindings({ damages, tornBytes, next }: Recovery): void {
    const { log } = this.#runtime;
    const directory = this.#directory;
    if (tornBytes > 0) {
      log.write('info', 'the log ends in an incomplete write', { directory, tornBytes });
    }
    for (const { path, offset, reason } of damages) {
      const what = next.resetsLog ? 'entries are lost' : 'no acknowledged data is lost';
      log.write('warn', `the log is damaged: ${what}`, { path, offset, reason });
    }
  }
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}
