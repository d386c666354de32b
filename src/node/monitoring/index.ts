/**
 * What a node tells of its own work.
 *
 * Reading order: `stats.ts` (what is counted) with `cross-slots.ts`, and `info.ts` (`INFO`), `latency-histogram.ts` and
 * `request-times.ts` (how long requests take), `latency-monitor.ts` (`LATENCY`), `slow-log.ts`
 * with `slow-request.ts`, `monitors.ts` (`MONITOR`), `traces.ts` (spans), and `client-list.ts`
 * (`CLIENT LIST`).
 */
export { LatencyMonitor } from './latency-monitor.ts';
export { Monitors } from './monitors.ts';
export { RequestTimes } from './request-times.ts';
export { SlowLog, type SlowRequest } from './slow-log.ts';
export { describeRequest } from './slow-request.ts';
export { NodeStats } from './stats.ts';
export { Traces } from './traces.ts';
