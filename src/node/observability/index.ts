/**
 * What a node records about its requests: `LATENCY`, `SLOWLOG`, `MONITOR`, hot keys and trace spans.
 * `../introspection` shows these and all its other parts, as `INFO`, `CLIENT LIST` and metrics.
 *
 * The request path only updates counters and times a sample of the calls; replies are built on
 * demand, in Redis' formats. Histories have fixed sizes, and secret arguments are redacted before a
 * request is stored or shown.
 *
 * Start with `stats/stats.ts` and `slow-log.ts`.
 */
export { LatencyMonitor } from './latency-monitor.ts';
export { Monitors } from './monitors.ts';
export { SlowLog } from './slow-log.ts';
export { Traces } from './traces.ts';
