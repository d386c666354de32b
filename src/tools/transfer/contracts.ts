/** Every operation reads a source into a sink. */
import type { RdbEntry } from '../../base/rdb/index.ts';
import type { Selection } from './selection.ts';
import type { SlotSet } from './servers/index.ts';

export interface Sink {
  /** The entry is valid only during the call. */
  put(entry: RdbEntry): void;
  /** The source does not have this key. */
  remove(database: number, key: Buffer): void;
  /** A promise, if the source must wait for it before the next key. */
  backPressure(): Promise<void> | undefined;
  /** Completes everything that was put. */
  flush(): Promise<void>;
}

export interface Source {
  /** For messages. */
  readonly name: string;
  /** Nothing outside it is put, removed or reported as lacking. */
  readonly selection: Selection;
  /** The number of keys in each selected database that has any, whatever the patterns; approximate for a server. */
  readonly keys: ReadonlyMap<number, number>;
  /** The databases that have keys, but are not selected. */
  readonly otherDatabases: readonly number[];
  /** The maximum error of an expiry time. */
  readonly deadlineErrorMs: number;
  /** Like `keys`, but counts only keys that match the patterns, which takes a scan on a server. */
  countSelected(): Promise<ReadonlyMap<number, number>>;
  /** Whether this database is part of the transfer. */
  covers(database: number): boolean;
  /**
   * Puts every selected key into the sink, possibly more than once. It yields about every `STEP_MS`, and at the
   * end, with no read in flight.
   *
   * @param slots undefined: all
   */
  read(sink: Sink, slots?: SlotSet): AsyncGenerator<undefined, void>;
  /** Reads the current state of these keys. Absent if the source cannot change. */
  readAgain?(sink: Sink, database: number, keys: readonly Buffer[]): Promise<void>;
  /** The given keys that are selected but absent. */
  lacks(database: number, keys: readonly Buffer[]): Promise<Buffer[]>;
  /** The source code of its function libraries. */
  libraries(): Promise<readonly Buffer[]>;
}

export const STEP_MS = 500;
/** A key with at most this TTL counts as expired, to allow for copy lag and clock skew. */
export const EXPIRING_MS = 2000;
