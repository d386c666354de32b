/**
 * The control plane: a group of meta peers replicates the cluster's metadata, and the leader's
 * controller drives the cluster toward it.
 *
 * The metadata lives in a transactional key-value store (`store/`), replicated by Raft or kept in
 * an external store. The leader combines it with heartbeats (`fleet/`). The controller's loops and
 * the admin API turn that view into conditional commits (`change/`), whose results are pushed to
 * nodes.
 *
 * Guarantees:
 * - An acknowledged change is never lost while a majority of the peers keep their disks.
 * - A shard is not reassigned while its old primary may still serve.
 * - A new leader continues from the store, wherever its predecessor stopped.
 *
 * Start with `peer.ts`, `rules.ts` and `controller/index.ts`.
 */
export { openMetaPeer } from './open-peer.ts';
export type { MetaPeer } from './peer.ts';
export type { CallTable, MetaPeerOptions } from './peer-options.ts';
export { META_METRICS, readMetaMetrics } from './metrics.ts';
export type { Alert, AlertSink } from './objectives/index.ts';
export type { Destination } from './migration/index.ts';
export type { BootstrapRules } from './group/index.ts';
export { type ControllerRules } from './rules.ts';
export type {
  KeyChange,
  Entry,
  MetadataStore,
  StoreView,
  Watch,
  WatchEvent,
} from './store/index.ts';
