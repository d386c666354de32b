/**
 * Warms up the JIT when a node starts: two small in-process nodes serve clients and move shards
 * back and forth, using the production code.
 *
 * Otherwise a newly added node would compile the code for moving shards while clients wait. `npm
 * run bench -- reshard` measures the effect, and docs/benchmarks.md records it. They run scripts too,
 * or the first tenant to do so would stall all others.
 *
 * It takes about half a second of CPU over two seconds, in slices of a few milliseconds, and some
 * memory that the GC reclaims. Nothing of it is visible outside the process.
 */
import {
  asEpoch,
  asRevision,
  asShardId,
  changeShards,
  nodeIdOfName,
  shardSlots,
  type NodeId,
  type Shard,
  type ShardId,
} from '../../model/index.ts';
import { writeArrayHeader, writeBulk, writeBulkText } from '../../base/resp/index.ts';
import {
  OutputBuffer,
  type Address,
  type Connection,
  type Runtime,
  type Timer,
} from '../../base/runtime/index.ts';
import type { NodeOptions } from '../config.ts';
import type { Started } from '../connection/client-ports.ts';
import type { ProcessFacts } from '../process-facts.ts';
import { MemoryNetwork } from '../../base/runtime/memory-network.ts';
import { TableLeader } from '../cluster/table-leader.ts';

const NAMES = ['rehearsal-1', 'rehearsal-2'] as const;
const SHARDS = 16;
/** The shards that move: the first half. */
const MOVING: readonly ShardId[] = Array.from({ length: SHARDS / 2 }, (_, id) => asShardId(id));
const MEMORY_BYTES = 8 * 1024 * 1024;
const BACKLOG_BYTES = 2 * 1024 * 1024;
const KEYS = 4096;
const VALUES = [100, 1000].map((length) => new Uint8Array(length));

/** The TTL of every other write, so that expiry runs too. */
const TTL_MS = 50;

/** One in each of the first ticks, so that each compiles only a part. The last is suspended. */
const SCRIPTS = [
  'return 1',
  "return {redis.call('GET', KEYS[1]), os.clock()}",
  "return redis.call('SET', KEYS[1], ARGV[1] .. 1)",
  "for n = 1, 200 do redis.call('SET', KEYS[1] .. n, n) for _ = 1, 2000 do end end",
];

const TICK_MS = 10;
/** Commands sent to each node in a tick. Some belong to the other node. */
const COMMANDS_A_TICK = 128;
const COMMANDS_ADDED_A_TICK = 3;
const PIPELINE = 16;
/** How long clients are served before shards move, and afterwards. */
const SERVING_TICKS = 40;
const MOVED_TICKS = 4;
/** The number of moves after which the hot code is fully optimized. */
const ROUNDS = 6;
/** The warm-up is abandoned after this many ticks. */
const TICKS_MAX = 1000;

const FACTS: ProcessFacts = { pid: 0, residentBytes: 0, userCpuUs: 0, systemCpuUs: 0, version: '' };

/** The interface of the participating nodes. */
export interface WarmUpNode {
  readonly address: { readonly host: string; readonly port: number };
  start(done: Started): void;
  stop(done: () => void): void;
}

export type MakeNode = (
  runtime: Runtime,
  options: NodeOptions,
  processFacts: () => ProcessFacts,
) => WarmUpNode;

/** Called at each tick; returns whether the stage is complete. */
type Stage = () => boolean;

export class WarmUp {
  readonly #runtime: Runtime;
  readonly #makeNode: MakeNode;
  readonly #leader: TableLeader;
  readonly #onEnd: () => void;
  readonly #isPaused: () => boolean;
  readonly #out = new OutputBuffer();
  #nodes: readonly WarmUpNode[] = [];
  #clients: Connection[] = [];
  /** The remaining stages of this round. */
  #stages: Stage[] = [];
  #timer: Timer | undefined;
  #ticks = 0;
  #stageTicks = 0;
  #round = 0;
  #sends = 0;
  #key = 0;
  #freezes = 0;
  /** Whether a client has received a reply during this stage. */
  #isAnswered = false;
  #isOver = false;

  /**
   * Starts immediately.
   *
   * @param runtime provides the clock and timers; its network and log are not used
   * @param makeNode creates a node of the kind that this process runs
   * @param onEnd called once, when everything has stopped
   * @param isPaused whether the process has long work, whose slices would add to a tick's stall
   */
  constructor(
    runtime: Runtime,
    makeNode: MakeNode,
    onEnd: () => void = () => {},
    isPaused: () => boolean = () => false,
  ) {
    this.#isPaused = isPaused;
    this.#makeNode = makeNode;
    const network = new MemoryNetwork(runtime.timers);
    this.#runtime = { ...runtime, network, log: { write: () => {} } };
    this.#onEnd = onEnd;
    this.#leader = new TableLeader(this.#runtime, anyPortOf('leader'), () => this.stop());
    this.#stages = [
      () => this.#open(),
      () => this.#meet(),
      () => this.#clients.length === NAMES.length,
      () => this.#serves(1),
      ...SCRIPTS.map((script) => () => this.#evaluates(script)),
      () => this.#serves(SERVING_TICKS),
    ];
    this.#tickLater();
  }

  /** The number of completed moves. */
  get rounds(): number {
    return this.#round;
  }

  /** Idempotent. */
  stop(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#timer?.cancel();
    for (const client of this.#clients) client.destroy();
    let left = this.#nodes.length + 1;
    const done = (): void => {
      left--;
      if (left === 0) this.#onEnd();
    };
    for (const node of this.#nodes) node.stop(done);
    this.#leader.close(done);
    this.#clients = [];
    this.#nodes = [];
    this.#stages = [];
  }

  #tickLater(): void {
    this.#timer = this.#runtime.timers.after(TICK_MS, () => this.#tick());
  }

  #tick(): void {
    this.#ticks++;
    if (!this.#isPaused()) this.#advance();
    if (this.#round === ROUNDS || this.#ticks === TICKS_MAX) this.stop();
    if (!this.#isOver) this.#tickLater();
  }

  #advance(): void {
    this.#stageTicks++;
    if (this.#stages[0]()) {
      this.#stages.shift();
      this.#stageTicks = 0;
      this.#isAnswered = false;
    }
    if (this.#stages.length === 0) this.#beginRound();
  }

  #open(): boolean {
    const { address } = this.#leader;
    if (address === undefined) return false;
    this.#nodes = NAMES.map((name) => this.#nodeOf(name, address));
    for (const node of this.#nodes) node.start((error) => error !== undefined && this.stop());
    return true;
  }

  #nodeOf(name: string, leader: Address): WarmUpNode {
    const cluster = {
      meta: [leader],
      name,
      zone: name,
      weight: 1,
      machine: name,
      announceHost: name,
      replicationPort: undefined,
      version: '',
      replicaLagMsMax: 1000,
      settingsOf: () => ({ settings: {}, problems: [] }),
      backlogBytesMax: BACKLOG_BYTES,
    };
    const settings = { memoryBytes: MEMORY_BYTES };
    const options = { listen: anyPortOf(name), name, settings, cluster };
    return this.#makeNode(this.#runtime, options, () => FACTS);
  }

  /** Once both nodes have registered, makes the first the primary of all shards, and connects. */
  #meet(): boolean {
    if (this.#leader.registered.size < NAMES.length) return false;
    const epoch = asEpoch(1);
    const copies = { primary: this.#nodeAt(0), replicas: [], learners: [] };
    const shards = shardSlots(SHARDS).map((slots, id): Shard => ({
      id: asShardId(id),
      ...slots,
      ...copies,
      epoch,
    }));
    this.#leader.pushMap({ epoch, shards });
    // A node serves no client until it knows its tenants. `default` exists implicitly.
    this.#leader.push('tenants', {
      since: asRevision(0),
      revision: asRevision(1),
      tenants: [],
      namespaces: [],
      removedTenants: [],
      removedNamespaces: [],
      namespaceNext: 1,
    });
    for (const { address } of this.#nodes) {
      this.#runtime.network.connect(address, {
        onConnect: (connection) => {
          connection.start({
            onData: () => (this.#isAnswered = true),
            onDrain() {},
            onEnd: () => this.stop(),
            onClose: () => this.stop(),
          });
          this.#clients.push(connection);
        },
        onError: () => this.stop(),
      });
    }
    return true;
  }

  /** Moves the shards from one node to the other. */
  #beginRound(): void {
    const from = this.#nodeAt(this.#round);
    const to = this.#nodeAt(this.#round + 1);
    this.#change({ learners: [to] });
    this.#stages = [
      () => this.#isCopied(to) && this.#freeze(from),
      () => this.#isFrozen() && this.#change({ primary: to, learners: [from] }),
      () => this.#serves(MOVED_TICKS) && this.#change({ learners: [] }),
      () => this.#serves(MOVED_TICKS) && this.#endRound(),
    ];
  }

  #endRound(): true {
    this.#round++;
    return true;
  }

  #change(change: Partial<Pick<Shard, 'primary' | 'learners'>>): true {
    this.#leader.pushMap(
      changeShards(
        this.#leader.map,
        MOVING.map((id) => ({ id, ...change })),
      ),
    );
    return true;
  }

  #serves(ticks: number): boolean {
    this.#send();
    return this.#stageTicks >= ticks && this.#isAnswered;
  }

  #evaluates(script: string): boolean {
    if (this.#stageTicks > 1) return this.#isAnswered;
    const words = ['EVAL', script, '1', '{script}', 'value'];
    writeArrayHeader(this.#out, words.length);
    for (const word of words) writeBulkText(this.#out, word);
    this.#clients[0].send(this.#out);
    return false;
  }

  #isCopied(to: NodeId): boolean {
    this.#send();
    const { heartbeats, map } = this.#leader;
    const last = heartbeats.findLast(({ id, mapEpoch }) => id === to && mapEpoch === map.epoch);
    heartbeats.length = 0;
    const whole = last?.shards.filter(
      ({ shard, isCaughtUp, items }) => isCaughtUp && items > 0 && isMoving(shard),
    );
    return whole?.length === MOVING.length;
  }

  /** Blocks the clients of the moving shards. */
  #freeze(from: NodeId): true {
    const { registered, map, reports } = this.#leader;
    const session = registered.get(from)?.session;
    reports.length = 0;
    for (const shard of MOVING) {
      this.#freezes++;
      session?.push('freeze', { id: this.#freezes, shard, epoch: map.shards[shard].epoch });
    }
    return true;
  }

  #isFrozen(): boolean {
    this.#send();
    return this.#leader.reports.length >= MOVING.length;
  }

  #send(): void {
    // Until the code is compiled, a full tick would take 40 ms.
    const count = Math.min(COMMANDS_A_TICK, ++this.#sends * COMMANDS_ADDED_A_TICK);
    for (const client of this.#clients) {
      for (let sent = 0; sent < count; sent += PIPELINE) {
        for (let at = 0; at < PIPELINE; at++) this.#writeCommand();
        client.send(this.#out);
      }
    }
  }

  #writeCommand(): void {
    this.#key = (this.#key * 5 + 3) % KEYS;
    const isSet = this.#key % 3 === 0;
    const out = this.#out;
    const expires = isSet && this.#key % 2 === 0;
    writeArrayHeader(out, expires ? 5 : isSet ? 3 : 2);
    writeBulkText(out, isSet ? 'SET' : 'GET');
    writeBulkText(out, `key:${this.#key}`);
    if (isSet) writeBulk(out, VALUES[this.#key % VALUES.length]);
    if (expires) {
      writeBulkText(out, 'PX');
      writeBulkText(out, `${TTL_MS}`);
    }
  }

  #nodeAt(turn: number): NodeId {
    return nodeIdOfName(NAMES[turn % NAMES.length]);
  }
}

const isMoving = (shard: ShardId): boolean => shard < MOVING.length;

const anyPortOf = (host: string): Address => ({ host, port: 0 });
