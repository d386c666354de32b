/**
 * Tenants on a node: isolation, quotas and guardrails.
 *
 * The leader pushes tenants and namespaces, and each database of a namespace is a separate domain
 * of the engine. A login binds a connection to one namespace. Quotas are cluster-wide, but each
 * node enforces only its own share, so no request waits for the leader: rates with token buckets,
 * memory by eviction, and connections at login. Heartbeats report usage and demand, from which the
 * leader redivides the shares. Under CPU contention, tenants of lower priority are shed.
 *
 * Start with `tenants.ts` and `tenant-state.ts`. `admission/tenant-limits.ts` has the checks.
 */
export { Shedding } from './shedding.ts';
export { Tenants } from './tenants.ts';
