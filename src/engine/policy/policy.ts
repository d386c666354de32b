/**
 * The interface between an eviction policy and the owner of the records.
 *
 * A policy only decides the eviction order. It owns no memory per record: its queues are linked
 * through the records. The owner reports what happens to records, and asks for a victim before it
 * stores a record that does not fit. Every call is synchronous, allocates nothing per record, and
 * takes a small, bounded number of steps.
 */
import type { Exclusion } from './exclusion.ts';

/** The per-record fields that a policy uses. `ref` identifies a record; 0 is null. */
export interface PolicyLinks {
  older(ref: number): number;
  setOlder(ref: number, older: number): void;
  newer(ref: number): number;
  setNewer(ref: number, newer: number): void;
  /** 0 to 3. */
  queue(ref: number): number;
  setQueue(ref: number, queue: number): void;
  /** 21 bits. */
  accessBits(ref: number): number;
  setAccessBits(ref: number, bits: number): void;
  /** The record's weight: bytes, or whatever unit the owner's limit has. */
  recordBytes(ref: number): number;
  hasDeadline(ref: number): boolean;
  /** When it expires, by the clock of `nowSeconds`; 0: never. */
  deadlineSeconds(ref: number): number;
}

/**
 * A policy's request for larger tables. The owner frees memory and then grants it. Until then the
 * policy keeps its current tables.
 */
export interface TableGrowth {
  wantedBytes: number;
  isGranted: boolean;
}

export interface EvictionPolicy {
  /** Monotonic seconds since any fixed time, kept current by the owner. */
  nowSeconds: number;
  /** A record is new. `hash` is 32 well-mixed bits of its key, the same in every call. */
  inserted(ref: number, hash: number): void;
  /** A record was read or overwritten. */
  accessed(ref: number, hash: number): void;
  /** A record is being removed, by eviction or otherwise. Its fields are still readable. */
  removed(ref: number, hash: number): void;
  /** A record was moved from `from` to `to`, with all its `PolicyLinks` fields. */
  relocated(from: number, to: number): void;
  /** The record's weight has changed. */
  resized(ref: number, bytesBefore: number, bytesAfter: number): void;
  /** Whether to call `rescheduled`. Default: false. */
  readonly followsDeadlines?: boolean;
  /** The record's expiry time was set, changed or cleared. */
  rescheduled?(ref: number, hash: number, secondsBefore: number): void;
  /**
   * The next record to evict, or 0 if there is none. It stays resident until `removed`.
   *
   * @param copiesMax gives up after this many candidates turn out to be replica records
   */
  victim(copiesMax?: number): number;
  /** After `victim`: the next record to evict that is not excluded; 0 if there is none, or `UNDECIDED`. */
  victimExcept?(exclusion: Exclusion): number;
  /** Memory is full, but `victim` is called only some time after the next insert. */
  victimDeferred?(): void;
  /** A record that is about to be evicted, or 0 if unknown. Absent if `victim` changes nothing. */
  peek?(): number;
  /** This node became the record's primary. Only with replicas; see `CopyAwarePolicy`. */
  adopt?(ref: number): void;
  /** Another node became the record's primary. */
  disown?(ref: number): void;
  /** All records were dropped at once. Also resets the access history. */
  clear(): void;
  /** Seconds since the record was last inserted or accessed. */
  idleSeconds(ref: number): number;
  /** How often the record was used lately, on the policy's own scale; undefined if it has none. */
  frequency(ref: number): number | undefined;
  /**
   * Creates a policy of the same kind, to simulate this one at another size. It follows this one's
   * self-tuning.
   */
  miniature(links: PolicyLinks): EvictionPolicy;
  /** Memory used in addition to the records, in bytes. */
  readonly bytes: number;
  /** Bytes of replica records; absent if there can be none. */
  readonly copyBytes?: number;
  /** Absent where the tables never grow by much at once. */
  readonly growth?: TableGrowth | undefined;
}
