/**
 * What a node adds in a cluster; a standalone node has none of it. `cluster.ts` connects the parts, and
 * `cluster-host.ts` is what they need from the node.
 *
 * Reading order:
 * - The right to serve: `lease.ts`, and `meta-link.ts` (the connection to the meta leader) with `push-answers.ts`,
 *   `meta-link-handler.ts` and `rejoin.ts` (after a restore).
 * - Long scripts and transactions: `busy-notice.ts` (this node's) and `busy-nodes.ts` (those of others).
 * - Routing: `routing.ts` (the table), `router.ts` (a request's way) with `key-slots.ts`.
 *   Clients see `topology.ts`, `told-slots.ts`, `endpoints.ts`,
 *   `replica-endpoint.ts` and `whole-copies.ts`.
 * - A shard that moves: `freezes.ts` and `held-back.ts` (its clients are blocked), `proxied.ts` (a proxy's
 *   requests are returned) and `stopping.ts` with `parting.ts` (graceful shutdown).
 * - Replicas: `replicated-shards.ts` with `replication-options.ts`, `shard-sizes.ts` and
 *   `memory-for-copies.ts`; `durability.ts` and `doubtful-replies.ts` decide when a reply may be sent.
 * - Notifications: `publications.ts` (Pub/Sub) and `earshot.ts` (invalidations).
 * - Configuration: `cluster-options.ts` and `pushed-settings.ts`.
 */
export { Cluster } from './cluster.ts';
export type { ClusterOptions } from './cluster-options.ts';
export { LEASE_RULES, type LeaseRules } from './lease.ts';
export { MetaLink, type MetaLinkOptions } from './meta-link.ts';
export type { MetaLinkHandler } from './meta-link-handler.ts';
export { DUTY, ROUTING_RULES, type RoutingRules } from './routing.ts';
export { ShardSizes } from './shard-sizes.ts';
