/**
 * The write-ahead log: a peer's entries, term and vote, in segment files of one directory.
 *
 * - One group of records is appended and synced at a time. Batches that arrive meanwhile form the
 *   next group (group commit), so none waits for a timer.
 * - A disk error is fatal, and all later calls fail. Nothing is retried, because after a failed
 *   sync the kernel marks the data as written.
 * - Opening starts a new segment that repeats the last group of the previous one. So the process
 *   relies only on data that it synced itself, a torn tail is left in place, and no file is ever
 *   truncated.
 * - A segment is renamed into place once it is durable, and the directory is synced before use.
 *
 * See `format.ts` for the format, and `open.ts` and `recovery.ts` for startup.
 */
import { invariant, SystemError } from '../runtime/index.ts';
import type { AppendFile, FileLock, Runtime } from '../runtime/index.ts';
import { runCoroutine, type Coroutine, waitFor } from '../runtime/coroutine.ts';
import type {
  LogBatch,
  LogStore,
  HardState,
  Index,
  Position,
  SnapshotMetadata,
} from './records.ts';
import { remedyFor } from './storage-error.ts';
import { encodeGroup, encodeSegmentHeader, recordBytes, seedOf, type WalRecord } from './format.ts';
import { comparePositions } from './recovery.ts';

type Finish = (error: SystemError | undefined) => void;

export type LogRuntime = Pick<Runtime, 'clock' | 'disk' | 'log' | 'random' | 'timers'>;

/** One append and its sync. */
export interface SyncReport {
  readonly bytes: number;
  readonly batches: number;
  readonly durationUs: number;
}

export interface LogSettings {
  readonly directory: string;
  /** A new segment is started once the current one reaches this size. */
  readonly segmentBytesMax: number;
  /** A group takes no more batches once it reaches this size. */
  readonly groupBytesMax: number;
  readonly onSync: (report: SyncReport) => void;
}

export interface LogIdentity {
  readonly store: Uint8Array;
  readonly cluster: string;
  readonly peer: string;
}

/** The state that starts each segment, so that earlier segments can be deleted. */
interface LogState {
  readonly last: Position;
  readonly hardState: HardState;
  readonly snapshot: SnapshotMetadata | undefined;
}

/** A batch that is to be written. */
interface Waiting extends LogState {
  readonly records: readonly WalRecord[];
  readonly bytes: number;
  readonly dropTo: Index | undefined;
  readonly done: Finish;
}

interface OpenSegment {
  readonly number: number;
  readonly file: AppendFile;
  bytes: number;
}

const SLOW_SYNC_US = 1_000_000;

export function segmentName(number: number): string {
  return `${String(number).padStart(8, '0')}.wal`;
}

export class WriteAheadLog implements LogStore {
  readonly #runtime: LogRuntime;
  readonly #settings: LogSettings;
  readonly #identity: LogIdentity;
  readonly #lock: FileLock;
  readonly #seed: number;

  /** The state after the last accepted batch. */
  #state: LogState;
  #lost: Position | undefined;
  #sequence: number;
  #previousChecksum: number;
  #segment: OpenSegment | undefined;
  /** The highest index in each segment, oldest first. The last segment is the active one. */
  readonly #highestIndexes: Map<number, number>;
  /** Segments before this one are not needed any more. */
  #firstNeeded = 0;
  /** Entries through this index are not needed any more. */
  #dropTo = 0;

  #queue: Waiting[] = [];
  #isWriting = false;
  #isRemoving = false;
  #failure: SystemError | undefined;
  #closing: Finish | undefined;

  /** Only for `openLog`, which recovers the starting state. Call `beginSegment` next. */
  constructor(
    runtime: LogRuntime,
    settings: LogSettings,
    identity: LogIdentity,
    lock: FileLock,
    start: LogState & {
      readonly lost: Position | undefined;
      readonly sequence: number;
      readonly previousChecksum: number;
      readonly highestIndexes: ReadonlyMap<number, number>;
    },
  ) {
    this.#runtime = runtime;
    this.#settings = settings;
    this.#identity = identity;
    this.#lock = lock;
    this.#seed = seedOf(identity.store);
    this.#state = start;
    this.#lost = start.lost;
    this.#sequence = start.sequence;
    this.#previousChecksum = start.previousChecksum;
    this.#highestIndexes = new Map(start.highestIndexes);
  }

  append(batch: LogBatch, done: Finish): void {
    const { hardState, snapshot, entries } = batch;
    const records: WalRecord[] = [];
    let { last } = this.#state;
    if (hardState !== undefined) records.push({ kind: 'hardState', hardState });
    if (snapshot !== undefined) {
      records.push({ kind: 'snapshot', snapshot, resetsLog: true });
      last = { index: snapshot.index, term: snapshot.term };
    }
    entries.forEach((entry, place) => {
      const follows = place === 0 ? entry.index <= last.index + 1 : entry.index === last.index + 1;
      invariant(follows && entry.index > 0, 'the entry does not follow the log');
      records.push({ kind: 'entry', entry });
      last = { index: entry.index, term: entry.term };
    });
    this.#enqueue({
      last,
      hardState: hardState ?? this.#state.hardState,
      snapshot: snapshot ?? this.#state.snapshot,
      records,
      bytes: sizeOf(records),
      dropTo: undefined,
      done,
    });
  }

  compact(snapshot: SnapshotMetadata, dropTo: Index, done: Finish): void {
    const { last, hardState } = this.#state;
    invariant(dropTo <= snapshot.index, 'compaction goes beyond the snapshot');
    invariant(snapshot.index <= last.index, 'the local snapshot is ahead of the log');
    const records: WalRecord[] = [{ kind: 'snapshot', snapshot, resetsLog: false }];
    const bytes = sizeOf(records);
    this.#enqueue({ last, hardState, snapshot, records, bytes, dropTo, done });
  }

  /** Writes all accepted batches first. */
  close(done: Finish): void {
    if (this.#closing !== undefined) {
      this.#refuse(done);
      return;
    }
    this.#closing = done;
    this.#closeIfIdle();
  }

  /**
   * Starts a new segment, whose first group holds the log's state and then `records`. The segment
   * is renamed into place once it is durable.
   *
   * @returns the bytes written.
   */
  *beginSegment(
    number: number,
    resetsLog: boolean,
    state: LogState,
    records: readonly WalRecord[],
  ): Coroutine<number> {
    const { disk } = this.#runtime;
    const path = `${this.#settings.directory}/${segmentName(number)}`;
    const header = encodeSegmentHeader({
      ...this.#identity,
      number,
      resetsLog,
      firstSequence: this.#sequence,
      previousChecksum: this.#previousChecksum,
    });
    const group = this.#encode(state, [...this.#standing(state), ...records]);
    const bytes = new Uint8Array(header.length + group.length);
    bytes.set(header);
    bytes.set(group, header.length);
    const file = yield* waitFor<AppendFile>((done) => disk.openAppend(`${path}.new`, done));
    this.#segment = { number, file, bytes: bytes.length };
    yield* waitFor((done) => file.append(bytes, done));
    yield* waitFor((done) => file.sync(done));
    yield* waitFor((done) => disk.rename(`${path}.new`, path, done));
    yield* waitFor((done) => disk.syncDirectory(this.#settings.directory, done));
    this.#highestIndexes.set(number, highestIndexOf(records));
    return bytes.length;
  }

  #enqueue(batch: Waiting): void {
    if (this.#failure !== undefined || this.#closing !== undefined) {
      this.#refuse(batch.done);
      return;
    }
    this.#state = batch;
    this.#queue.push(batch);
    this.#write();
  }

  #refuse(done: Finish): void {
    const { directory } = this.#settings;
    const error = this.#failure ?? new SystemError('EBADF', `the log in ${directory} is closed`);
    this.#runtime.timers.defer(() => done(error));
  }

  /** Writes the queued batches in groups until the queue is empty. */
  #write(): void {
    if (this.#isWriting || this.#queue.length === 0) return;
    this.#isWriting = true;
    const group = this.#takeGroup();
    const startedAtUs = this.#runtime.clock.monotonicUs();
    runCoroutine(this.#writeGroup(group), (outcome) => {
      if ('thrown' in outcome) {
        this.#fail(outcome.thrown, group);
        return;
      }
      this.#report(outcome.value, group.length, startedAtUs);
      this.#noteDurable(group);
      this.#isWriting = false;
      // Start the next write before running the callbacks.
      this.#write();
      this.#removeOld();
      for (const { done } of group) done(undefined);
      this.#closeIfIdle();
    });
  }

  #takeGroup(): Waiting[] {
    let bytes = 0;
    let count = 0;
    while (count < this.#queue.length && bytes < this.#settings.groupBytesMax) {
      bytes += this.#queue[count].bytes;
      count += 1;
    }
    return this.#queue.splice(0, count);
  }

  *#writeGroup(group: readonly Waiting[]): Coroutine<number> {
    const segment = this.#segment;
    const state = group.at(-1);
    invariant(
      segment !== undefined && state !== undefined,
      'there is no open segment, or no batch',
    );
    const records = group.flatMap((batch) => batch.records);
    if (segment.bytes >= this.#settings.segmentBytesMax) {
      yield* waitFor((done) => segment.file.close(done));
      return yield* this.beginSegment(segment.number + 1, false, state, records);
    }
    const bytes = this.#encode(state, records);
    // Issue both calls at once: the disk executes them in order.
    let appendError: SystemError | undefined;
    segment.file.append(bytes, (error) => {
      appendError = error;
    });
    yield* waitFor((done) => segment.file.sync((error) => done(appendError ?? error)));
    segment.bytes += bytes.length;
    const highest = this.#highestIndexes.get(segment.number) ?? 0;
    this.#highestIndexes.set(segment.number, Math.max(highest, highestIndexOf(records)));
    return bytes.length;
  }

  #encode(state: LogState, records: readonly WalRecord[]): Uint8Array {
    const place = {
      sequence: this.#sequence,
      previousChecksum: this.#previousChecksum,
      seed: this.#seed,
    };
    const { last, hardState } = state;
    const { bytes, checksum } = encodeGroup(place, { last, term: hardState.term }, records);
    this.#sequence += 1;
    this.#previousChecksum = checksum;
    return bytes;
  }

  #standing({ hardState, snapshot, last }: LogState): WalRecord[] {
    if (this.#lost !== undefined && comparePositions(last, this.#lost) >= 0) this.#lost = undefined;
    const records: WalRecord[] = [{ kind: 'hardState', hardState }];
    if (snapshot !== undefined) records.push({ kind: 'snapshot', snapshot, resetsLog: false });
    if (this.#lost !== undefined) records.push({ kind: 'lost', position: this.#lost });
    return records;
  }

  #noteDurable(group: readonly Waiting[]): void {
    for (const { dropTo, records } of group) {
      if (dropTo !== undefined) this.#dropTo = Math.max(this.#dropTo, dropTo);
      const resetsLog = records.some((each) => each.kind === 'snapshot' && each.resetsLog);
      if (resetsLog && this.#segment !== undefined) this.#firstNeeded = this.#segment.number;
    }
  }

  /** Removes segments oldest first, each durably, so that a crash leaves no gap. */
  #removeOld(): void {
    if (this.#isRemoving) return;
    this.#isRemoving = true;
    runCoroutine(this.#removeOldSegments(), (outcome) => {
      this.#isRemoving = false;
      if ('thrown' in outcome) {
        const { thrown } = outcome;
        if (!(thrown instanceof SystemError)) throw thrown;
        // The segment only wastes space, and the next compaction retries.
        this.#runtime.log.write('warn', 'cannot remove an old log segment', {
          reason: thrown.message,
        });
      }
      this.#closeIfIdle();
    });
  }

  *#removeOldSegments(): Coroutine<void> {
    const { disk } = this.#runtime;
    const { directory } = this.#settings;
    for (const [number, highestIndex] of this.#highestIndexes) {
      const isNeeded = number >= this.#firstNeeded && highestIndex > this.#dropTo;
      if (isNeeded || number === this.#segment?.number) return;
      yield* waitFor((done) => disk.remove(`${directory}/${segmentName(number)}`, done));
      yield* waitFor((done) => disk.syncDirectory(directory, done));
      this.#highestIndexes.delete(number);
    }
  }

  #report(bytes: number, batches: number, startedAtUs: number): void {
    const durationUs = this.#runtime.clock.monotonicUs() - startedAtUs;
    this.#settings.onSync({ bytes, batches, durationUs });
    if (durationUs < SLOW_SYNC_US) return;
    this.#runtime.log.write('warn', 'the disk is slow to sync the log', {
      directory: this.#settings.directory,
      milliseconds: Math.round(durationUs / 1000),
      bytes,
    });
  }

  #fail(thrown: unknown, group: readonly Waiting[]): void {
    if (!(thrown instanceof SystemError)) throw thrown;
    const { directory } = this.#settings;
    this.#failure = new SystemError(
      thrown.code,
      `the log in ${directory} can no longer be written, and this peer must stop: ` +
        `${thrown.message}. Nothing that was acknowledged is lost. ${remedyFor(thrown.code)}`,
    );
    this.#isWriting = false;
    const waiting = [...group, ...this.#queue];
    this.#queue = [];
    for (const { done } of waiting) done(this.#failure);
    this.#closeIfIdle();
  }

  #closeIfIdle(): void {
    const finish = this.#closing;
    const isIdle = !this.#isWriting && !this.#isRemoving && this.#queue.length === 0;
    const file = this.#segment?.file;
    if (finish === undefined || !isIdle || file === undefined) return;
    this.#segment = undefined;
    file.close((closeError) => {
      // A failed log has already reported its error.
      const error = this.#failure === undefined ? closeError : undefined;
      this.#lock.release((releaseError) => finish(error ?? releaseError));
    });
  }
}

function sizeOf(records: readonly WalRecord[]): number {
  return records.reduce((sum, record) => sum + recordBytes(record), 0);
}

function highestIndexOf(records: readonly WalRecord[]): number {
  return records.reduce(
    (highest, record) =>
      record.kind === 'entry' ? Math.max(highest, record.entry.index) : highest,
    0,
  );
}
