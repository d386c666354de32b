/**
 * The cluster world: three meta peers, cache nodes and clients, each a process with its own clock,
 * under every kind of fault, with an oracle for each client-facing guarantee.
 */
import { nodeIdOfName, type NodeId } from '../../../model/index.ts';
import type { MetaPeer } from '../../../meta/index.ts';
import { CacheNode, SHARD_ROLE, type NodeOptions } from '../../../node/index.ts';
import { makeProxy } from '../../../proxy/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import type { Draws } from '../../kernel/keyed-random.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';
import { Supervisor } from '../../kernel/supervisor.ts';
import type { BuildHooks, Subject, World } from '../../runner/world.ts';
import { Administrator } from './administrator.ts';
import { Cells } from './cells.ts';
import { Chronicle, type Decision } from './chronicle.ts';
import { DataClient } from './client.ts';
import { Convergence } from './convergence.ts';
import { HealthChecker } from './health-checker.ts';
import { checkKey } from './key-history.ts';
import { Ledger } from './ledger.ts';
import { MetaPeers } from './meta-peers.ts';
import { NodeSituations } from './node-situations.ts';
import { OnlyPrimaries } from './only-primaries.ts';
import { CLUSTER_ORACLES } from './oracles.ts';
import {
  cacheNodeOptions,
  metaAddresses,
  expectStarted,
  nodeAddress,
  nodeRuntime,
  PROCESS_FACTS,
  slotOfText,
  type ClusterBugs,
} from './parts.ts';
import { CLUSTER_POINTS } from './points.ts';
import { QuotaChecker } from './quota-checker.ts';
import {
  clientNumber,
  CLUSTER_FAULTS,
  clusterOperation,
  clusterOptions,
  drawClusterScenario,
  isClient,
  isData,
  isMetaPeer,
  isNode,
  isProxy,
  type AdminOperation,
  type ClusterOperation,
  type ClusterOptions,
  type ClusterScenario,
  type DataOperation,
} from './scenario.ts';
import { withScriptTime } from '../../kernel/script-time.ts';
import { probes } from './probes.ts';
import type { JobClient } from './job-client.ts';
import { JobStream } from './job-stream.ts';
import { Queue } from './queue.ts';
import { checkReceipts } from './receipt-checker.ts';
import { conversationsOf } from './replies/conversation.ts';
import { withoutPeer } from './without-peer.ts';
import { trackedKeysOf } from './tracked-keys.ts';
import type { ShardChecker, TrackedWrite } from './shard-checker.ts';
import type { Effect } from './streams.ts';
import { accountsOf, createTenants, type Account } from './tenants.ts';
import { withWorkloads, workloadAccounts, workloadBytes, Workloads } from './workloads/index.ts';

/** The interval between attempts to create the tenants. */
const SETUP_US = 100_000;
/** The interval between convergence checks. */
const CONVERGENCE_POLL_US = 20_000;

/** Options for worlds that embed this one. */
export interface ClusterExtras {
  /** The tenant of each client, followed by any further tenants. */
  readonly accounts?: readonly Account[];
  /** Whether other clients than this world's may fill the nodes. */
  readonly mayBeFull?: boolean;
  /** Called for each decision of the meta group. */
  readonly onDecision?: (decision: Decision) => void;
  /** Clients run only their own operations, without job queues and reply checks. */
  readonly isQuiet?: boolean;
  /** The speed of scripts: see `withScriptTime`. */
  readonly scriptClockReadUs?: number;
}

export class ClusterSubject implements Subject {
  readonly #simulation: Simulation;
  readonly #scenario: ClusterScenario;
  readonly #bugs: ClusterBugs;
  readonly #peers: MetaPeers;
  /** The running nodes. */
  readonly nodes = new Map<SimProcess, CacheNode>();
  readonly #ids = new Map<SimProcess, NodeId>();
  readonly #byId = new Map<NodeId | null, SimProcess>();
  readonly clients: DataClient[] = [];
  readonly #queues: JobClient[] = [];
  readonly #accounts: readonly Account[];
  readonly #workloads: Workloads;
  readonly #mayBeFull: boolean;
  readonly #scriptClockReadUs: number | undefined;
  readonly #administrator: Administrator;
  readonly #ledger: Ledger;
  readonly #chronicle: Chronicle;
  readonly #convergence: Convergence;
  readonly #onlyPrimaries: OnlyPrimaries;
  readonly #quotas: QuotaChecker | undefined;
  readonly #situations: NodeSituations;
  readonly health: HealthChecker;
  /** Acknowledged writes that a failover has lost, known once the run is over. */
  readonly lostWrites = new Map<TrackedWrite, Account>();
  readonly #supervisor: Supervisor;
  #isReadingAll = false;
  #polledAtUs = -Infinity;
  #missing: string | undefined = 'convergence has not been checked yet';

  constructor(
    simulation: Simulation,
    scenario: ClusterScenario,
    bugs: ClusterBugs,
    { addPeer }: BuildHooks,
    extras: ClusterExtras = {},
  ) {
    const { accounts = accountsOf(scenario.options), mayBeFull = false, isQuiet = false } = extras;
    this.#accounts = [...accounts, ...workloadAccounts(scenario)];
    this.#mayBeFull = mayBeFull;
    this.#scriptClockReadUs = extras.scriptClockReadUs;
    this.#simulation = simulation;
    this.#supervisor = new Supervisor(simulation, 'cluster');
    this.#scenario = scenario;
    this.#bugs = bugs;
    const cells = new Cells(scenario.options.shards, scenario.options.splits);
    this.#ledger = new Ledger(simulation, this.nodes, this.#ids, cells);
    this.#convergence = new Convergence(this.nodes, this.#byId);
    this.#onlyPrimaries = new OnlyPrimaries(simulation, this.nodes);
    this.#situations = new NodeSituations(simulation, () => this.leader());
    this.health = new HealthChecker(simulation, this);
    const { quotas } = scenario.options;
    this.#quotas = quotas === undefined ? undefined : new QuotaChecker(simulation, this.nodes);
    this.#chronicle = new Chronicle(
      simulation,
      this.#ledger,
      (id) => this.#byId.get(id),
      extras.onDecision,
    );
    this.#peers = new MetaPeers({
      ...{ simulation, scenario, bugs, supervisor: this.#supervisor },
      ...{ chronicle: this.#chronicle, health: this.health },
    });
    this.#administrator = new Administrator({
      simulation,
      addresses: metaAddresses(scenario),
      operations: scenario.operations.filter(isAdministration),
      // With too few replicas, some tenants' writes would be refused forever.
      undrains: scenario.options.tenants.some((promised) => promised !== 'default'),
      perform: (operation) => this.perform(operation),
    });
    const isOver = (): boolean => this.#supervisor.isHealed;
    this.#workloads = new Workloads(simulation, scenario, isOver, (...of) =>
      this.#checkerOf(...of),
    );
    for (const { name } of scenario.peers) {
      if (isMetaPeer(name)) {
        const process = addPeer(name, (runtime) => this.#peers.open(process, runtime));
      } else if (isNode(name)) {
        const process = addPeer(name, (runtime) => this.#startNode(process, runtime));
        this.#ids.set(process, nodeIdOfName(name));
        this.#byId.set(nodeIdOfName(name), process);
      } else if (isProxy(name)) {
        const process = addPeer(name, (runtime) => {
          const options = cacheNodeOptions(process, scenario, { nodeRules: bugs.nodeRules });
          startProxy(runtime, options);
        });
      } else if (isClient(name)) {
        const client = this.#client(name, scenario.operations.filter(isData));
        this.clients.push(client);
        const tracked = trackedKeysOf(simulation, scenario, name, this.clients);
        const conversations = isQuiet
          ? []
          : conversationsOf(scenario, client, isOver, this.#quotas);
        const queues = isQuiet ? [] : this.#queuesOf(client, isOver);
        this.#queues.push(...queues);
        addPeer(name, (runtime) => {
          client.run(runtime);
          tracked?.run(runtime);
          for (const queue of queues) queue.run(runtime);
          for (const conversation of conversations) conversation.run(runtime);
          if (client === this.clients[0]) this.#workloads.run(runtime);
        });
      } else {
        addPeer(name, (runtime) => this.#administrator.run(runtime));
      }
    }
  }

  start(): void {
    const { lateNodes } = this.#scenario.options;
    for (const process of this.#simulation.processes) {
      if (!lateNodes.includes(process.name)) process.start();
    }
    this.#setUp();
  }

  /** Whether the cluster has converged and every client has written its keys. */
  isReady(): boolean {
    if (!this.clients.every(({ isWarm }) => isWarm)) return false;
    const peer = this.leadingPeer();
    if (peer === undefined) return false;
    return this.#convergence.pending(peer, this.#startedNodes()) === undefined;
  }

  begun(): void {
    this.#workloads.hasBegun = true;
    this.health.begin(this.#scenario, this.isReady());
  }

  leader(): SimProcess | undefined {
    return this.#peers.leader();
  }

  isDeposed(leader: SimProcess): boolean {
    return this.#peers.isDeposed(leader);
  }

  processOf(node: NodeId): SimProcess | undefined {
    return this.#byId.get(node);
  }

  /** A majority of the meta peers, most nodes, and all clients. */
  core(draws: Draws): readonly SimProcess[] {
    const { usable } = this.#supervisor;
    const peers = usable.filter(({ name }) => isMetaPeer(name));
    const nodes = this.#startedNodes();
    const spared = peers.length > 2 && draws.chance([1, 2]) ? draws.pick(peers) : undefined;
    const { replicas, tracking } = this.#scenario.options;
    // Tracking clients need invalidations from every node.
    const isSpare = nodes.length > replicas + 1 && tracking === undefined;
    const gone = draws.chance([1, 4]) && isSpare ? draws.pick(nodes) : undefined;
    const isLate = (process: SimProcess): boolean => isNode(process.name) && process.life === 0;
    return usable.filter((process) => process !== spared && process !== gone && !isLate(process));
  }

  healed(core: readonly SimProcess[]): void {
    this.#supervisor.healed(core);
    this.health.disturb();
    this.#administrator.cleanUp();
    // Each client must complete new operations, so that earlier successes cannot hide an outage.
    this.clients.forEach((client, number) => {
      for (const probe of probes(number)) client.insist(probe);
    });
  }

  pending(): string | undefined {
    const { nowUs } = this.#simulation.queue;
    if (nowUs < this.#polledAtUs + CONVERGENCE_POLL_US) return this.#missing;
    this.#polledAtUs = nowUs;
    this.#missing = this.#findPending();
    return this.#missing;
  }

  #findPending(): string | undefined {
    for (const { name, left, lastError } of this.clients) {
      if (left > 0) return `${left} operations of ${name} have no outcome yet (${lastError})`;
    }
    for (const { pending } of [...this.#queues, this.#workloads]) {
      if (pending !== undefined) return pending;
    }
    const core = this.#supervisor.core.filter(({ name }) => isNode(name));
    const peer = this.leadingPeer();
    if (peer === undefined) return 'no meta peer leads';
    // Its leases are still valid for a moment, but then everything may change.
    if (this.leader()?.status !== 'running') return 'the meta leader is not running';
    const missing = this.#convergence.pending(peer, core);
    if (missing !== undefined || this.#isReadingAll) return missing;
    this.#isReadingAll = true;
    const isDrained = [...peer.state.nodes.values()].some(({ state }) => state === 'draining');
    this.#simulation.sometimes(isDrained, 'cluster: a drained node is empty');
    for (const client of this.clients) client.readAll();
    return 'all keys are being read';
  }

  afterStep(process: SimProcess): void {
    const node = this.nodes.get(process);
    if (node === undefined) {
      this.#peers.stepped(process);
      return;
    }
    // Checked first, because two primaries also cause lost writes, which would hide the cause.
    const isOpen = node.cluster?.isOpenNow() === true;
    this.#observeNode(process, node, isOpen);
    this.#quotas?.stepped(process, node);
    this.#ledger.stepped(process, node, isOpen);
    this.#workloads.stepped(process, node);
  }

  ended(process: SimProcess): void {
    this.#ledger.ended(process);
    this.health.disturb();
    this.#peers.forget(process);
    this.nodes.delete(process);
    this.#onlyPrimaries.forget(process);
    this.#situations.forget(process);
    this.#simulation.note(process, process.hasPower ? 'killed' : 'power lost');
  }

  settle(): number {
    return 0;
  }

  finalChecks(): void {
    this.health.check();
    this.#checkHistories();
    this.#workloads.finalChecks();
    const peer = this.#peers.lastLeader;
    if (peer !== undefined) checkReceipts(peer, this.#ledger);
    const problem = peer && this.#convergence.difference(peer, this.#supervisor.core);
    if (problem !== undefined) throw new OracleViolation('equal-copies', problem);
  }

  describe(process: SimProcess): string {
    const node = this.nodes.get(process);
    if (node?.cluster !== undefined) {
      const { routing } = node.cluster;
      const own = routing.map.shards.filter(
        ({ id }) => routing.shardRoles[id] === SHARD_ROLE.primary,
      );
      const isOpen = node.cluster.isOpenNow();
      const leased = isOpen ? 'leased' : 'no lease';
      return `${leased} map ${routing.map.epoch} primary of ${own.map(({ id }) => id).join(' ')}`;
    }
    return this.#peers.describe(process) ?? process.status;
  }

  #startedNodes(): SimProcess[] {
    return [...this.#ids.keys()].filter(({ life }) => life > 0);
  }

  leadingPeer(): MetaPeer | undefined {
    return this.#peers.leadingPeer();
  }

  /** The observed effects on a tenant's key. */
  effectsOf(tenant: string, key: string): readonly Effect[] {
    const account = this.#accounts.find(({ name }) => name === tenant);
    if (account === undefined) return [];
    return this.#checkerOf(key, account).streams.effectsOf(`${account.number}/${key}`);
  }

  #checkHistories(): void {
    for (const client of this.clients) {
      for (const { key, writes, reads } of client.records) {
        const checker = this.#checkerOf(key, client.account);
        const fault = checkKey(key, writes, reads, (write, read) => {
          const why = checker.faultOfMiss(write, read);
          if (why === undefined) this.lostWrites.set(write, client.account);
          this.#simulation.sometimes(
            why === undefined,
            'cluster: acknowledged writes are lost by a failover',
          );
          return why;
        });
        if (fault === undefined) continue;
        throw new OracleViolation('no-loss', `tenant ${client.account.name}: ${fault.sentence}`);
      }
    }
    for (const queue of this.#queues) {
      const checker = this.#checkerOf(queue.key, queue.account);
      const fault = queue.fault((...missed) => checker.faultOfMiss(...missed));
      if (fault !== undefined) throw new OracleViolation('no-loss', fault);
    }
  }

  #observeNode(process: SimProcess, node: CacheNode, isOpen: boolean): void {
    const { cluster, engine } = node;
    if (cluster === undefined) return;
    if (engine.usedBytes > engine.memoryBytes) {
      const problem = `${process.name} uses ${engine.usedBytes} bytes of ${engine.memoryBytes}`;
      throw new OracleViolation('memory', problem);
    }
    this.#situations.stepped(process, node, isOpen);
    this.#onlyPrimaries.stepped(process, cluster, isOpen);
  }

  #client(name: string, operations: readonly DataOperation[]): DataClient {
    const { options, peers } = this.#scenario;
    const number = clientNumber(name);
    const account = this.#accounts[number];
    return new DataClient({
      simulation: this.#simulation,
      name,
      number,
      account,
      seeds: peers.filter((peer) => isNode(peer.name)).map((peer) => nodeAddress(peer.name)),
      operations: operations.filter(({ client }) => client === number),
      timeoutMs: options.callTimeoutMs,
      keys: options.keys,
      clients: this.clients,
      mayBeFull: this.#mayBeFull,
      quotas: this.#quotas,
      onAcknowledged: (write, key) => this.#acknowledged(write, key, account),
      onOutcome: ({ key, kind, ...outcome }) =>
        this.health.observe({
          ...{ ...outcome, client: name, isProxied: false },
          // A script locks its own namespace, and no other.
          mayQueue: this.clients.some(
            (it) => it.account.name === account.name && it.scriptsEndUs > outcome.calledAtUs,
          ),
          series: `the ${kind} of tenant ${account.name}`,
          slot: slotOfText(key, account.slot),
        }),
    });
  }

  #queuesOf({ name, account }: DataClient, isOver: () => boolean): JobClient[] {
    const { options, peers } = this.#scenario;
    const queue = {
      ...{ name, account, isOver, simulation: this.#simulation, quotas: this.#quotas },
      seeds: peers.filter((peer) => isNode(peer.name)).map((peer) => nodeAddress(peer.name)),
      timeoutMs: options.callTimeoutMs,
      isOpen: () => this.clients.every(({ isWarm }) => isWarm),
      onAcknowledged: (write: TrackedWrite, key: string) => this.#acknowledged(write, key, account),
    };
    return [new Queue(queue), new JobStream(queue)];
  }

  #acknowledged(write: TrackedWrite, key: string, account: Account): void {
    const replicas = Math.min(this.#scenario.options.replicas, this.#chronicle.replicasMin);
    this.#checkerOf(key, account).acknowledged(write, replicas + 1);
  }

  #checkerOf(key: string, { slot }: Account): ShardChecker {
    return this.#ledger.checkerOf(slotOfText(key, slot));
  }

  /** Creates the tenants as soon as there is a leader. */
  #setUp(): void {
    this.#simulation.schedule(SETUP_US, 'set up', () => {
      const process = this.leader();
      const peer = this.leadingPeer();
      if (process !== undefined && peer !== undefined) {
        process.enter(process.life, 'set up', () => createTenants(peer, this.#accounts));
      }
      if (!this.#supervisor.isHealed) this.#setUp();
    });
  }

  /** Executes the operations that start or stop a process. */
  perform(operation: Extract<AdminOperation, { kind: 'join' | 'stop' }>): void {
    const process = this.#simulation.processNamed(operation.node);
    if (process === undefined) return;
    this.health.disturb();
    if (operation.kind === 'join') {
      if (process.life === 0) process.start();
      return;
    }
    const node = this.nodes.get(process);
    if (node === undefined || process.status !== 'running') return;
    const { life } = process;
    const { restartMs } = operation;
    this.#simulation.note(process, 'is stopped in order');
    this.#ledger.stops(process);
    process.enter(life, 'stop', () => {
      node.stop(() => {
        process.kill();
        this.#simulation.schedule(restartMs * 1000, 'restart', () => {
          if (process.status === 'down' && this.#supervisor.isWanted(process)) process.start();
        });
      });
    });
  }

  #startNode(process: SimProcess, runtime: Runtime): void {
    if (process.life > 1) this.#simulation.signal('restart', process);
    const scenario = this.#scenario;
    const options = cacheNodeOptions(process, scenario, this.#bugs, workloadBytes(scenario));
    let isInScript = (): boolean => false;
    const own = withScriptTime(
      nodeRuntime(runtime, this.#bugs),
      process,
      () => isInScript(),
      this.#scriptClockReadUs,
    );
    const node = new CacheNode(own, options, () => PROCESS_FACTS);
    isInScript = () => node.scripts.isRunning;
    this.nodes.set(process, node);
    node.start(expectStarted);
  }
}

export function startProxy(runtime: Runtime, options: NodeOptions): CacheNode {
  const proxy = new CacheNode(runtime, options, () => PROCESS_FACTS, makeProxy);
  proxy.start(expectStarted);
  return proxy;
}

const isAdministration = (operation: ClusterOperation): operation is AdminOperation =>
  !isData(operation);

export const clusterWorld = clusterWorldWith({});

function clusterWorldWith(bugs: ClusterBugs): World<ClusterOptions, ClusterOperation> {
  return {
    name: 'cluster',
    summary: 'three meta peers, cache nodes with replication, moves and failover, and clients',
    oracles: CLUSTER_ORACLES,
    points: CLUSTER_POINTS,
    faults: CLUSTER_FAULTS,
    options: clusterOptions,
    operation: clusterOperation,
    draw: (seed, peers) => withWorkloads(drawClusterScenario(seed, peers)),
    withoutPeer,
    build: (simulation, scenario, hooks) => new ClusterSubject(simulation, scenario, bugs, hooks),
  };
}
