/**
 * What a node reports to the meta leader.
 *
 * Reading order:
 * - With each heartbeat: `node-report.ts` (the type) and `heartbeat-report.ts`, which collects
 *   `shard-reports.ts`, `usage-reports.ts`, `own-measures.ts` and `processor-times.ts`.
 * - Faults, also with each heartbeat: `data-path.ts`, with `unanswered-links.ts` and `refusal-series.ts`.
 * - Every few seconds: `regular-reports.ts` has the table of `recent-times.ts`, `work-reports.ts`,
 *   `curves.ts`, `workloads.ts`, `refusals.ts`, `usage-batches.ts` and `losses.ts`; `leader-reports.ts` sends them, and `hot-key-reports.ts`.
 * - Once per session: `own-details.ts`.
 *
 * `recent-rate.ts` turns a counter into a rate.
 */
export { DataPath } from './data-path.ts';
export { HeartbeatReport } from './heartbeat-report.ts';
export type { NodeReport } from './node-report.ts';
export { RegularReports } from './regular-reports.ts';
export { HotKeyReports } from './hot-key-reports.ts';
