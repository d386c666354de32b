/**
 * The controller: makes all automatic decisions about the cluster, on the meta leader.
 *
 * Heartbeats and the stored metadata are combined into a snapshot (`../fleet/`). Each loop reads it
 * and returns pushes to nodes and at most one conditional commit (`../change/`), which fails if the
 * keys that it depends on have changed. A new leader starts with fresh loops and rebuilds their
 * state from the store and from heartbeats.
 *
 * Start with `../rules.ts` (the safety rules), `controller.ts` and `loops.ts`.
 */
export { Controller } from './controller.ts';
export { NODE_METHODS } from './nodes/index.ts';
export type { NodeAccount } from './node-reports.ts';
