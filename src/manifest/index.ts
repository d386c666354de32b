/**
 * Manifests: the desired tenants and settings of a cluster, as YAML. Nothing here does I/O: callers
 * pass in the text of files, and a function that calls the admin API.
 *
 * What it guarantees:
 * - Whatever can be found wrong from the manifest and the live state is reported with file and line,
 *   before the first change.
 * - A plan depends only on those two, and each call is atomic, so an interrupted run can be repeated.
 * - Only pruning deletes, and a file that declares nothing is refused.
 *
 * Reading order:
 * - The format: `schema.ts`, with `user-rules.ts`.
 * - Reading a file: `yaml-source.ts`, `parse.ts`, `problems.ts`, `secrets.ts`.
 * - Reading a cluster: `live-state.ts`, and `print.ts` to write it as a file.
 * - The difference: `change.ts`, `plan.ts`, then `plan-configs.ts`, `plan-tenant.ts`,
 *   `plan-guardrails.ts` and `plan-users.ts`.
 * - Applying it: `execute.ts`, with `in-parallel.ts`.
 */
export { changesOf, type Ask, type Change, type Plan } from './change.ts';
export { executePlan } from './execute.ts';
export { readLiveState, readSecretHashes, type LiveState } from './live-state.ts';
export { parseManifest, type Manifest, type ManifestFile } from './parse.ts';
export { planChanges } from './plan.ts';
export { manifestDocument, manifestText } from './print.ts';
export { manifestJsonSchema, type SecretSource, type TenantSpec } from './schema.ts';
export { resolveSecrets } from './secrets.ts';
