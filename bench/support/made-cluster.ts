/** A large cluster that is only told of: answers of the admin API that change from one to the next. */
import { createHash } from 'node:crypto';
import { asEpoch, asNodeId, asRevision, asShardId, shardSlots } from '../../src/model/index.ts';
import type {
  CopyView,
  NodeView,
  OperationOutput,
  PeerView,
  ShardView,
} from '../../src/meta/admin/index.ts';

const COPIES = 3;
const ZONES = 5;

interface Size {
  readonly nodes: number;
  readonly shards: number;
}

export class MadeCluster {
  readonly #size: Size;
  /** Each change makes it another one. */
  #revision = 1;
  /** How often the primary of each shard was switched. */
  readonly #switches: number[];

  constructor(size: Size) {
    this.#size = size;
    this.#switches = Array.from({ length: size.shards }, () => 0);
  }

  /** Switches the primary of one shard after another; gives the change as the stream has it. */
  change(): string {
    const shard = this.#revision++ % this.#size.shards;
    this.#switches[shard]++;
    const key = `shards/${String(shard).padStart(5, '0')}`;
    return `id: ${this.#revision}\nevent: put\ndata: ${JSON.stringify({ key, kind: 'put' })}\n\n`;
  }

  status(): OperationOutput<'cluster.status'> {
    const nodes = this.#nodes();
    const opsPerSecond = nodes.reduce((sum, node) => sum + node.opsPerSecond, 0);
    const { shards: total } = this.#size;
    return {
      clusterId: 'made',
      health: 'healthy',
      problems: [],
      warnings: [],
      losses: [],
      unreached: [],
      epoch: asEpoch(this.#revision),
      revision: asRevision(this.#revision),
      leader: 'm1',
      leaderSyncMs: 1,
      peers: PEERS,
      nodes,
      opsPerSecond,
      shards: { total, healthy: total, degraded: 0, down: 0 },
      tenants: 1,
      namespaces: 1,
      moves: { active: 0, paused: 0 },
      rollouts: 0,
      memory: { usedBytes: 1, capacityBytes: 2 },
    };
  }

  usage(): OperationOutput<'cluster.usage'> {
    const nodes = this.#nodes().map(({ name, usedBytes, memoryBytes, opsPerSecond }) => ({
      name,
      isAlive: true,
      usedBytes,
      memoryBytes,
      opsPerSecond,
      connections: 50,
      hits: this.#revision * 900 + opsPerSecond,
      misses: this.#revision * 100,
      evicted: 0,
    }));
    return { nodes, tenants: [], revision: asRevision(this.#revision) };
  }

  shards(): OperationOutput<'shard.list'> {
    const shards = shardSlots(this.#size.shards).map((slots, id) => this.#shard(id, slots));
    return { epoch: asEpoch(this.#revision), shards, revision: asRevision(this.#revision) };
  }

  events(): OperationOutput<'event.list'> {
    const events = Array.from({ length: 100 }, (_, index) => ({
      number: this.#revision + 100 - index,
      atMs: Date.now() - index * 1000,
      who: 'controller',
      operation: 'shard.switch',
      subject: `shard ${index}`,
      words: '',
      revision: asRevision(this.#revision),
    }));
    return { events, newest: this.#revision + 100, revision: asRevision(this.#revision) };
  }

  #nodes(): NodeView[] {
    const { nodes, shards } = this.#size;
    return Array.from({ length: nodes }, (_, index) => ({
      id: idOf(index),
      name: nameOf(index),
      host: '10.0.0.1',
      port: 7400 + index,
      replicationPort: 17_400 + index,
      zone: `z${(index % ZONES) + 1}`,
      weight: 1,
      machine: nameOf(index),
      memoryBytes: 2 ** 34,
      bootId: '0123456789abcdef',
      version: '1',
      state: 'up',
      isDraining: false,
      registeredAtMs: 1,
      isAlive: true,
      heardAgoMs: 50,
      usedBytes: 2 ** 33 + this.#revision * 2 ** 20,
      learners: 0,
      opsPerSecond: 5000 + ((index * 37 + this.#revision * 11) % 1000),
      primaries: Math.round(shards / nodes),
      replicas: Math.round((shards * (COPIES - 1)) / nodes),
      revision: asRevision(this.#revision),
    }));
  }

  #shard(id: number, slots: { readonly slotFirst: number; readonly slotLast: number }): ShardView {
    const holders = Array.from({ length: COPIES }, (_, copy) => {
      return (id + ((copy + this.#switches[id]) % COPIES)) % this.#size.nodes;
    });
    const copies = holders.map((node, at): CopyView => {
      const lagMs = at === 0 ? 0 : (id + this.#revision) % 20;
      return {
        node: idOf(node),
        name: nameOf(node),
        role: at === 0 ? 'primary' : 'replica',
        isAlive: true,
        offset: this.#revision,
        lagBytes: lagMs * 100,
        lagMs,
        isCaughtUp: (id + this.#revision) % 97 !== 0 || at === 0,
        isLacking: false,
      };
    });
    const [primary, ...replicas] = holders.map(idOf);
    return {
      id: asShardId(id),
      ...slots,
      primary,
      replicas,
      learners: [],
      epoch: asEpoch(1),
      health: 'healthy',
      bytes: 2 ** 24,
      items: 10_000,
      opsPerSecond: 500,
      copies,
      revision: asRevision(this.#revision),
    };
  }
}

const nameOf = (index: number): string => `n${index + 1}`;
const ids = new Map<number, NodeView['id']>();

function idOf(index: number): NodeView['id'] {
  const known = ids.get(index);
  if (known !== undefined) return known;
  const id = asNodeId(createHash('sha1').update(String(index)).digest('hex'));
  ids.set(index, id);
  return id;
}

const PEERS: PeerView[] = ['m1', 'm2', 'm3'].map((name, index) => ({
  name,
  address: `10.0.1.${index}:7500`,
  role: index === 0 ? 'leader' : 'follower',
  isVoter: true,
  isReachable: true,
  heardAgoMs: 10,
  behind: 0,
}));
