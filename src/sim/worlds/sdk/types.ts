/**
 * The interface of a simulated service: its traffic, its settings, and the records of its calls.
 * Times are virtual, in microseconds since the start of the run.
 */
import type { LoadLimit } from '../../../sdk/reads/load-limiter.ts';

/** What a service does with one key. */
export type CallKind =
  /** Read-through: from the cache, or on a miss from the origin. */
  | 'read'
  /** From the cache only. */
  | 'get'
  /** Saves, then deletes the key in the cache. */
  | 'aside'
  /** Saves, then stores in the cache. */
  | 'through'
  /** Stores in the cache, and saves to the origin later. */
  | 'behind'
  /** Deletes at the origin, then in the cache. */
  | 'delete';

export interface ServiceCall {
  readonly kind: CallKind;
  readonly key: string;
  /** The length of the written value, excluding its header. */
  readonly bytes: number;
}

/** The schedule of one process's calls. */
export interface Traffic {
  /**
   * Called when traffic begins, each time a call starts (not when it ends), and after a restart.
   *
   * @returns the next call and its delay from now; undefined if there are no more
   */
  nextCall(atUs: number): { readonly afterUs: number; readonly call: ServiceCall } | undefined;
}

/** The options of the client and of its reads, named as in the SDK. */
export interface ServiceSettings {
  readonly tenant: string;
  /**
   * How it reads through to its origin:
   *
   * - `leases`: `getOrSet`, where one process loads for all;
   * - `single-flight`: `get`, load and `set`, with one load per process;
   * - `none`: the same, with one load per reader.
   */
  readonly reading: 'leases' | 'single-flight' | 'none';
  readonly timeoutMs: number;
  readonly ttlMs: number;
  readonly jitter: number;
  readonly graceMs: number;
  readonly softTimeoutMs: number;
  readonly negativeTtlMs: number;
  readonly refreshAhead: number;
  readonly loadTimeoutMs: number;
  readonly hedge: boolean;
  /** The TTL of the near cache; 0 disables it. */
  readonly nearTtlMs: number;
  /** Whether write-behinds are journaled on disk, and survive the process. Default: false. */
  readonly journal?: boolean;
  /** The client's limit on concurrent loads. Default: none. */
  readonly loadLimit?: LoadLimit | undefined;
  /** Whether a read that fails deletes its key from the cache. Default: no. */
  readonly deletesOnError?: boolean;
}

export type CallOutcome =
  /** A cache hit; `near`: in the near cache. */
  | 'hit'
  | 'near'
  /** An expired value, served within its grace period. */
  | 'stale'
  /** This process loaded it from the origin. */
  | 'loaded'
  /** The key does not exist. */
  | 'absent'
  /** The outcome of a write. */
  | 'written'
  | 'failed';

export interface CallRecord extends ServiceCall {
  /** The process. */
  readonly service: string;
  readonly tenant: string;
  readonly atUs: number;
  /** When the cache was asked. It precedes `atUs` if the call joined a read in flight. */
  readonly askedUs: number;
  readonly endedUs: number;
  readonly outcome: CallOutcome;
  readonly error?: unknown;
  /** The id of this write, or of the write whose value was read; undefined if none was. */
  readonly write: string | undefined;
  /** The load that cached the value read; 0 if its writer stored it. */
  readonly load: number;
}

/** A value as it is stored in the cache. */
export interface OriginValue {
  /** The id of its write; `first` for the initial value. */
  readonly write: string;
  /** The number of the load that cached it, from 1; 0 if its writer stored it. */
  readonly load: number;
  readonly padding: string;
}

export interface LoadRecord {
  /** Its number, from 1. */
  readonly load: number;
  readonly service: string;
  readonly key: string;
  readonly beganUs: number;
  /** When the origin read the key; Infinity until then. */
  readonly tickedUs: number;
  /** Infinity while it is in progress. */
  readonly endedUs: number;
  /** The write that it read; undefined if the key was absent. */
  readonly write: string | undefined;
  readonly hasFailed: boolean;
}

export interface OriginSettings {
  /** The mean latency of a load or a save, ±50%. */
  readonly latencyMs: number;
  /** The maximum number of concurrent loads and saves; others are queued. */
  readonly capacity: number;
  /** The fraction of requests that fail, from 0 to 1; 1 is an outage. */
  readonly failures: number;
  /** The factor on the latency while at least `capacity` requests are queued. Default: 1. */
  readonly slowdown?: number;
  /** How long a request may be queued before it fails. Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

/** A command that the client sent to a node, timed as its caller saw it. */
export interface CommandRecord {
  /** The process. */
  readonly service: string;
  readonly key: string;
  readonly beganUs: number;
  readonly endedUs: number;
  readonly error: unknown;
}

/** Receives the events of a service as they happen. */
export interface ServiceListener {
  onCall?(call: CallRecord): void;
  onCommand?(command: CommandRecord): void;
  /** A load has begun; the record is updated until it ends. */
  onLoad?(load: LoadRecord): void;
  /** Write-behind: the origin will never get this write. */
  onGivenUp?(service: string, write: string): void;
  /** A call has outlasted its timeout, on the clock of its process. */
  onOverdue?(service: string, call: ServiceCall): void;
}
