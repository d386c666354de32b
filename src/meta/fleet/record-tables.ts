/** The tables of `ClusterState`, one for each kind of record, and which key belongs to which. */
import {
  adminTokenSchema,
  revocationSchema,
  budgetRecordSchema,
  configDocumentSchema,
  formerSecretSchema,
  functionsRecordSchema,
  guardrailHitsSchema,
  guardrailsSchema,
  hotKeyRecordSchema,
  loadHistorySchema,
  lossRecordSchema,
  METADATA_KEYS,
  moveSchema,
  namespaceSchema,
  nodeRecordSchema,
  recentLoadSchema,
  tenantIntervalSchema,
  objectivesRecordSchema,
  rolloutPlanSchema,
  rolloutSchema,
  secretHistorySchema,
  shardSchema,
  stopOrderSchema,
  tenantRolloutSchema,
  tenantSchema,
  usagePlaceSchema,
  usageSourceSchema,
  userSchema,
  type AdminToken,
  type Revocation,
  type BudgetRecord,
  type ConfigDocument,
  type FormerSecret,
  type FunctionsRecord,
  recentFunctionsSchema,
  type RecentFunctions,
  type GuardrailHits,
  type GuardrailsRecord,
  type HotKeyRecord,
  type LoadHistory,
  type LossRecord,
  type Move,
  type Namespace,
  type NodeId,
  type NodeRecord,
  type ObjectivesRecord,
  type RecentLoadRecord,
  type TenantInterval,
  type Rollout,
  type RolloutPlan,
  type SecretHistory,
  type Shard,
  type ShardId,
  type StopOrder,
  type Tenant,
  type TenantRollout,
  type UsagePlace,
  type UsageSource,
  type User,
} from '../../model/index.ts';
import { Table } from './table.ts';

export class RecordTables {
  /** A change counter for each part of the store. */
  readonly changes = {
    map: 0,
    nodes: 0,
    tenants: 0,
    configs: 0,
    access: 0,
    guardrails: 0,
    functions: 0,
  };
  readonly shards = new Table<Shard, ShardId>(shardSchema, ({ id }) => id);
  readonly nodes = new Table<NodeRecord, NodeId>(nodeRecordSchema, ({ id }) => id);
  readonly stops = new Table<StopOrder, NodeId>(stopOrderSchema, ({ id }) => id);
  readonly tenants = new Table<Tenant, string>(tenantSchema, ({ name }) => name);
  readonly namespaces = new Table<Namespace, string>(
    namespaceSchema,
    ({ tenant, name }) => `${tenant}/${name}`,
  );
  readonly users = new Table<User, string>(userSchema, ({ tenant, name }) =>
    METADATA_KEYS.user(tenant, name),
  );
  readonly formerSecrets = new Table<FormerSecret, string>(
    formerSecretSchema,
    ({ tenant }) => tenant,
  );
  readonly secretHistories = new Table<SecretHistory, string>(
    secretHistorySchema,
    ({ tenant, user }) => METADATA_KEYS.secretHistory(tenant, user),
  );
  readonly guardrails = new Table<GuardrailsRecord, string>(
    guardrailsSchema,
    ({ tenant, namespace }) => METADATA_KEYS.guardrail(tenant, namespace),
  );
  readonly guardrailHits = new Table<GuardrailHits, string>(
    guardrailHitsSchema,
    ({ tenant, namespace, rule }) => METADATA_KEYS.guardrailHit(tenant, namespace, rule),
  );
  readonly functions = new Table<FunctionsRecord, number>(
    functionsRecordSchema,
    ({ number }) => number,
  );
  readonly recentFunctions = new Table<RecentFunctions, number>(
    recentFunctionsSchema,
    ({ number }) => number,
  );
  readonly revocations = new Table<Revocation, string>(revocationSchema, ({ name }) => name);
  readonly adminTokens = new Table<AdminToken, string>(adminTokenSchema, ({ digest }) => digest);
  readonly configs = new Table<ConfigDocument, string>(configDocumentSchema, ({ name }) => name);
  readonly versions = new Table<ConfigDocument, string>(
    configDocumentSchema,
    ({ name, version }) => `${name}/${version}`,
  );
  readonly rollouts = new Table<Rollout, string>(rolloutSchema, ({ document }) => document);
  readonly rolloutPlans = new Table<RolloutPlan, string>(
    rolloutPlanSchema,
    ({ document }) => document,
  );
  readonly tenantRollouts = new Table<TenantRollout, string>(
    tenantRolloutSchema,
    ({ tenant }) => tenant,
  );
  readonly moves = new Table<Move, number>(moveSchema, ({ id }) => id);
  readonly objectives = new Table<ObjectivesRecord, string>(
    objectivesRecordSchema,
    ({ tenant }) => tenant,
  );
  readonly budgets = new Table<BudgetRecord, string>(budgetRecordSchema, ({ tenant }) => tenant);
  readonly hotKeys = new Table<HotKeyRecord, string>(hotKeyRecordSchema, ({ tenant, key }) =>
    METADATA_KEYS.hotKey(tenant, key),
  );
  readonly histories = new Table<LoadHistory, string>(
    loadHistorySchema,
    () => METADATA_KEYS.loadHistory,
  );
  readonly recentLoads = new Table<RecentLoadRecord, number>(recentLoadSchema, ({ atMs }) => atMs);
  readonly intervals = new Table<TenantInterval, number>(tenantIntervalSchema, ({ atMs }) => atMs);
  readonly usages = new Table<UsagePlace, string>(usagePlaceSchema, ({ day, part }) =>
    METADATA_KEYS.usagePart(day, part),
  );
  readonly usageSources = new Table<UsageSource, string>(usageSourceSchema, ({ boot }) => boot);
  readonly losses = new Table<LossRecord, string>(lossRecordSchema, ({ tenant, kind }) =>
    METADATA_KEYS.loss(tenant, kind),
  );

  /** Returns the key's table, and increments its change counter. */
  of(
    key: string,
  ):
    | { put(key: string, value: string): readonly string[] | undefined; remove(key: string): void }
    | undefined {
    const { changes } = this;
    switch (key.slice(0, key.indexOf('/') + 1)) {
      case METADATA_KEYS.shards:
        changes.map++;
        return this.shards;
      case METADATA_KEYS.nodes:
        changes.nodes++;
        return this.nodes;
      case METADATA_KEYS.tenants:
        changes.tenants++;
        return this.tenants;
      case METADATA_KEYS.namespaces:
        changes.tenants++;
        return this.namespaces;
      case METADATA_KEYS.users:
        changes.access++;
        return this.users;
      case METADATA_KEYS.adminTokens:
        return this.adminTokens;
      case METADATA_KEYS.revocations:
        changes.access++;
        return this.revocations;
      case METADATA_KEYS.formerSecrets:
        changes.access++;
        return this.formerSecrets;
      case METADATA_KEYS.secretHistories:
        changes.access++;
        return this.secretHistories;
      case METADATA_KEYS.guardrails:
        changes.guardrails++;
        return this.guardrails;
      case METADATA_KEYS.functions:
        changes.functions++;
        return this.functions;
      case METADATA_KEYS.recentFunctions:
        changes.functions++;
        return this.recentFunctions;
      case METADATA_KEYS.guardrailHits:
        return this.guardrailHits;
      case METADATA_KEYS.configs:
        changes.configs++;
        return this.configs;
      case METADATA_KEYS.configHistories:
        changes.configs++;
        return this.versions;
      case METADATA_KEYS.rollouts:
        changes.configs++;
        return this.rollouts;
      case METADATA_KEYS.tenantRollouts:
        changes.tenants++;
        return this.tenantRollouts;
      case METADATA_KEYS.rolloutPlans:
        return this.rolloutPlans;
      case METADATA_KEYS.stops:
        return this.stops;
      case METADATA_KEYS.moves:
        return this.moves;
      case METADATA_KEYS.objectives:
        return this.objectives;
      case METADATA_KEYS.budgets:
        return this.budgets;
      case METADATA_KEYS.hotKeys:
        return this.hotKeys;
      case METADATA_KEYS.histories:
        return this.histories;
      case METADATA_KEYS.recentLoads:
        return this.recentLoads;
      case METADATA_KEYS.tenantIntervals:
        return this.intervals;
      case METADATA_KEYS.usages:
        return this.usages;
      case METADATA_KEYS.usageSources:
        return this.usageSources;
      case METADATA_KEYS.losses:
        return this.losses;
      default:
        return undefined;
    }
  }
}
