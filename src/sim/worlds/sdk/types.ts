/**
 * What a simulated service is, to those who give it traffic and watch what comes of it. Times are
 * virtual, in microseconds since the run began.
 */
import type { LoadLimit } from '../../../sdk/reads/load-limiter.ts';

/** What a service does with one key. */
export type CallKind =
  /** From the cache, or from the origin through it. */
  | 'read'
  /** From the cache alone. */
  | 'get'
  /** Saves, then deletes the key in the cache. */
  | 'aside'
  /** Saves, then stores in the cache. */
  | 'through'
  /** Stores in the cache; the origin gets it soon. */
  | 'behind'
  /** Deletes at the origin, then in the cache. */
  | 'delete';

export interface ServiceCall {
  readonly kind: CallKind;
  readonly key: string;
  /** Length of the value that is written, beside its head. */
  readonly bytes: number;
}

/** What is asked of one process, in which order and when. */
export interface Traffic {
  /**
   * Asked when traffic begins, then each time that a call has begun, not when it has ended; and when
   * the process has been started again.
   *
   * @returns the next call and how long from now it is to begin; undefined: there are no more
   */
  nextCall(atUs: number): { readonly afterUs: number; readonly call: ServiceCall } | undefined;
}

/** The options of the client and of its reads, by their names there. */
export interface ServiceSettings {
  readonly tenant: string;
  /**
   * How it reads through to its origin:
   *
   * - `leases`: `getOrSet`, in which one process loads for all;
   * - `single-flight`: by hand, `get`, load, `set`; of all readers in one process one loads;
   * - `none`: by hand, each reader for itself.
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
  /** How long values stay in the memory of the process; 0: there is no near cache. */
  readonly nearTtlMs: number;
  /** Whether writes behind are kept on disk, and outlive the process. Default: no. */
  readonly journal?: boolean;
  /** The client's limit on concurrent loads. Default: none. */
  readonly loadLimit?: LoadLimit | undefined;
  /** Whether a read that fails deletes its key from the cache. Default: no. */
  readonly deletesOnError?: boolean;
}

export type CallOutcome =
  /** The cache had it; `near`: in the memory of the process. */
  | 'hit'
  | 'near'
  /** It was past its time, and given by its grace. */
  | 'stale'
  /** This process has loaded it meanwhile. */
  | 'loaded'
  /** There is nothing. */
  | 'absent'
  /** The outcome of a write. */
  | 'written'
  | 'failed';

export interface CallRecord extends ServiceCall {
  /** The process. */
  readonly service: string;
  readonly tenant: string;
  readonly atUs: number;
  /** When the cache was asked for a read. That may be earlier, since it joins a read under way. */
  readonly askedUs: number;
  readonly endedUs: number;
  readonly outcome: CallOutcome;
  readonly error?: unknown;
  /** The write that this is, or whose value was read. Undefined: nothing was read. */
  readonly write: string | undefined;
  /** The load that brought the value of a read; 0: it was stored by who wrote it. */
  readonly load: number;
}

/** As it stands in the cache. */
export interface OriginValue {
  /** The write that it is of; `first`: it was there from the beginning. */
  readonly write: string;
  /** The load that brought it, from 1; 0: it was stored by who wrote it. */
  readonly load: number;
  readonly padding: string;
}

export interface LoadRecord {
  /** Its number, from 1. */
  readonly load: number;
  readonly service: string;
  readonly key: string;
  readonly beganUs: number;
  /** When the origin looked at the key. Infinity until then. */
  readonly lookedUs: number;
  /** Infinity while it goes on. */
  readonly endedUs: number;
  /** What it saw; undefined: nothing. */
  readonly write: string | undefined;
  readonly hasFailed: boolean;
}

export interface OriginSettings {
  /** What a load or a save takes; half of it more or less. */
  readonly latencyMs: number;
  /** Loads and saves at once; more wait for their turn. */
  readonly capacity: number;
  /** Part of all that fails, from 0 to 1; 1: it is down. */
  readonly failures: number;
  /** The factor on the latency while at least `capacity` requests are queued. Default: 1. */
  readonly slowdown?: number;
  /** How long a request may be queued before it fails. Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

/** What the client asked a node for, until that ended for its caller. */
export interface CommandRecord {
  /** The process. */
  readonly service: string;
  readonly key: string;
  readonly beganUs: number;
  readonly endedUs: number;
  readonly error: unknown;
}

/** Is told as things happen. */
export interface ServiceListener {
  onCall?(call: CallRecord): void;
  onCommand?(command: CommandRecord): void;
  /** A load has begun; the record changes until it has ended. */
  onLoad?(load: LoadRecord): void;
  /** Write-behind: the origin will never get this write. */
  onGivenUp?(service: string, write: string): void;
  /** A call still goes on when its time is up, by the clock of its process. */
  onOverdue?(service: string, call: ServiceCall): void;
}
