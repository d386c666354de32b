/**
 * Compares the health that `status` reports with what clients saw.
 *
 * - Once a client's calls to a shard have failed for three seconds, `status` must not say "healthy"
 *   while they keep failing.
 * - Until something disturbs the cluster, it must say nothing else.
 *
 * An error that blames the cluster always counts as a failure. A call without a reply counts if it was
 * given two seconds, or if a process or link on its path inside the cluster is down. Otherwise the
 * client was merely impatient, or cannot reach the cluster, which the cluster cannot know.
 */
import {
  replicaSet,
  STALE_AFTER_MS,
  takesShards,
  type NodeId,
  type Shard,
} from '../../../model/index.ts';
import { readStatus } from '../../../meta/admin/index.ts';
import type { MetaPeer } from '../../../meta/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { Scenario } from '../../runner/scenario.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';
import type { ObservedNode } from './observed-node.ts';
import { isProxy } from './scenario.ts';

export interface ObservedCall {
  /** The name of the client's process. */
  readonly client: string;
  /** Calls of one series succeed or fail together, such as the writes of a tenant. */
  readonly series: string;
  readonly slot: number;
  readonly calledAtUs: number;
  readonly isProxied: boolean;
  /** The client's own load, or its tenant's scripts or quota, may delay the reply for any time. */
  readonly mayQueue: boolean;
  /** The message; undefined: the call has succeeded. */
  readonly error: string | undefined;
}

interface CheckedNode extends Pick<ObservedNode, 'cluster'> {
  readonly scripts: { readonly isRunning: boolean };
  readonly stats: {
    readonly connectionsBeyondMax: number;
    readonly errorsByCode: ReadonlyMap<string, number>;
  };
}

export interface CheckedCluster {
  readonly nodes: ReadonlyMap<SimProcess, CheckedNode>;
  leader(): SimProcess | undefined;
  leadingPeer(): MetaPeer | undefined;
  isDeposed(leader: SimProcess): boolean;
  processOf(node: NodeId): SimProcess | undefined;
}

/** Failed calls without a success in between. */
interface Streak {
  readonly firstUs: number;
  lastUs: number;
  /** When `status` first said "healthy" although it had lasted long enough. */
  healthyAtUs: number | undefined;
}

const FAILING_US = 3_000_000;
/** After a longer pause between calls, the next failure may have another cause. */
const PAUSE_US_MAX = 1_000_000;
/** Longer than any call of a streak takes. */
const STREAK_EXPIRY_US = 12_000_000;
const POLL_US = 100_000;
const CALM_POLL_US = 500_000;

const CLUSTER_ERROR = /\b(?:NOREPLICAS|CLUSTERDOWN) |outcome unknown, the command/;
/** Replies that show that the node is reached, and that the tenant or the call is at fault. */
const OWN_ERROR = /(?:^|: )(?:QUOTA|OOM|GUARD|OVERLOADED|NOPERM|WRONGTYPE) /;
/** What a node may refuse without any fault, when its load is too high. */
const OVERLOAD_CODES = ['OOM', 'OVERLOADED', 'NOREPLICAS'];

export class HealthChecker {
  readonly #simulation: Simulation;
  readonly #cluster: CheckedCluster;
  readonly #streaks = new Map<string, Streak>();
  /** As of the last leader. */
  #shards: readonly Shard[] = [];
  #calmUntilUs = Infinity;
  #nextCalmPollUs = 0;
  /** The first violation. It is thrown from the checker's own event, not inside the client. */
  #violation: string | undefined;

  constructor(simulation: Simulation, cluster: CheckedCluster) {
    this.#simulation = simulation;
    this.#cluster = cluster;
  }

  /** Faults are timed from now. */
  begin({ faults, network }: Pick<Scenario, 'faults' | 'network'>, isReady: boolean): void {
    const { nowUs } = this.#simulation.queue;
    const isLossy = [network.loss, network.reset, network.bitFlip].some(([count]) => count > 0);
    const firstFaultMs = Math.min(...faults.map(({ atMs, on }) => (on === undefined ? atMs : 0)));
    if (isLossy || !isReady) this.disturb();
    this.#calmUntilUs = Math.min(this.#calmUntilUs, nowUs + firstFaultMs * 1000);
    // The warm-up's last full syncs have yet to be reported.
    this.#nextCalmPollUs = nowUs + CALM_POLL_US;
    this.#poll();
  }

  /** From now on `status` may have a reason to complain. */
  disturb(): void {
    this.#calmUntilUs = -Infinity;
  }

  observe(call: ObservedCall): void {
    const { error, series, calledAtUs } = call;
    const shard = this.#shards.find((it) => it.slotFirst <= call.slot && call.slot <= it.slotLast);
    const isAnswered = error === undefined || OWN_ERROR.test(error);
    if (!isAnswered) this.disturb();
    if (shard === undefined || (isAnswered && this.#streaks.size === 0)) return;
    // Few calls go to one shard, so those to all shards on the same nodes form a streak too.
    const nodes = replicaSet(shard).map((node) => this.#cluster.processOf(node)?.name);
    const keys = [
      `${series} to shard ${shard.id}`,
      `${series} to the shards on ${nodes.join(', ')}`,
    ];
    if (isAnswered) {
      for (const key of keys) this.#streaks.delete(key);
      return;
    }
    if (!CLUSTER_ERROR.test(error) && !this.#isUnserved(call, shard)) return;
    const { nowUs } = this.#simulation.queue;
    for (const key of keys) {
      const streak = this.#streaks.get(key);
      if (streak === undefined || calledAtUs - streak.lastUs > PAUSE_US_MAX) {
        this.#streaks.set(key, { firstUs: calledAtUs, lastUs: nowUs, healthyAtUs: undefined });
        continue;
      }
      streak.lastUs = nowUs;
      const { firstUs, healthyAtUs = Infinity } = streak;
      this.#simulation.sometimes(
        calledAtUs - firstUs >= FAILING_US,
        'cluster: calls fail for three seconds',
      );
      if (calledAtUs < healthyAtUs) continue;
      const failedMs = Math.round((healthyAtUs - firstUs) / 1000);
      this.#violation ??= `status said healthy when ${key} had failed for ${failedMs} ms, and they kept failing: ${error}`;
    }
  }

  /** @throws {OracleViolation} */
  check(): void {
    if (this.#violation !== undefined) throw new OracleViolation('true-health', this.#violation);
  }

  /** Whether the cluster is to blame for a call without a reply. */
  #isUnserved({ client, calledAtUs, isProxied, mayQueue }: ObservedCall, shard: Shard): boolean {
    const caller = this.#simulation.processNamed(client);
    const primary = shard.primary === null ? undefined : this.#cluster.processOf(shard.primary);
    if (caller === undefined || primary === undefined) return true;
    const proxies = isProxied ? this.#simulation.processes.filter(({ name }) => isProxy(name)) : [];
    const entries = isProxied ? proxies : [primary];
    if (caller.callbackUs > 0 || entries.some((entry) => this.#isImpaired(caller, entry))) {
      return false;
    }
    const waitedUs = this.#simulation.queue.nowUs - calledAtUs;
    if (!mayQueue && waitedUs >= STALE_AFTER_MS * 1000) return true;
    const replicas = shard.replicas.flatMap((node) => this.#cluster.processOf(node) ?? []);
    return (
      [primary, ...replicas].some(({ status }) => status !== 'running') ||
      replicas.some((replica) => this.#isCut(primary, replica)) ||
      (isProxied && proxies.every((proxy) => this.#isCut(primary, proxy)))
    );
  }

  #linksBetween(one: SimProcess, other: SimProcess) {
    const { network } = this.#simulation;
    return [network.link(one, other), network.link(other, one)];
  }

  #isCut(one: SimProcess, other: SimProcess): boolean {
    return this.#linksBetween(one, other).some(
      ({ cuts, pipes }) => cuts > 0 || [...pipes].some(({ isLost }) => isLost),
    );
  }

  #isImpaired(one: SimProcess, other: SimProcess): boolean {
    const links = this.#linksBetween(one, other);
    return this.#isCut(one, other) || links.some((it) => it.extraUs > 0 || it.bytesPerMs > 0);
  }

  #poll(): void {
    this.check();
    this.#simulation.schedule(POLL_US, 'health', () => this.#poll());
    const peer = this.#cluster.leadingPeer();
    const leader = this.#cluster.leader();
    // Only such a leader can answer `status`.
    if (peer === undefined || leader?.status !== 'running' || this.#cluster.isDeposed(leader))
      return;
    this.#shards = peer.state.map.shards;
    const { nowUs } = this.#simulation.queue;
    for (const [key, { lastUs }] of this.#streaks) {
      if (nowUs - lastUs > STREAK_EXPIRY_US) this.#streaks.delete(key);
    }
    const long = [...this.#streaks.values()].filter(
      ({ firstUs, healthyAtUs }) => healthyAtUs === undefined && nowUs - firstUs >= FAILING_US,
    );
    if (long.length > 0 && readStatus(peer).health === 'healthy') {
      for (const streak of long) streak.healthyAtUs = nowUs;
    }
    if (nowUs < this.#nextCalmPollUs || nowUs >= this.#calmUntilUs) return;
    this.#nextCalmPollUs = nowUs + CALM_POLL_US;
    if (this.#lacksResources(peer)) this.disturb();
    else this.#expectHealthy(peer);
  }

  #expectHealthy(peer: MetaPeer): void {
    const { health, problems } = readStatus(peer);
    this.#simulation.sometimes(health === 'healthy', 'cluster: a calm cluster is reported healthy');
    if (health === 'healthy') return;
    const sentence = `status said ${health} without any fault: ${problems.join('; ')}`;
    throw new OracleViolation('true-health', sentence);
  }

  /** Too few nodes, too little memory or too much load are real problems, although no fault causes them. */
  #lacksResources({ state }: MetaPeer): boolean {
    const replicas = state.settings?.replicas ?? 0;
    if ([...state.nodes.values()].filter(takesShards).length <= replicas) return true;
    const needsReplica = [...state.tenants.values()].some(({ ack }) => ack === 'replica');
    if (replicas === 0 && needsReplica) return true;
    return [...this.#cluster.nodes.values()].some(
      ({ stats, cluster, scripts }) =>
        scripts.isRunning ||
        stats.connectionsBeyondMax > 0 ||
        OVERLOAD_CODES.some((code) => stats.errorsByCode.has(code)) ||
        [...(cluster?.replication.shards ?? [])].some(
          ({ role, isLacking, isWhole }) => role === 'replica' && (isLacking || !isWhole),
        ),
    );
  }
}
