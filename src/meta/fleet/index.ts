/**
 * What is known of the cluster at this moment: the records of the store, and what nodes have told the
 * peer that leads. Nothing here decides anything.
 *
 * Reading order: `fleet.ts` (what all others ask), `cluster-state.ts` (the records), `leases.ts` with `longest-lease.ts` and `machine-lags.ts` (who may
 * hold a lease), `fences.ts` (who may serve without one), `unreached.ts`, `baselines.ts` (what under-replicated shards must keep), `receipt-index.ts`, `answers.ts` (to seals and freezes). `tenant-changes.ts` and `node-config.ts` read the records for nodes;
 * `data-path.ts` with `link-times.ts` finds stale replicas, broken links and refused requests;
 * `told-tenants.ts`, `last-told.ts` and `hot-key-reports.ts` keep what nodes tell in parts.
 */
export { Answers } from './answers.ts';
export { ClusterState } from './cluster-state.ts';
export { brokenLinks, isReporting, isStale, refusals, unwritableShards } from './data-path.ts';
export { type Fleet, FleetWatch, keepTime, type Life, type Member, unheardFleet } from './fleet.ts';
export { HotKeyReports } from './hot-key-reports.ts';
export { longestLease } from './longest-lease.ts';
export { LastTold } from './last-told.ts';
export { Leases, LOOK_MS } from './leases.ts';
export { configOf } from './node-config.ts';
export { ToldTenants } from './told-tenants.ts';
