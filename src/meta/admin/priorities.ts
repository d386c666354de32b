/** A tenant's priority. It is stored with its guardrails, which older releases ignore too. */
import { guardrailsSchema, METADATA_KEYS, type Priority } from '../../model/index.ts';
import type { Draft } from '../change/index.ts';

export function priorityOf(draft: Draft, tenant: string): Priority {
  const found = draft.read(METADATA_KEYS.guardrail(tenant), guardrailsSchema);
  return found?.value.priority ?? 'normal';
}

/** @returns whether the priority changed */
export function putPriority(draft: Draft, tenant: string, priority: Priority | undefined): boolean {
  if (priority === undefined || priority === priorityOf(draft, tenant)) return false;
  const key = METADATA_KEYS.guardrail(tenant);
  const { rules = {} } = draft.read(key, guardrailsSchema)?.value ?? {};
  draft.put(key, { tenant, rules, priority });
  return true;
}
