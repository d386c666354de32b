/**
 * The cache node: a RESP server that keeps its data in the engine.
 *
 * It is single-threaded and works in batches. A session in `connection/` parses a client's
 * requests. Each is looked up in the command table, checked by `admission/` (ACLs, routing, quotas
 * and guardrails), and executed by its handler in `commands/`. The batch's replies are sent
 * together.
 *
 * Key changes reach `CacheNode.keyChanged`, which passes them to replication, fill leases, blocked
 * clients and the observers in `notifications/`. In a cluster, `cluster/` adds the shard map and the
 * lease, without which the node does not serve as a primary. A proxy is a node with a `ProxyHook`. All
 * I/O, time and randomness go through the `Runtime`, so the simulator runs the same code.
 *
 * Start with `node-parts.ts` (the components), then `node.ts` (the request path) and `settings.ts`.
 */
export { CATEGORIES } from './exec/command-description.ts';
export { commandNames } from './commands/index.ts';
export {
  LEASE_RULES,
  type Cluster,
  type ClusterOptions,
  type LeaseRules,
} from './cluster/index.ts';
export {
  CARRY_AGAIN,
  CARRY_DETACH,
  CARRY_INVALIDATE,
  CARRY_LISTENERS,
  CARRY_PRIMARIES,
  CARRY_SENTINEL,
  CLOSING_NOTICE,
  isSentBack,
  movedSlotOf,
} from './routing/proxied.ts';
export { ROUTING_RULES, SHARD_ROLE, type Routing, type RoutingRules } from './routing/routing.ts';
export { clusterCursor, OTHER_EPOCH, readClusterCursor } from './commands/cluster-scan.ts';
export { parseScanOptions } from './commands/keyspace.ts';
export { Arguments, latin1 } from './request/request.ts';
export { COLLECTION_PARAMETERS, PARAMETERS, parseMemory } from './parameters.ts';
export type { Call, Command } from './exec/index.ts';
export { andThen, atOnce } from './exec/work.ts';
export { globMatcher } from './request/glob.ts';
export { slotIn } from './slots.ts';
export { describeNode } from './introspection/info.ts';
export { NO_SLOT, transactionOf, type Transaction } from './exec/transaction.ts';
export type { NodeOptions, NodeRules } from './config.ts';
export type { ClientAddress } from './connection/client-ports.ts';
export type { Session } from './connection/index.ts';
export type { ProxyHook, ProxyCounts, SentinelHook } from './proxy-hook.ts';
export { DATABASES_MAX } from './tenants/database-numbers.ts';
export { DATABASES_DEFAULT } from './exec/numbered-databases.ts';
export { NODE_METRICS, NodeMetrics, SHARDS_SHOWN } from './introspection/metrics/node-metrics.ts';
export { TENANTS_NAMED } from './introspection/metrics/tenant-counts.ts';
export { REDIS_VERSION } from './version.ts';
export { CacheNode } from './node.ts';
export type { MakeProxyHook, NodeParts } from './node-parts.ts';
export {
  DATA_FILE,
  DOWNTIME_MS_DEFAULT,
  summarizeDataFile,
  type SavedSummary,
  type WarmRestartOptions,
  type WarmRestartRules,
} from './persistence/index.ts';
export type { ProcessFacts } from './process-facts.ts';
export { WarmUp, type MakeNode } from './warm-up/warm-up.ts';
export { NODE_SETTINGS, type NodeSettings } from './settings.ts';
export { WITNESS_RULES, type WitnessRules } from './witness/index.ts';
export { knownNodesSchema, type KnownNodes, type KnownNodesStore } from './outage/index.ts';
export type { FeedHandling, ProxyHandling, RemoteHandling } from './exec/proxy-handling.ts';
