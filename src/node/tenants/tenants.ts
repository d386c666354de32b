/**
 * The tenants and namespaces that the node knows, what they may use here, and what they do use.
 *
 * Each database of a namespace is a domain of the engine, made when it is first used: ten thousand tenants of
 * which most are idle cost their records alone. The tenant `default` with its namespace `default`
 * is there from the start, as the domain that the node was made with.
 */
import {
  DEFAULT_NAMESPACE,
  DEFAULT_TENANT,
  type Namespace,
  type Push,
  type Tenant,
} from '../../cluster/index.ts';
import { DOMAIN_MAX, DomainAccount, type Domain, type Engine } from '../../engine/index.ts';
import { invariant } from '../../runtime/index.ts';
import type { NamespaceRules } from '../guardrails/namespace-rules.ts';
import { placeOfSpace, spaceNumberOf } from './database-numbers.ts';
import { TenantState } from './tenant-state.ts';

/**
 * After it has come to lead shards, a node keeps to whole quotas for so long and not to shares: what
 * the leader tells meanwhile may be of before. By then it has heard what the node holds and is asked.
 */
const SETTLE_US = 3_000_000;

export class NamespaceState {
  readonly tenant: TenantState;
  record: Namespace;
  /** Those that were used, by number. */
  readonly databases = new Map<number, Domain>();
  /** Guardrails; undefined: there are none for it. */
  rules: NamespaceRules | undefined;
  /** What they may hold together; undefined until there is one that it is for. */
  #account: DomainAccount | undefined;

  constructor(tenant: TenantState, record: Namespace) {
    this.tenant = tenant;
    this.record = record;
  }

  /** Made when it is first asked for: most namespaces are idle. */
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

  /** @param shareBytes of its own bound; undefined until the leader has divided that */
  limit(shareBytes: number | undefined): void {
    if (this.#account === undefined) return;
    const { maxMemoryBytes } = this.record;
    this.#account.bytesMax =
      maxMemoryBytes === undefined ? Infinity : (shareBytes ?? maxMemoryBytes);
  }
}

export class Tenants {
  readonly default: NamespaceState;
  /** Those whose rates are followed. */
  readonly active = new Set<TenantState>();
  readonly #engine: Engine;
  readonly #byName = new Map<string, TenantState>();
  readonly #byNumber = new Map<number, NamespaceState>();
  /** Those that keep all their keys in one slot. */
  readonly #inOneSlot = new Set<NamespaceState>();
  /** Numbers of domains that are being removed, or were: to be used again. */
  #leavingIds: number[] = [];
  /** By a domain's id: its namespace, and what it is called between nodes. */
  readonly #byDomain: Array<NamespaceState | undefined> = [];
  readonly #numbers: number[] = [];
  #domainsMade = 1;
  /** All namespaces with a number below have been made. */
  #numberNext = 1;
  #nodes = 1;
  /** Infinity: it has settled. */
  #settledAtUs = Infinity;
  /** When the first of the shares is to become old. */
  #sharesEndUs = Infinity;

  constructor(engine: Engine, domain: Domain) {
    this.#engine = engine;
    const tenant = new TenantState(defaultTenant(domain), domain.account);
    this.default = new NamespaceState(tenant, defaultNamespace());
    this.default.databases.set(0, domain);
    tenant.namespaces.set(DEFAULT_NAMESPACE, this.default);
    this.#byName.set(DEFAULT_TENANT, tenant);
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

  find(tenant: string, namespace: string): NamespaceState | undefined {
    return this.#byName.get(tenant)?.namespaces.get(namespace);
  }

  /** The namespace that has this number in the cluster. */
  withNumber(number: number): NamespaceState | undefined {
    return this.#byNumber.get(number);
  }

  /** The domain that is called so between nodes: see `database-numbers.ts`. */
  numbered(number: number): Domain | undefined {
    const { namespace, database } = placeOfSpace(number);
    const found = this.#byNumber.get(namespace);
    return found === undefined ? undefined : this.databaseOf(found, database);
  }

  /** What a domain is called between nodes. */
  numberOf(domain: Domain): number {
    return this.#numbers[domain.id];
  }

  databaseNumberOf(domain: Domain): number {
    return placeOfSpace(this.#numbers[domain.id]).database;
  }

  namespaceOf(domain: Domain): NamespaceState {
    const namespace = this.#byDomain[domain.id];
    invariant(namespace !== undefined, 'a domain that is in use has a namespace');
    return namespace;
  }

  /** Whether the domain with this id belongs to a namespace that still exists. */
  hasDomain(id: number): boolean {
    const namespace = this.#byDomain.at(id);
    return namespace !== undefined && this.#byNumber.has(namespace.record.number);
  }

  /** Whether this namespace was there and is gone, rather than not there yet: none is reused. */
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
   * Applies a push, whole or in part; see `cluster/wire.ts`.
   *
   * @returns the namespaces that are gone: whoever has connections or records of them lets go
   */
  apply(told: Push<'tenants'>, nowUs: number): readonly NamespaceState[] {
    const { oneShard = [], ...rest } = told;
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

  /** A tenant does something: its rates are followed from now on. */
  wake(tenant: TenantState, nowUs: number): void {
    if (tenant.isActive) return;
    tenant.wake(nowUs);
    this.active.add(tenant);
  }

  /**
   * There is a new map.
   *
   * @param nodes that share a quota which has not been divided yet
   * @param hasTaken whether the node has been given shards, be it its own anew: with them comes a part
   *   of every quota
   */
  mapChanged(nodes: number, hasTaken: boolean, nowUs: number): void {
    const isSettling = this.#settledAtUs !== Infinity;
    const isOther = this.#nodes !== Math.max(1, nodes);
    this.#nodes = Math.max(1, nodes);
    if (hasTaken) this.#settledAtUs = nowUs + SETTLE_US;
    if (hasTaken && !isSettling) this.#settle(true, nowUs);
    else if (isOther) this.#limitAll(nowUs);
  }

  #settle(isSettling: boolean, nowUs: number): void {
    for (const tenant of this.#byName.values()) tenant.isSettling = isSettling;
    this.#limitAll(nowUs);
  }

  #limitAll(nowUs: number): void {
    for (const tenant of this.#byName.values()) this.#limit(tenant, nowUs);
  }

  #limit(tenant: TenantState, nowUs: number): void {
    tenant.limit(this.#nodes, nowUs);
  }

  /**
   * To be called some times a second: shares of idle tenants expire, and those
   * that came while the node settled are in force from then on.
   */
  tick(nowUs: number): void {
    if (nowUs >= this.#settledAtUs) {
      this.#settledAtUs = Infinity;
      this.#settle(false, nowUs);
    }
    if (nowUs < this.#sharesEndUs) return;
    this.#sharesEndUs = Infinity;
    for (const tenant of this.#byName.values()) {
      if (tenant.ages(nowUs)) this.#limit(tenant, nowUs);
      this.#sharesEndUs = Math.min(this.#sharesEndUs, tenant.shareEndsUs);
    }
  }

  /** A database of a namespace; undefined where the engine can have no more of them. */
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

  /** What is named as removed, is missing from a whole push, or was made anew under its name. */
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

  /** Whether a tenant of that name is known that is not this one. */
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
    this.active.delete(tenant);
  }

  #put(record: Tenant, nowUs: number): void {
    let tenant = this.#byName.get(record.name);
    if (tenant === undefined) {
      tenant = new TenantState(record);
      this.#byName.set(record.name, tenant);
    } else if (tenant.record.policy !== record.policy) {
      for (const { databases } of tenant.namespaces.values()) {
        for (const domain of databases.values()) this.#engine.setPolicy(domain, record.policy);
      }
    }
    tenant.record = record;
    this.#limit(tenant, nowUs);
  }

  #putNamespace(record: Namespace): void {
    const tenant = this.#byName.get(record.tenant);
    // A namespace never comes without its tenant, or after it.
    if (tenant === undefined) return;
    let namespace = tenant.namespaces.get(record.name);
    if (namespace === undefined) {
      namespace = new NamespaceState(tenant, record);
      tenant.namespaces.set(record.name, namespace);
      this.#byNumber.set(record.number, namespace);
    }
    // Where keys are kept is for good. A leader of an earlier release does not tell it.
    const { slot } = namespace.record;
    namespace.record = slot === undefined ? record : { ...record, slot };
    if (namespace.record.slot !== undefined) this.#inOneSlot.add(namespace);
    tenant.limitNamespace(namespace);
  }
}

/** The default tenant until the leader has told of it. */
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
