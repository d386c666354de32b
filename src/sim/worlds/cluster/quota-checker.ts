/**
 * Checks tenant quotas against cluster-wide usage.
 *
 * - While a tenant is within its memory quota, a node with free memory evicts none of its keys.
 * - While it is far below its rate quota, none of its calls is refused.
 * - The same holds for connections, unless one node recently had a full equal share of them, as
 *   happens when a paused node resumes with a backlog of connection attempts.
 */
import type { Cluster } from '../../../node/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { ObservedNode } from './observed-node.ts';
import { isNode, isProxy } from './scenario.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';

/**
 * The fraction that counts as within a quota. Nodes sample at different times, so their sum
 * overshoots.
 */
const WITHIN_QUOTA = 0.9;
/** The fraction that counts as far below a quota. */
const FAR_BELOW_QUOTA = 0.5;
/** Above this fill level, a node may evict for its own sake. */
const NODE_FULL = 0.6;
const SECOND_US = 1_000_000;
/** Within this time a client either learns that it was refused, or times out. */
const REFUSAL_DELAY_US = 3 * SECOND_US;

type Tenants = Cluster['tenants'];
type TenantState = ReturnType<Tenants['all']> extends Iterable<infer State> ? State : never;

interface Seen {
  evicted: number;
  refused: number;
}

export class QuotaChecker {
  readonly #simulation: Simulation;
  readonly #nodes: ReadonlyMap<SimProcess, ObservedNode>;
  /** Each node's last observed counters for a tenant. */
  readonly #seen = new WeakMap<TenantState, Seen>();
  /** By tenant: the times of its calls in the last second. */
  readonly #calls = new Map<string, number[]>();
  /** By tenant: when a node last had a full equal share of its connections. */
  readonly #crowdedAtUs = new Map<string, number>();

  constructor(simulation: Simulation, nodes: ReadonlyMap<SimProcess, ObservedNode>) {
    this.#simulation = simulation;
    this.#nodes = nodes;
  }

  called(tenant: string): void {
    const calls = this.#calls.get(tenant) ?? [];
    this.#calls.set(tenant, calls);
    const { nowUs } = this.#simulation.queue;
    calls.push(nowUs);
    while (calls[0] < nowUs - SECOND_US) calls.shift();
  }

  /** Called when a client's connection is refused by the quota. */
  refusedConnection(tenant: string): void {
    const crowdedAtUs = this.#crowdedAtUs.get(tenant) ?? -Infinity;
    if (this.#simulation.queue.nowUs < crowdedAtUs + REFUSAL_DELAY_US) return;
    let connections = 0;
    let connectionsMax = Infinity;
    for (const state of this.#statesOf(tenant)) {
      connections += state.connections;
      connectionsMax = state.record.maxConnections ?? Infinity;
    }
    if (connections >= FAR_BELOW_QUOTA * connectionsMax) return;
    const message = `it has ${connections} connections of ${connectionsMax}`;
    throw new OracleViolation('quotas', `a connection of tenant ${tenant} is refused: ${message}`);
  }

  /** Called after each step of a node. */
  stepped({ name }: SimProcess, { cluster, engine, stats }: ObservedNode): void {
    for (const tenant of cluster?.tenants.all() ?? []) {
      if (tenant.connections >= tenant.connectionsMax) this.#observeConnections(tenant);
      if (stats.evicted === 0 && tenant.refused === 0) continue;
      const now = { evicted: evictedOf(tenant), refused: tenant.refused };
      const before = this.#seen.get(tenant) ?? { evicted: 0, refused: 0 };
      if (now.evicted === before.evicted && now.refused === before.refused) continue;
      this.#seen.set(tenant, now);
      const isNodeFull = engine.usedBytes > NODE_FULL * engine.memoryBytes;
      if (now.evicted > before.evicted && !isNodeFull) this.#checkEviction(name, tenant);
      if (now.refused > before.refused) this.#checkRefusal(name, tenant);
    }
  }

  #observeConnections({ record, connections }: TenantState): void {
    const { name, maxConnections = Infinity } = record;
    const servers = this.#simulation.processes.filter(
      (process) => isNode(process.name) || isProxy(process.name),
    );
    if (connections < Math.floor(maxConnections / servers.length)) return;
    this.#crowdedAtUs.set(name, this.#simulation.queue.nowUs);
  }

  #checkEviction(node: string, { record }: TenantState): void {
    const { name, maxMemoryBytes = Infinity } = record;
    let bytes = 0;
    for (const { account } of this.#statesOf(name)) bytes += account.ownBytes;
    if (bytes >= WITHIN_QUOTA * maxMemoryBytes) return;
    const message = `it has ${bytes} bytes of ${maxMemoryBytes}, and the node has free memory`;
    throw new OracleViolation('quotas', `${node} evicts a key of tenant ${name}: ${message}`);
  }

  #checkRefusal(node: string, { record }: TenantState): void {
    const { name, maxQps = Infinity } = record;
    const calls = this.#calls.get(name)?.length ?? 0;
    if (calls >= FAR_BELOW_QUOTA * maxQps) return;
    const message = `it has made ${calls} in a second, and may make ${maxQps}`;
    throw new OracleViolation('quotas', `${node} refuses a call of tenant ${name}: ${message}`);
  }

  *#statesOf(tenant: string): Iterable<TenantState> {
    for (const { cluster } of this.#nodes.values()) {
      const state = cluster?.tenants.named(tenant);
      if (state !== undefined) yield state;
    }
  }
}

function evictedOf({ namespaces }: TenantState): number {
  let evicted = 0;
  for (const { databases } of namespaces.values()) {
    for (const domain of databases.values()) evicted += domain.evicted;
  }
  return evicted;
}
