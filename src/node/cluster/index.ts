/**
 * The cluster side of a cache node. A standalone node has none of it.
 *
 * The node registers with the meta leader, which pushes the shard map, tenants and settings. Each
 * heartbeat reply renews a lease, and the node acts as a primary only while it holds one. The lease
 * is checked before each batch of requests and again before the replies are sent, so two nodes
 * never accept writes for the same shard (docs/one-primary.md).
 *
 * A request is routed by its slot: served, redirected, forwarded, or blocked during a handover or a
 * lease renewal. A write is acknowledged once it has the replicas that its tenant requires. Before
 * a graceful shutdown, the node hands its shards over.
 *
 * Start with `lease.ts`, `router.ts` and `cluster.ts`, which connects the parts.
 */
export { Cluster } from './cluster.ts';
export type { ClusterOptions } from './cluster-options.ts';
export { LEASE_RULES, type LeaseRules } from './lease.ts';
export { ShardSizes } from './shard-sizes.ts';
