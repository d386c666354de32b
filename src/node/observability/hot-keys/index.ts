/**
 * Always-on detection of a node's hot keys.
 *
 * A sampler picks operations at a fixed cost per second. Their keys are counted in batches, in
 * top-k counters of fixed size for each tenant, over sliding windows. The top keys are reported to
 * the meta leader, and the read-mostly ones are pushed to clients, which may cache them. The same
 * samples give each tenant's workload estimate. All rates are estimates.
 *
 * Start with `hot-keys.ts`, then `key-counters.ts` and `hot-set.ts`.
 */
export { HotKeys } from './hot-keys.ts';
export type { HotKeySession, SessionOptions } from './session.ts';
