/**
 * The journal of a write-behind queue: accepted but unsaved writes, on disk. It uses the
 * write-ahead log, which handles torn writes, corruption and directory locking.
 *
 * Each write is numbered by its timestamp, and a settlement records that number. So a replay from
 * any position yields the last unsettled write of each key. A long-pending write is appended again,
 * so that the log before it can be compacted.
 */
import { CachectlError } from '../../model/errors.ts';
import { ByteReader, ByteWriter } from '../../base/runtime/byte-codec.ts';
import {
  asClusterId,
  asIndex,
  asPeerId,
  asTerm,
  EMPTY_CONFIGURATION,
  openLog,
  type LogRuntime,
  type StorageError,
  type WriteAheadLog,
} from '../../base/wal/index.ts';
import { inPieces } from '../portions.ts';

/** An accepted write. `value` is undefined for a deletion. */
export interface JournalWrite {
  readonly key: string;
  /** Microseconds since the Unix epoch, raised if necessary to be strictly increasing. */
  readonly number: number;
  readonly value: Uint8Array | undefined;
}

interface Place {
  readonly number: number;
  readonly index: number;
}

/** A subdirectory, since the user's directory may hold other files. */
const DIRECTORY = 'write-behind';
const OWNER = { cluster: asClusterId('client'), peer: asPeerId('write-behind') };
const TERM = asTerm(1);
const SEGMENT_BYTES_MAX = 1024 * 1024;
/** Compaction starts at this many obsolete entries. */
const SPARE_ENTRIES = 1_000;

const WRITE = 1;
const DELETE = 2;
const SETTLED = 3;

export class Journal {
  readonly #runtime: LogRuntime;
  /** The directory, as the user gave it. */
  readonly path: string;
  /** Returns the value of a pending write, to append it again. */
  readonly #valueOf: (key: string) => Uint8Array | undefined;
  #log: WriteAheadLog | undefined;
  #lastIndex = 0;
  #durableIndex = 0;
  #droppedIndex = 0;
  #lastNumber = 0;
  /** Unsettled writes, oldest entry first. */
  readonly #places = new Map<string, Place>();

  constructor(runtime: LogRuntime, path: string, valueOf: (key: string) => Uint8Array | undefined) {
    this.#runtime = runtime;
    this.path = path;
    this.#valueOf = valueOf;
  }

  get isOpen(): boolean {
    return this.#log !== undefined;
  }

  /** @returns the writes that were accepted and not settled, in their order */
  open(): Promise<JournalWrite[]> {
    const options = { directory: DIRECTORY, ...OWNER, segmentBytesMax: SEGMENT_BYTES_MAX };
    return new Promise<JournalWrite[]>((resolve, reject) => {
      openLog(this.#runtime, options, (opening) => {
        if (opening.error !== undefined) {
          reject(this.#refusal(opening.error));
          return;
        }
        const { entries, snapshot } = opening.contents;
        this.#log = opening.log;
        this.#lastIndex = entries.at(-1)?.index ?? snapshot?.index ?? 0;
        this.#durableIndex = this.#lastIndex;
        this.#droppedIndex = snapshot?.index ?? 0;
        this.#read(entries).then(resolve, reject);
      });
    }).catch((error: unknown) => {
      throw error instanceof CachectlError ? error : this.#unusable(error);
    });
  }

  /**
   * @param then runs once the write is durable, before the callback of any later write
   * @returns rejects if the write may not be durable
   */
  append(key: string, value: Uint8Array | undefined, then: () => void): Promise<void> {
    const number = Math.max(this.#lastNumber + 1, this.#runtime.clock.wallUs());
    this.#lastNumber = number;
    return new Promise((resolve, reject) => {
      this.#write(encodeWrite(number, key, value), (error, index) => {
        if (error !== undefined) {
          reject(error);
          return;
        }
        this.#place(key, { number, index });
        then();
        this.#tidy();
        resolve();
      });
    });
  }

  /** Marks writes as saved or dropped, so that they are not replayed. */
  settle(keys: readonly string[]): void {
    const settled: Array<readonly [key: string, number: number]> = [];
    for (const key of keys) {
      const place = this.#places.get(key);
      if (place === undefined) continue;
      this.#places.delete(key);
      settled.push([key, place.number]);
    }
    // If this fails, they are merely saved again.
    if (settled.length > 0) this.#write(encodeSettled(settled), () => this.#tidy());
  }

  close(): Promise<void> {
    const log = this.#log;
    this.#log = undefined;
    return new Promise((resolve) => {
      if (log === undefined) resolve();
      else log.close(() => resolve());
    });
  }

  #write(bytes: Uint8Array, done: (error: CachectlError | undefined, index: number) => void): void {
    const log = this.#log;
    if (log === undefined) {
      done(new CachectlError('ERR_CACHECTL_CLOSED', `the journal ${this.path} is closed`), 0);
      return;
    }
    const index = ++this.#lastIndex;
    const entry = { index: asIndex(index), term: TERM, kind: 'data', bytes } as const;
    const hardState = index === 1 ? { term: TERM, vote: undefined } : undefined;
    log.append({ hardState, entries: [entry], snapshot: undefined }, (error) => {
      if (error === undefined) {
        this.#durableIndex = index;
        done(undefined, index);
        return;
      }
      // The log's content is unknown until it is reopened.
      if (this.#log === log) void this.close();
      const options = { cause: error, hint: 'The next write tries again.' };
      const message = `the journal ${this.path} cannot be written: ${error.code}`;
      done(new CachectlError('ERR_CACHECTL_FAILED', message, options), 0);
    });
  }

  #place(key: string, place: Place): void {
    this.#places.delete(key);
    this.#places.set(key, place);
  }

  /** Compacts the settled prefix of the log, or else moves the oldest pending write to the end. */
  #tidy(): void {
    const [oldest] = this.#places;
    const dropTo = oldest === undefined ? this.#durableIndex : oldest[1].index - 1;
    const spare = this.#durableIndex - this.#places.size - SPARE_ENTRIES;
    if (this.#log === undefined || spare < this.#droppedIndex) return;
    if (dropTo > this.#droppedIndex) {
      this.#droppedIndex = dropTo;
      const configuration = EMPTY_CONFIGURATION;
      const index = asIndex(dropTo);
      const snapshot = { index, term: TERM, configuration, sizeBytes: 0, checksum: 0 };
      this.#log.compact(snapshot, index, () => {});
    } else if (oldest !== undefined) {
      this.#moveToEnd(...oldest);
    }
  }

  #moveToEnd(key: string, { number }: Place): void {
    let bytes: Uint8Array;
    try {
      bytes = encodeWrite(number, key, this.#valueOf(key));
    } catch (error) {
      // The codec rejects the value: keep its entry, and therefore all later ones.
      this.#runtime.log.write('warn', `'${key}' cannot be written again: ${String(error)}`);
      return;
    }
    this.#write(bytes, (error, index) => {
      if (error === undefined && this.#places.get(key)?.number === number) {
        this.#place(key, { number, index });
      }
    });
  }

  async #read(
    entries: ReadonlyArray<{ readonly index: number; readonly bytes: Uint8Array }>,
  ): Promise<JournalWrite[]> {
    const writes = new Map<string, JournalWrite>();
    this.#places.clear();
    await inPieces(this.#runtime.timers, entries, ({ index, bytes }) => {
      const reader = new ByteReader(bytes);
      const kind = reader.uint8();
      while (!reader.isAtEnd) {
        const key = reader.text();
        const number = reader.uint53();
        this.#lastNumber = Math.max(this.#lastNumber, number);
        const value = kind === WRITE ? reader.bytes() : undefined;
        if ((this.#places.get(key)?.number ?? 0) > number) continue;
        this.#places.delete(key);
        writes.delete(key);
        if (kind === SETTLED) continue;
        this.#places.set(key, { number, index });
        writes.set(key, { key, number, value });
      }
    });
    return [...writes.values()];
  }

  #refusal(error: StorageError): CachectlError {
    const place = `the journal ${this.path}`;
    const options = { cause: error };
    switch (error.code) {
      case 'locked':
        return new CachectlError('ERR_CACHECTL_CONFLICT', `${place} is in use`, {
          ...options,
          hint: 'Give each store of each process a journal of its own.',
        });
      case 'foreign':
      case 'newerVersion':
        return new CachectlError('ERR_CACHECTL_VALUE', `${place} contains unrecognized data`, {
          ...options,
          hint: 'Use a dedicated directory, or the release that wrote it.',
        });
      case 'damaged':
        return new CachectlError('ERR_CACHECTL_FAILED', `${place} is damaged`, {
          ...options,
          hint: 'Restore it, or move it away; the writes in it are then lost.',
        });
      case 'unusable':
        return this.#unusable(error.cause);
    }
  }

  /** @param cause a disk error, or Node's error for a denied permission */
  #unusable(cause: unknown): CachectlError {
    const text = cause instanceof Error ? cause.message : String(cause);
    const message = `the journal ${this.path} cannot be used: ${text}`;
    return new CachectlError('ERR_CACHECTL_FAILED', message, { cause });
  }
}

function encodeWrite(number: number, key: string, value: Uint8Array | undefined): Uint8Array {
  const writer = new ByteWriter();
  writer.uint8(value === undefined ? DELETE : WRITE);
  writer.text(key);
  writer.uint53(number);
  if (value !== undefined) writer.bytes(value);
  return writer.finish();
}

function encodeSettled(settled: ReadonlyArray<readonly [string, number]>): Uint8Array {
  const writer = new ByteWriter();
  writer.uint8(SETTLED);
  for (const [key, number] of settled) {
    writer.text(key);
    writer.uint53(number);
  }
  return writer.finish();
}
