/**
 * A typed, in-memory copy of the metadata store, kept current by a watch.
 *
 * Every peer keeps one, so a new leader need not load anything. It always reflects a single
 * revision. Decisions are committed with compares on the keys that they depend on, so stale state
 * causes only a conflict.
 */
import type { z } from 'zod';
import {
  asEpoch,
  asRevision,
  changedTenant,
  storedSettingsSchema,
  countersSchema,
  EMPTY_SHARD_MAP,
  epochSchema,
  FEATURE_VERSION,
  FIRST_COUNTERS,
  FIRST_FEATURE_VERSION,
  METADATA_KEYS,
  NO_WITNESSES,
  readKnown,
  restoreRecordSchema,
  shardMapFault,
  witnessRecordSchema,
  type AdminToken,
  type Revocation,
  type BudgetRecord,
  type ClusterSettings,
  type ConfigDocument,
  type Counters,
  type FormerSecret,
  type FunctionsRecord,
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
import { RecordTables } from './record-tables.ts';
import { TenantChanges } from './tenant-changes.ts';

export class ClusterState {
  readonly #tables = new RecordTables();
  /** A change counter for each part of the store. */
  readonly changes = this.#tables.changes;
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
      const shards = [...this.#tables.shards.byKey.values()].sort((a, b) => a.id - b.id);
      this.#map = { epoch: this.#epoch, shards };
      const fault = shardMapFault(this.#map);
      invariant(fault === undefined, `the shard map is invalid: ${fault ?? ''}`);
    }
    return this.#map;
  }

  get nodes(): ReadonlyMap<NodeId, NodeRecord> {
    return this.#tables.nodes.byKey;
  }

  /** The nodes whose saved data is waited for when they are down. See also `isStopping`. */
  get stops(): ReadonlyMap<NodeId, StopOrder> {
    return this.#tables.stops.byKey;
  }

  /** Whether `cluster stop` has stopped the node's last process, and it is still awaited. */
  isStopping(node: NodeId): boolean {
    const order = this.stops.get(node);
    return order !== undefined && order.bootId === this.nodes.get(node)?.bootId;
  }

  /** Whether the node is leaving permanently. */
  isDeparting(node: NodeId): boolean {
    return this.revisionOf(METADATA_KEYS.departure(node)) > 0;
  }

  /** Whether any node has yet to come back from `cluster stop`. */
  get isResuming(): boolean {
    return [...this.stops.keys()].some((node) => this.isStopping(node));
  }

  get tenants(): ReadonlyMap<string, Tenant> {
    return this.#tables.tenants.byKey;
  }

  /** By `tenant/name`. */
  get namespaces(): ReadonlyMap<string, Namespace> {
    return this.#tables.namespaces.byKey;
  }

  /** By store key. */
  get users(): ReadonlyMap<string, User> {
    return this.#tables.users.byKey;
  }

  /** By tenant. */
  get formerSecrets(): ReadonlyMap<string, FormerSecret> {
    return this.#tables.formerSecrets.byKey;
  }

  /** By store key. */
  get secretHistories(): ReadonlyMap<string, SecretHistory> {
    return this.#tables.secretHistories.byKey;
  }

  /** By store key. */
  get guardrails(): ReadonlyMap<string, GuardrailsRecord> {
    return this.#tables.guardrails.byKey;
  }

  /** By store key. */
  get guardrailHits(): ReadonlyMap<string, GuardrailHits> {
    return this.#tables.guardrailHits.byKey;
  }

  /** By the tenant's number. */
  get functions(): ReadonlyMap<number, FunctionsRecord> {
    return this.#tables.functions.byKey;
  }

  get recentFunctions(): ReadonlyMap<number, RecentFunctions> {
    return this.#tables.recentFunctions.byKey;
  }

  /** By the token's digest (`digestOf`). */
  get adminTokens(): ReadonlyMap<string, AdminToken> {
    return this.#tables.adminTokens.byKey;
  }

  get revocations(): Revocation[] {
    return [...this.#tables.revocations.byKey.values()];
  }

  /** The newest version of each document. */
  get configs(): ReadonlyMap<string, ConfigDocument> {
    return this.#tables.configs.byKey;
  }

  configVersion(name: string, version: number): ConfigDocument | undefined {
    return this.#tables.versions.byKey.get(`${name}/${version}`);
  }

  /** The locations of tenant usage records, by store key. */
  get usages(): ReadonlyMap<string, UsagePlace> {
    return this.#tables.usages.byKey;
  }

  get usageSources(): ReadonlyMap<string, UsageSource> {
    return this.#tables.usageSources.byKey;
  }

  /** By document. */
  get rollouts(): ReadonlyMap<string, Rollout> {
    return this.#tables.rollouts.byKey;
  }

  /** By document. */
  get rolloutPlans(): ReadonlyMap<string, RolloutPlan> {
    return this.#tables.rolloutPlans.byKey;
  }

  /** By tenant. */
  get tenantRollouts(): ReadonlyMap<string, TenantRollout> {
    return this.#tables.tenantRollouts.byKey;
  }

  /** The tenant as a node should see it, including a rollout's changes if they have reached it. */
  tenantFor(node: NodeId, tenant: Tenant): Tenant {
    const rollout = this.tenantRollouts.get(tenant.name);
    if (rollout === undefined || !rollout.nodes.includes(node)) return tenant;
    const isOver = rollout.phase === 'done' || rollout.phase === 'rolled-back';
    return isOver ? tenant : changedTenant(tenant, rollout.changes);
  }

  get moves(): ReadonlyMap<number, Move> {
    return this.#tables.moves.byKey;
  }

  /** By tenant. */
  get objectives(): ReadonlyMap<string, ObjectivesRecord> {
    return this.#tables.objectives.byKey;
  }

  /** The last stored error budgets, by tenant. */
  get budgets(): ReadonlyMap<string, BudgetRecord> {
    return this.#tables.budgets.byKey;
  }

  /** By store key. */
  get hotKeys(): ReadonlyMap<string, HotKeyRecord> {
    return this.#tables.hotKeys.byKey;
  }

  get recentLoads(): ReadonlyMap<number, RecentLoadRecord> {
    return this.#tables.recentLoads.byKey;
  }

  /** By their start. */
  get tenantIntervals(): ReadonlyMap<number, TenantInterval> {
    return this.#tables.intervals.byKey;
  }

  /** Undefined until the first interval is complete. */
  get loadHistory(): LoadHistory | undefined {
    return this.#tables.histories.byKey.get(METADATA_KEYS.loadHistory);
  }

  /** By store key. */
  get losses(): ReadonlyMap<string, LossRecord> {
    return this.#tables.losses.byKey;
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

  /** Returns the table of a key that is about to change. */
  #tableOf(key: string): ReturnType<RecordTables['of']> {
    const table = this.#tables.of(key);
    if (table === this.#tables.shards) this.#map = undefined;
    return table;
  }
}

function read<T>(schema: z.ZodType<T>, key: string, value: string): T {
  const found = readKnown(schema, JSON.parse(value));
  invariant(found.success, unknownForm(key, value));
  return found.data;
}

const unknownForm = (key: string, value: string): string =>
  `the record ${key} has a format that this release does not support: ${value.slice(0, 200)}`;
