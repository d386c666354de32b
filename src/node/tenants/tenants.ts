/**
 * The node's tenants and namespaces, with their limits and usage.
 *
 * Each database of a namespace is an engine domain that is created on first use, so ten thousand
 * mostly idle tenants cost only their records. The namespace `default/default` exists from the
 * start, with the node's initial domain.
 */
import {
  DEFAULT_NAMESPACE,
  DEFAULT_TENANT,
  type Namespace,
  type Push,
  type Tenant,
  UNREPORTED_US,
} from '../../model/index.ts';
import { DOMAIN_MAX, DomainAccount, type Domain, type Engine } from '../../engine/index.ts';
import { invariant } from '../../base/runtime/index.ts';
import type { NamespaceRules } from './guardrails/namespace-rules.ts';
import { placeOfSpace, spaceNumberOf } from './database-numbers.ts';
import { TenantState } from './tenant-state.ts';

/**
 * For this long after taking over shards, a node applies whole rate quotas, and lowers no memory
 * share, because the shares may be outdated. By then the leader has received its new usage and demand.
 */
const SETTLE_US = 3_000_000;

export class NamespaceState {
  readonly tenant: TenantState;
  record: Namespace;
  /** The databases that have been used, by number. */
  readonly databases = new Map<number, Domain>();
  /** Guardrails; undefined: there are none for it. */
  rules: NamespaceRules | undefined;
  /** What its recent requests have given followers to apply: see `FollowersTurns.wrote`. */
  readonly streamed = { bytes: 0, sinceUs: 0 };
  /** The memory account of its databases, created on first use. */
  #account: DomainAccount | undefined;

  constructor(tenant: TenantState, record: Namespace) {
    this.tenant = tenant;
    this.record = record;
  }

  /** Created lazily, since most namespaces are idle. */
  get account(): DomainAccount {
    if (this.#account === undefined) {
      this.#account = new DomainAccount(Infinity, this.tenant.account);
      this.tenant.limitNamespace(this);
    }
    return this.#account;
  }

  /** Bytes of records that the node is the primary of. */
  get ownBytes(): number {
    return this.#account?.ownBytes ?? 0;
  }

  /** @param bytesMax this node's part of its own quota */
  limit(bytesMax: number): void {
    if (this.#account !== undefined) this.#account.bytesMax = bytesMax;
  }
}

export class Tenants {
  readonly default: NamespaceState;
  /** The tenants whose rates are sampled. */
  readonly active = new Set<TenantState>();
  readonly #engine: Engine;
  readonly #byName = new Map<string, TenantState>();
  readonly #byNumber = new Map<number, NamespaceState>();
  readonly #byTenantNumber = new Map<number, TenantState>();
  /** The single-slot namespaces. */
  readonly #inOneSlot = new Set<NamespaceState>();
  /** Ids of removed domains, to be reused once the engine has freed them. */
  #leavingIds: number[] = [];
  /** By domain id: its namespace, and its number between nodes. */
  readonly #byDomain: Array<NamespaceState | undefined> = [];
  readonly #numbers: number[] = [];
  #domainsMade = 1;
  /** All namespaces with a lower number have been created. */
  #numberNext = 1;
  #nodes = 1;
  /** Infinity: it has settled. */
  #settledAtUs = Infinity;
  #reportedAtUs = -Infinity;
  /** When the next share expires. */
  #sharesEndUs = Infinity;

  constructor(engine: Engine, domain: Domain) {
    this.#engine = engine;
    const tenant = new TenantState(defaultTenant(domain), domain.account);
    this.default = new NamespaceState(tenant, defaultNamespace());
    this.default.databases.set(0, domain);
    tenant.namespaces.set(DEFAULT_NAMESPACE, this.default);
    this.#byName.set(DEFAULT_TENANT, tenant);
    this.#byTenantNumber.set(tenant.record.number, tenant);
    this.#byNumber.set(0, this.default);
    this.#byDomain[domain.id] = this.default;
    this.#numbers[domain.id] = 0;
  }

  all(): IterableIterator<TenantState> {
    return this.#byName.values();
  }

  named(tenant: string): TenantState | undefined {
    return this.#byName.get(tenant);
  }

  tenantWithNumber(number: number): TenantState | undefined {
    return this.#byTenantNumber.get(number);
  }

  find(tenant: string, namespace: string): NamespaceState | undefined {
    return this.#byName.get(tenant)?.namespaces.get(namespace);
  }

  /** The namespace that has this number in the cluster. */
  withNumber(number: number): NamespaceState | undefined {
    return this.#byNumber.get(number);
  }

  /** The domain with this number between nodes: see `database-numbers.ts`. */
  numbered(number: number): Domain | undefined {
    const { namespace, database } = placeOfSpace(number);
    const found = this.#byNumber.get(namespace);
    return found === undefined ? undefined : this.databaseOf(found, database);
  }

  /** A domain's number between nodes. */
  numberOf(domain: Domain): number {
    return this.#numbers[domain.id];
  }

  databaseNumberOf(domain: Domain): number {
    return placeOfSpace(this.#numbers[domain.id]).database;
  }

  namespaceOf(domain: Domain): NamespaceState {
    const namespace = this.#byDomain[domain.id];
    invariant(namespace !== undefined, 'a domain in use has no namespace');
    return namespace;
  }

  /** Whether the domain with this id belongs to a namespace that still exists. */
  hasDomain(id: number): boolean {
    const namespace = this.#byDomain.at(id);
    return namespace !== undefined && this.#byNumber.has(namespace.record.number);
  }

  /** Whether the namespace was deleted, rather than not yet known. Numbers are never reused. */
  wasRemoved(number: number): boolean {
    const { namespace } = placeOfSpace(number);
    return namespace < this.#numberNext && !this.#byNumber.has(namespace);
  }

  /** Whether any namespace keeps all its keys in one of these slots. */
  areHome(slotFirst: number, slotLast: number): boolean {
    for (const { record } of this.#inOneSlot) {
      if (record.slot !== undefined && record.slot >= slotFirst && record.slot <= slotLast) {
        return true;
      }
    }
    return false;
  }

  /** The domains in use. */
  *domains(): IterableIterator<Domain> {
    for (const { databases } of this.#byNumber.values()) yield* databases.values();
  }

  /**
   * Applies a full or incremental push; see `model/wire.ts`.
   *
   * @returns the deleted namespaces, whose connections the caller must close
   */
  apply(reported: Push<'tenants'>, nowUs: number): readonly NamespaceState[] {
    const { oneShard = [], ...rest } = reported;
    const push = { ...rest, namespaces: [...rest.namespaces, ...oneShard] };
    const gone = this.#goneWith(push);
    this.#numberNext = Math.max(this.#numberNext, push.namespaceNext);
    for (const namespace of gone) this.#remove(namespace);
    for (const record of push.tenants) this.#put(record, nowUs);
    for (const record of push.namespaces) this.#putNamespace(record);
    return gone;
  }

  applyQuotas({ ttlMs, shares }: Push<'quotas'>, nowUs: number): void {
    for (const share of shares) {
      const tenant = this.#byName.get(share.tenant);
      if (tenant === undefined) continue;
      tenant.setShare(share, nowUs + ttlMs * 1000);
      tenant.setMemoryShares(share, nowUs < this.#reportedAtUs, nowUs);
      this.#sharesEndUs = Math.min(this.#sharesEndUs, nowUs + ttlMs * 1000);
      this.#limit(tenant, nowUs);
    }
  }

  /** A stand-in has divided a connection quota. The other shares stay. */
  shareConnections(name: string, connections: number, nowUs: number): void {
    const tenant = this.#byName.get(name);
    if (tenant === undefined || tenant.share?.connections === connections) return;
    tenant.setConnectionShare(connections);
    this.#limit(tenant, nowUs);
  }

  /** Marks a tenant active, so that its rates are sampled. */
  wake(tenant: TenantState, nowUs: number): void {
    if (tenant.isActive) return;
    tenant.wake(nowUs);
    this.active.add(tenant);
  }

  /**
   * Applies a new map.
   *
   * @param nodes the number of nodes that share a quota equally until the leader divides it
   * @param hasTaken whether the node leads a shard in a new epoch, which changes its part of every
   * quota
   * @param hasGiven whether it has handed over data
   */
  mapChanged(nodes: number, hasTaken: boolean, nowUs: number, hasGiven = false): void {
    const isOther = this.#nodes !== Math.max(1, nodes);
    this.#nodes = Math.max(1, nodes);
    if (hasTaken) {
      this.#settledAtUs = nowUs + SETTLE_US;
      this.#settle(true);
    }
    if (hasTaken || hasGiven) {
      this.#reportedAtUs = nowUs + UNREPORTED_US;
      for (const tenant of this.#byName.values()) tenant.followData();
    }
    if (hasTaken || hasGiven || isOther) this.#limitAll(nowUs);
  }

  #settle(isSettling: boolean): void {
    for (const tenant of this.#byName.values()) tenant.isSettling = isSettling;
  }

  #limitAll(nowUs: number): void {
    for (const tenant of this.#byName.values()) this.#limit(tenant, nowUs);
  }

  #limit(tenant: TenantState, nowUs: number): void {
    tenant.limit(this.#nodes, nowUs);
  }

  /**
   * To be called several times a second. Expires the shares of idle tenants, and ends settling,
   * after which the shares apply again.
   */
  tick(nowUs: number): void {
    if (nowUs >= this.#settledAtUs) {
      this.#settledAtUs = Infinity;
      this.#settle(false);
      this.#limitAll(nowUs);
    }
    if (nowUs < this.#sharesEndUs) return;
    this.#sharesEndUs = Infinity;
    for (const tenant of this.#byName.values()) {
      if (tenant.expireShare(nowUs)) this.#limit(tenant, nowUs);
      this.#sharesEndUs = Math.min(this.#sharesEndUs, tenant.shareEndsUs);
    }
  }

  /** A namespace's database, created if necessary. Undefined if no more can be created. */
  databaseOf(namespace: NamespaceState, database: number): Domain | undefined {
    const known = namespace.databases.get(database);
    if (known !== undefined) return known;
    const number = spaceNumberOf({ namespace: namespace.record.number, database });
    const id = number === undefined ? undefined : this.#freeId();
    if (number === undefined || id === undefined) return undefined;
    const { policy } = namespace.tenant.record;
    const domain = this.#engine.addDomain(id, policy, namespace.account);
    domain.slot = namespace.record.slot ?? domain.slot;
    namespace.databases.set(database, domain);
    this.#byDomain[id] = namespace;
    this.#numbers[id] = number;
    return domain;
  }

  #freeId(): number | undefined {
    if (this.#domainsMade <= DOMAIN_MAX) return this.#domainsMade++;
    const id = this.#leavingIds.find((leaving) => this.#engine.isFree(leaving));
    this.#leavingIds = this.#leavingIds.filter((leaving) => leaving !== id);
    return id;
  }

  /** Namespaces that are removed, missing from a full push, or recreated under the same name. */
  #goneWith(push: Push<'tenants'>): NamespaceState[] {
    const gone = new Set<NamespaceState | undefined>(
      push.since === 0 ? this.#byNumber.values() : [],
    );
    for (const { tenant, name } of push.removedNamespaces) gone.add(this.find(tenant, name));
    for (const { tenant, name } of push.namespaces) gone.add(this.find(tenant, name));
    const renewed = push.tenants.filter((tenant) => this.#isOther(tenant));
    for (const name of [...push.removedTenants, ...renewed.map((tenant) => tenant.name)]) {
      for (const namespace of this.#byName.get(name)?.namespaces.values() ?? []) {
        gone.add(namespace);
      }
    }
    const stays = new Set(push.namespaces.map(({ number }) => number));
    const isGone = (namespace: NamespaceState | undefined): namespace is NamespaceState =>
      namespace !== undefined && namespace !== this.default && !stays.has(namespace.record.number);
    return [...gone].filter(isGone);
  }

  /** Whether a different tenant with the same name is known. */
  #isOther({ name, number }: Tenant): boolean {
    const known = this.#byName.get(name);
    return known !== undefined && known.record.number !== number;
  }

  #remove(namespace: NamespaceState): void {
    const { tenant, record, databases } = namespace;
    for (const domain of databases.values()) {
      this.#engine.removeDomain(domain);
      this.#leavingIds.push(domain.id);
    }
    tenant.removeNamespace(namespace);
    this.#byNumber.delete(record.number);
    this.#inOneSlot.delete(namespace);
    if (tenant.namespaces.size > 0) return;
    this.#byName.delete(tenant.record.name);
    this.#byTenantNumber.delete(tenant.record.number);
    this.active.delete(tenant);
  }

  #put(record: Tenant, nowUs: number): void {
    let tenant = this.#byName.get(record.name);
    if (tenant === undefined) {
      tenant = new TenantState(record);
      this.#byName.set(record.name, tenant);
    } else if (tenant.record.policy !== record.policy) {
      for (const { databases } of tenant.namespaces.values()) {
        // A locked namespace keeps its policy until the lock ends: its reservation depends on that.
        for (const domain of databases.values()) {
          domain.wantedPolicyName = record.policy;
          if (!domain.isLocked) this.#engine.setPolicy(domain, record.policy);
        }
      }
    }
    tenant.record = record;
    this.#byTenantNumber.set(record.number, tenant);
    this.#limit(tenant, nowUs);
  }

  #putNamespace(record: Namespace): void {
    const tenant = this.#byName.get(record.tenant);
    // A namespace never arrives before its tenant.
    if (tenant === undefined) return;
    let namespace = tenant.namespaces.get(record.name);
    if (namespace === undefined) {
      namespace = new NamespaceState(tenant, record);
      tenant.namespaces.set(record.name, namespace);
      this.#byNumber.set(record.number, namespace);
    }
    // The slot is permanent, but a leader of an earlier release omits it.
    const { slot } = namespace.record;
    namespace.record = slot === undefined ? record : { ...record, slot };
    if (namespace.record.slot !== undefined) this.#inOneSlot.add(namespace);
    tenant.limitNamespace(namespace);
  }
}

/** The default tenant until the leader has pushed its record. */
function defaultTenant(domain: Domain): Tenant {
  return {
    name: DEFAULT_TENANT,
    number: 0,
    policy: domain.policyName,
    replicas: 0,
    ack: 'primary',
    maxUnreplicated: {},
    createdAtMs: 0,
  };
}

function defaultNamespace(): Namespace {
  return { tenant: DEFAULT_TENANT, name: DEFAULT_NAMESPACE, number: 0, createdAtMs: 0 };
}
