/** The counters that `CacheClient.stats` returns. */
import type { ReadStats } from './reads/index.ts';

export interface CacheStats extends Readonly<ReadStats> {
  /**
   * Loaded values that were not stored, because the key was written meanwhile or the lease token
   * expired.
   */
  readonly fillsOutdated: number;
  /**
   * Write-behind writes that were dropped, and those that the source rejects while it accepts
   * others.
   */
  readonly writesGivenUp: number;
  readonly writesRefused: number;
  readonly calls: number;
  /** Calls that failed, including reads that were returned as misses. */
  readonly failures: number;
  /** Failed reads that were returned as misses. */
  readonly readsFailedAsMiss: number;
  /** Calls that a node redirected to another. */
  readonly redirections: number;
  /** Calls that were retried, and reads that were hedged to a replica. */
  readonly retries: number;
  readonly hedges: number;
  /** Retries that waited for a failover. They do not count against the retry budget. */
  readonly takeovers: number;
  /** Reads served by the near cache. */
  readonly nearHits: number;
  /** Reads of hot keys that did not go to a primary: see `hotLag`. */
  readonly hotReads: number;
}
