/** Three meta peers, with the metadata in their own Raft log or in an external store. */
import assert from 'node:assert/strict';
import {
  asShardId,
  CachectlError,
  METADATA_KEYS,
  shardSlots,
  type Shard,
} from '../../../src/model/index.ts';
import type { RpcOutcome } from '../../../src/rpc/index.ts';
import type { Address, Runtime } from '../../../src/base/runtime/index.ts';
import type { SimProcess } from '../../../src/sim/index.ts';
import {
  EtcdData,
  ETCD_PORT,
  runEtcdMember,
  type EtcdPace,
} from '../../../src/sim/worlds/etcd/index.ts';
import {
  runZooKeeperMember,
  ZooKeeperData,
  ZOOKEEPER_PORT,
} from '../../../src/sim/worlds/zookeeper/index.ts';
import { connectStore, type ExternalStore } from '../../../src/meta/external/index.ts';
import { put } from '../../../src/meta/store/test-support.ts';
import {
  type Destination,
  type MetaPeer,
  type MetaPeerOptions,
  openMetaPeer,
} from '../../../src/meta/index.ts';
import type { CommitOutcome, Transaction } from '../../../src/meta/store/index.ts';
import { SimWorld, META_PEERS, META_PORT, type WorldOptions } from './world.ts';
import {
  adminCalls,
  type OperationName,
  type OperationInput,
  type OperationOutput,
} from '../../../src/meta/admin/index.ts';

const LATENCY = { shape: 'uniform', minUs: 200, spreadUs: 100 } as const;
const ETCD_NAMES = ['e1', 'e2', 'e3'];
const ZOOKEEPER_NAMES = ['z1', 'z2', 'z3'];

/** Where the metadata is stored. */
export const KEEPERS = ['peers', 'etcd', 'zookeeper'] as const;
export type Keeper = (typeof KEEPERS)[number];

export interface MetaWorldOptions extends WorldOptions {
  readonly options?: Partial<MetaPeerOptions>;
  /** The clock drift of each peer. */
  readonly driftPpm?: readonly number[];
  readonly keptBy?: Keeper;
  /** Starts etcd even if it does not store the metadata. */
  readonly hasEtcd?: boolean;
}

export class MetaWorld extends SimWorld {
  readonly processes: SimProcess[];
  /** The current peer of each process. */
  readonly peers = new Map<string, MetaPeer>();
  /** Why a process's peer failed to open, or has stopped. */
  readonly failures = new Map<string, Error>();
  readonly etcd = new EtcdData();
  readonly etcdPace: EtcdPace = { delayMsMax: 2 };
  /** These three apply to the peers that start from now on. A new directory is an empty volume. */
  directory = 'meta';
  port = META_PORT;
  options: Partial<MetaPeerOptions>;
  readonly #keptBy: Keeper;

  constructor(settings: MetaWorldOptions = {}) {
    const { network, options = {}, driftPpm = [], keptBy = 'peers', hasEtcd = false } = settings;
    super({
      wallUs: 1_700_000_000_000_000,
      ...settings,
      network: { latency: LATENCY, ...network },
    });
    this.options = options;
    this.#keptBy = keptBy;
    for (const host of keptBy === 'etcd' || hasEtcd ? ETCD_NAMES : []) {
      this.add(host, (runtime) => runEtcdMember(runtime, host, this.etcd, this.etcdPace));
    }
    const zooKeeper = new ZooKeeperData();
    for (const host of keptBy === 'zookeeper' ? ZOOKEEPER_NAMES : []) {
      this.add(host, (runtime) => runZooKeeperMember(runtime, host, zooKeeper, this.etcdPace));
    }
    this.processes = META_PEERS.map((name, index) => this.addPeer(name, driftPpm[index] ?? 0));
  }

  /** Starts a peer. Those of `META_PEERS` bootstrap the group; any other waits to be added. */
  addPeer(name: string, driftPpm = 0): SimProcess {
    const program = (runtime: Runtime): void =>
      this.#open(name, runtime, this.#keptBy === 'peers' ? undefined : this.storeFor(runtime));
    return this.add(name, program, { driftPpm });
  }

  #open(name: string, runtime: Runtime, store: ExternalStore | undefined): void {
    this.peers.delete(name);
    const options: MetaPeerOptions = {
      name,
      cluster: 'test',
      listen: { host: name, port: this.port },
      bootstrap: META_PEERS.includes(name) ? this.#founders() : undefined,
      external: store === undefined ? undefined : { store },
      onMoved: (to) => this.#migrate(name, runtime, to),
      directory: this.directory,
      shardCount: 4,
      replicas: 1,
      // Delays the first placement by two seconds, so that tests can place shards themselves.
      initialNodes: 1000,
      onFailure: (error) => this.failures.set(name, error),
      ...this.options,
    };
    openMetaPeer(runtime, options, (opening) => {
      if (opening.error !== undefined) {
        this.failures.set(name, opening.error);
        return;
      }
      this.peers.set(name, opening.peer);
      opening.peer.listen(assert.ifError);
    });
  }

  /** Reopens the peer on the store that the metadata has moved to, as `meta start` does. */
  #migrate(name: string, runtime: Runtime, to: Destination): void {
    const peer = this.peers.get(name);
    const notifyMs = peer?.raftStatus().role === 'leader' ? 200 : 0;
    peer?.bring((error) => {
      if (error instanceof CachectlError) this.failures.set(name, error);
      else if (error !== undefined)
        runtime.timers.after(100, () => this.#migrate(name, runtime, to));
      else {
        const store = to.kind === 'store' ? connectStore(runtime, to.address) : undefined;
        runtime.timers.after(notifyMs, () => peer.stop(() => this.#open(name, runtime, store)));
      }
    });
  }

  storeFor(runtime: Runtime): ExternalStore {
    const isZooKeeper = this.#keptBy === 'zookeeper';
    const members = isZooKeeper
      ? ZOOKEEPER_NAMES.map((host) => ({ host, port: ZOOKEEPER_PORT }))
      : ETCD_NAMES.map((host) => ({ host, port: ETCD_PORT }));
    return connectStore(runtime, {
      kind: isZooKeeper ? 'zookeeper' : 'etcd',
      members,
      prefix: 'cachectl/test',
      user: undefined,
    });
  }

  #founders(): ReadonlyMap<string, Address> {
    return new Map(META_PEERS.map((host) => [host, { host, port: this.port }]));
  }

  /** Waits for a leader. */
  get leader(): MetaPeer {
    this.until('a peer leads', () => this.#leading() !== undefined);
    return this.#leading() ?? assert.fail();
  }

  processOf({ name }: MetaPeer): SimProcess {
    return this.process(name);
  }

  commit(transaction: Transaction): CommitOutcome {
    const outcomes: CommitOutcome[] = [];
    this.leader.store.commit(transaction, 3000, (outcome) => outcomes.push(outcome));
    this.until('a commit ends', () => outcomes.length > 0);
    return outcomes[0];
  }

  /** Commits a shard map at epoch 1, with one shard for each replica set. */
  placeShards(copies: ReadonlyArray<Pick<Shard, 'primary' | 'replicas'>>): void {
    const slots = shardSlots(copies.length);
    const shards = copies.map((copy, index) => ({
      id: asShardId(index),
      ...slots[index],
      ...copy,
      learners: [],
      epoch: 1,
    }));
    const outcome = this.commit({
      compares: [],
      changes: [
        put(METADATA_KEYS.epoch, 1),
        ...shards.map((shard) => put(METADATA_KEYS.shard(shard.id), shard)),
      ],
    });
    if (outcome.kind !== 'committed') throw new Error(`not placed: ${outcome.kind}`);
  }

  #leading(): MetaPeer | undefined {
    return [...this.peers.values()].find(
      (peer) => peer.isLeading && this.processOf(peer).status === 'running',
    );
  }
}

/** Meta peers that serve the admin API. */
export class AdminWorld extends MetaWorld {
  constructor(settings: MetaWorldOptions = {}) {
    super({ ...settings, options: { ...settings.options, makeCalls: adminCalls } });
    this.until('there is a cluster', () => this.leader.state.settings !== undefined);
  }

  /** Makes all calls in one event loop turn of the leader, and waits for their outcomes. */
  callAll(calls: ReadonlyArray<readonly [name: string, input: unknown]>): RpcOutcome[] {
    const outcomes: Array<RpcOutcome | undefined> = calls.map(() => undefined);
    const { leader } = this;
    for (const [at, [name, input]] of calls.entries()) {
      leader.call(name, input, 10_000, (outcome) => (outcomes[at] = outcome));
    }
    this.until('all are answered', () => outcomes.every((outcome) => outcome !== undefined));
    return outcomes.filter((outcome) => outcome !== undefined);
  }

  call<Name extends OperationName>(name: Name, input: OperationInput<Name>): OperationOutput<Name> {
    const [outcome] = this.callAll([[name, input]]);
    if (!outcome.ok) throw outcome.error;
    return outcome.body as OperationOutput<Name>;
  }

  codeOf<Name extends OperationName>(name: Name, input: OperationInput<Name>): string {
    const [outcome] = this.callAll([[name, input]]);
    return outcome.ok ? 'ok' : outcome.error.code;
  }
}
