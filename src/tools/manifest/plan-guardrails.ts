/**
 * Changes of the guardrails of a tenant and its namespaces.
 *
 * The cluster checks after every call that each namespace's rules fit those it inherits. So a
 * namespace is changed before its tenant if its old rules contradict the tenant's new ones, and
 * otherwise after.
 */
import { contradictionIn } from '../../model/index.ts';
import { groupChange, merged, type Change, type Planning } from './change.ts';
import type { Path } from './problems.ts';
import type { GuardrailSpecs, NamespaceSpec } from './schema.ts';

const NONE: GuardrailSpecs = new Map();

const contradiction = (inherited: GuardrailSpecs, own: GuardrailSpecs) =>
  contradictionIn(Object.fromEntries([...inherited, ...own]));

export function planGuardrails(
  planning: Planning,
  tenant: string,
  declared: GuardrailSpecs,
  namespaces: ReadonlyMap<string, NamespaceSpec>,
): Change[] {
  const live = planning.live.tenants.get(tenant);
  const before = live?.guardrails ?? NONE;
  const after = merged(planning, before, declared);
  const fault = contradiction(NONE, after);
  if (fault !== undefined) {
    planning.refuse(pathOf(tenant), fault);
    return [];
  }
  const [early, late]: Change[][] = [[], []];
  for (const [name, namespace] of merged(planning, live?.namespaces, namespaces)) {
    const ownBefore = live?.namespaces.get(name)?.guardrails ?? NONE;
    const ownAfter = merged(planning, ownBefore, namespace.guardrails);
    const path = pathOf(tenant, namespaces.has(name) ? name : undefined);
    const isEarly = contradiction(after, ownBefore) !== undefined;
    const final = contradiction(after, ownAfter);
    const between = isEarly ? contradiction(before, ownAfter) : undefined;
    if (final !== undefined) planning.refuse(path, `${final} in namespace '${name}'`);
    else if (between !== undefined) {
      planning.refuse(path, `${between} while this is applied: change the TTL rules in two steps`);
    }
    (isEarly ? early : late).push(...planScope(planning, tenant, name, ownBefore, ownAfter));
  }
  return [...early, ...planScope(planning, tenant, undefined, before, after), ...late];
}

function pathOf(tenant: string, namespace?: string): Path {
  const scope = namespace === undefined ? [] : ['namespaces', namespace];
  return ['tenants', tenant, ...scope, 'guardrails'];
}

function planScope(
  planning: Planning,
  tenant: string,
  namespace: string | undefined,
  before: GuardrailSpecs,
  after: GuardrailSpecs,
): Change[] {
  const change = groupChange(before, after, ({ value, mode }) => `${value} (${mode})`);
  if (change === undefined) return [];
  const rules = Object.fromEntries(
    change.fields.map(({ field }) => [field, after.get(field) ?? null]),
  );
  return [
    {
      ...change,
      kind: 'guardrails',
      name: namespace === undefined ? tenant : `${tenant}/${namespace}`,
      place: planning.placeOf(pathOf(tenant, namespace)),
      execute: async (ask) => ask('guardrail.set', { tenant, namespace, rules }),
    },
  ];
}
