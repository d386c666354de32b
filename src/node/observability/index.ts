/**
 * A node's introspection: `INFO`, `LATENCY`, `SLOWLOG`, `MONITOR`, `CLIENT LIST` and trace spans.
 *
 * The request path only updates counters and times a sample of the calls; replies are built on
 * demand, in Redis' formats. Histories have fixed sizes, and secret arguments are redacted before a
 * request is stored or shown.
 *
 * Start with `stats/stats.ts` and `info.ts`.
 */
export { LatencyMonitor } from './latency-monitor.ts';
export { Monitors } from './monitors.ts';
export { SlowLog } from './slow-log.ts';
export { Traces } from './traces.ts';
