/** What `admission/quota-waits.ts` remembers about one connection. */
export class QuotaState {
  /** Bytes that it has moved unchecked since its tenant ran out of bandwidth. */
  overdraftBytes = 0;
  /** The `commandCount` of the last request that a quota refused. */
  lastRefusedCommand = 0;
  /** Refusals for which its pause was postponed. */
  refusalsUnpaused = 0;
}
