/**
 * Whether tenants have what their quotas promise, as only someone sees who looks into all nodes at
 * once: while a tenant as a whole is inside its quota, nothing of it is evicted where its node has
 * room, and while it is far below, none of its calls is refused. Nor is a connection, unless one node
 * has just had a whole equal part of them: as one has that was paused, where all who tried meanwhile wait.
 */
import type { Cluster } from '../../../node/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { JudgedNode } from './judged-node.ts';
import { isNode, isProxy } from './scenario.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';

/** Inside: what nodes count at different times adds up to a little more than there is. */
const INSIDE = 0.9;
/** Far below. */
const HALF = 0.5;
/** A node that is fuller evicts for itself. */
const NODE_FULL = 0.6;
const SECOND_US = 1_000_000;
/** A client hears within it that it was refused, or has given up. */
const HEARD_US = 3 * SECOND_US;

type Tenants = Cluster['tenants'];
type TenantState = ReturnType<Tenants['all']> extends Iterable<infer State> ? State : never;

interface Seen {
  evicted: number;
  refused: number;
}

export class QuotaJudge {
  readonly #simulation: Simulation;
  readonly #nodes: ReadonlyMap<SimProcess, JudgedNode>;
  /** What each node had counted of a tenant when it was looked at last. */
  readonly #seen = new WeakMap<TenantState, Seen>();
  /** When clients of a tenant have called, of late. */
  readonly #calls = new Map<string, number[]>();
  /** By tenant: when one node last had an equal part of its connections. */
  readonly #crowdedAtUs = new Map<string, number>();

  constructor(simulation: Simulation, nodes: ReadonlyMap<SimProcess, JudgedNode>) {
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

  /** A client was told so. */
  refusedConnection(tenant: string): void {
    const crowdedAtUs = this.#crowdedAtUs.get(tenant) ?? -Infinity;
    if (this.#simulation.queue.nowUs < crowdedAtUs + HEARD_US) return;
    let connections = 0;
    let connectionsMax = Infinity;
    for (const state of this.#statesOf(tenant)) {
      connections += state.connections;
      connectionsMax = state.record.maxConnections ?? Infinity;
    }
    if (connections >= HALF * connectionsMax) return;
    const message = `it has ${connections} connections of ${connectionsMax}`;
    throw new OracleViolation('quotas', `a connection of tenant ${tenant} is refused: ${message}`);
  }

  /** A node has taken a step. */
  stepped({ name }: SimProcess, { cluster, engine, stats }: JudgedNode): void {
    for (const tenant of cluster?.tenants.all() ?? []) {
      if (tenant.connections >= tenant.connectionsMax) this.#lookAtCrowd(tenant);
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

  #lookAtCrowd({ record, connections }: TenantState): void {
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
    if (bytes >= INSIDE * maxMemoryBytes) return;
    const message = `it has ${bytes} bytes of ${maxMemoryBytes}, and the node has room`;
    throw new OracleViolation('quotas', `${node} evicts a key of tenant ${name}: ${message}`);
  }

  #checkRefusal(node: string, { record }: TenantState): void {
    const { name, maxQps = Infinity } = record;
    const calls = this.#calls.get(name)?.length ?? 0;
    if (calls >= HALF * maxQps) return;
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
