/**
 * Resolves the guardrails that the meta leader pushes into rules for each namespace on this node,
 * and reports their violations back.
 *
 * A namespace without rules has no state here, and its requests pay for one check.
 */
import {
  GUARDRAIL_HITS_REPORTED_MAX,
  type GuardrailMode,
  type GuardrailName,
  type GuardrailSettings,
  type GuardrailsRecord,
  type Push,
  type ReportedGuardrailHits,
} from '../../../model/index.ts';
import { Xorshift, type Domain, type Engine } from '../../../engine/index.ts';
import type { Random } from '../../../base/runtime/index.ts';
import type { TenantState } from '../tenant-state.ts';
import type { NamespaceState, Tenants } from '../tenants.ts';
import { ArrivalRule } from './arrival-rule.ts';
import { DeadlineRules } from './deadline-rules.ts';
import type { GuardedClient } from './guarded.ts';
import type { CountedRule } from './counted-rule.ts';
import { RequestRules } from './request-rules.ts';

const PERIOD_US = 5_000_000;

interface Guarded {
  /** The serialized settings, to detect changes. */
  readonly text: string;
  readonly rules: ReadonlyArray<CountedRule<unknown>>;
  /** Each rule's violation count at the last report that a leader accepted. */
  readonly taken: Map<CountedRule<unknown>, number>;
}

interface Violations {
  readonly tenant: string;
  readonly name: GuardrailName;
  readonly mode: GuardrailMode;
  readonly count: number;
}

export class Guardrails {
  readonly #tenants: Tenants;
  readonly #engine: Engine;
  readonly #random: Xorshift;
  #records: readonly GuardrailsRecord[] = [];
  readonly #guarded = new Map<NamespaceState, Guarded>();
  /** Violations of rules that were replaced or whose namespace was deleted, by `labelOf`. */
  readonly #retired = new WeakMap<TenantState, Map<string, number>>();
  #dueAtUs = 0;

  constructor(tenants: Tenants, engine: Engine, random: Random) {
    this.#tenants = tenants;
    this.#engine = engine;
    this.#random = new Xorshift(random.uint32());
  }

  take({ records }: Push<'guardrails'>, nowUs: number): void {
    this.#records = records;
    this.tenantsChanged(nowUs);
  }

  /** Also call it when tenants or namespaces are added or removed. */
  tenantsChanged(nowUs: number): void {
    const priorities = new Map(
      this.#records.flatMap(({ tenant, priority }) =>
        priority === undefined ? [] : [[tenant, priority]],
      ),
    );
    let weightMax = 0;
    for (const tenant of this.#tenants.all()) {
      tenant.priority = priorities.get(tenant.record.name) ?? 'normal';
      weightMax = Math.max(weightMax, tenant.weight);
    }
    for (const tenant of this.#tenants.all()) tenant.isOutranked = tenant.weight < weightMax;
    const wanted = this.#wanted();
    for (const namespace of this.#guarded.keys()) {
      if (wanted.has(namespace)) continue;
      this.#retire(namespace);
    }
    for (const [namespace, settings] of wanted) {
      const text = JSON.stringify(settings);
      if (this.#guarded.get(namespace)?.text === text) continue;
      this.#retire(namespace);
      const requests = RequestRules.of(settings);
      const deadlines = DeadlineRules.of(settings, () => this.#random.next());
      const arrivals = ArrivalRule.of(settings, nowUs, this.#engine.nowMs);
      namespace.rules = { requests, deadlines, arrivals };
      const rules = [...(requests?.all() ?? []), ...(deadlines?.all() ?? [])];
      if (arrivals !== undefined) rules.push(arrivals.rule);
      this.#guarded.set(namespace, { text, rules, taken: new Map() });
    }
  }

  #retire(namespace: NamespaceState): void {
    const retired = this.#retired.get(namespace.tenant) ?? new Map<string, number>();
    for (const rule of this.#guarded.get(namespace)?.rules ?? []) {
      retired.set(labelOf(rule), (retired.get(labelOf(rule)) ?? 0) + rule.count);
      this.#retired.set(namespace.tenant, retired);
    }
    namespace.rules = undefined;
    this.#guarded.delete(namespace);
  }

  /** Applies the TTL rules to a key that was just written, whose record is `ref`. */
  keep(
    domain: Domain,
    key: Uint8Array,
    ref: number,
    session: GuardedClient & { readonly lastCommand: string },
  ): void {
    const rules = this.#tenants.namespaceOf(domain).rules?.deadlines;
    if (rules === undefined) return;
    const engine = this.#engine;
    const deadlineMs = engine.arena.deadline(ref);
    const writer = { session, command: session.lastCommand, key };
    const wanted = rules.kept(deadlineMs, engine.nowMs, writer);
    if (wanted !== deadlineMs) engine.setDeadline(domain, ref, wanted);
  }

  #wanted(): Map<NamespaceState, GuardrailSettings> {
    const wanted = new Map<NamespaceState, GuardrailSettings>();
    // Tenant rules first, so that a namespace's own override them.
    const records = this.#records.toSorted((one, other) => scopeOf(one) - scopeOf(other));
    for (const { tenant, namespace: name, rules } of records) {
      if (Object.keys(rules).length === 0) continue;
      const all = this.#tenants.named(tenant)?.namespaces;
      const own = name === undefined ? [...(all?.values() ?? [])] : [all?.get(name)];
      for (const namespace of own) {
        if (namespace !== undefined) {
          wanted.set(namespace, { ...wanted.get(namespace), ...rules });
        }
      }
    }
    return wanted;
  }

  /** For each tenant, rule and mode in force: its violations since the node started. */
  counts(): Iterable<Violations> {
    const sums = new Map<string, Violations>();
    for (const [{ tenant }, { rules }] of this.#guarded) {
      for (const rule of rules) {
        const key = `${tenant.record.name} ${labelOf(rule)}`;
        const before = sums.get(key)?.count ?? this.#retired.get(tenant)?.get(labelOf(rule)) ?? 0;
        const { name, mode, count } = rule;
        sums.set(key, { tenant: tenant.record.name, name, mode, count: before + count });
      }
    }
    return sums.values();
  }

  /** The violations to report now, if any. Call `taken` once a leader has accepted them. */
  due(
    nowUs: number,
  ): { readonly hits: ReportedGuardrailHits[]; readonly taken: () => void } | undefined {
    if (nowUs < this.#dueAtUs) return undefined;
    this.#dueAtUs = nowUs + PERIOD_US;
    const hits: ReportedGuardrailHits[] = [];
    const seen: Array<() => void> = [];
    for (const [{ tenant, record }, { rules, taken }] of this.#guarded) {
      for (const rule of rules) {
        const { name, mode, count, example } = rule;
        const changes = count - (taken.get(rule) ?? 0);
        if (changes === 0 || example === undefined) continue;
        if (hits.length === GUARDRAIL_HITS_REPORTED_MAX) break;
        const place = { tenant: tenant.record.name, namespace: record.name };
        hits.push({ ...place, rule: name, mode, count: changes, example });
        seen.push(() => taken.set(rule, count));
      }
    }
    if (hits.length === 0) return undefined;
    return {
      hits,
      taken: () => {
        for (const note of seen) note();
      },
    };
  }
}

const labelOf = ({ name, mode }: CountedRule<unknown>): string => `${name} ${mode}`;

const scopeOf = ({ namespace }: GuardrailsRecord): number => (namespace === undefined ? 0 : 1);
