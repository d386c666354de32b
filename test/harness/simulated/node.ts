/** One real cluster node. The test plays its meta leader, its clients and a follower. */
import assert from 'node:assert/strict';
import { asShardId, type Ack, type ShardMap, type Tenant } from '../../../src/model/index.ts';
import {
  OutputBuffer,
  type Connection,
  type Runtime,
  type Membership,
  type Network,
} from '../../../src/base/runtime/index.ts';
import type { SimProcess } from '../../../src/sim/kernel/process.ts';
import type { LeaseRules } from '../../../src/node/cluster/lease.ts';
import {
  factsOf,
  idOf,
  mapOf,
  namespaceOf,
  tenantOf,
  tenantsPush,
  TestLeader,
} from '../../../src/node/cluster/test-support.ts';
import type { NodeRules } from '../../../src/node/config.ts';
import type { CacheNode } from '../../../src/node/node.ts';
import type { ProcessFacts } from '../../../src/node/process-facts.ts';
import {
  FRAME_BYTES_MAX,
  FrameReader,
  KNOWS_COLLECTIONS,
  KNOWS_ONE_SHARD,
  REPLICATION_VERSION,
  writeFrame,
  type Frame,
  type FrameArgument,
} from '../../../src/node/replication/frames.ts';
import { RowReader, writeRow } from '../../../src/node/replication/rows.ts';
import { SimWorld, nodeOptions, META_PORT, REPLICATION_PORT } from './world.ts';
import type { SimClient, Request } from './client.ts';

const META = { host: 'meta', port: META_PORT };

/** The follower's node ID. */
export const OTHER = idOf('b');

/** The epoch in which the node first becomes the primary. */
export const FIRST_EPOCH = 2;

export interface NodeWorldOptions {
  readonly leaseRules?: LeaseRules;
  readonly rules?: Partial<NodeRules>;
  readonly walkBuckets?: number;
  /** The node is the primary of all. With `isReplicated`, the follower is their replica. */
  readonly shards?: number;
  readonly isReplicated?: boolean;
  /** The ack mode of the default tenant. */
  readonly ack?: Ack;
  readonly processFacts?: () => ProcessFacts;
  /** The simulated cost of reading the clock, so that timed work takes time. Default: 0. */
  readonly tickUs?: number;
  /** Whether the leader initially answers `node.details`. Default: true. */
  readonly receivesDetails?: boolean;
  /** Whether the tenants are pushed before the first client connects. Default: true. */
  readonly knowsTenants?: boolean;
  /** The simulated network has no certificates, and so none of its own. */
  readonly membership?: Membership;
}

/** A frame that the follower received: its name and its arguments, decoded as Latin-1. */
export type Heard = readonly string[];

/** Splits a frame into one for each shard, with the shard as the first argument. */
function heardIn(frame: Frame): Heard[] {
  if (frame.name === 'DATA') return streamsIn(frame);
  const parts = Array.from({ length: frame.count }, (_, index) => frame.bytes(index));
  const [name, ...args] = parts.map((part) => Buffer.from(part).toString('latin1'));
  if (name !== 'ITEMS') return [[name, ...args]];
  const copies = Array.from({ length: (args.length - 1) / 3 }, (_, copy) => 1 + copy * 3);
  return copies.map((at) => [name, ...args.slice(at, at + 3)]);
}

/** Splits a `DATA` frame into `[name, shard, epoch, offset, effects]` for each shard. */
function streamsIn(frame: Frame): Heard[] {
  const rows = new RowReader();
  rows.begin(frame.bytes(1));
  const effects = Buffer.from(frame.bytes(2)).toString('latin1');
  const pieces: Heard[] = [];
  let at = 0;
  while (rows.next()) {
    const { shard, epoch, offset, number } = rows;
    pieces.push([frame.name, `${shard}`, `${epoch}`, `${offset}`, effects.slice(at, at + number)]);
    at += number;
  }
  return pieces;
}

function withSlowClock(runtime: Runtime, process: SimProcess, tickUs: number): Runtime {
  if (tickUs === 0) return runtime;
  const { clock } = runtime;
  const monotonicUs = (): number => {
    process.work(tickUs);
    return clock.monotonicUs();
  };
  return { ...runtime, clock: { wallUs: () => clock.wallUs(), monotonicUs } };
}

export class NodeWorld extends SimWorld {
  readonly leader: TestLeader;
  /** The client that `request`, `send` and `received` use. */
  readonly mainClient: SimClient;
  readonly heard: Heard[] = [];
  /** The number of `DATA` frames that the follower has received. */
  dataFrames = 0;
  /** The step numbers of the `ITEMS` frames that it has received. */
  readonly steps: number[] = [];
  readonly #options: NodeWorldOptions;
  readonly #followerNetwork: Network;
  #follower: Connection | undefined;

  constructor(options: NodeWorldOptions = {}) {
    super({ wallUs: 1_000_000 });
    this.#options = options;
    this.leader = this.spawn('meta', (runtime) => new TestLeader(runtime, META));
    this.leader.receivesDetails = options.receivesDetails !== false;
    this.run(1);
    this.add('node', (runtime) => this.#start(runtime));
    this.#followerNetwork = this.spawn('follower', ({ network }) => network);
    this.run(303);
    if (options.knowsTenants !== false) this.reportTenants();
    this.lead(FIRST_EPOCH);
    this.run(600);
    this.mainClient = this.connect('node');
    this.run(5);
  }

  /** Pushes `default` as the only tenant, with these settings. */
  reportTenants(settings: Partial<Tenant> = {}): void {
    const { ack = 'primary' } = this.#options;
    this.pushTenants(1, [tenantOf('default', 0, { ack, ...settings })]);
  }

  /** Replaces all tenants. Each gets a namespace `default` with the tenant's number. */
  pushTenants(revision: number, tenants: readonly Tenant[]): void {
    const namespaces = tenants.map(({ name, number }) => namespaceOf(name, 'default', number));
    this.leader.push('tenants', tenantsPush(revision, tenants, namespaces));
  }

  get cacheNode(): CacheNode {
    return this.cacheNodes.get('node') ?? assert.fail('the node has not started');
  }

  get node(): SimProcess {
    return this.process('node');
  }

  get received(): string[] {
    return this.mainClient.received;
  }

  /** Makes the node the primary of all shards in this epoch. */
  lead(epoch: number): void {
    const { shards = 1, isReplicated = false } = this.#options;
    const [facts] = this.leader.nodes();
    const primaries = Array.from({ length: shards }, () => facts.id);
    this.push(mapOf(epoch, primaries, isReplicated ? [OTHER] : []));
  }

  push(map: ShardMap): void {
    const [facts] = this.leader.nodes();
    this.leader.map = map;
    this.leader.push('map', {
      map: { epoch: map.epoch, shards: [...map.shards] },
      nodes: [facts, factsOf('b', 7400, 'follower')],
      replicas: this.#options.isReplicated === true ? 1 : 0,
    });
  }

  /** Sends one command, without advancing time. */
  request(...request: Request): void {
    this.mainClient.send(request);
  }

  /** Sends a pipeline, without advancing time. */
  send(...requests: readonly Request[]): void {
    this.mainClient.send(...requests);
  }

  /** Connects the follower, which requests these shards from offset 0 of an epoch. */
  follow(
    shards: readonly number[],
    atEpoch: number,
    knows: readonly string[] = [KNOWS_COLLECTIONS, KNOWS_ONE_SHARD],
  ): void {
    const reader = new FrameReader(FRAME_BYTES_MAX, (frame) => {
      if (frame.name === 'DATA') this.dataFrames++;
      if (frame.name === 'ITEMS') this.steps.push(frame.number(1));
      this.heard.push(...heardIn(frame));
      return undefined;
    });
    const onConnect = (connection: Connection): void => {
      this.#follower = connection;
      connection.start({
        onData: (bytes, start, end) => void reader.push(bytes, start, end),
        onDrain() {},
        onEnd() {},
        onClose() {},
      });
      const { epoch } = this.leader.map;
      this.say('HELLO', REPLICATION_VERSION, this.leader.clusterId, OTHER, '', ...knows);
      for (const shard of shards) this.say('FOLLOW', shard, epoch, atEpoch, 0);
    };
    const address = { host: 'node', port: REPLICATION_PORT };
    this.#followerNetwork.connect(address, { onConnect, onError: assert.fail });
    this.run(3);
  }

  /** Sends a frame as the follower. */
  say(...frame: readonly [string, ...FrameArgument[]]): void {
    const output = new OutputBuffer();
    writeFrame(output, frame);
    this.#follower?.send(output);
  }

  /** Acknowledges the stream up to the end of this `DATA` frame. */
  ack([, shard, epoch, offset, effects]: Heard): void {
    const table = new OutputBuffer();
    const end = Number(offset) + effects.length;
    writeRow(table, asShardId(Number(shard)), Number(epoch), end, 0);
    this.say('ACK', 1, table.view());
  }

  /** The frames of this name that the follower has received, optionally for one shard. */
  sent(name: string, shard?: number): Heard[] {
    const isMeant = (heard: Heard): boolean =>
      heard[0] === name && (shard === undefined || heard[1] === `${shard}`);
    return this.heard.filter(isMeant);
  }

  #start(runtime: Runtime): void {
    const { leaseRules, rules = {}, walkBuckets, processFacts, tickUs = 0 } = this.#options;
    const options = nodeOptions('node', {
      ...{ meta: [META], name: 'n1', zone: 'z1', machine: 'm1' },
      ...(leaseRules === undefined ? {} : { leaseRules }),
      ...(walkBuckets === undefined ? {} : { walkBuckets }),
    });
    const timed = withSlowClock(runtime, this.node, tickUs);
    const { membership } = this.#options;
    if (membership !== undefined) Object.assign(timed.network, { membership });
    this.runNode('node', timed, { ...options, rules }, { hasScriptTime: true, processFacts });
  }
}
