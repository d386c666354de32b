/**
 * The control plane world: three meta peers, some nodes and clients, each a process with its own
 * clock, under all faults. An oracle checks each invariant that the cluster depends on.
 */
import { asRevision, LEASE_TIMES, nodeIdOfName, type NodeId } from '../../../model/index.ts';
import { adminCalls } from '../../../meta/admin/index.ts';
import {
  openMetaPeer,
  type ControllerRules,
  type BootstrapRules,
  type MetaPeer,
} from '../../../meta/index.ts';
import type { ExternalRules } from '../../../meta/external/index.ts';
import { LEASE_RULES, type LeaseRules } from '../../../node/cluster/lease.ts';
import type { Address, Runtime } from '../../../base/runtime/index.ts';
import type { Draws } from '../../kernel/keyed-random.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';
import { leaderAmong, Supervisor } from '../../kernel/supervisor.ts';
import type { BuildHooks, Subject, World } from '../../runner/world.ts';
import { storeCalls } from './calls.ts';
import { StoreClient, type StoreRequest } from './client.ts';
import type { SequentialClientOptions } from './sequential-client.ts';
import { checker } from './checker.ts';
import { LostDisk } from './lost-disk.ts';
import { SimNode } from './node.ts';
import { ControlObserver, type Running } from './observer.ts';
import { ORACLES, pointsOf, SUMMARIES } from './promises.ts';
import { isOfTenant, isRequest, probes, tenantProbes } from './requests.ts';
import { Revisions } from './revisions.ts';
import {
  CONTROL_FAULTS,
  controlOperation,
  controlOptions,
  drawControlScenario,
  EXTERNAL_FAULTS,
  isClient,
  isStoreMember,
  isNode,
  isTenantClient,
  META_PEERS,
  WORLD_NAMES,
  type ControlOperation,
  type ControlOptions,
  type ControlScenario,
  type Keeper,
} from './scenario.ts';
import { SimulatedStore } from './external-keeping.ts';
import { storeModel } from './store-model.ts';
import { TenantClient } from './tenant-client.ts';
import { tenantModel } from './tenant-model.ts';
import { StoreWatcher } from './watcher.ts';

const CLUSTER = 'sim';
const PORT = 7500;
const ADMIN_TIMEOUT_MS = 2000;
const UNDRAIN_US = 1_000_000;
const SEGMENT_BYTES_MAX = 64 * 1024;

/** The number of a client among those of its kind, from 0. */
const numberOf = (name: string): number => Number(name.slice(1)) - 1;

const isMetaPeer = (name: string): boolean => META_PEERS.some((peer) => peer === name);

class ControlPlaneSubject implements Subject {
  readonly #simulation: Simulation;
  readonly #scenario: ControlScenario;
  readonly #bugs: ControlBugs;
  readonly #revisions = new Revisions();
  readonly #running = new Map<SimProcess, Running>();
  readonly #nodes = new Map<SimProcess, SimNode>();
  readonly #clients: StoreClient[] = [];
  readonly #tenantClients: TenantClient[] = [];
  readonly #watchers: StoreWatcher[];
  readonly #addresses: readonly Address[];
  readonly #bootstrap: ReadonlyMap<string, Address>;
  readonly #observer: ControlObserver;
  readonly #supervisor: Supervisor;
  readonly #lostDisk: LostDisk;
  readonly #keeper: Keeper;
  readonly #store: SimulatedStore;

  constructor(
    simulation: Simulation,
    scenario: ControlScenario,
    bugs: ControlBugs,
    keeper: Keeper,
    { addPeer }: BuildHooks,
  ) {
    this.#simulation = simulation;
    this.#keeper = keeper;
    this.#store = new SimulatedStore(scenario.seed);
    this.#supervisor = new Supervisor(simulation, 'control');
    this.#observer = new ControlObserver(
      simulation,
      scenario,
      keeper,
      this.#nodes,
      this.#revisions,
    );
    this.#scenario = scenario;
    this.#bugs = bugs;
    this.#bootstrap = new Map(META_PEERS.map((name) => [name, { host: name, port: PORT }]));
    this.#addresses = [...this.#bootstrap.values()];
    this.#lostDisk = new LostDisk({
      simulation,
      port: PORT,
      coreOf: (process) => this.#running.get(process)?.raft,
      leading: () => {
        const [process, peer] = [this.leader(), this.#leadingPeer()];
        return process === undefined || peer === undefined ? undefined : { process, peer };
      },
    });
    const requests = scenario.operations.filter(isRequest);
    for (const { name } of scenario.peers) {
      if (isTenantClient(name)) {
        const client = this.#tenantClient(name);
        this.#tenantClients.push(client);
        addPeer(name, (runtime) => client.run(runtime));
      } else if (isClient(name)) {
        const client = this.#client(name, requests);
        this.#clients.push(client);
        addPeer(name, (runtime) => client.run(runtime));
      } else if (isNode(name)) {
        const process = addPeer(name, (runtime) => this.#startNode(process, runtime));
      } else if (isStoreMember(name)) {
        addPeer(name, (runtime) => this.#store.runMember(runtime, name));
      } else {
        const process = addPeer(name, (runtime) => this.#open(process, runtime));
      }
    }
    this.#watchers = scenario.options.watched.map((prefix, number) =>
      this.#watcher(prefix, number),
    );
  }

  start(): void {
    for (const process of this.#simulation.processes) process.start();
    for (const watcher of this.#watchers) watcher.turn();
    this.#administer(
      this.#scenario.operations.filter((one) => !isRequest(one) && !isOfTenant(one)),
    );
  }

  /** The shard map exists, and every node has a lease. */
  isReady(): boolean {
    const nodes = [...this.#nodes.values()];
    const hasMap = (this.#leadingPeer()?.state.map.shards.length ?? 0) > 0;
    return hasMap && nodes.every(({ hasLease }) => hasLease);
  }

  leader(): SimProcess | undefined {
    return leaderAmong(this.#running);
  }

  /** A majority of the meta peers, some of the nodes, and all clients. */
  core(draws: Draws): readonly SimProcess[] {
    const { usable } = this.#supervisor;
    const peers = usable.filter(({ name }) => isMetaPeer(name));
    const nodes = usable.filter(({ name }) => isNode(name));
    const spare = peers.filter((peer) => this.#keeper === 'store' || this.#lostDisk.isSpare(peer));
    const spared = peers.length > 2 && draws.chance([1, 2]) ? draws.pick(spare) : undefined;
    const gone = nodes.length > 1 && draws.chance([1, 2]) ? draws.pick(nodes) : undefined;
    return usable.filter((process) => process !== spared && process !== gone);
  }

  healed(core: readonly SimProcess[]): void {
    this.#supervisor.healed(core);
    // New operations prove that the healed system makes progress.
    this.#clients.forEach((client, number) => {
      for (const probe of probes(number)) client.add(probe);
    });
    this.#tenantClients.forEach((client, number) => {
      for (const probe of tenantProbes(number)) client.add(probe);
    });
    for (const watcher of this.#watchers) watcher.turn();
    this.#undrain();
  }

  pending(): string | undefined {
    const clients = [...this.#clients, ...this.#tenantClients];
    const left = clients.reduce((sum, client) => sum + client.left, 0);
    if (left > 0) return `${left} client operations are still in flight`;
    const peer = this.#leadingPeer();
    if (peer === undefined) return 'no meta peer leads';
    const { revision } = peer.store.view();
    for (const process of this.#supervisor.core) {
      const running = this.#running.get(process);
      if (running !== undefined && running.peer?.store.view().revision !== revision) {
        return `${process.name} is not at revision ${revision}`;
      }
    }
    return this.#nodesPending(peer) ?? this.#watchersPending(peer);
  }

  afterStep(process: SimProcess): void {
    const running = this.#running.get(process);
    if (running?.peer !== undefined) this.#observer.observePeer(process, running, running.peer);
    const node = this.#nodes.get(process);
    if (node !== undefined) this.#observer.observeNode(process, node);
  }

  ended(process: SimProcess): void {
    this.#running.delete(process);
    this.#nodes.delete(process);
    for (const watcher of this.#watchers) watcher.ended(process);
    this.#simulation.note(process, process.hasPower ? 'killed' : 'power lost');
  }

  settle(): number {
    return 0;
  }

  finalChecks(): void {
    this.#revisions.checkOrder();
    for (const watcher of this.#watchers) watcher.checkComplete();
    checker(
      this.#clients.flatMap((client) => client.history),
      storeModel,
    );
    checker(
      this.#tenantClients.flatMap((client) => client.history),
      tenantModel,
    );
  }

  describe(process: SimProcess): string {
    const node = this.#nodes.get(process);
    if (node !== undefined) {
      return `${node.hasLease ? 'leased' : 'no lease'} map ${node.mapEpoch} primary of ${node.primaryOf.join(' ')}`;
    }
    const running = this.#running.get(process);
    if (running?.core === undefined) return process.status;
    const { role, term } = running.core;
    return `${role} ${term} revision ${running.peer?.store.view().revision ?? 0}`;
  }

  #leadingPeer(): MetaPeer | undefined {
    const leader = this.leader();
    const peer = leader === undefined ? undefined : this.#running.get(leader)?.peer;
    return peer?.isLeading === true ? peer : undefined;
  }

  #nodesPending({ state }: MetaPeer): string | undefined {
    const core = this.#supervisor.core.filter(({ name }) => isNode(name));
    for (const process of core) {
      const node = this.#nodes.get(process);
      if (node?.hasLease !== true) return `${process.name} has no lease`;
      if (node.mapEpoch !== state.map.epoch) return `${process.name} has a stale map`;
    }
    const ids = new Set<NodeId | null>(core.map(({ name }) => nodeIdOfName(name)));
    const orphan = state.map.shards.find(({ primary }) => !ids.has(primary));
    if (state.map.shards.length === 0) return 'there is no shard map';
    return orphan === undefined ? undefined : `shard ${orphan.id} has no live primary`;
  }

  #watchersPending({ store }: MetaPeer): string | undefined {
    const entries = store.view().list('');
    for (const watcher of this.#watchers) {
      const missing = watcher.pending(entries);
      if (missing !== undefined) return missing;
    }
    return undefined;
  }

  #client(name: string, requests: readonly StoreRequest[]): StoreClient {
    return new StoreClient(this.#clientOptions(name, requests));
  }

  #tenantClient(name: string): TenantClient {
    const requests = this.#scenario.operations.filter(isOfTenant);
    return new TenantClient(numberOf(name), this.#clientOptions(name, requests));
  }

  #clientOptions<Request extends { readonly client: number }>(
    name: string,
    requests: readonly Request[],
  ): SequentialClientOptions<Request> {
    return {
      simulation: this.#simulation,
      name,
      operations: requests.filter(({ client }) => client === numberOf(name)),
      addresses: this.#addresses,
      timeoutMs: this.#scenario.options.callTimeoutMs,
      revisions: this.#revisions,
    };
  }

  #watcher(prefix: string, number: number): StoreWatcher {
    return new StoreWatcher({
      simulation: this.#simulation,
      number,
      prefix,
      revisions: this.#revisions,
      hosts: () =>
        [...this.#running].flatMap(([process, { peer }]) => {
          return peer !== undefined && this.#supervisor.isWanted(process)
            ? [[process, peer.store] as const]
            : [];
        }),
    });
  }

  #startNode(process: SimProcess, runtime: Runtime): void {
    const rules = { ...LEASE_RULES, ...this.#bugs.leaseRules };
    if (process.life > 1) this.#simulation.signal('restart', process);
    const onFrozen = (): void =>
      this.#simulation.reachable('control: a primary holds back for a move');
    this.#nodes.set(process, new SimNode(process, runtime, this.#addresses, { rules, onFrozen }));
  }

  #open(process: SimProcess, runtime: Runtime): void {
    const { options } = this.#scenario;
    const running: Running = {
      peer: undefined,
      core: undefined,
      raft: undefined,
      wasLeading: false,
      revision: 0,
      nodesSeen: -1,
      mapSeen: -1,
    };
    this.#running.set(process, running);
    if (this.#keeper === 'peers') this.#lostDisk.opens(process);
    openMetaPeer(
      runtime,
      {
        name: process.name,
        cluster: CLUSTER,
        listen: { host: process.name, port: PORT },
        bootstrap: this.#bootstrap,
        directory: 'meta',
        external:
          this.#keeper === 'store'
            ? this.#store.keeping(runtime, options, this.#bugs.externalRules)
            : undefined,
        shardCount: options.shards,
        replicas: options.replicas,
        initialNodes: this.#scenario.peers.filter(({ name }) => isNode(name)).length,
        makeCalls: (peer) =>
          new Map([...adminCalls(peer), ...storeCalls(peer, options.callTimeoutMs)]),
        raftLimits: {
          electionTimeoutMs: options.electionTimeoutMs,
          heartbeatIntervalMs: options.heartbeatIntervalMs,
          snapshotChunkBytes: options.snapshotChunkBytes,
          trailingEntries: options.trailingEntries,
        },
        raftStorage: {
          snapshotEntries: options.snapshotEveryEntries,
          segmentBytesMax: SEGMENT_BYTES_MAX,
        },
        times: {
          heartbeatMs: LEASE_TIMES.heartbeatMs,
          leaseMs: options.leaseMs,
          marginMs: options.marginMs,
        },
        storeOptions: { historyRevisionsMax: options.historyRevisionsMax },
        rules: {
          ...(options.isImpatient === true ? { adaptiveUs: () => 0 } : {}),
          ...this.#bugs.rules,
        },
        bootstrapRules: this.#bugs.bootstrapRules ?? {},
        observer: {
          onStep: (core, _input, effects) => {
            running.core = core;
            running.raft = core;
            this.#observer.stepped(process, core, effects);
          },
        },
        onFailure: (error) => this.#gaveUp(process, error),
      },
      (opening) => {
        if (opening.error !== undefined) {
          this.#gaveUp(process, opening.error);
          return;
        }
        const { peer } = opening;
        running.peer = peer;
        peer.listen((error) => {
          if (error !== undefined) this.#supervisor.gaveUp(process, error);
        });
      },
    );
  }

  /** A peer with an external store has no disk, and so no valid reason to stop. */
  #gaveUp(process: SimProcess, error: Error): void {
    if (this.#keeper === 'peers') this.#supervisor.gaveUp(process, error);
    else throw new OracleViolation('no-exception', `${process.name} stops: ${error.message}`);
  }

  /** Undrains all nodes after healing; otherwise shards might have nowhere to go. */
  #undrain(): void {
    const process = this.leader();
    const peer = this.#leadingPeer();
    if (process !== undefined && peer !== undefined) {
      const draining = [...peer.state.nodes.values()].filter(({ isDraining }) => isDraining);
      process.enter(process.life, 'administration', () => {
        for (const { name } of draining) setDraining(peer, name, 'undrain');
      });
    }
    this.#simulation.schedule(UNDRAIN_US, 'administration', () => this.#undrain());
  }

  #administer(operations: readonly ControlOperation[]): void {
    const [operation, ...rest] = operations;
    if (operation === undefined) return;
    this.#simulation.schedule(operation.thinkMs * 1000 + 1, 'administration', () => {
      if (this.#supervisor.isHealed) return;
      this.#ask(operation);
      this.#administer(rest);
    });
  }

  #ask(operation: ControlOperation): void {
    const process = this.leader();
    const peer = process === undefined ? undefined : this.#running.get(process)?.peer;
    if (process === undefined || peer === undefined) return;
    process.enter(process.life, 'administration', () => {
      if (operation.kind === 'transfer') {
        this.#simulation.note(process, 'is asked to transfer leadership');
        peer.group.transferLeader(undefined, () => {});
      } else if (operation.kind === 'compact') {
        const through = Math.max(0, peer.store.view().revision - operation.keep);
        peer.store.compact(asRevision(through), () => {});
      } else if ('node' in operation) {
        this.#simulation.note(process, `is asked to ${operation.kind} ${operation.node}`);
        setDraining(peer, operation.node, operation.kind);
      }
    });
  }
}

function setDraining(peer: MetaPeer, node: string, kind: 'drain' | 'undrain'): void {
  peer.call(`node.${kind}`, { node }, ADMIN_TIMEOUT_MS, () => {});
}

/** Injected bugs: rules that replace the correct ones, to test the oracles. */
export interface ControlBugs {
  readonly rules?: Partial<ControllerRules>;
  readonly leaseRules?: Partial<LeaseRules>;
  readonly bootstrapRules?: Partial<BootstrapRules>;
  readonly externalRules?: Partial<ExternalRules>;
}

export const controlPlaneWorld = controlPlaneWorldWith({});
/** The same world with the metadata in an etcd or a ZooKeeper, whose members have faults too. */
export const externalStoreWorld = controlPlaneWorldWith({}, 'store');

export function controlPlaneWorldWith(
  bugs: ControlBugs,
  keeper: Keeper = 'peers',
): World<ControlOptions, ControlOperation> {
  return {
    name: WORLD_NAMES[keeper],
    summary: SUMMARIES[keeper],
    oracles: ORACLES,
    points: pointsOf(keeper),
    faults: keeper === 'store' ? EXTERNAL_FAULTS : CONTROL_FAULTS,
    options: controlOptions,
    operation: controlOperation,
    draw: (seed, peers) => drawControlScenario(seed, peers, keeper),
    withoutPeer(scenario, name) {
      const nodes = scenario.peers.filter((peer) => isNode(peer.name));
      const isSpare = isClient(name) || (isNode(name) && nodes.length > 1);
      if (!isSpare) return undefined;
      const peers = scenario.peers.filter((peer) => peer.name !== name);
      const replicas = Math.min(scenario.options.replicas, nodes.length - 2);
      const options = isNode(name)
        ? { ...scenario.options, replicas: Math.max(0, replicas) }
        : scenario.options;
      return { ...scenario, peers, options };
    },
    build: (simulation, scenario, hooks) =>
      new ControlPlaneSubject(simulation, scenario, bugs, keeper, hooks),
  };
}
