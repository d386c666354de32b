/**
 * The cache node: a server that speaks RESP and keeps its data in the engine.
 *
 * Reading order: `config.ts` and `settings.ts` (how it is set up), `node-parts.ts` (what it consists of),
 * `node.ts` (how that works together), and then the rooms, whose `index.ts` has the order within:
 * - `connection/`: clients, their requests and replies.
 * - `command/`: what a command is; `commands/` has all of them, and `scripts/` gives them to clients' scripts.
 * - `admission/`: the checks that each command passes, by `access/` (ACL rules) and `guardrails/`.
 * - `watching/`: who is told when a key changes.
 * - `monitoring/`: what the node tells of its work; `metrics/` are for Prometheus, and `hot-keys/` finds
 *   the keys that are used most.
 * - `cluster/`: what a node adds in a cluster, with `witness/` (serving without a leader), `tenants/` (logins and quotas), `reports/` (for the meta
 *   leader) and `client-compat/` (workarounds for stock clients). `replication/` sends changes to other nodes.
 *
 * `persistence/` saves the data for a warm restart. `front.ts` is what makes a node a proxy. `parameters.ts` and `fixed-parameters.ts` are what `CONFIG` reads and sets, `housekeeping.ts` is the work
 * that nobody waits for, and `rehearsal/` what a node does for practice at its start. Beside them:
 * `health.ts` (whether it serves), `slots.ts` (where keys are kept), `process-facts.ts`, `version.ts` and `same-bytes.ts`.
 */
export { CATEGORIES } from './command/command-description.ts';
export { commandNames } from './commands/index.ts';
export {
  DUTY,
  LEASE_RULES,
  MetaLink,
  ROUTING_RULES,
  type Cluster,
  type ClusterOptions,
  type LeaseRules,
  type MetaLinkHandler,
  type MetaLinkOptions,
  type RoutingRules,
} from './cluster/index.ts';
export { CARRY } from './client-compat/carriers.ts';
export {
  CARRY_AGAIN,
  CARRY_DETACH,
  CARRY_INVALIDATE,
  CARRY_LISTENERS,
  isSentBack,
} from './cluster/proxied.ts';
export type { Routing } from './cluster/routing.ts';
export { clusterCursor, OTHER_EPOCH, readClusterCursor } from './commands/cluster-scan.ts';
export { parseScanOptions } from './commands/keyspace.ts';
export { Arguments } from './command/request.ts';
export { PARAMETERS, parseMemory } from './parameters.ts';
export type { Call, Command } from './command/index.ts';
export { slotIn } from './slots.ts';
export { describeNode } from './monitoring/info.ts';
export { NO_SLOT } from './command/transaction.ts';
export type { NodeOptions, NodeRules } from './config.ts';
export type { Session } from './connection/index.ts';
export type { Front, FrontCounts, MakeFront } from './front.ts';
export { DATABASES_MAX } from './tenants/database-numbers.ts';
export { DATABASES_DEFAULT } from './command/numbered-databases.ts';
export { NODE_METRICS, NodeMetrics, SHARDS_SHOWN } from './metrics/node-metrics.ts';
export { TENANTS_NAMED } from './metrics/tenant-counts.ts';
export { CacheNode } from './node.ts';
export type { NodeParts } from './node-parts.ts';
export {
  DATA_FILE,
  DOWNTIME_MS_DEFAULT,
  summarizeDataFile,
  type SavedSummary,
  type WarmRestartOptions,
  type WarmRestartRules,
} from './persistence/index.ts';
export type { ProcessFacts } from './process-facts.ts';
export { Rehearsal, type MakeNode } from './rehearsal/rehearsal.ts';
export { NODE_SETTINGS, type NodeSettings } from './settings.ts';
export { WITNESS_RULES, type WitnessRules } from './witness/index.ts';
