/**
 * A typed, in-memory copy of the metadata store, kept current by a watch.
 *
 * Every peer keeps one, so a new leader need not load anything. It always reflects a single
 * revision. Decisions are committed with compares on the keys that they depend on, so stale state
 * causes only a conflict.
 */
import type { z } from 'zod';
import {
  adminTokenSchema,
  revocationSchema,
  asEpoch,
  asRevision,
  budgetRecordSchema,
  changedTenant,
  storedSettingsSchema,
  configDocumentSchema,
  countersSchema,
  EMPTY_SHARD_MAP,
  epochSchema,
  formerSecretSchema,
  FEATURE_VERSION,
  FIRST_COUNTERS,
  FIRST_FEATURE_VERSION,
  functionsRecordSchema,
  guardrailHitsSchema,
  guardrailsSchema,
  hotKeyRecordSchema,
  loadHistorySchema,
  lossRecordSchema,
  METADATA_KEYS,
  moveSchema,
  namespaceSchema,
  NO_WITNESSES,
  nodeRecordSchema,
  recentLoadSchema,
  tenantIntervalSchema,
  objectivesRecordSchema,
  readKnown,
  restoreRecordSchema,
  rolloutPlanSchema,
  rolloutSchema,
  secretHistorySchema,
  shardMapFault,
  shardSchema,
  stopOrderSchema,
  tenantRolloutSchema,
  tenantSchema,
  usagePlaceSchema,
  usageSourceSchema,
  userSchema,
  witnessRecordSchema,
  type AdminToken,
  type Revocation,
  type BudgetRecord,
  type ClusterSettings,
  type ConfigDocument,
  type Counters,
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
  type RestoreRecord,
  type Revision,
  type Rollout,
  type RolloutPlan,
  type SecretHistory,
  type Shard,
  type ShardId,
  type ShardMap,
  type StopOrder,
  type Tenant,
  type TenantRollout,
  type UsagePlace,
  type UsageSource,
  type User,
  type WitnessRecord,
} from '../../model/index.ts';
import { invariant, type Log } from '../../base/runtime/index.ts';
import type { Compare, StoreView, WatchEvent } from '../store/index.ts';
import { EventIndex } from './event-index.ts';
import { ReceiptIndex } from './receipt-index.ts';
import { Table } from './table.ts';
import { TenantChanges } from './tenant-changes.ts';

export class ClusterState {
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
  readonly tenantChanges = new TenantChanges();
  readonly receipts = new ReceiptIndex();
  readonly events = new EventIndex();
  #revision = asRevision(0);
  #settings: ClusterSettings | undefined;
  #witnesses: WitnessRecord = { current: NO_WITNESSES };
  #restore: RestoreRecord | undefined;
  #isGuarded = false;
  #epoch = EMPTY_SHARD_MAP.epoch;
  #counters = FIRST_COUNTERS;
  #map: ShardMap | undefined;
  readonly #revisions = new Map<string, Revision>();
  readonly #shards = new Table<Shard, ShardId>(shardSchema, ({ id }) => id);
  readonly #nodes = new Table<NodeRecord, NodeId>(nodeRecordSchema, ({ id }) => id);
  readonly #stops = new Table<StopOrder, NodeId>(stopOrderSchema, ({ id }) => id);
  readonly #tenants = new Table<Tenant, string>(tenantSchema, ({ name }) => name);
  readonly #namespaces = new Table<Namespace, string>(
    namespaceSchema,
    ({ tenant, name }) => `${tenant}/${name}`,
  );
  readonly #users = new Table<User, string>(userSchema, ({ tenant, name }) =>
    METADATA_KEYS.user(tenant, name),
  );
  readonly #formerSecrets = new Table<FormerSecret, string>(
    formerSecretSchema,
    ({ tenant }) => tenant,
  );
  readonly #secretHistories = new Table<SecretHistory, string>(
    secretHistorySchema,
    ({ tenant, user }) => METADATA_KEYS.secretHistory(tenant, user),
  );
  readonly #guardrails = new Table<GuardrailsRecord, string>(
    guardrailsSchema,
    ({ tenant, namespace }) => METADATA_KEYS.guardrail(tenant, namespace),
  );
  readonly #guardrailHits = new Table<GuardrailHits, string>(
    guardrailHitsSchema,
    ({ tenant, namespace, rule }) => METADATA_KEYS.guardrailHit(tenant, namespace, rule),
  );
  readonly #functions = new Table<FunctionsRecord, number>(
    functionsRecordSchema,
    ({ number }) => number,
  );
  readonly #recentFunctions = new Table<RecentFunctions, number>(
    recentFunctionsSchema,
    ({ number }) => number,
  );
  readonly #revocations = new Table<Revocation, string>(revocationSchema, ({ name }) => name);
  readonly #adminTokens = new Table<AdminToken, string>(adminTokenSchema, ({ digest }) => digest);
  readonly #configs = new Table<ConfigDocument, string>(configDocumentSchema, ({ name }) => name);
  readonly #versions = new Table<ConfigDocument, string>(
    configDocumentSchema,
    ({ name, version }) => `${name}/${version}`,
  );
  readonly #rollouts = new Table<Rollout, string>(rolloutSchema, ({ document }) => document);
  readonly #rolloutPlans = new Table<RolloutPlan, string>(
    rolloutPlanSchema,
    ({ document }) => document,
  );
  readonly #tenantRollouts = new Table<TenantRollout, string>(
    tenantRolloutSchema,
    ({ tenant }) => tenant,
  );
  readonly #moves = new Table<Move, number>(moveSchema, ({ id }) => id);
  readonly #objectives = new Table<ObjectivesRecord, string>(
    objectivesRecordSchema,
    ({ tenant }) => tenant,
  );
  readonly #budgets = new Table<BudgetRecord, string>(budgetRecordSchema, ({ tenant }) => tenant);
  readonly #hotKeys = new Table<HotKeyRecord, string>(hotKeyRecordSchema, ({ tenant, key }) =>
    METADATA_KEYS.hotKey(tenant, key),
  );
  readonly #histories = new Table<LoadHistory, string>(
    loadHistorySchema,
    () => METADATA_KEYS.loadHistory,
  );
  readonly #recentLoads = new Table<RecentLoadRecord, number>(recentLoadSchema, ({ atMs }) => atMs);
  readonly #intervals = new Table<TenantInterval, number>(tenantIntervalSchema, ({ atMs }) => atMs);
  readonly #usages = new Table<UsagePlace, string>(usagePlaceSchema, ({ day, part }) =>
    METADATA_KEYS.usagePart(day, part),
  );
  readonly #usageSources = new Table<UsageSource, string>(usageSourceSchema, ({ boot }) => boot);
  readonly #losses = new Table<LossRecord, string>(lossRecordSchema, ({ tenant, kind }) =>
    METADATA_KEYS.loss(tenant, kind),
  );
  readonly #log: Pick<Log, 'write'> | undefined;

  /** @param log reports records that cannot be parsed and are treated as absent */
  constructor(log?: Pick<Log, 'write'>) {
    this.#log = log;
  }

  /** The store revision that this state reflects. */
  get revision(): Revision {
    return this.#revision;
  }

  /** Undefined before the cluster is created. */
  get settings(): ClusterSettings | undefined {
    return this.#settings;
  }

  get witnesses(): WitnessRecord {
    return this.#witnesses;
  }

  get restore(): RestoreRecord | undefined {
    return this.#restore;
  }

  /** See `RestoreRecord.pending`. */
  get isRestoring(): boolean {
    return this.#restore?.pending !== undefined;
  }

  get featureVersion(): number {
    return this.#settings?.featureVersion ?? FIRST_FEATURE_VERSION;
  }

  /** Whether nodes serve only local clients while the tenant `default` has no secret. */
  get isGuarded(): boolean {
    return this.#isGuarded;
  }

  get counters(): Counters {
    return this.#counters;
  }

  /** Keeps its object identity until the map changes. */
  get map(): ShardMap {
    if (this.#map === undefined) {
      const shards = [...this.#shards.byKey.values()].sort((a, b) => a.id - b.id);
      this.#map = { epoch: this.#epoch, shards };
      const fault = shardMapFault(this.#map);
      invariant(fault === undefined, `the shard map is invalid: ${fault ?? ''}`);
    }
    return this.#map;
  }

  get nodes(): ReadonlyMap<NodeId, NodeRecord> {
    return this.#nodes.byKey;
  }

  /** The nodes whose saved data is waited for when they are down. See also `isStopping`. */
  get stops(): ReadonlyMap<NodeId, StopOrder> {
    return this.#stops.byKey;
  }

  /** Whether `cluster stop` has stopped the node's last process, and it is still awaited. */
  isStopping(node: NodeId): boolean {
    const order = this.stops.get(node);
    return order !== undefined && order.bootId === this.nodes.get(node)?.bootId;
  }

  /** Whether any node has yet to come back from `cluster stop`. */
  get isResuming(): boolean {
    return [...this.stops.keys()].some((node) => this.isStopping(node));
  }

  get tenants(): ReadonlyMap<string, Tenant> {
    return this.#tenants.byKey;
  }

  /** By `tenant/name`. */
  get namespaces(): ReadonlyMap<string, Namespace> {
    return this.#namespaces.byKey;
  }

  /** By store key. */
  get users(): ReadonlyMap<string, User> {
    return this.#users.byKey;
  }

  /** By tenant. */
  get formerSecrets(): ReadonlyMap<string, FormerSecret> {
    return this.#formerSecrets.byKey;
  }

  /** By store key. */
  get secretHistories(): ReadonlyMap<string, SecretHistory> {
    return this.#secretHistories.byKey;
  }

  /** By store key. */
  get guardrails(): ReadonlyMap<string, GuardrailsRecord> {
    return this.#guardrails.byKey;
  }

  /** By store key. */
  get guardrailHits(): ReadonlyMap<string, GuardrailHits> {
    return this.#guardrailHits.byKey;
  }

  /** By the tenant's number. */
  get functions(): ReadonlyMap<number, FunctionsRecord> {
    return this.#functions.byKey;
  }

  get recentFunctions(): ReadonlyMap<number, RecentFunctions> {
    return this.#recentFunctions.byKey;
  }

  /** By the token's digest (`digestOf`). */
  get adminTokens(): ReadonlyMap<string, AdminToken> {
    return this.#adminTokens.byKey;
  }

  get revocations(): Revocation[] {
    return [...this.#revocations.byKey.values()];
  }

  /** The newest version of each document. */
  get configs(): ReadonlyMap<string, ConfigDocument> {
    return this.#configs.byKey;
  }

  configVersion(name: string, version: number): ConfigDocument | undefined {
    return this.#versions.byKey.get(`${name}/${version}`);
  }

  /** The locations of tenant usage records, by store key. */
  get usages(): ReadonlyMap<string, UsagePlace> {
    return this.#usages.byKey;
  }

  get usageSources(): ReadonlyMap<string, UsageSource> {
    return this.#usageSources.byKey;
  }

  /** By document. */
  get rollouts(): ReadonlyMap<string, Rollout> {
    return this.#rollouts.byKey;
  }

  /** By document. */
  get rolloutPlans(): ReadonlyMap<string, RolloutPlan> {
    return this.#rolloutPlans.byKey;
  }

  /** By tenant. */
  get tenantRollouts(): ReadonlyMap<string, TenantRollout> {
    return this.#tenantRollouts.byKey;
  }

  /** The tenant as a node should see it, including a rollout's changes if they have reached it. */
  tenantFor(node: NodeId, tenant: Tenant): Tenant {
    const rollout = this.tenantRollouts.get(tenant.name);
    if (rollout === undefined || !rollout.nodes.includes(node)) return tenant;
    const isOver = rollout.phase === 'done' || rollout.phase === 'rolled-back';
    return isOver ? tenant : changedTenant(tenant, rollout.changes);
  }

  get moves(): ReadonlyMap<number, Move> {
    return this.#moves.byKey;
  }

  /** By tenant. */
  get objectives(): ReadonlyMap<string, ObjectivesRecord> {
    return this.#objectives.byKey;
  }

  /** The last stored error budgets, by tenant. */
  get budgets(): ReadonlyMap<string, BudgetRecord> {
    return this.#budgets.byKey;
  }

  /** By store key. */
  get hotKeys(): ReadonlyMap<string, HotKeyRecord> {
    return this.#hotKeys.byKey;
  }

  get recentLoads(): ReadonlyMap<number, RecentLoadRecord> {
    return this.#recentLoads.byKey;
  }

  /** By their start. */
  get tenantIntervals(): ReadonlyMap<number, TenantInterval> {
    return this.#intervals.byKey;
  }

  /** Undefined until the first interval is complete. */
  get loadHistory(): LoadHistory | undefined {
    return this.#histories.byKey.get(METADATA_KEYS.loadHistory);
  }

  /** By store key. */
  get losses(): ReadonlyMap<string, LossRecord> {
    return this.#losses.byKey;
  }

  /** Revision of the key's last change; 0 if the key does not exist. */
  revisionOf(key: string): Revision {
    return this.#revisions.get(key) ?? asRevision(0);
  }

  /** A compare that holds if the key has not changed since this state. */
  unchanged(key: string): Compare {
    return { key, modRevision: this.revisionOf(key) };
  }

  /** Replaces the whole state with the contents of `view`. */
  load(view: StoreView): void {
    for (const key of this.#revisions.keys()) this.#remove(key);
    this.#revisions.clear();
    for (const { key, value, modRevision } of view.list('')) this.#put(key, value, modRevision);
    this.#revision = view.revision;
    this.tenantChanges.restart(view.revision);
  }

  /** Applies all events of one or more newer revisions. */
  apply(revision: Revision, events: readonly WatchEvent[]): void {
    invariant(revision > this.#revision, 'changes arrived out of order');
    for (const event of events) {
      if (event.kind === 'put') this.#put(event.key, event.value, event.modRevision);
      else this.#remove(event.key);
      this.tenantChanges.note(event.key, event.modRevision);
      // A rollout changes how some nodes see the tenant.
      const { tenantRollouts } = METADATA_KEYS;
      if (event.key.startsWith(tenantRollouts)) {
        const tenant = event.key.slice(tenantRollouts.length);
        this.tenantChanges.note(METADATA_KEYS.tenant(tenant), event.modRevision);
      }
    }
    this.#revision = revision;
  }

  #put(key: string, value: string, modRevision: Revision): void {
    this.#revisions.set(key, modRevision);
    const table = this.#tableOf(key);
    if (table !== undefined) {
      const ignored = table.put(key, value);
      if (ignored === undefined) this.#unreadable(key, value);
      else if (ignored.length > 0) {
        const message = `a newer release has written ${key}`;
        this.#log?.write('warn', message, { passedOver: ignored.join('; ') });
      }
    } else if (key === METADATA_KEYS.settings) {
      this.#settings = read(storedSettingsSchema, key, value);
      const message = `the cluster has feature version ${this.featureVersion}, and this release supports up to ${FEATURE_VERSION}: upgrade this meta peer`;
      invariant(this.featureVersion <= FEATURE_VERSION, message);
      // The replica count is pushed with the map.
      this.changes.map++;
    } else if (key === METADATA_KEYS.witnesses) {
      const { version } = this.#witnesses.current;
      this.#witnesses = read(witnessRecordSchema, key, value);
      if (this.#witnesses.current.version !== version) this.changes.map++;
    } else if (key === METADATA_KEYS.restore) {
      this.#restore = read(restoreRecordSchema, key, value);
    } else if (key === METADATA_KEYS.guard) {
      this.#isGuarded = true;
      this.changes.access++;
    } else if (key === METADATA_KEYS.epoch) {
      this.#epoch = asEpoch(read(epochSchema, key, value));
      this.#map = undefined;
    } else if (key === METADATA_KEYS.counters) {
      this.#counters = read(countersSchema, key, value);
    } else if (key.startsWith(METADATA_KEYS.receipts)) {
      this.receipts.put(key, value);
    } else if (key.startsWith(METADATA_KEYS.events)) {
      this.events.put(key, value);
    }
  }

  #remove(key: string): void {
    this.#revisions.delete(key);
    const table = this.#tableOf(key);
    if (table !== undefined) table.remove(key);
    else if (key === METADATA_KEYS.settings) this.#settings = undefined;
    else if (key === METADATA_KEYS.witnesses) this.#witnesses = { current: NO_WITNESSES };
    else if (key === METADATA_KEYS.restore) this.#restore = undefined;
    else if (key === METADATA_KEYS.guard) this.#isGuarded = false;
    else if (key === METADATA_KEYS.epoch) this.#epoch = EMPTY_SHARD_MAP.epoch;
    else if (key === METADATA_KEYS.counters) this.#counters = FIRST_COUNTERS;
    else if (key.startsWith(METADATA_KEYS.events)) this.events.remove(key);
    else this.receipts.remove(key);
  }

  /**
   * An unreadable tenant or move, as from a newer release, affects only itself. Without a shard or
   * a node no decision is safe, so the peer stops.
   */
  #unreadable(key: string, value: string): void {
    const isVital = key.startsWith(METADATA_KEYS.shards) || key.startsWith(METADATA_KEYS.nodes);
    invariant(!isVital, unknownForm(key, value));
    this.#log?.write('error', unknownForm(key, value));
  }

  /** Returns the key's table, and increments its change counter. */
  #tableOf(
    key: string,
  ):
    | { put(key: string, value: string): readonly string[] | undefined; remove(key: string): void }
    | undefined {
    const { changes } = this;
    switch (key.slice(0, key.indexOf('/') + 1)) {
      case METADATA_KEYS.shards:
        changes.map++;
        this.#map = undefined;
        return this.#shards;
      case METADATA_KEYS.nodes:
        changes.nodes++;
        return this.#nodes;
      case METADATA_KEYS.tenants:
        changes.tenants++;
        return this.#tenants;
      case METADATA_KEYS.namespaces:
        changes.tenants++;
        return this.#namespaces;
      case METADATA_KEYS.users:
        changes.access++;
        return this.#users;
      case METADATA_KEYS.adminTokens:
        return this.#adminTokens;
      case METADATA_KEYS.revocations:
        changes.access++;
        return this.#revocations;
      case METADATA_KEYS.formerSecrets:
        changes.access++;
        return this.#formerSecrets;
      case METADATA_KEYS.secretHistories:
        changes.access++;
        return this.#secretHistories;
      case METADATA_KEYS.guardrails:
        changes.guardrails++;
        return this.#guardrails;
      case METADATA_KEYS.functions:
        changes.functions++;
        return this.#functions;
      case METADATA_KEYS.recentFunctions:
        changes.functions++;
        return this.#recentFunctions;
      case METADATA_KEYS.guardrailHits:
        return this.#guardrailHits;
      case METADATA_KEYS.configs:
        changes.configs++;
        return this.#configs;
      case METADATA_KEYS.configHistories:
        changes.configs++;
        return this.#versions;
      case METADATA_KEYS.rollouts:
        changes.configs++;
        return this.#rollouts;
      case METADATA_KEYS.tenantRollouts:
        changes.tenants++;
        return this.#tenantRollouts;
      case METADATA_KEYS.rolloutPlans:
        return this.#rolloutPlans;
      case METADATA_KEYS.stops:
        return this.#stops;
      case METADATA_KEYS.moves:
        return this.#moves;
      case METADATA_KEYS.objectives:
        return this.#objectives;
      case METADATA_KEYS.budgets:
        return this.#budgets;
      case METADATA_KEYS.hotKeys:
        return this.#hotKeys;
      case METADATA_KEYS.histories:
        return this.#histories;
      case METADATA_KEYS.recentLoads:
        return this.#recentLoads;
      case METADATA_KEYS.tenantIntervals:
        return this.#intervals;
      case METADATA_KEYS.usages:
        return this.#usages;
      case METADATA_KEYS.usageSources:
        return this.#usageSources;
      case METADATA_KEYS.losses:
        return this.#losses;
      default:
        return undefined;
    }
  }
}

function read<T>(schema: z.ZodType<T>, key: string, value: string): T {
  const found = readKnown(schema, JSON.parse(value));
  invariant(found.success, unknownForm(key, value));
  return found.data;
}

const unknownForm = (key: string, value: string): string =>
  `the record ${key} has a format that this release does not support: ${value.slice(0, 200)}`;
