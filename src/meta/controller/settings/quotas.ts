/**
 * Divides tenant quotas among the nodes about once per second, and pushes the shares. Nothing is
 * stored: a new leader starts from the shares that the nodes report.
 *
 * Only tenants in use are divided. A new map triggers a division at once, so that a shard's new
 * primary gets its part of every quota, by its primary shards and their data. So does a tenant that
 * is below a quota but outgrows its share on a node, before that node exhausts what it may borrow.
 */
import {
  divideMemory,
  IDLE_TENANTS_REPORTED,
  isOutgrown,
  QuotaDivision,
  type Epoch,
  type HeartbeatCall,
  type Holding,
  type LeaseTimes,
  type Namespace,
  type NodeId,
  shardWeights,
  type QuotaShare,
  type TenantUsage,
  UNREPORTED_US,
} from '../../../model/index.ts';
import { holdingsOf, ledBy, type NodeHoldings } from './holdings.ts';
import {
  demandsOf,
  KIND_NAMES,
  KINDS,
  type Kind,
  type KindRules,
  type Usages,
} from './quota-demands.ts';
import type { ControllerLoop, LoopStep, LoopTime, NodePush } from '../../change/index.ts';
import type { CompletedHeartbeat, Fleet } from '../../fleet/index.ts';
import { CONTROLLER_RULES, type ControllerRules } from '../../rules.ts';

const EVERY_US = 1_000_000;
/** Minimum interval between divisions when maps change in quick succession. */
const EVERY_MAP_US = 100_000;
/** A new map is divided again as soon as its nodes accept memory shares. */
const AFTER_MAP_US = UNREPORTED_US + EVERY_MAP_US;
/** After this, a node drops the shares of a tenant that is idle. */
const TTL_MS = 4000;
/** How often to check for outgrown shares: the heartbeat interval. */
const CHECK_EVERY_US = 250_000;
/** A tenant has spare quota below this fraction of its limit. */
const SPARE_BELOW = 0.9;

interface Divided {
  readonly division: QuotaDivision<NodeId>;
  shares: ReadonlyMap<NodeId, number>;
}

interface LivingNode extends NodeHoldings {
  readonly node: NodeId;
  readonly heartbeat: CompletedHeartbeat;
}

type NamespaceShares = NonNullable<QuotaShare['namespaces']>;

export class QuotaLoop implements ControllerLoop {
  readonly name = 'quotas';
  readonly #handoverMs: number;
  readonly #rules: ControllerRules;
  /** By tenant. */
  readonly #divided = new Map<string, Map<Kind, Divided>>();
  #dueAtUs = 0;
  #dividedAtUs = -Infinity;
  #checkedAtUs = -Infinity;
  /** Whether connections were waiting for a share at the last check. */
  #areAnyWaiting = false;
  #mapEpoch: Epoch | undefined;
  /** Round-robin cursor into the idle tenants. */
  #idleNext = 0;

  constructor({ leaseMs, marginMs }: LeaseTimes, rules = CONTROLLER_RULES) {
    this.#rules = rules;
    this.#handoverMs = leaseMs + marginMs;
  }

  usageDueAtUs(changedAtUs: number): number {
    const isNew = changedAtUs >= this.#checkedAtUs || this.#areAnyWaiting;
    return isNew ? this.#checkedAtUs + CHECK_EVERY_US : Infinity;
  }

  step({ state, leaseholders }: Fleet, { nowUs }: LoopTime): LoopStep {
    const { map } = state;
    if (map.epoch !== this.#mapEpoch) {
      this.#dueAtUs = Math.min(this.#dueAtUs, this.#dividedAtUs + EVERY_MAP_US);
    }
    const isDue = nowUs >= this.#dueAtUs;
    if (!isDue && nowUs < this.#checkedAtUs + CHECK_EVERY_US) return { wakeAtUs: this.#dueAtUs };
    this.#checkedAtUs = nowUs;
    const heartbeats = leaseholders.flatMap(({ heartbeat }) => heartbeat ?? []);
    // Some node's usage is still unknown. The current shares are safe until it reports.
    if (heartbeats.length < leaseholders.length) return { wakeAtUs: nowUs + EVERY_MAP_US };
    const all = usagesOf(heartbeats);
    this.#areAnyWaiting = [...all.values()].some(wantsConnections);
    const due = isDue
      ? [...this.#due(all)]
      : [...all].filter(([name, usages]) => this.#isOutgrown(state, name, usages));
    if (isDue) {
      this.#dueAtUs = nowUs + (map.epoch === this.#mapEpoch ? EVERY_US : AFTER_MAP_US);
      this.#mapEpoch = map.epoch;
      this.#dividedAtUs = nowUs;
      const names = new Set(due.map(([name]) => name));
      for (const name of this.#divided.keys()) if (!names.has(name)) this.#divided.delete(name);
    }
    if (due.length === 0) return all.size === 0 ? {} : { wakeAtUs: this.#dueAtUs };
    const led = ledBy(map);
    const weighed = { epoch: map.epoch, weights: shardWeights(map) };
    const nodes = heartbeats.map((heartbeat): LivingNode => {
      const { id: node } = heartbeat;
      return { node, heartbeat, ...holdingsOf(led.get(node) ?? [], weighed, heartbeat) };
    });
    return { pushes: this.#divideAll(state, nodes, due, nowUs), wakeAtUs: this.#dueAtUs };
  }

  /** Whether a node is outgrowing its share while the tenant has spare quota. */
  #isOutgrown({ tenants, nodes }: Fleet['state'], name: string, usages: Usages): boolean {
    const tenant = tenants.get(name);
    return KIND_NAMES.some((kind) => {
      const limit = tenant && KINDS[kind].limitOf(tenant);
      if (limit === undefined) return false;
      const shares = this.#divided.get(name)?.get(kind)?.shares;
      let [total, isShort] = [0, false];
      for (const [node, usage] of usages) {
        const demand = KINDS[kind].demandOf(usage, Infinity);
        total += demand;
        isShort ||= isOutgrown(shares?.get(node) ?? limit / nodes.size, demand);
      }
      if (KINDS[kind].isHeld && wantsConnections(usages)) return true;
      return isShort && total < SPARE_BELOW * limit;
    });
  }

  #divideAll(
    state: Fleet['state'],
    nodes: readonly LivingNode[],
    due: ReadonlyArray<readonly [string, Usages]>,
    nowUs: number,
  ): NodePush[] {
    const { tenants, namespaces } = state;
    const shares = new Map<NodeId, QuotaShare[]>();
    for (const [name, usages] of due) {
      const tenant = tenants.get(name);
      if (tenant === undefined) continue;
      /** Scales the share for a node on which a rollout is trying a different limit. */
      const tried = (node: NodeId, share: number, limitOf: KindRules['limitOf']): number => {
        const [limit, other] = [tenant, state.tenantFor(node, tenant)].map(limitOf);
        const times = limit === undefined || other === undefined ? 1 : other / limit;
        return Math.floor(share * times);
      };
      const { maxMemoryBytes } = tenant;
      if (maxMemoryBytes !== undefined) {
        const heldOf = (node: NodeId) => usages.get(node)?.bytes;
        for (const [node, share] of divideMemoryOf(name, maxMemoryBytes, nodes, heldOf)) {
          const memoryBytes = tried(node, share, (one) => one.maxMemoryBytes);
          addShare(shares, node, { tenant: name, memoryBytes });
        }
      }
      for (const [node, own] of divideNamespaces(name, namespaces, nodes, usages)) {
        addShare(shares, node, { tenant: name, namespaces: own });
      }
      for (const kind of KIND_NAMES) {
        const limit = KINDS[kind].limitOf(tenant);
        if (limit === undefined) {
          this.#divided.get(name)?.delete(kind);
          continue;
        }
        for (const [node, share] of this.#divide(kind, name, limit, nodes, usages, nowUs)) {
          addShare(shares, node, { tenant: name, [kind]: tried(node, share, KINDS[kind].limitOf) });
        }
      }
      dropOutdated(shares, nodes, name);
    }
    return [...shares].map(([node, own]): NodePush => {
      return { node, topic: 'quotas', body: { ttlMs: TTL_MS, shares: own } };
    });
  }

  /** All active tenants, and a rotating subset of the idle ones, which can be very many. */
  *#due(usages: ReadonlyMap<string, Usages>): Iterable<readonly [string, Usages]> {
    const idle: Array<readonly [string, Usages]> = [];
    for (const [name, byNode] of usages) {
      const isActive = [...byNode.values()].some(
        ({ demandPerSecond, bandwidthPerSecond, cpuDemandUs = 0, background }) =>
          demandPerSecond + bandwidthPerSecond + cpuDemandUs > 0 || background !== undefined,
      );
      if (isActive || wantsConnections(byNode)) yield [name, byNode];
      else idle.push([name, byNode]);
    }
    if (this.#idleNext >= idle.length) this.#idleNext = 0;
    yield* idle.slice(this.#idleNext, this.#idleNext + IDLE_TENANTS_REPORTED);
    this.#idleNext += IDLE_TENANTS_REPORTED;
  }

  #divide(
    kind: Kind,
    tenant: string,
    limit: number,
    nodes: readonly LivingNode[],
    usages: Usages,
    nowUs: number,
  ): ReadonlyMap<NodeId, number> {
    const { headroom, isHeld } = KINDS[kind];
    const kinds = this.#divided.get(tenant) ?? new Map<Kind, Divided>();
    const divided = kinds.get(kind) ?? {
      division: new QuotaDivision<NodeId>(this.#handoverMs, this.#rules.quotaHeadroom(headroom)),
      shares: new Map<NodeId, number>(),
    };
    this.#divided.set(tenant, kinds.set(kind, divided));
    const heartbeats = new Map(nodes.map(({ node, heartbeat }) => [node, heartbeat]));
    const demands = demandsOf(kind, nodes, usages, divided.shares, this.#rules);
    const total = demands.reduce((sum, { demand }) => sum + demand, 0);
    divided.shares = divided.division.divide(limit, demands, nowUs / 1000, {
      known: (node) =>
        heartbeats.get(node)?.quotaShares?.find((share) => share.tenant === tenant)?.[kind],
      // Excess connections would stay open, but an excess rate ends when the push arrives.
      skipsHandover: !isHeld && total < SPARE_BELOW * limit,
    });
    return divided.shares;
  }
}

const wantsConnections = (usages: Usages): boolean =>
  [...usages.values()].some(({ connectionsWanted = 0 }) => connectionsWanted > 0);

/** Usage of the tenants in use, by tenant and node. */
function usagesOf(heartbeats: readonly HeartbeatCall[]): ReadonlyMap<string, Usages> {
  const usages = new Map<string, Map<NodeId, TenantUsage>>();
  for (const { id: node, tenants } of heartbeats) {
    for (const usage of tenants) {
      const byNode = usages.get(usage.tenant) ?? new Map<NodeId, TenantUsage>();
      usages.set(usage.tenant, byNode.set(node, usage));
    }
  }
  return usages;
}

const isOutdated = ({ heartbeat }: LivingNode, tenant: string): boolean =>
  heartbeat.outdatedTenants?.has(tenant) === true;

/**
 * A node whose usage predates its map may have gained or lost shards, so it keeps the shares that it has.
 * A share without memory would give it the whole quota.
 */
function dropOutdated(
  shares: ReadonlyMap<NodeId, QuotaShare[]>,
  nodes: readonly LivingNode[],
  tenant: string,
): void {
  for (const { node } of nodes.filter((it) => isOutdated(it, tenant))) {
    const last = shares.get(node)?.at(-1);
    if (last?.tenant === tenant && (last.memoryBytes ?? last.namespaces) !== undefined)
      shares.get(node)?.pop();
  }
}

function divideMemoryOf(
  tenant: string,
  limitBytes: number,
  nodes: readonly LivingNode[],
  heldOf: (node: NodeId) => number | undefined,
): ReadonlyMap<NodeId, number> {
  const holdings = nodes.map(({ node, shards, comingBytes }): Holding<NodeId> => {
    const heldBytes = heldOf(node) ?? 0;
    return { node, shards, heldBytes, comingBytes: Math.min(comingBytes, limitBytes) };
  });
  const isSettled = nodes.every((node) => node.isSettled && !isOutdated(node, tenant));
  return divideMemory(limitBytes, holdings, isSettled);
}

/**
 * Memory shares of the tenant's namespaces that have their own limit, for nodes that report them.
 */
function divideNamespaces(
  tenant: string,
  namespaces: ReadonlyMap<string, Namespace>,
  nodes: readonly LivingNode[],
  usages: Usages,
): ReadonlyMap<NodeId, NamespaceShares> {
  const held = new Map(
    [...usages].flatMap(([node, { namespaces: reported }]) =>
      reported === undefined
        ? []
        : [[node, new Map(reported.map(({ name, bytes }) => [name, bytes]))]],
    ),
  );
  const shares = new Map<NodeId, NamespaceShares>();
  for (const name of new Set([...held.values()].flatMap((reported) => [...reported.keys()]))) {
    const limitBytes = namespaces.get(`${tenant}/${name}`)?.maxMemoryBytes;
    if (limitBytes === undefined) continue;
    const heldOf = (node: NodeId) => held.get(node)?.get(name);
    for (const [node, bytes] of divideMemoryOf(tenant, limitBytes, nodes, heldOf)) {
      if (held.has(node)) shares.set(node, [...(shares.get(node) ?? []), { name, bytes }]);
    }
  }
  return shares;
}

function addShare(shares: Map<NodeId, QuotaShare[]>, node: NodeId, share: QuotaShare): void {
  const own = shares.get(node) ?? [];
  shares.set(node, own);
  const last = own.at(-1);
  if (last?.tenant === share.tenant) own[own.length - 1] = { ...last, ...share };
  else own.push(share);
}
