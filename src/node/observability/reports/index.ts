/**
 * What a node reports to the meta leader.
 *
 * Heartbeats carry what the leader's decisions depend on: shard positions, tenant usage and demand,
 * health measures and data path faults. Diagnostics, such as latency, slow commands and hot keys,
 * are separate periodic calls that an older leader may reject without harm. Most replace the
 * previous report, so a lost one does not matter. Billing usage and counts of losses and violations
 * are resent until a leader acknowledges them.
 *
 * Start with `heartbeat-report.ts` and `regular-reports.ts`.
 */
export { DataPath } from './data-path.ts';
export { HeartbeatReport } from './heartbeat-report.ts';
export type { NodeReport } from './node-report.ts';
export { RegularReports } from './regular-reports.ts';
export { HotKeyReports } from './hot-key-reports.ts';
