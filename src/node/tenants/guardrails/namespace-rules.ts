/** A namespace's rules on this node, grouped by where they are applied. */
import type { ArrivalRule } from './arrival-rule.ts';
import type { DeadlineRules } from './deadline-rules.ts';
import type { RequestRules } from './request-rules.ts';

/** The rules of one namespace: its tenant's, and its own. */
export interface NamespaceRules {
  readonly requests: RequestRules | undefined;
  readonly deadlines: DeadlineRules | undefined;
  readonly arrivals: ArrivalRule | undefined;
}
