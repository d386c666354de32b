/** Three meta peers, three nodes and a proxy in the simulator, driven step by step by a test. */
import assert from 'node:assert/strict';
import { z } from 'zod';
import {
  TIMING,
  nodeIdOfName,
  revisionSchema,
  roleOf,
  shardBySlot,
  type Ack,
  type Shard,
} from '../../../src/model/index.ts';
import { openMetaPeer, type MetaPeer, type MetaPeerOptions } from '../../../src/meta/index.ts';
import {
  decodeSnapshotFile,
  encodeSnapshotFile,
  restoreSnapshot,
  type Snapshot,
} from '../../../src/meta/snapshot/index.ts';
import type { CacheNode, KnownNodes, NodeOptions } from '../../../src/node/index.ts';
import type { RpcOutcome } from '../../../src/rpc/index.ts';
import type { Runtime } from '../../../src/base/runtime/index.ts';
import type { SimProcess } from '../../../src/sim/kernel/process.ts';
import { SCRIPT_STEPS_A_MS } from '../../../src/sim/kernel/script-time.ts';
import { clusterWorld } from '../../../src/sim/worlds/cluster/index.ts';
import {
  cacheNodeOptions,
  expectStarted,
  metaPeerOptions,
  slotOfText,
} from '../../../src/sim/worlds/cluster/parts.ts';
import {
  isMetaPeer,
  isNode,
  type ClusterScenario,
} from '../../../src/sim/worlds/cluster/scenario.ts';
import { createTenants, DEFAULT_ACCOUNT } from '../../../src/sim/worlds/cluster/tenants.ts';
import { SimWorld, META_PEERS, type WorldOptions } from './world.ts';
import type { SimClient, Request } from './client.ts';

export const NODES = ['n1', 'n2', 'n3'];
/** With a token, a new connection needs a round trip before its first call, as in production. */
const TOKEN = 'secret';
const SHARDS = 3;
const LATENCY = { shape: 'uniform', minUs: 100, spreadUs: 300 } as const;

const exportSchema = z.object({
  clusterId: z.string(),
  revision: revisionSchema,
  entries: z.array(
    z.object({
      key: z.string(),
      value: z.string(),
      createRevision: revisionSchema,
      modRevision: revisionSchema,
    }),
  ),
});

const WRITE_AND_LOOP =
  "redis.call('SET', KEYS[1], 'new') for _ = 1, tonumber(ARGV[1]) do end return 'done'";

/** A script that writes the key, takes this long, and returns `done`. */
export function scriptOf(key: string, ms: number): string[] {
  return ['EVAL', WRITE_AND_LOOP, '1', key, String(ms * SCRIPT_STEPS_A_MS)];
}

export interface ScriptedOptions extends WorldOptions {
  readonly ack?: Ack;
  readonly metaPeers?: readonly string[];
  /** Default: `NODES`. */
  readonly nodes?: readonly string[];
  readonly shards?: number;
  /** Of each node. */
  readonly memoryBytes?: number;
  /** By node. */
  readonly zones?: Readonly<Record<string, string>>;
  readonly meta?: Partial<MetaPeerOptions>;
  readonly nodeRuntime?: (runtime: Runtime) => Runtime;
  /** Overrides how each cache node is created and started. */
  readonly runNode?: (process: SimProcess, runtime: Runtime, options: NodeOptions) => CacheNode;
}

export class ScriptedCluster extends SimWorld {
  readonly nodes = this.cacheNodes;
  /** Tokens for processes that are to start with a different one from the cluster's. */
  readonly tokens = new Map<string, string>();
  #knownNodes: KnownNodes | undefined;
  readonly #peers = new Map<SimProcess, MetaPeer>();
  readonly #scenario: ClusterScenario;
  readonly #options: ScriptedOptions;
  #restores = 0;
  /** The snapshot that each meta peer restores at its next start. */
  #restoring = new Map<string, Snapshot>();

  constructor(options: ScriptedOptions = {}) {
    super({ network: { latency: LATENCY }, waitMsMax: 60_000, ...options });
    const { ack = 'primary', metaPeers = META_PEERS, nodes = NODES, shards = SHARDS } = options;
    const names = [...metaPeers, ...nodes, 'x1'];
    const drawn = clusterWorld.draw(1);
    this.#options = options;
    this.#scenario = {
      ...drawn,
      peers: names.map((name) => ({ ...drawn.peers[0], name })),
      options: {
        ...drawn.options,
        memoryBytes: options.memoryBytes ?? drawn.options.memoryBytes,
        ...{ shards, replicas: 1, lateNodes: [], backlogBytes: 1024 * 1024 },
        electionTimeoutMs: TIMING.electionTimeoutMs,
        heartbeatIntervalMs: TIMING.raftHeartbeatMs,
        snapshotEveryEntries: 10_000,
      },
    };
    for (const name of names) this.addNode(name);
    this.until(() => (this.#leading()?.[1].state.map.shards.length ?? 0) > 0);
    const account = { ...DEFAULT_ACCOUNT, settings: { ack, maxMemoryBytes: 2 ** 30 } };
    this.atLeader((peer) => createTenants(peer, [account]));
    this.run(3000);
  }

  get leader(): SimProcess {
    const [process] = this.#leading() ?? assert.fail('no meta peer leads');
    return process;
  }

  get leadingPeer(): MetaPeer {
    return this.#peers.get(this.leader) ?? assert.fail('the leader is not open');
  }

  get hasLeader(): boolean {
    return this.#leading() !== undefined;
  }

  atLeader(act: (peer: MetaPeer) => void): void {
    this.simulation.step(this.leader, 'test', () => act(this.leadingPeer));
  }

  /** Calls an operation of the admin API. */
  call(operation: string, input: unknown): RpcOutcome | undefined {
    let outcome: RpcOutcome | undefined;
    this.atLeader((peer) => peer.call(operation, input, 5000, (it) => (outcome = it)));
    this.until(() => outcome !== undefined);
    return outcome;
  }

  /** Starts a node that the cluster does not know yet. */
  addNode(name: string): void {
    this.add(name, (runtime) => this.#run(name, runtime));
  }

  snapshot(): Snapshot {
    const outcome = this.call('meta.snapshot', {});
    assert(outcome?.ok === true);
    const { entries, ...source } = exportSchema.parse(outcome.body);
    const snapshot = decodeSnapshotFile(encodeSnapshotFile({ ...source, createdAtMs: 0 }, entries));
    return 'fault' in snapshot ? assert.fail(snapshot.fault) : snapshot;
  }

  /** Kills the meta peers, and starts them at the same addresses with the data of the snapshot. */
  restore(snapshot: Snapshot): void {
    const processes = [...this.#peers.keys()];
    for (const process of processes) process.kill();
    this.#peers.clear();
    this.#restores++;
    this.#restoring = new Map(processes.map(({ name }) => [name, snapshot]));
    for (const process of processes) process.start();
    this.until(() => this.hasLeader);
    this.run(100);
  }

  shardOf(key: string): Shard {
    const { map } = this.leadingPeer.state;
    return map.shards[shardBySlot(map)[slotOfText(key)]];
  }

  /** The name of the node that has this role for the key. */
  nodeOf(key: string, role: 'primary' | 'replica' = 'primary'): string {
    const shard = this.shardOf(key);
    const name = [...this.nodes.keys()].find((each) => roleOf(shard, nodeIdOfName(each)) === role);
    return name ?? assert.fail(`${key} has no ${role}`);
  }

  /** Returns how many milliseconds it took until another node was the primary of the key. */
  untilFailover(key: string): number {
    const { primary } = this.shardOf(key);
    return this.until(() => this.hasLeader && this.shardOf(key).primary !== primary);
  }

  /** Returns once the client is connected. */
  override connect(host: string, ...requests: readonly Request[]): SimClient {
    const client = super.connect(host, ...requests);
    this.until(() => client.isConnected);
    return client;
  }

  #leading(): [SimProcess, MetaPeer] | undefined {
    return [...this.#peers]
      .filter(([{ status }, peer]) => status !== 'down' && peer.raftStatus().role === 'leader')
      .sort(([, one], [, other]) => other.raftStatus().term - one.raftStatus().term)
      .at(0);
  }

  #run(name: string, runtime: Runtime): void {
    const process = this.process(name);
    if (isMetaPeer(name)) {
      this.#peers.delete(process);
      const options = {
        ...metaPeerOptions(name, this.#scenario, {}),
        token: TOKEN,
        ...this.#options.meta,
        directory: `meta${this.#restores}`,
      };
      const snapshot = this.#restoring.get(name);
      if (snapshot !== undefined) {
        this.#restoring.delete(name);
        const peers = options.bootstrap ?? assert.fail();
        restoreSnapshot(runtime, { ...options, peers }, snapshot, (error) => {
          assert.ifError(error);
          this.#run(name, runtime);
        });
        return;
      }
      openMetaPeer(runtime, options, (opening) => {
        if (opening.error !== undefined) throw opening.error;
        this.#peers.set(process, opening.peer);
        opening.peer.listen(expectStarted);
      });
      return;
    }
    const plain = cacheNodeOptions(process, this.#scenario, {});
    const save = (known: KnownNodes): void => void (this.#knownNodes = known);
    const cluster = {
      ...(plain.cluster ?? assert.fail()),
      zone: this.#options.zones?.[name] ?? process.zone,
      token: this.tokens.get(name) ?? TOKEN,
      knownNodes: isNode(name) ? undefined : { atStart: this.#knownNodes, save },
    };
    const options = { ...plain, cluster };
    if (this.#options.runNode !== undefined && isNode(name)) {
      this.nodes.set(name, this.#options.runNode(process, runtime, options));
      return;
    }
    const setup = { isProxy: !isNode(name), hasScriptTime: true };
    this.runNode(name, this.#options.nodeRuntime?.(runtime) ?? runtime, options, setup);
  }
}
