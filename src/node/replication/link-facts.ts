/** A connection, as `CLUSTER LINKS` shows it. */
export interface LinkFacts {
  /** When it was opened, in Unix milliseconds. */
  readonly sinceMs: number;
  readonly bytesAllocated: number;
  readonly bytesQueued: number;
}
