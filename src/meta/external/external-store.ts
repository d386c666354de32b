/**
 * The interface to an external store such as etcd, small enough for any quorum-based store.
 *
 * - Reads are linearizable: they see every write that was acknowledged before the call.
 * - A write changes one key or nothing, and its conditions are checked atomically with it.
 * - After an error, the outcome of a write is unknown: it may have been applied, or may still be.
 * - The error's code is `EACCES` if the store rejects the credentials.
 * - There are no watches: peers notify each other when there is something to read.
 */
import type { Done } from '../../base/runtime/index.ts';

/** Identifies one state of a key. Versions never repeat, unless the key is deleted. */
export type Version = string;

export interface StoredValue {
  readonly bytes: Uint8Array;
  readonly version: Version;
}

export interface ExternalWrite {
  /** One name, or two separated by a slash. */
  readonly key: string;
  /** Undefined deletes the key. */
  readonly bytes: Uint8Array | undefined;
  /** The condition on the key: absent, at this version, or none. */
  readonly expected: 'absent' | 'any' | { readonly version: Version };
  /** Required versions of up to two other keys. */
  readonly demands: readonly Demand[];
}

export interface Demand {
  readonly key: string;
  readonly version: Version;
}

export type WriteOutcome =
  | { readonly kind: 'written'; readonly version: Version }
  /** A condition failed. Nothing was written. */
  | { readonly kind: 'conflict' }
  /** The store rejected the write. Nothing was written. */
  | {
      readonly kind: 'refused';
      /** `full`: the store is out of space. `forbidden`: this user may not write. */
      readonly reason: 'full' | 'forbidden';
      readonly message: string;
    };

export interface ExternalStore {
  /** The store's address for messages, without credentials. */
  readonly place: string;
  /** Checks the store's release. Reports why it is unsafe, or undefined if no problem is known. */
  examine(done: (fault: string | undefined) => void): void;
  /** Yields undefined if the key is absent. */
  read(key: string, done: Done<StoredValue | undefined>): void;
  write(write: ExternalWrite, done: Done<WriteOutcome>): void;
  /** Calls in flight end with an error. */
  close(): void;
}
