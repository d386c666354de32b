/**
 * Checks whether the cluster has converged: every node has the current map and a lease, every shard
 * has a primary and as many replicas as possible, and nothing is moving or frozen. Also compares
 * the replicas' contents with their primaries'.
 */
import {
  isMoveOver,
  quorumReplicasOf,
  replicaSet,
  replicasToKeep,
  takesShards,
  type Move,
  type NodeId,
  type Shard,
  type ShardId,
} from '../../../model/index.ts';
import type { MetaPeer } from '../../../meta/index.ts';
import { SHARD_ROLE } from '../../../node/index.ts';
import { digestShards, shardsBySlot } from '../../../node/replication/index.ts';
import type { ObservedNode } from './observed-node.ts';
import type { SimProcess } from '../../kernel/process.ts';

interface Hosts {
  readonly living: readonly SimProcess[];
  /** The nodes that may be assigned shards. */
  readonly eligible: readonly SimProcess[];
}

export class Convergence {
  readonly #nodes: ReadonlyMap<SimProcess, ObservedNode>;
  readonly #byId: ReadonlyMap<NodeId | null, SimProcess>;

  constructor(
    nodes: ReadonlyMap<SimProcess, ObservedNode>,
    byId: ReadonlyMap<NodeId | null, SimProcess>,
  ) {
    this.#nodes = nodes;
    this.#byId = byId;
  }

  /** Why the `living` nodes have not converged yet, or undefined if they have. */
  pending({ state }: MetaPeer, living: readonly SimProcess[]): string | undefined {
    const { settings, map } = state;
    if (settings === undefined || map.shards.length === 0) return 'there is no shard map';
    if (settings.targetReplicas !== undefined) {
      const kept = replicasToKeep([...state.tenants.values()]);
      if (quorumReplicasOf(settings) > kept) return `the replica count has not fallen to ${kept}`;
    }
    for (const process of living) {
      const cluster = this.#nodes.get(process)?.cluster;
      if (cluster?.isOpenNow() !== true) {
        return `${process.name} has no lease`;
      }
      if (cluster.routing.map.epoch !== map.epoch) return `${process.name} has an old map`;
    }
    const moving = [...state.moves.values()].find((move) => !isMoveOver(move));
    if (moving !== undefined) return this.#describeMove(moving);
    const accepting = [...state.nodes.values()]
      .filter(takesShards)
      .map(({ id }) => this.#byId.get(id));
    const eligible = living.filter((process) => accepting.includes(process));
    for (const shard of map.shards) {
      const missing = this.#shardPending(shard, settings.replicas + 1, { eligible, living });
      if (missing !== undefined) return `shard ${shard.id} ${missing}`;
    }
    return undefined;
  }

  #describeMove({ id, phase, shard, from, to }: Move): string {
    const [source, target] = [from, to].map((node) => this.#byId.get(node));
    const cluster = target === undefined ? undefined : this.#nodes.get(target)?.cluster;
    const held = cluster?.replication.held(shard);
    const copy =
      held === undefined
        ? 'which holds nothing'
        : `which is ${held.isWhole ? 'whole' : 'not whole'} at ${held.backlog.end}, ${held.copiedBytes} bytes copied`;
    const route = `from ${source?.name ?? 'no node'} to ${target?.name ?? 'no node'}, ${copy}`;
    return `move ${id} of shard ${shard} is ${phase} ${route}`;
  }

  #shardPending(shard: Shard, copies: number, { eligible, living }: Hosts): string | undefined {
    const members = replicaSet(shard).map((id) => this.#byId.get(id));
    const primary = this.#byId.get(shard.primary);
    if (primary === undefined) return 'has no primary';
    if (shard.learners.length > 0) return 'has learners';
    const atPrimary = this.#nodes.get(primary)?.cluster?.replication.held(shard.id);
    // A draining node keeps the shards that have nowhere else to go.
    const wanted = Math.min(copies, eligible.length);
    const onEligible = eligible.filter((process) => members.includes(process));
    if (onEligible.length < wanted) return `has ${onEligible.length} copies of ${wanted}`;
    if (members.length > copies) return `has ${members.length} copies of ${copies}`;
    if (members.length > onEligible.length && eligible.length >= copies) return 'is not drained';
    for (const process of members) {
      if (process === undefined || !living.includes(process)) return 'has a copy on a dead node';
      const cluster = this.#nodes.get(process)?.cluster;
      const held = cluster?.replication.held(shard.id);
      if (held?.isWhole !== true || held.isClearing) return `is not whole at ${process.name}`;
      if (held.backlog.end !== atPrimary?.backlog.end) return `is behind at ${process.name}`;
      if (held.isFrozen || cluster?.routing.shardRoles[shard.id] === SHARD_ROLE.frozen)
        return 'is frozen';
    }
    return undefined;
  }

  /** Describes the first replica on these processes that differs from its primary. */
  difference({ state }: MetaPeer, living: readonly SimProcess[]): string | undefined {
    const shardBySlot = shardsBySlot(state.map.shards);
    const nodes = living.flatMap((process) => this.#nodes.get(process) ?? []);
    for (const node of nodes) node.beginBatch();
    // Compare at the latest clock, so that all nodes agree on which keys have expired.
    const nowMs = Math.max(...nodes.map(({ engine }) => engine.nowMs));
    const digests = new Map(
      living.flatMap((process) => {
        const node = this.#nodes.get(process);
        if (node?.cluster === undefined) return [];
        const { tenants } = node.cluster;
        node.engine.nowMs = nowMs;
        const spaces = {
          engine: node.engine,
          all: () => tenants.domains(),
          numbered: (namespace: number) => tenants.numbered(namespace),
          numberOf: (domain: Parameters<typeof tenants.numberOf>[0]) => tenants.numberOf(domain),
        };
        return [[process, digestShards(spaces, shardBySlot)] as const];
      }),
    );
    const nothing = { digest: 0, items: 0 };
    for (const { id, primary, replicas } of state.map.shards) {
      const wanted = digestOf(digests, this.#byId.get(primary), id) ?? nothing;
      for (const replica of replicas) {
        const process = this.#byId.get(replica);
        // A replica that ran out of memory reports that it is incomplete, until it has synced again.
        const node = process === undefined ? undefined : this.#nodes.get(process);
        if (node?.cluster?.replication.held(id)?.isLacking === true) continue;
        const found = digestOf(digests, process, id) ?? nothing;
        if (found.digest === wanted.digest && found.items === wanted.items) continue;
        return (
          `shard ${id} has ${wanted.items} items at its primary ` +
          `${this.#byId.get(primary)?.name ?? ''}, and ${found.items} different ones at ${process?.name ?? ''}`
        );
      }
    }
    return undefined;
  }
}

type Digests = ReadonlyMap<SimProcess, ReturnType<typeof digestShards>>;

function digestOf(digests: Digests, process: SimProcess | undefined, shard: ShardId) {
  return process === undefined ? undefined : digests.get(process)?.get(shard);
}
