/**
 * Tenants on a node: which tenant a connection belongs to, and how much the tenant may use.
 *
 * Reading order:
 * - Authentication: `auth.ts`, with `secrets.ts` and `early-logins.ts`.
 * - State: `tenants.ts`, `tenant-state.ts`, `key-counts.ts` and `database-numbers.ts`.
 * - Quotas: `tenant-limits.ts`, `token-bucket.ts`, `quota-refusals.ts`, `connection-waits.ts` and `quota-waits.ts`; `shedding.ts` applies priorities.
 * - Objectives: `service-counter.ts` and `service-levels.ts`.
 */
export { Auth } from './auth.ts';
export { Secrets } from './secrets.ts';
export { Shedding } from './shedding.ts';
export { TenantLimits } from './tenant-limits.ts';
export { Tenants } from './tenants.ts';
