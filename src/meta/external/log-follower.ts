/**
 * Reads the log from an external store, and applies it to the state machine.
 *
 * The log ends at the first absent record. A record can also be absent because it was compacted, so
 * `base` is read afterwards: only records that it covers are ever deleted.
 */
import { crc32 } from 'node:zlib';
import { decodeConfiguration, EMPTY_CONFIGURATION } from '../../base/wal/configuration.ts';
import { asIndex, asTerm, type Configuration, type Index, type Term } from '../../raft/index.ts';
import type { SessionAnswer, SessionStateMachine } from '../../raft/sessions.ts';
import { waitFor, type Coroutine } from '../../base/runtime/coroutine.ts';
import { invariant, SystemError, type Done } from '../../base/runtime/index.ts';
import type { Demand, ExternalStore, StoredValue, Version } from './external-store.ts';
import {
  decodeBase,
  decodeBatch,
  decodeRecord,
  ForeignRecordError,
  KEYS,
  PIECE_BYTES,
  type Base,
} from './records.ts';

/** The state machine's position in the log. */
export interface Place {
  readonly record: number;
  readonly index: Index;
  readonly term: Term;
}

export interface FollowerHandler {
  onAnswer(answer: SessionAnswer): void;
  /** `isRestored` if the state was replaced by a snapshot. */
  onApplied(isRestored: boolean): void;
}

/** Concurrent reads while catching up. */
const READS_MAX = 32;

export class LogFollower {
  readonly #store: ExternalStore;
  readonly #machine: SessionStateMachine;
  readonly #handler: FollowerHandler;
  /** The position after the last complete batch. */
  #place: Place = { record: 0, index: asIndex(0), term: asTerm(0) };
  #configuration = EMPTY_CONFIGURATION;
  #lastRecord = 0;
  #lastVersion: Version | undefined;
  #lastChecksum = 0;
  /** The pieces of an incomplete batch. */
  #pieces: Uint8Array[] = [];
  #base: Base | undefined;

  constructor(store: ExternalStore, machine: SessionStateMachine, handler: FollowerHandler) {
    this.#store = store;
    this.#machine = machine;
    this.#handler = handler;
  }

  get place(): Place {
    return this.#place;
  }

  get configuration(): Configuration {
    return this.#configuration;
  }

  /** The number of the last record that was read or written. */
  get lastRecord(): number {
    return this.#lastRecord;
  }

  /**
   * The condition that the previous record still exists, for the next write. None after a snapshot.
   */
  get lastDemand(): Demand | undefined {
    const version = this.#lastVersion;
    return version === undefined ? undefined : { key: KEYS.record(this.#lastRecord), version };
  }

  /** Checksum of the last record; 0 before the first. */
  get lastChecksum(): number {
    return this.#lastChecksum;
  }

  /** The `base` record as last read. */
  get base(): Base | undefined {
    return this.#base;
  }

  /** Reads the log to its end. Not reentrant. Throws a `SystemError` if the store fails. */
  *catchUp(): Coroutine<void> {
    for (let count = 1; ; count = Math.min(count * 2, READS_MAX)) {
      if (yield* this.#readNext(count)) continue;
      const base = yield* this.readBase();
      if (base === undefined || base.record <= this.#lastRecord) return;
      yield* this.#restore(base);
    }
  }

  /** Whether the log still has what this peer has read. */
  *isWhole(): Coroutine<boolean> {
    // Both advance when a write is answered during the read.
    const [record, checksum] = [this.#lastRecord, this.#lastChecksum];
    if (record === 0) return true;
    const there = yield* read(this.#store, KEYS.record(record));
    if (there !== undefined) return crc32(there.bytes) === checksum;
    const base = yield* this.readBase();
    return base !== undefined && base.record >= record;
  }

  *readBase(): Coroutine<Base | undefined> {
    return (yield* this.readBaseValue())?.base;
  }

  *readBaseValue(): Coroutine<{ readonly base: Base; readonly version: Version } | undefined> {
    const value = yield* this.read(KEYS.base);
    const base = value && decodeBase(value.bytes);
    this.#base = base;
    return value && base && { base, version: value.version };
  }

  read(key: string): Coroutine<StoredValue | undefined> {
    return read(this.#store, key);
  }

  /** Applies the next record. Any other number is ignored, so duplicates are harmless. */
  take(number: number, { bytes, version }: StoredValue): void {
    if (number !== this.#lastRecord + 1) return;
    const record = decodeRecord(number, bytes);
    if (record.after !== this.#lastChecksum) {
      const message = `record ${number} does not follow the last one that this peer read, because an old backup was restored: restart this peer to continue from the backup`;
      throw new ForeignRecordError(message);
    }
    invariant(record.term >= this.#place.term, 'a log record has an older term than the last');
    this.#lastRecord = number;
    this.#lastVersion = version;
    this.#lastChecksum = crc32(bytes);
    // Discard the incomplete batch of a leader that was deposed while writing it.
    if (record.piece === 0) this.#pieces = [];
    this.#pieces.push(record.bytes);
    if (!record.isLast) return;
    const batch = decodeBatch(joined(this.#pieces.splice(0)));
    for (const entry of batch) {
      const index = asIndex(this.#place.index + 1);
      this.#place = { record: number, index, term: record.term };
      if (entry.kind === 'configuration') this.#configuration = decodeConfiguration(entry.bytes);
      else this.#handler.onAnswer(this.#machine.apply(entry.bytes, index));
    }
    this.#handler.onApplied(false);
  }

  /** @returns whether all of the next `count` records were there */
  *#readNext(count: number): Coroutine<boolean> {
    const from = this.#lastRecord + 1;
    const keys = Array.from({ length: count }, (_, i) => KEYS.record(from + i));
    const values = yield* readAll(this.#store, keys);
    for (const [i, value] of values.entries()) {
      if (value === undefined) return false;
      this.take(from + i, value);
    }
    return true;
  }

  *#restore(base: Base): Coroutine<void> {
    const count = Math.ceil(base.sizeBytes / PIECE_BYTES);
    const pieces: Uint8Array[] = [];
    while (pieces.length < count) {
      const length = Math.min(READS_MAX, count - pieces.length);
      const keys = Array.from({ length }, (_, i) => KEYS.piece(base.record, pieces.length + i));
      const values = yield* readAll(this.#store, keys);
      for (const value of values) pieces.push(value?.bytes ?? new Uint8Array(0));
    }
    const checksum = pieces.reduce((sum, piece) => crc32(piece, sum), 0);
    if (checksum !== base.checksum) {
      // A newer snapshot may have replaced this one while it was being read.
      const now = yield* this.readBase();
      if (now?.record !== base.record) return;
      throw new SystemError('EIO', 'the metadata snapshot is corrupt');
    }
    if (base.record <= this.#lastRecord) return;
    invariant(base.index >= this.#place.index, 'the snapshot is older than the applied state');
    this.#machine.restore(pieces);
    this.#pieces = [];
    this.#lastRecord = base.record;
    this.#lastVersion = undefined;
    this.#lastChecksum = base.recordChecksum;
    this.#place = { record: base.record, index: base.index, term: base.term };
    this.#configuration = base.configuration;
    this.#handler.onApplied(true);
  }
}

export const read = (store: ExternalStore, key: string): Coroutine<StoredValue | undefined> =>
  waitFor<StoredValue | undefined>((done) => store.read(key, done));

/** Throws if the store's release is too old or known to lose data. */
export function* refuseUnfit(store: ExternalStore): Coroutine<void> {
  const fault = yield* waitFor<string | undefined>((done) =>
    store.examine((found) => done(undefined, found)),
  );
  if (fault !== undefined) throw new Error(fault);
}

/** Reads concurrently, and returns the values in the order of `keys`. */
function readAll(
  store: ExternalStore,
  keys: readonly string[],
): Coroutine<ReadonlyArray<StoredValue | undefined>> {
  return waitFor((done: Done<ReadonlyArray<StoredValue | undefined>>) => {
    const values: Array<StoredValue | undefined> = keys.map(() => undefined);
    let left = keys.length;
    let failure: SystemError | undefined;
    for (const [i, key] of keys.entries()) {
      store.read(key, (error, value) => {
        failure ??= error;
        values[i] = value;
        left--;
        if (left === 0) done(failure, values);
      });
    }
  });
}

function joined(pieces: readonly Uint8Array[]): Uint8Array {
  return pieces.length === 1 ? pieces[0] : Buffer.concat(pieces);
}
