/** Three meta peers, three nodes and a proxy in the simulator, which a test drives step by step. */
import assert from 'node:assert/strict';
import { z } from 'zod';
import {
  nodeIdOfName,
  revisionSchema,
  roleOf,
  type Ack,
  type Shard,
} from '../../../../model/index.ts';
import { openMetaPeer, type MetaPeer, type MetaPeerOptions } from '../../../../meta/index.ts';
import {
  decodeSnapshotFile,
  encodeSnapshotFile,
  restoreSnapshot,
  type Snapshot,
} from '../../../../meta/snapshot/index.ts';
import { CacheNode, type KnownNodes, type NodeOptions } from '../../../../node/index.ts';
import { makeProxy } from '../../../../proxy/index.ts';
import {
  encodeRequest,
  REPLY,
  ReplyError,
  ReplyParser,
  replyText,
  type Reply,
} from '../../../../base/resp/index.ts';
import type { RpcOutcome } from '../../../../base/rpc/index.ts';
import { OutputBuffer, type Runtime } from '../../../../base/runtime/index.ts';
import { CALM_NETWORK } from '../../../kernel/network.ts';
import type { ProcessSettings, Program, SimProcess } from '../../../kernel/process.ts';
import { SCRIPT_STEPS_A_MS, withScriptTime } from '../../../kernel/script-time.ts';
import { Simulation } from '../../../kernel/simulation.ts';
import { clusterWorld } from '../index.ts';
import {
  cacheNodeOptions,
  expectStarted,
  metaPeerOptions,
  nodeAddress,
  PROCESS_FACTS,
  shardOfKey,
} from '../parts.ts';
import { isMetaPeer, isNode, type ClusterScenario } from '../scenario.ts';
import { createTenants, DEFAULT_ACCOUNT } from '../tenants.ts';

export const META_PEERS = ['m1', 'm2', 'm3'];
export const NODES = ['n1', 'n2', 'n3'];
/** With one, a new connection takes a round trip before its first call, as in production. */
const TOKEN = 'secret';
const SHARDS = 3;
const STEP_MS = 10;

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

function textOf(reply: Reply): string {
  if (reply instanceof ReplyError) return reply.text;
  if (Array.isArray(reply)) return reply.map(textOf).join();
  return replyText(reply) ?? (typeof reply === 'number' ? String(reply) : 'other');
}

export interface ScriptedOptions {
  readonly seed?: number;
  readonly ack?: Ack;
  readonly metaPeers?: readonly string[];
  /** Default: `NODES`. */
  readonly nodes?: readonly string[];
  readonly meta?: Partial<MetaPeerOptions>;
  /** Members speak TLS with each other. */
  readonly isSecure?: boolean;
  readonly nodeRuntime?: (runtime: Runtime) => Runtime;
  /** Makes and starts each cache node, in place of the default. */
  readonly runNode?: (process: SimProcess, runtime: Runtime, options: NodeOptions) => CacheNode;
  readonly decideDisk?: ProcessSettings['decideDisk'];
  /** Of every process. */
  readonly schedulingDelays?: ProcessSettings['schedulingDelays'];
}

export interface Client {
  /** As text; `closed` once the connection has ended. */
  readonly replies: string[];
  send(...requests: ReadonlyArray<readonly string[]>): void;
}

export class ScriptedCluster {
  readonly simulation: Simulation;
  readonly nodes = new Map<string, CacheNode>();
  /** Of processes that are to start with another token than the cluster's. */
  readonly tokens = new Map<string, string>();
  #knownNodes: KnownNodes | undefined;
  readonly #peers = new Map<SimProcess, MetaPeer>();
  readonly #scenario: ClusterScenario;
  readonly #options: ScriptedOptions;
  #clients = 0;
  #restores = 0;
  /** By meta peer: what it restores before it starts. */
  #restoring = new Map<string, Snapshot>();

  constructor(options: ScriptedOptions = {}) {
    const { seed = 1, ack = 'primary', metaPeers = META_PEERS, nodes = NODES } = options;
    const names = [...metaPeers, ...nodes, 'x1'];
    const drawn = clusterWorld.draw(1);
    this.#options = options;
    this.#scenario = {
      ...drawn,
      peers: names.map((name) => ({ ...drawn.peers[0], name })),
      options: {
        ...drawn.options,
        ...{ shards: SHARDS, replicas: 1, lateNodes: [], backlogBytes: 1024 * 1024 },
        ...{ electionTimeoutMs: 300, heartbeatIntervalMs: 60, snapshotEveryEntries: 10_000 },
      },
    };
    const latency = { shape: 'uniform', minUs: 100, spreadUs: 300 } as const;
    this.simulation = new Simulation({ seed, network: { ...CALM_NETWORK, latency } });
    for (const name of names) this.#add(name, (runtime) => this.#run(name, runtime)).start();
    this.until(() => (this.#leading()?.[1].state.map.shards.length ?? 0) > 0);
    const account = { ...DEFAULT_ACCOUNT, settings: { ack, maxMemoryBytes: 2 ** 30 } };
    this.atLeader((peer) => createTenants(peer, [account]));
    this.run(3000);
  }

  get nowMs(): number {
    return this.simulation.queue.nowUs / 1000;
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

  process(name: string): SimProcess {
    return this.simulation.processNamed(name) ?? assert.fail(`there is no process ${name}`);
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
    this.#add(name, (runtime) => this.#run(name, runtime)).start();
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

  /** Returns a function that heals the partition. */
  cutOff(name: string, from: readonly string[]): () => void {
    const { network } = this.simulation;
    const one = this.process(name);
    const links = from
      .filter((other) => other !== name)
      .map((other) => this.process(other))
      .flatMap((other) => [network.link(one, other), network.link(other, one)]);
    for (const link of links) network.cut(link);
    return () => links.forEach((link) => network.heal(link));
  }

  shardOf(key: string): Shard {
    return this.leadingPeer.state.map.shards[shardOfKey(key, SHARDS)];
  }

  /** The name of the node that has this role for the key. */
  nodeOf(key: string, role: 'primary' | 'replica' = 'primary'): string {
    const shard = this.shardOf(key);
    const name = [...this.nodes.keys()].find((each) => roleOf(shard, nodeIdOfName(each)) === role);
    return name ?? assert.fail(`${key} has no ${role}`);
  }

  run(ms: number): void {
    this.simulation.queue.runUntil(this.simulation.queue.nowUs + ms * 1000);
  }

  /** Returns how many milliseconds it took. */
  until(isSo: () => boolean, msMax = 60_000): number {
    for (let ms = 0; ms <= msMax; ms += STEP_MS) {
      if (isSo()) return ms;
      this.run(STEP_MS);
    }
    return assert.fail(`the condition was not met within ${msMax} ms`);
  }

  /** Returns how many milliseconds it took until another node was the primary of the key. */
  untilFailover(key: string): number {
    const { primary } = this.shardOf(key);
    return this.until(() => this.hasLeader && this.shardOf(key).primary !== primary);
  }

  connect(host: string): Client {
    const replies: string[] = [];
    let send: Client['send'] | undefined;
    const process = this.#add(`c${++this.#clients}`, ({ network }) => {
      network.connect(nodeAddress(host), {
        onError: assert.fail,
        onConnect: (connection) => {
          const parser = new ReplyParser();
          connection.start({
            onData: (bytes, start, end) => {
              parser.push(bytes, start, end);
              while (parser.next() === REPLY) {
                replies.push(textOf(parser.reply));
              }
            },
            onDrain() {},
            onEnd: () => connection.destroy(),
            onClose: () => replies.push('closed'),
          });
          send = (...requests) => {
            const output = new OutputBuffer();
            for (const request of requests) encodeRequest(output, request);
            this.simulation.step(process, 'test', () => connection.send(output));
          };
        },
      });
    });
    process.start();
    this.until(() => send !== undefined);
    return { replies, send: (...requests) => send?.(...requests) };
  }

  #leading(): [SimProcess, MetaPeer] | undefined {
    return [...this.#peers]
      .filter(([{ status }, peer]) => status !== 'down' && peer.raftStatus().role === 'leader')
      .sort(([, one], [, other]) => other.raftStatus().term - one.raftStatus().term)
      .at(0);
  }

  #add(name: string, program: Program): SimProcess {
    const process = this.simulation.addProcess({
      name,
      zone: name,
      clock: { offsetUs: 0, driftPpm: 0, wallUs: 1_767_225_600_000_000 },
      timerLatenessUsMax: 0,
      schedulingDelays: this.#options.schedulingDelays,
      decideDisk: this.#options.decideDisk ?? (() => ({ delayUs: 100 })),
      program,
    });
    if (this.#options.isSecure === true) process.tlsOf = () => 'prefer';
    return process;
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
      token: this.tokens.get(name) ?? TOKEN,
      knownNodes: isNode(name) ? undefined : { atStart: this.#knownNodes, save },
    };
    const options = { ...plain, cluster };
    if (this.#options.runNode !== undefined && isNode(name)) {
      this.nodes.set(name, this.#options.runNode(process, runtime, options));
      return;
    }
    const isInScript = (): boolean => this.nodes.get(name)?.scripts.isRunning === true;
    const node = new CacheNode(
      withScriptTime(this.#options.nodeRuntime?.(runtime) ?? runtime, process, isInScript),
      options,
      () => PROCESS_FACTS,
      isNode(name) ? undefined : makeProxy,
    );
    this.nodes.set(name, node);
    node.start(expectStarted);
  }
}
