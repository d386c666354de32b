/** A stub of a node, for tests of the meta peers. */
import {
  heartbeatAnswerSchema,
  registerAnswerSchema,
  nodeIdOfName,
  PUSHES,
  shardPositionSchema,
  type HeartbeatCall,
  type NodeFacts,
  type NodeId,
  type Push,
  type RegisterAnswer,
  type ShardPosition,
} from '../../../src/model/index.ts';
import { RpcClient, type RpcOutcome } from '../../../src/rpc/index.ts';
import type { Runtime } from '../../../src/base/runtime/index.ts';
import type { SimProcess } from '../../../src/sim/index.ts';
import { heartbeatFrom, shardReport, tenantUsage } from '../../../src/meta/fleet/test-support.ts';
import { META_PEERS, META_PORT, type SimWorld } from './world.ts';

export const idOf = nodeIdOfName;

/** A position in the first epoch. */
export function at(shard: number, offset: number): ShardPosition {
  return shardPositionSchema.parse({ shard, epoch: 1, offset });
}

/**
 * Speaks only the control protocol: it registers, sends heartbeats, records pushes, and answers
 * fencing requests (`seal`) with `positions`.
 */
export class StubNode {
  readonly id: NodeId;
  readonly process: SimProcess;
  readonly pushes: Array<{ topic: string; body: unknown }> = [];
  readonly refusals: string[] = [];
  registered: RegisterAnswer | undefined;
  /** The expiry of its lease, on its own clock. */
  leasedUntilUs = -Infinity;
  map: Push<'map'> | undefined;
  /** Its replication position in each shard that it holds. */
  positions: ShardPosition[] = [];
  /** These three are reported for every shard. */
  written = { bytesAWrite: 0, writesPerSecond: 0 };
  stored = { bytes: 0, items: 0 };
  lagMs = 0;
  reportsNoLease = false;
  memory: Partial<Pick<HeartbeatCall, 'usedBytes' | 'evictableBytes'>> = {};
  /** The boot ids of dead nodes that it says it cannot reach. */
  absent: string[] = [];
  answersSeals = true;
  /** A push topic that it ignores, as an older release would. */
  refuses: string | undefined;
  /** The tenant usage that it reports. Other counters are 0. */
  usage: ReadonlyArray<{ tenant: string; bytes: number; connections: number }> = [];
  bootId = '';
  client: RpcClient | undefined;
  clockUs: () => number = () => 0;
  #runtime: Runtime | undefined;
  #tenantsRevision = 0;
  #configVersion = '';
  #facts: NodeFacts | undefined;
  #leaseUs = 0;

  /** Whether it believes that it may act as a primary. */
  get holdsLease(): boolean {
    return this.process.status !== 'down' && this.clockUs() < this.leasedUntilUs;
  }

  constructor(
    world: SimWorld,
    name: string,
    settings: { driftPpm?: number; facts?: Partial<NodeFacts> } = {},
  ) {
    const host = `${name}-${world.simulation.processes.length}`;
    this.id = idOf(name);
    const program = (runtime: Runtime): void => {
      this.#runtime = runtime;
      this.clockUs = () => runtime.clock.monotonicUs();
      this.bootId = Buffer.from(runtime.random.bytes(8)).toString('hex');
      this.registered = undefined;
      this.leasedUntilUs = -Infinity;
      this.map = undefined;
      this.#tenantsRevision = 0;
      this.#configVersion = '';
      const facts: NodeFacts = {
        id: this.id,
        name,
        host,
        port: 7400,
        replicationPort: 17_400,
        zone: 'z1',
        machine: host,
        weight: 1,
        memoryBytes: 1024 * 1024,
        bootId: this.bootId,
        version: '1.0.0',
        ...settings.facts,
      };
      this.client = new RpcClient(runtime, {
        addresses: META_PEERS.map((peer) => ({ host: peer, port: META_PORT })),
        connectTimeoutMs: 500,
        onPush: (topic, body) => this.#pushed(topic, body),
      });
      this.#register(facts);
      this.#beat();
    };
    this.process = world.add(host, program, { driftPpm: settings.driftPpm ?? 0 });
  }

  #register(facts: NodeFacts): void {
    const runtime = this.#runtime;
    this.client?.call('node.register', { facts }, 2000, (outcome) => {
      if (outcome.ok) {
        this.registered = registerAnswerSchema.parse(outcome.body);
        this.#leaseUs = this.registered.leaseMs * 1000;
        this.#facts = facts;
        return;
      }
      this.refusals.push(outcome.error.message);
      runtime?.timers.after(100, () => this.#register(facts));
    });
  }

  #beat(): void {
    const runtime = this.#runtime;
    if (runtime === undefined) return;
    runtime.timers.after(250, () => this.#beat());
    if (this.registered === undefined) return;
    const sentAtUs = runtime.clock.monotonicUs();
    this.client?.call('node.heartbeat', this.#heartbeat(), 900, (outcome) => {
      if (outcome.ok) this.#renew(sentAtUs, outcome.body);
      else this.#refused(outcome);
    });
  }

  /** A reply that refers to a newer map than the node has does not renew the lease. */
  #renew(sentAtUs: number, body: unknown): void {
    const { mapEpoch } = heartbeatAnswerSchema.parse(body);
    if (mapEpoch > (this.map?.map.epoch ?? 0)) return;
    this.leasedUntilUs = Math.max(this.leasedUntilUs, sentAtUs + this.#leaseUs);
  }

  #refused(outcome: RpcOutcome): void {
    if (outcome.ok || outcome.error.code !== 'ERR_CACHECTL_NOT_FOUND') return;
    if (this.registered === undefined || this.#facts === undefined) return;
    this.registered = undefined;
    this.#register(this.#facts);
  }

  #heartbeat(): HeartbeatCall {
    const { written, stored, lagMs } = this;
    return heartbeatFrom(this.id, {
      bootId: this.bootId,
      mapEpoch: this.map?.map.epoch ?? 0,
      tenantsRevision: this.#tenantsRevision,
      configVersion: this.#configVersion,
      shards: this.positions.map((it) => shardReport({ ...written, ...stored, lagMs, ...it })),
      tenants: this.usage.map((usage) => tenantUsage(usage)),
      ...(this.reportsNoLease ? { hasNoLease: true } : {}),
      ...(this.absent.length > 0 ? { absent: this.absent } : {}),
      memoryBytes: 1024 * 1024,
      ...this.memory,
    });
  }

  #pushed(topic: string, body: unknown): void {
    this.pushes.push({ topic, body });
    if (topic === this.refuses) return;
    if (topic === 'map') this.map = PUSHES.map.parse(body);
    if (topic === 'tenants') this.#tenantsRevision = PUSHES.tenants.parse(body).revision;
    if (topic === 'config') this.#configVersion = PUSHES.config.parse(body).version;
    if (topic === 'seal' && this.answersSeals) {
      const { id, shards } = PUSHES.seal.parse(body);
      const asked = this.positions.filter(({ shard }) => shards.includes(shard));
      const positions = asked.map((position) => ({ ...position, lagMs: this.lagMs }));
      this.client?.call('node.report', { id, nodeId: this.id, positions }, 1000, () => {});
    }
  }
}
