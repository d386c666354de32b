/**
 * Records guardrail violations and the latest offender: one record per rule and namespace, and an
 * event when violations start and hourly while they continue.
 */
import {
  describeGuardrail,
  METADATA_KEYS,
  type GuardrailHits,
  type GuardrailsCall,
  type NodeId,
  type ReportedGuardrailHits,
} from '../../model/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../change/index.ts';
import type { ClusterState, Fleet } from '../fleet/index.ts';

/** Batching interval. Nodes report every few seconds, unsynchronized. */
const GATHERED_US = 5_000_000;
/** How often the record of a continuously violated rule is updated. */
const UPDATED_MS = 30_000;
/** A violation after a pause this long starts a new record. */
const OVER_MS = 3_600_000;
const EVENT_EVERY_MS = 3_600_000;
const KEPT_MS = 7 * 24 * 3_600_000;
/** Records per commit; the rest go into later commits. */
const RECORDS_MAX = 100;
/** Events per commit. Further rules get only a record. */
const EVENTS_MAX = 8;
const NODES_NAMED = 5;

interface Met {
  told: ReportedGuardrailHits;
  count: number;
  readonly nodes: Set<NodeId>;
}

export class GuardrailLoop implements ControllerLoop {
  readonly name = 'guardrails';
  /** Violations that were reported but not yet stored, by store key. */
  readonly #met = new Map<string, Met>();
  #tickUs = -Infinity;

  take({ id, hits }: GuardrailsCall): void {
    for (const reported of hits) {
      const key = METADATA_KEYS.guardrailHit(reported.tenant, reported.namespace, reported.rule);
      const met = this.#met.get(key) ?? { told: reported, count: 0, nodes: new Set() };
      met.count += reported.count;
      if (reported.example.atMs >= met.told.example.atMs) met.told = reported;
      met.nodes.add(id);
      this.#met.set(key, met);
    }
  }

  step(fleet: Fleet, { nowUs, wallMs }: LoopTime): LoopStep {
    if (nowUs < this.#tickUs + GATHERED_US) return NO_STEP;
    this.#tickUs = nowUs;
    const { state } = fleet;
    const change = new Change(state, wallMs);
    const written = new Set<string>();
    for (const [key, { told: reported, count, nodes }] of this.#met) {
      if (written.size === RECORDS_MAX) break;
      // Discard violations of a rule that has since been removed or changed its mode.
      if (!isInForce(state, reported)) {
        this.#met.delete(key);
        continue;
      }
      const before = state.guardrailHits.get(key);
      const goesOn =
        before !== undefined && before.mode === reported.mode && wallMs - before.lastMs < OVER_MS;
      if (goesOn && wallMs - before.lastMs < UPDATED_MS) continue;
      const isEvent = !goesOn || wallMs - before.toldMs >= EVENT_EVERY_MS;
      const record: GuardrailHits = {
        ...reported,
        count: count + (goesOn ? before.count : 0),
        sinceMs: goesOn ? before.sinceMs : wallMs,
        lastMs: wallMs,
        toldMs: isEvent ? wallMs : before.toldMs,
        nodes: Array.from(nodes, (node) => fleet.nameOf(node))
          .toSorted()
          .slice(0, NODES_NAMED),
      };
      written.add(key);
      change.dependsOn(key);
      change.put(key, record);
      this.#met.delete(key);
      if (!isEvent || change.events.length === EVENTS_MAX) continue;
      const message = describeGuardrail(record);
      change.event({
        operation: `guardrail.${reported.mode}`,
        subject: `tenant ${reported.tenant}`,
        words: message,
      });
    }
    for (const [key, hits] of state.guardrailHits) {
      const isOver = wallMs - hits.lastMs >= KEPT_MS || !isInForce(state, hits);
      if (!isOver || written.has(key)) continue;
      change.dependsOn(key);
      change.delete(key);
    }
    return change.isEmpty ? NO_STEP : { commit: change };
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
