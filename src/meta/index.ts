/**
 * The control plane: what the cluster is to be, kept by a group of meta peers, and made so by the
 * controller of the one that leads.
 *
 * What it guarantees: what was acknowledged is never lost while a majority of disks keeps what it
 * has confirmed; nobody acts as primary of a shard whose lease another's promotion rests on; and
 * whoever leads goes on from what the store says, wherever its predecessor was stopped.
 *
 * Reading order:
 *
 * - `store/` is the truth, and `fleet/` the cluster as the leader sees it now.
 * - `rules.ts` keeps two primaries of one shard apart.
 * - `change/` is how a decision is written down. Who decides is in `controller/`, by itself, and in
 *   `admin/`, for operators; `http/` serves the latter.
 * - `objectives/` reckons error budgets, `history/` keeps how busy the cluster was, and `snapshot/` makes
 *   files of the metadata.
 * - `group/` is the peers themselves, and `external/` has their metadata in a store that others run;
 *   `migration/` moves them between the two.
 *   `peer.ts` puts all this together, with `open-peer.ts`, `shared-port.ts`, `directory.ts`, `held-calls.ts` (while nobody leads), `token-holders.ts` and `roles.ts` (what tokens allow), `raft-counts.ts` and `metrics.ts`.
 * - `data-path-metrics.ts` has the leader's metrics of links and refusals.
 */
export { openMetaPeer, type MetaPeerOpening } from './open-peer.ts';
export type { CallHandler, CallTable, MetaPeer, MetaPeerOptions } from './peer.ts';
export { META_METRICS, readMetaMetrics } from './metrics.ts';
export type { Alert, AlertSink } from './objectives/index.ts';
export type { Destination } from './migration/index.ts';
export type { MetaPeerView, FoundingRules } from './group/index.ts';
export { CONTROLLER_RULES, type Candidate, type ControllerRules } from './rules.ts';
export type {
  KeyChange,
  Entry,
  MetadataStore,
  StoreView,
  Watch,
  WatchEvent,
} from './store/index.ts';
