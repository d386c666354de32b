/**
 * Records that are deleted with their tenant or namespace, in the same commit: the name may be
 * reused at once, by another owner. Only the audit log and the usage that is billed remain.
 */
import { adminTokenSchema, METADATA_KEYS } from '../../model/index.ts';
import type { Draft } from '../change/index.ts';

export function deleteRecordsOfTenant(draft: Draft, tenant: string): void {
  const { namespacesOf, usersOf, guardrailsOf, guardrailHitsOf, hotKeysOf, lossesOf } =
    METADATA_KEYS;
  const prefixes = [namespacesOf, usersOf, guardrailsOf, guardrailHitsOf, hotKeysOf, lossesOf];
  for (const prefixOf of prefixes) draft.deleteAll(prefixOf(tenant));
  draft.deleteAll(METADATA_KEYS.secretHistoriesOf(tenant));
  const { formerSecret, objectivesOf, budget, tenantRollout, functionsOf } = METADATA_KEYS;
  for (const keyOf of [formerSecret, objectivesOf, budget, tenantRollout, functionsOf]) {
    deleteIfPresent(draft, keyOf(tenant));
  }
  deleteIfPresent(draft, METADATA_KEYS.recentFunctionsOf(tenant));
  for (const { value: token } of draft.readAll(METADATA_KEYS.adminTokens, adminTokenSchema)) {
    if (token.tenant !== tenant) continue;
    draft.delete(METADATA_KEYS.adminToken(token.name));
    const message = `${token.id}, with its tenant`;
    draft.event({ operation: 'token.delete', subject: `token ${token.name}`, message });
  }
}

export function deleteRecordsOfNamespace(draft: Draft, tenant: string, namespace: string): void {
  deleteIfPresent(draft, METADATA_KEYS.guardrail(tenant, namespace));
  draft.deleteAll(METADATA_KEYS.guardrailHit(tenant, namespace, ''));
}

export function deleteIfPresent(draft: Draft, key: string): void {
  if (draft.get(key) !== undefined) draft.delete(key);
}
