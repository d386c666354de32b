/** The rules that prevent split-brain with an external store: see docs/one-primary.md. */

/** For tests, which replace single rules with mutants. */
export interface ExternalRules {
  /** A leader's writes are conditional on its version of the leader record. */
  demandsLead(): boolean;
  /** Leadership is confirmed only by a read that started after the request. */
  needsFreshRead(): boolean;
}

export const EXTERNAL_RULES: ExternalRules = Object.freeze({
  demandsLead: () => true,
  needsFreshRead: () => true,
});
