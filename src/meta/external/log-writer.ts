/**
 * Writes the log on the leader. Each write is conditional on this peer's version of the leader
 * record, so a deposed leader cannot write after its successor.
 *
 * One record is in flight at a time. If the response is lost, the write is retried until its
 * outcome is known. The key is the same, so the record is stored only once.
 */
import { invariant, SystemError, type Runtime } from '../../base/runtime/index.ts';
import { runCoroutine, waitFor, type Coroutine } from '../../base/runtime/coroutine.ts';
import type { Term } from '../../raft/index.ts';
import type {
  Demand,
  ExternalStore,
  ExternalWrite,
  Version,
  StoredValue,
  WriteOutcome,
} from './external-store.ts';
import { read, type LogFollower } from './log-follower.ts';
import {
  encodeBatch,
  encodeRecord,
  ForeignRecordError,
  KEYS,
  PIECE_BYTES,
  type LogEntry,
} from './records.ts';
import type { ExternalRules } from './rules.ts';

interface Replaced {
  readonly kind: 'replaced';
}

export type AppendOutcome =
  | { readonly kind: 'written' }
  /** Certainly not written. */
  | { readonly kind: 'refused'; readonly message: string }
  /** This peer was deposed, and the outcome is unknown. */
  | Replaced;

export interface WriterHandler {
  /** Called after a batch was written, with the time that it took. */
  onWritten(durationUs: number): void;
  onReplaced(): void;
  onRefused(message: string): void;
  onFailure(error: unknown): void;
}

interface Waiting {
  readonly entries: readonly LogEntry[];
  readonly bytes: number;
  readonly done: (outcome: AppendOutcome) => void;
}

/** Batch size limit. A single larger append is written alone. */
const BATCH_BYTES_MAX = 1024 * 1024;
/** Queue limit, so that retries do not pile up while the store is slow. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;
const AGAIN_MS = 20;

interface LeaderWrite extends Omit<ExternalWrite, 'demands'> {
  /** A further condition: the previous record's version. */
  readonly after?: Demand | undefined;
}

/** The fencing token for a leader's writes. */
export interface Leadership {
  readonly term: Term;
  readonly version: Version;
  /** As in the leader record. */
  readonly attempt: string;
}

export class LogWriter {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #store: ExternalStore;
  readonly #log: LogFollower;
  readonly #leadership: Leadership;
  readonly #handler: WriterHandler;
  readonly #rules: ExternalRules;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  #isWriting = false;
  #isOver = false;

  constructor(
    runtime: Pick<Runtime, 'clock' | 'timers'>,
    store: ExternalStore,
    log: LogFollower,
    leadership: Leadership,
    rules: ExternalRules,
    handler: WriterHandler,
  ) {
    this.#runtime = runtime;
    this.#store = store;
    this.#log = log;
    this.#leadership = leadership;
    this.#handler = handler;
    this.#rules = rules;
  }

  get isWriting(): boolean {
    return this.#isWriting;
  }

  append(entries: readonly LogEntry[], done: (outcome: AppendOutcome) => void): void {
    const bytes = entries.reduce((sum, entry) => sum + entry.bytes.length, 0);
    if (this.#waitingBytes > WAITING_BYTES_MAX) {
      const message = 'too many writes are pending';
      this.#runtime.timers.defer(() => done({ kind: 'refused', message }));
      return;
    }
    this.#waitingBytes += bytes;
    this.#waiting.push({ entries, bytes, done });
    if (!this.#isWriting) this.#writeNext();
  }

  /** Call when this peer no longer leads. Fails the queued appends. */
  stop(): void {
    this.#isOver = true;
    for (const { done } of this.#waiting.splice(0)) done({ kind: 'replaced' });
  }

  /**
   * Retries a write until its outcome is known.
   *
   * @returns `conflict` if a condition failed although this peer still leads
   */
  *write(change: LeaderWrite): Coroutine<WriteOutcome | Replaced> {
    const { version } = this.#leadership;
    const demands: Demand[] = this.#rules.demandsLead() ? [{ key: KEYS.leader, version }] : [];
    if (change.after !== undefined) demands.push(change.after);
    const { key, bytes, expected } = change;
    let isOpen = false;
    for (;;) {
      if (this.#isOver) return { kind: 'replaced' };
      try {
        const outcome = yield* waitFor<WriteOutcome>((done) =>
          this.#store.write({ key, bytes, expected, demands }, done),
        );
        if (outcome.kind === 'written') return outcome;
        if (outcome.kind === 'refused') {
          if (!isOpen) return outcome;
          this.#handler.onRefused(outcome.message);
        }
        if (outcome.kind === 'conflict') {
          const leader = yield* read(this.#store, KEYS.leader);
          return leader?.version === version ? outcome : { kind: 'replaced' };
        }
      } catch (error) {
        if (!(error instanceof SystemError)) throw error;
        isOpen = true;
      }
      yield (resume) => void this.#runtime.timers.after(AGAIN_MS, resume);
    }
  }

  #writeNext(): void {
    const batch = this.#takeBatch();
    if (batch.length === 0 || this.#isOver) return;
    invariant(!this.#isWriting, 'another batch is still being written');
    this.#isWriting = true;
    const entries = batch.flatMap((one) => one.entries);
    const { clock } = this.#runtime;
    const begunAtUs = clock.monotonicUs();
    runCoroutine(this.#writeBatch(entries), (outcome) => {
      this.#isWriting = false;
      if ('thrown' in outcome) {
        this.#handler.onFailure(outcome.thrown);
        return;
      }
      const { value } = outcome;
      for (const { done } of batch) done(value);
      if (value.kind === 'replaced') {
        if (!this.#isOver) this.#handler.onReplaced();
        return;
      }
      if (value.kind === 'refused') this.#handler.onRefused(value.message);
      else this.#handler.onWritten(clock.monotonicUs() - begunAtUs);
      // A callback above may have appended, and so begun the next batch.
      if (!this.#isWriting) this.#writeNext();
    });
  }

  #takeBatch(): Waiting[] {
    let bytes = 0;
    const count = this.#waiting.findIndex((one, i) => {
      bytes += one.bytes;
      return i > 0 && bytes > BATCH_BYTES_MAX;
    });
    const batch = this.#waiting.splice(0, count < 0 ? this.#waiting.length : count);
    this.#waitingBytes = this.#waiting.reduce((sum, one) => sum + one.bytes, 0);
    return batch;
  }

  *#writeBatch(entries: readonly LogEntry[]): Coroutine<AppendOutcome> {
    const batch = encodeBatch(entries);
    const { term, attempt } = this.#leadership;
    for (let piece = 0; piece * PIECE_BYTES < batch.length; piece++) {
      const end = (piece + 1) * PIECE_BYTES;
      const bytes = batch.subarray(piece * PIECE_BYTES, end);
      const after = this.#log.lastChecksum;
      const isLast = end >= batch.length;
      const record = encodeRecord({ term, piece, isLast, after, attempt, bytes });
      const number = this.#log.lastRecord + 1;
      const outcome = yield* this.#create(number, record);
      if (outcome.kind !== 'written') return outcome;
      this.#log.take(number, { bytes: record, version: outcome.version });
      invariant(this.#log.lastRecord >= number, 'a written record was not applied');
    }
    return { kind: 'written' };
  }

  *#create(
    number: number,
    bytes: Uint8Array,
  ): Coroutine<Exclude<WriteOutcome, { kind: 'conflict' }> | Replaced> {
    const key = KEYS.record(number);
    const after = this.#log.lastDemand;
    const outcome = yield* this.write({ key, bytes, expected: 'absent', after });
    if (outcome.kind !== 'conflict') return outcome;
    const there = yield* this.#readSurely(key);
    // The previous record is gone, so this log cannot be continued.
    if (there === undefined) return { kind: 'replaced' };
    // An earlier attempt succeeded, but its response was lost.
    if (Buffer.compare(there.bytes, bytes) === 0)
      return { kind: 'written', version: there.version };
    const message = `its key '${key}' was written by another client: give the cluster a prefix of its own`;
    throw new ForeignRecordError(message);
  }

  *#readSurely(key: string): Coroutine<StoredValue | undefined> {
    for (;;) {
      try {
        return yield* read(this.#store, key);
      } catch (error) {
        if (!(error instanceof SystemError)) throw error;
        if (this.#isOver) return undefined;
      }
      yield (resume) => void this.#runtime.timers.after(AGAIN_MS, resume);
    }
  }
}
