/**
 * The key layout of the metadata store. Values are JSON, with the schemas of this folder. Numbers
 * in keys are zero-padded so that they sort numerically.
 */
import type { NodeId, ShardId } from './ids.ts';

const padded = (value: number, digits: number): string => String(value).padStart(digits, '0');

export const METADATA_KEYS = {
  /** `ClusterSettings`. */
  settings: 'cluster/settings',
  /**
   * When the cluster began to accept only local clients while the tenant `default` has no secret.
   * Absent in clusters of earlier releases.
   */
  guard: 'cluster/guard',
  /** `WitnessRecord`. Absent below feature version 2. */
  witnesses: 'cluster/witnesses',
  /** `RestoreRecord`. Absent unless the cluster was restored at feature version 2 or later. */
  restore: 'cluster/restore',
  /** `Moved`: the metadata has migrated to another store, and this one is read-only. */
  moved: 'cluster/moved',
  /** The epoch of the shard map, changed with each commit that changes a shard. */
  epoch: 'cluster/epoch',
  /** The next number of each kind that is never reused: `{tenant, namespace, move, event}`. */
  counters: 'cluster/counters',
  /** `Shard`. */
  shards: 'shards/',
  shard: (id: ShardId) => `shards/${padded(id, 5)}`,
  /** `NodeRecord`. */
  nodes: 'nodes/',
  node: (id: NodeId) => `nodes/${id}`,
  /** When the node was marked as not returning after it stops. */
  departure: (id: NodeId) => `departures/${id}`,
  /** Present from a node's return or restart until its shards have failed back. */
  failback: (id: NodeId) => `failbacks/${id}`,
  /** `StopOrder`. */
  stops: 'stops/',
  stop: (id: NodeId) => `stops/${id}`,
  /** `Tenant`. */
  tenants: 'tenants/',
  tenant: (name: string) => `tenants/${name}`,
  /** `Namespace`. */
  namespaces: 'namespaces/',
  namespacesOf: (tenant: string) => `namespaces/${tenant}/`,
  namespace: (tenant: string, name: string) => `namespaces/${tenant}/${name}`,
  /** `User`. */
  users: 'users/',
  usersOf: (tenant: string) => `users/${tenant}/`,
  user: (tenant: string, name: string) => `users/${tenant}/${name}`,
  /** `AdminToken`. */
  adminTokens: 'admin-tokens/',
  adminToken: (name: string) => `admin-tokens/${name}`,
  /** `Revocation`. */
  revocations: 'revocations/',
  revocation: (name: string) => `revocations/${name}`,
  /** `FormerSecret`. */
  formerSecrets: 'former-secrets/',
  formerSecret: (tenant: string) => `former-secrets/${tenant}`,
  /** `SecretHistory`: of a tenant, and of each of its users. */
  secretHistories: 'secret-histories/',
  secretHistoriesOf: (tenant: string) => `secret-histories/${tenant}/`,
  secretHistory: (tenant: string, user = '') => `secret-histories/${tenant}/${user}`,
  /** `GuardrailsRecord`: of a tenant, and of each namespace that has rules of its own. */
  guardrails: 'guardrails/',
  guardrailsOf: (tenant: string) => `guardrails/${tenant}/`,
  guardrail: (tenant: string, namespace = '') => `guardrails/${tenant}/${namespace}`,
  /** `FunctionsRecord`: of each tenant that has libraries. */
  functions: 'functions/',
  functionsOf: (tenant: string) => `functions/${tenant}`,
  /** `RecentFunctions`: of each tenant whose libraries have changed since that record. */
  recentFunctions: 'recent-functions/',
  recentFunctionsOf: (tenant: string) => `recent-functions/${tenant}`,
  /** `GuardrailHits`. */
  guardrailHits: 'guardrail-hits/',
  guardrailHitsOf: (tenant: string) => `guardrail-hits/${tenant}/`,
  guardrailHit: (tenant: string, namespace: string, rule: string) =>
    `guardrail-hits/${tenant}/${namespace}/${rule}`,
  /** `ConfigDocument`: the newest of each name. */
  configs: 'config/',
  config: (name: string) => `config/${name}`,
  /** `ConfigDocument`: every version. */
  configHistories: 'config-history/',
  configHistory: (name: string) => `config-history/${name}/`,
  configVersion: (name: string, version: number) => `config-history/${name}/${padded(version, 8)}`,
  /** `Rollout`: the last of each document. */
  rollouts: 'rollouts/',
  rollout: (document: string) => `rollouts/${document}`,
  /** `RolloutPlan`: the rollout's gates and baseline. */
  rolloutPlans: 'rollout-plans/',
  rolloutPlan: (document: string) => `rollout-plans/${document}`,
  /** `TenantRollout`: the last of each tenant. */
  tenantRollouts: 'tenant-rollouts/',
  tenantRollout: (tenant: string) => `tenant-rollouts/${tenant}`,
  /** `Move`. */
  moves: 'moves/',
  move: (id: number) => `moves/${padded(id, 10)}`,
  /** `Receipt`. */
  receipts: 'receipts/',
  receipt: (epoch: number, shard: ShardId) => `receipts/${padded(epoch, 10)}/${padded(shard, 5)}`,
  /** The audit log: who did what, and when. */
  events: 'events/',
  event: (number: number) => `events/${padded(number, 12)}`,
  /** `ObjectivesRecord`: a tenant's service level objectives. */
  objectives: 'objectives/',
  objectivesOf: (tenant: string) => `objectives/${tenant}`,
  /** `BudgetRecord`: the error budget that has been spent. */
  budgets: 'budgets/',
  budget: (tenant: string) => `budgets/${tenant}`,
  /** `HotKeyRecord`. */
  hotKeys: 'hot-keys/',
  hotKeysOf: (tenant: string) => `hot-keys/${tenant}/`,
  hotKey: (tenant: string, key: string) => `hot-keys/${tenant}/${key}`,
  /** `LoadHistory`. */
  histories: 'history/',
  loadHistory: 'history/load',
  /** `RecentLoadRecord`. */
  recentLoads: 'recent-load/',
  recentLoad: (atMs: number) => `recent-load/${padded(atMs, 14)}`,
  /** `TenantInterval`. */
  tenantIntervals: 'tenant-load/',
  tenantInterval: (atMs: number) => `tenant-load/${padded(atMs, 14)}`,
  /** `UsageDay`. */
  usages: 'usage/',
  usagePart: (day: string, part: string) => `usage/${day}/${part}`,
  /** `UsageSource`. */
  usageSources: 'usage-sources/',
  usageSource: (boot: string) => `usage-sources/${boot}`,
  /** `LossRecord`. */
  losses: 'losses/',
  lossesOf: (tenant: string) => `losses/${tenant}/`,
  loss: (tenant: string, kind: string) => `losses/${tenant}/${kind}`,
} as const;
