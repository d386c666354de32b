/**
 * A stub node that sends the control traffic of a real one. It keeps only its own shards of each
 * map, and completes every sync instantly. A thousand fit into one process or simulation.
 */
import {
  asRevision,
  EMPTY_SHARD_MAP,
  HeartbeatSeries,
  nodeIdOfName,
  nodesDigest,
  roleOf,
  type HeartbeatCall,
  type MapNode,
  type NodeFacts,
  type NodeId,
  type Push,
  type PushTopic,
  type Shard,
  type ShardId,
} from '../../src/model/index.ts';
import { RpcClient } from '../../src/rpc/index.ts';
import type { Address, Runtime } from '../../src/base/runtime/index.ts';

const HEARTBEAT_MS = 250;
const CALL_MS = 900;
const REGISTER_MS = 10_000;
const REGISTER_AGAIN_MS = 250;
const MEMORY_BYTES = 1024 ** 3;
const CALLS_PER_SECOND = 1000;

export interface LightNodeOptions {
  readonly addresses: readonly Address[];
  readonly name: string;
  readonly zone: string;
  readonly host: string;
}

/** Skips validation, which for a thousand nodes would dominate the CPU time. */
function known<Topic extends PushTopic>(_topic: Topic, body: unknown): Push<Topic> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the leader's code is of this checkout
  return body as Push<Topic>;
}

type BesideNodes = Pick<Push<'map'>, 'replicas' | 'witnesses'>;

/** The nodes of a map, shared by all stubs that received the same list. */
class NodeList {
  static #last: NodeList | undefined;
  readonly #text: string;
  readonly #nodes: readonly MapNode[];
  readonly #beside: BesideNodes;
  readonly #next = new Map<string, NodeList>();
  #digest: string | undefined;

  private constructor(nodes: readonly MapNode[], beside: BesideNodes, text: string) {
    this.#nodes = nodes;
    this.#beside = beside;
    this.#text = text;
  }

  static of({ nodes, replicas, witnesses }: Push<'map'>): NodeList {
    const text = JSON.stringify([nodes, replicas, witnesses?.version]);
    const last = NodeList.#last;
    if (last !== undefined && last.#text === text) return last;
    return (NodeList.#last = new NodeList(nodes, { replicas, witnesses }, text));
  }

  with({ nodes, removedNodes, replicas, witnesses }: Push<'map-changes'>): NodeList {
    const what = JSON.stringify([nodes, removedNodes, replicas, witnesses?.version]);
    let next = this.#next.get(what);
    if (next === undefined) {
      const byId = new Map(this.#nodes.map((node) => [node.id, node]));
      for (const id of removedNodes) byId.delete(id);
      for (const node of nodes) byId.set(node.id, node);
      next = new NodeList([...byId.values()], { replicas, witnesses }, '');
      this.#next.set(what, next);
    }
    return next;
  }

  get size(): number {
    return this.#nodes.length;
  }

  get digest(): string {
    return (this.#digest ??= nodesDigest({ nodes: this.#nodes, ...this.#beside }));
  }
}

export class LightNode {
  readonly id: NodeId;
  readonly #runtime: Runtime;
  readonly #facts: NodeFacts;
  readonly #client: RpcClient;
  readonly #shards = new Map<ShardId, Shard>();
  readonly #series = new HeartbeatSeries();
  #mapEpoch = EMPTY_SHARD_MAP.epoch;
  #nodes: NodeList | undefined;
  #tenantsRevision = asRevision(0);
  #configVersion = '';
  #isRegistered = false;
  #hasReported = false;
  #isClosed = false;
  #leasedUntilUs = -Infinity;

  constructor(runtime: Runtime, options: LightNodeOptions) {
    const { addresses, name, zone, host } = options;
    this.id = nodeIdOfName(name);
    this.#runtime = runtime;
    this.#facts = {
      id: this.id,
      name,
      host,
      port: 7400,
      replicationPort: 17_400,
      zone,
      machine: name,
      weight: 1,
      memoryBytes: MEMORY_BYTES,
      bootId: Buffer.from(runtime.random.bytes(8)).toString('hex'),
      version: '0.1.0',
    };
    this.#client = new RpcClient(runtime, {
      addresses,
      connectTimeoutMs: 2000,
      onPush: (topic, body) => this.#pushed(topic, body),
      onState: ({ kind }) => {
        this.#series.restart();
        if (kind === 'connected') this.#hasReported = false;
      },
    });
    this.#register();
    // Stagger the nodes.
    const [first] = runtime.random.bytes(1);
    runtime.timers.after((HEARTBEAT_MS * first) / 256, () => this.#beat());
  }

  get mapEpoch(): number {
    return this.#mapEpoch;
  }

  get primaries(): number {
    return [...this.#shards.values()].filter(({ primary }) => primary === this.id).length;
  }

  get hasLease(): boolean {
    return this.#runtime.clock.monotonicUs() < this.#leasedUntilUs;
  }

  /** Stops abruptly, like a killed process. */
  close(): void {
    this.#isClosed = true;
    this.#client.close();
  }

  #register(): void {
    this.#client.call('node.register', { facts: this.#facts }, REGISTER_MS, ({ ok }) => {
      this.#isRegistered = ok;
      if (ok || this.#isClosed) return;
      this.#runtime.timers.after(REGISTER_AGAIN_MS, () => this.#register());
    });
  }

  #beat(): void {
    if (this.#isClosed) return;
    this.#runtime.timers.after(HEARTBEAT_MS, () => this.#beat());
    if (!this.#isRegistered) return;
    const sentAtUs = this.#runtime.clock.monotonicUs();
    const { method, body } = this.#series.next(this.#heartbeat(), this.#nodes?.size);
    this.#client.call(method, body, CALL_MS, (outcome) => {
      if (this.#isClosed) return;
      if (!outcome.ok) this.#series.failed(outcome.error);
      else if (method === 'node.heartbeat') this.#series.accepted();
      if (outcome.ok) {
        this.#leasedUntilUs = Math.max(this.#leasedUntilUs, sentAtUs + CALL_MS * 1000);
        this.#reportDetails();
      } else if (outcome.error.code === 'ERR_CACHECTL_NOT_FOUND' && this.#isRegistered) {
        this.#isRegistered = false;
        this.#register();
      }
    });
  }

  #reportDetails(): void {
    if (this.#hasReported) return;
    this.#hasReported = true;
    const takes = { takesMapChanges: true, takesAccess: true, takesGuardrails: true };
    this.#client.call('node.details', { id: this.id, ...takes }, CALL_MS, ({ ok }) => {
      if (!ok) this.#hasReported = false;
    });
  }

  #heartbeat(): HeartbeatCall {
    const { id } = this;
    const shards = Array.from(this.#shards.values(), (shard): HeartbeatCall['shards'][number] => ({
      shard: shard.id,
      epoch: shard.epoch,
      offset: 123_456_789,
      role: roleOf(shard, id) ?? 'replica',
      isCaughtUp: true,
      lagBytes: 0,
      // As in a real node, the time since a replica last heard from its primary always varies.
      lagMs: shard.primary === id ? 0 : this.#runtime.random.uint32() % HEARTBEAT_MS,
      bytes: 50_000_000,
      items: 400_000,
      opsPerSecond: CALLS_PER_SECOND,
      writesPerSecond: 100,
      copiedBytes: 0,
      copyTotalBytes: 0,
      bytesAWrite: 150,
    }));
    return {
      id,
      bootId: this.#facts.bootId,
      mapEpoch: this.#mapEpoch,
      tenantsRevision: this.#tenantsRevision,
      configVersion: this.#configVersion,
      shards,
      tenants: [],
      usedBytes: MEMORY_BYTES / 2,
      evictableBytes: 0,
      memoryBytes: MEMORY_BYTES,
      measures: { operations: 1_000_000, errors: 0, evicted: 0, p99Us: 400 },
      ...(this.#hasReported || this.#nodes === undefined
        ? {}
        : { nodesDigest: this.#nodes.digest }),
    };
  }

  #pushed(topic: string, body: unknown): void {
    if (topic === 'map') this.#takeMap(known('map', body));
    else if (topic === 'map-changes') this.#takeChanges(known('map-changes', body));
    else if (topic === 'tenants') this.#tenantsRevision = known('tenants', body).revision;
    else if (topic === 'config') this.#configVersion = known('config', body).version;
    else if (topic === 'seal') this.#answerSeal(known('seal', body));
  }

  #takeMap(push: Push<'map'>): void {
    const { map } = push;
    this.#nodes = NodeList.of(push);
    this.#shards.clear();
    this.#takeShards(map.shards, map.epoch);
  }

  #takeChanges(changes: Push<'map-changes'>): void {
    if (changes.since !== this.#mapEpoch) return;
    this.#nodes = this.#nodes?.with(changes);
    this.#takeShards(changes.shards, changes.epoch);
  }

  #takeShards(shards: Push<'map'>['map']['shards'], epoch: Push<'map'>['map']['epoch']): void {
    for (const shard of shards) {
      if (roleOf(shard, this.id) === undefined) this.#shards.delete(shard.id);
      else this.#shards.set(shard.id, shard);
    }
    this.#mapEpoch = epoch;
  }

  #answerSeal({ id, shards }: Push<'seal'>): void {
    const positions = shards.flatMap((number) => {
      const shard = this.#shards.get(number);
      return shard === undefined
        ? []
        : [{ shard: number, epoch: shard.epoch, offset: 123_456_789, lagMs: 0 }];
    });
    const report = { id, nodeId: this.id, positions };
    this.#client.call('node.report', report, CALL_MS, () => {});
  }
}
