/**
 * A whole node in the simulator, between parties that a test speaks for: the meta leader, a client,
 * and a follower of the node's shards.
 */
import { asShardId, type Ack, type ShardMap, type Tenant } from '../model/index.ts';
import { encodeRequest } from '../base/resp/index.ts';
import { OutputBuffer, type Connection, type Runtime } from '../base/runtime/index.ts';
import { CALM_NETWORK, Simulation } from '../sim/index.ts';
import type { SimProcess } from '../sim/kernel/process.ts';
import { withScriptTime } from '../sim/kernel/script-time.ts';
import type { LeaseRules } from './cluster/lease.ts';
import {
  factsOf,
  idOf,
  mapOf,
  namespaceOf,
  tenantOf,
  tenantsPush,
  TestLeader,
} from './cluster/test-support.ts';
import { CacheNode } from './node.ts';
import type { ProcessFacts } from './process-facts.ts';
import {
  FRAME_BYTES_MAX,
  FrameReader,
  KNOWS_COLLECTIONS,
  KNOWS_ONE_SHARD,
  REPLICATION_VERSION,
  writeFrame,
  type Frame,
  type FrameArgument,
} from './replication/frames.ts';
import { RowReader, writeRow } from './replication/rows.ts';

const META = { host: 'meta', port: 7500 };
const CLIENT_PORT = 7400;
const REPLICATION_PORT = 17_400;

/** The node that the test speaks for, where it follows shards. */
export const OTHER = idOf('b');

/** Stands among a client's replies where its connection has ended. */
export const CLOSED = 'closed';

/** Many more than anything takes that a test waits for at one time. */
const EVENTS_MAX = 1_000_000;

/** The epoch in which the node begins to lead. */
export const FIRST_EPOCH = 2;

export interface WorldOptions {
  readonly leaseRules?: LeaseRules;
  readonly walkBuckets?: number;
  /** All led by the node, with a replica at the other one where `isReplicated`. */
  readonly shards?: number;
  readonly isReplicated?: boolean;
  /** The acknowledgement that the default tenant asks for. */
  readonly ack?: Ack;
  readonly processFacts?: () => ProcessFacts;
  /** How long each look of the node at its clock takes it: so what it times takes time. Default: 0. */
  readonly lookUs?: number;
  /** Whether the leader answers at first what the node tells of itself. Default: true. */
  readonly hearsDetails?: boolean;
  /** Whether the node is told of the tenants before a client comes. Default: true. */
  readonly knowsTenants?: boolean;
}

/** What a follower was told: the frame's name, and its arguments, a character for each byte. */
export type Heard = readonly string[];

const factsOfProcess = (): ProcessFacts => ({
  pid: 1,
  residentBytes: 0,
  userCpuUs: 0,
  systemCpuUs: 0,
  version: '0',
});

/** A frame that is about several shards gives one for each, with the shard behind its name. */
function heardIn(frame: Frame): Heard[] {
  if (frame.name === 'DATA') return streamsIn(frame);
  const parts = Array.from({ length: frame.count }, (_, index) => frame.bytes(index));
  const [name, ...args] = parts.map((part) => Buffer.from(part).toString('latin1'));
  if (name !== 'ITEMS') return [[name, ...args]];
  const copies = Array.from({ length: (args.length - 1) / 3 }, (_, copy) => 1 + copy * 3);
  return copies.map((at) => [name, ...args.slice(at, at + 3)]);
}

/** For each shard the name, its number, the epoch, the offset and effects. */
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

function withLooks(runtime: Runtime, process: SimProcess, lookUs: number): Runtime {
  if (lookUs === 0) return runtime;
  const { clock } = runtime;
  const monotonicUs = (): number => {
    process.work(lookUs);
    return clock.monotonicUs();
  };
  return { ...runtime, clock: { wallUs: () => clock.wallUs(), monotonicUs } };
}

/** Each party in a process of its own; messages take 100 µs. */
export class NodeWorld {
  readonly simulation = new Simulation({
    seed: 1,
    network: CALM_NETWORK,
  });
  readonly replies: string[] = [];
  readonly heard: Heard[] = [];
  /** Frames of data that have arrived, each for any number of shards. */
  dataFrames = 0;
  /** Steps of copies. */
  readonly steps: number[] = [];
  readonly #options: WorldOptions;
  #cacheNode: CacheNode | undefined;
  #leader: TestLeader | undefined;
  #runtimeOfClient: Runtime | undefined;
  #runtimeOfFollower: Runtime | undefined;
  #client: Connection | undefined;
  #follower: Connection | undefined;

  constructor(options: WorldOptions = {}) {
    this.#options = options;
    this.#start('meta', (runtime) => (this.#leader = new TestLeader(runtime, META)));
    this.leader.hearsDetails = options.hearsDetails !== false;
    this.#start('node', (runtime) => this.#runNode(runtime));
    this.#start('client', (runtime) => (this.#runtimeOfClient = runtime));
    this.#start('follower', (runtime) => (this.#runtimeOfFollower = runtime));
    this.run(300);
    if (options.knowsTenants !== false) this.tellTenants();
    this.lead(FIRST_EPOCH);
    this.run(600);
    this.connect(this.replies, (connection) => (this.#client = connection));
    this.run(5);
  }

  /** @param settings of the tenant `default`, which is all there is */
  tellTenants(settings: Partial<Tenant> = {}): void {
    const { ack = 'primary' } = this.#options;
    const tenant = tenantOf('default', 0, { ack, ...settings });
    const namespaces = [namespaceOf('default', 'default', 0)];
    this.leader.push('tenants', tenantsPush(1, [tenant], namespaces));
  }

  get leader(): TestLeader {
    if (this.#leader === undefined) throw new Error('the leader has not started');
    return this.#leader;
  }

  get cacheNode(): CacheNode {
    if (this.#cacheNode === undefined) throw new Error('the node has not started');
    return this.#cacheNode;
  }

  get node() {
    const found = this.simulation.processNamed('node');
    if (found === undefined) throw new Error('there is no such process');
    return found;
  }

  run(milliseconds: number): void {
    const { queue } = this.simulation;
    const untilUs = queue.nowUs + milliseconds * 1000;
    for (let events = 0; (queue.nextTimeUs ?? Infinity) <= untilUs; events++) {
      if (events > EVENTS_MAX) throw new Error('an event loop turns without end');
      queue.runNext();
    }
    queue.runUntil(untilUs);
  }

  /** The node becomes the primary of all shards, in this epoch. */
  lead(epoch: number): void {
    const { shards = 1, isReplicated = false } = this.#options;
    const [facts] = this.leader.nodes();
    const primaries = Array.from({ length: shards }, () => facts.id);
    this.push(mapOf(epoch, primaries, isReplicated ? [OTHER] : []));
  }

  /** There is a new map. */
  push(map: ShardMap): void {
    const [facts] = this.leader.nodes();
    this.leader.map = map;
    this.leader.push('map', {
      map: { epoch: map.epoch, shards: [...map.shards] },
      nodes: [facts, factsOf('b', CLIENT_PORT, 'follower')],
      replicas: this.#options.isReplicated === true ? 1 : 0,
    });
  }

  ask(...words: string[]): void {
    const output = new OutputBuffer();
    encodeRequest(output, words);
    this.send(output);
  }

  /** Requests that arrive together. */
  send(requests: OutputBuffer): void {
    this.#client?.send(requests);
  }

  /** The other node connects, and follows these shards from the beginning of an epoch's stream. */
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
    this.#runtimeOfFollower?.network.connect(
      { host: 'node', port: REPLICATION_PORT },
      {
        onConnect: (connection) => {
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
        },
        onError: (error) => {
          throw error;
        },
      },
    );
    this.run(3);
  }

  /** The follower says this to the node. */
  say(...frame: readonly [string, ...FrameArgument[]]): void {
    const output = new OutputBuffer();
    writeFrame(output, frame);
    this.#follower?.send(output);
  }

  /** The follower says that it has applied this `DATA`, and all before. */
  ack([, shard, epoch, offset, effects]: Heard): void {
    const table = new OutputBuffer();
    const end = Number(offset) + effects.length;
    writeRow(table, asShardId(Number(shard)), Number(epoch), end, 0);
    this.say('ACK', 1, table.view());
  }

  /**
   * What the follower has been told under this name, about this shard where one is given. A `DATA` of
   * several shards counts as one of each.
   */
  told(name: string, shard?: number): Heard[] {
    const isMeant = (heard: Heard): boolean =>
      heard[0] === name && (shard === undefined || heard[1] === `${shard}`);
    return this.heard.filter(isMeant);
  }

  #start(name: string, program: (runtime: Runtime) => void): void {
    this.simulation
      .addProcess({
        name,
        zone: 'z1',
        clock: { offsetUs: 0, driftPpm: 0, wallUs: 1_000_000 },
        timerLatenessUsMax: 0,
        decideDisk: () => ({ delayUs: 1 }),
        program,
      })
      .start();
    this.run(1);
  }

  #runNode(runtime: Runtime): void {
    const { leaseRules, walkBuckets, processFacts = factsOfProcess, lookUs = 0 } = this.#options;
    const running: { node?: CacheNode } = {};
    const isInScript = (): boolean => running.node?.scripts.isRunning === true;
    const node = new CacheNode(
      withScriptTime(withLooks(runtime, this.node, lookUs), this.node, isInScript),
      {
        listen: { host: 'node', port: CLIENT_PORT },
        settings: { memoryBytes: 16 * 1024 ** 2, scriptMsMax: 10_000 },
        cluster: {
          meta: [META],
          name: 'n1',
          zone: 'z1',
          weight: 1,
          machine: 'm1',
          announceHost: 'node',
          replicationPort: REPLICATION_PORT,
          version: '0',
          replicaLagMsMax: 1000,
          backlogBytesMax: 1024 ** 2,
          settingsOf: () => ({ settings: {}, problems: [] }),
          ...(leaseRules === undefined ? {} : { leaseRules }),
          ...(walkBuckets === undefined ? {} : { walkBuckets }),
        },
      },
      processFacts,
    );
    running.node = node;
    this.#cacheNode = node;
    node.start(() => {});
  }

  /** One more client, whose replies are put into `replies`. */
  connect(
    replies: string[],
    onConnect: (connection: Connection) => void,
    closesAtEnd = false,
  ): void {
    this.#runtimeOfClient?.network.connect(
      { host: 'node', port: CLIENT_PORT },
      {
        onConnect: (connection) => {
          onConnect(connection);
          connection.start({
            onData: (bytes, start, end) =>
              void replies.push(Buffer.from(bytes.slice(start, end)).toString()),
            onDrain() {},
            onEnd: () => (closesAtEnd ? connection.close() : undefined),
            onClose: () => void replies.push(CLOSED),
          });
        },
        onError: (error) => {
          throw error;
        },
      },
    );
  }
}
