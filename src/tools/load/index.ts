/**
 * The load generator: drives a server at full speed or at a fixed rate, and reports throughput and
 * latency.
 *
 * - It stays faster than the server: requests are copied from templates, replies are skipped rather
 *   than parsed, each thread has its own connections, and nothing is allocated per request.
 * - The same seed sends the same requests to every server.
 * - Every request is accounted for. Errors, broken connections and unanswered requests are counted,
 *   and open-loop latency starts when a request was due, avoiding coordinated omission.
 *
 * Start with `bench.ts` (a whole benchmark), then `driver.ts` (one thread's connections) and
 * `source.ts` (the requests).
 */
export { type BenchPlan, type ServerResult, runBench, threadsByDefault } from './bench.ts';
export { Fleet, type FleetPlan } from './fleet.ts';
export type { LoadOrder } from './messages.ts';
export type { Target } from './lane.ts';
export { readCpuTime } from './process-cpu.ts';
export { median } from './statistics.ts';
export type { Tally } from './tally.ts';
export { KEY_COUNT_MAX, keyBytesMin, type Span, type Workload } from './workload.ts';
