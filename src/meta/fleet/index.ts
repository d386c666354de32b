/**
 * The leader's view of the cluster. Nothing here changes the cluster.
 *
 * `ClusterState` mirrors the store. `Leases` and `Fences` track which nodes may still be serving,
 * and assume that a node is until there is proof that it has stopped. `Fleet` combines them into
 * the snapshot that the loops and the admin API read. Reports from nodes are kept only in memory,
 * so a new leader rebuilds them from heartbeats.
 *
 * Start with `fleet.ts`, then `leases.ts` and `fences.ts`.
 */
export { Answers } from './answers.ts';
export { ClusterState } from './cluster-state.ts';
export {
  brokenLinks,
  isReporting,
  isStale,
  isUnconfirmed,
  refusals,
  unwritableShards,
} from './data-path.ts';
export { type Fleet, FleetWatch, trackFirstSeen, type Member, unheardFleet } from './fleet.ts';
export { HotKeyReports } from './hot-key-reports.ts';
export { longestLease } from './longest-lease.ts';
export { LatestReports } from './latest-reports.ts';
export { Leases, TICK_MS } from './leases.ts';
export { configOf } from './node-config.ts';
export { ReportedTenants, type CompletedHeartbeat } from './reported-tenants.ts';
