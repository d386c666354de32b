/** Records guardrail violations and the latest offender, per rule and namespace. */
import {
  describeGuardrail,
  METADATA_KEYS,
  type GuardrailHits,
  type GuardrailsCall,
  type ReportedGuardrailHits,
} from '../../model/index.ts';
import type { ClusterState } from '../fleet/index.ts';
import { ConditionLoop, type Condition } from './condition-loop.ts';

/** A violation after a pause this long starts a new record. */
const OVER_MS = 3_600_000;
const KEPT_MS = 7 * 24 * 3_600_000;

const VIOLATIONS: Condition<ReportedGuardrailHits, GuardrailHits> = {
  updatedMs: 30_000,
  recordsIn: (state) => state.guardrailHits,
  // The rule may have been removed since, or have changed its mode.
  isRelevant: (report, { state }) => isInForce(state, report),
  continues: ({ mode, lastMs }, wallMs, report) =>
    mode === report.mode && wallMs - lastMs < OVER_MS,
  isExpired: (hits, wallMs, state) => wallMs - hits.lastMs >= KEPT_MS || !isInForce(state, hits),
  recordOf: (report, tally) => ({ ...report, ...tally }),
  eventOf: (hits) => ({
    operation: `guardrail.${hits.mode}`,
    subject: `tenant ${hits.tenant}`,
    message: describeGuardrail(hits),
  }),
};

export class GuardrailLoop extends ConditionLoop<ReportedGuardrailHits, GuardrailHits> {
  readonly name = 'guardrails';

  constructor() {
    super(VIOLATIONS);
  }

  take({ id, hits }: GuardrailsCall): void {
    for (const report of hits) {
      const key = METADATA_KEYS.guardrailHit(report.tenant, report.namespace, report.rule);
      const known = this.pending.get(key)?.report ?? report;
      this.add(key, report.example.atMs >= known.example.atMs ? report : known, report.count, id);
    }
  }
}

/** Whether the rule applies in this mode, set on the namespace or on its tenant. */
function isInForce(
  { guardrails, namespaces }: ClusterState,
  { tenant, namespace, rule, mode }: Pick<GuardrailHits, 'tenant' | 'namespace' | 'rule' | 'mode'>,
): boolean {
  if (!namespaces.has(`${tenant}/${namespace}`)) return false;
  const [own, general] = [namespace, undefined].map(
    (name) => guardrails.get(METADATA_KEYS.guardrail(tenant, name))?.rules,
  );
  const rules = { ...general, ...own };
  return Object.hasOwn(rules, rule) && rules[rule].mode === mode;
}
