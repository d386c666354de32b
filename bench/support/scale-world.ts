/**
 * A large simulated cluster: three real meta peers, and stub nodes that send only control traffic.
 *
 * The CPU time of a peer's code is charged to the simulated clock. So a busy leader falls behind,
 * and durations do not depend on other load on this machine.
 */
import { LEASE_TIMES } from '../../src/model/index.ts';
import { adminCalls } from '../../src/meta/admin/index.ts';
import { openMetaPeer, type MetaPeer } from '../../src/meta/index.ts';
import { OutputBuffer, type Address, type Runtime } from '../../src/base/runtime/index.ts';
import { CALM_NETWORK, Simulation, type SimProcess } from '../../src/sim/index.ts';
import { CacheNode } from '../../src/node/index.ts';
import { LightNode } from './light-node.ts';

export interface ScaleOptions {
  readonly nodes: number;
  readonly shards: number;
  readonly replicas: number;
}

const PEERS = ['m1', 'm2', 'm3'];
const PORT = 7500;
const ZONES = 3;
const STEP_US = 10_000;
const DISK_US = 200;

const WHOLE_NODE = 'whole';
const CLIENT_PORT = 7400;
const FACTS = { pid: 1, residentBytes: 0, userCpuUs: 0, systemCpuUs: 0, version: '0' };

/** A simulation that charges each process's real CPU time to the simulated clock. */
class TimedSimulation extends Simulation {
  readonly timed = new Set<SimProcess>();
  /** The total CPU time of each process. */
  readonly usedUs = new Map<SimProcess, number>();
  /** The longest event loop turn of each process. */
  readonly longestUs = new Map<SimProcess, number>();

  override step(process: SimProcess, what: string, run: () => void): void {
    if (!this.timed.has(process)) {
      super.step(process, what, run);
      return;
    }
    super.step(process, what, () => {
      const before = globalThis.process.threadCpuUsage();
      run();
      const { user, system } = globalThis.process.threadCpuUsage(before);
      const tookUs = Math.round(user + system);
      this.usedUs.set(process, (this.usedUs.get(process) ?? 0) + tookUs);
      this.longestUs.set(process, Math.max(this.longestUs.get(process) ?? 0, tookUs));
      process.work(tookUs);
    });
  }
}

/** The cost of a period of time. */
export interface Span {
  readonly seconds: number;
  /** The leader's CPU time. */
  readonly cpuMs: number;
  readonly longestTurnMs: number;
  readonly toNodesBytes: number;
  readonly fromNodesBytes: number;
  /** The CPU time of a real node without shards, and its longest turn. */
  readonly nodeMs: number;
  readonly nodeLongestTurnMs: number;
}

export class ScaleWorld {
  readonly options: ScaleOptions;
  readonly #simulation: TimedSimulation;
  readonly #peers = new Map<SimProcess, MetaPeer | undefined>();
  readonly #nodes = new Map<SimProcess, LightNode | undefined>();
  readonly #whole: SimProcess;

  constructor(options: ScaleOptions) {
    this.options = options;
    this.#simulation = new TimedSimulation({ seed: 1, network: CALM_NETWORK });
    const addresses = PEERS.map((host) => ({ host, port: PORT }));
    for (const name of PEERS) {
      const peer = this.#add(name, 'z0', (runtime) => this.#open(peer, name, runtime));
      this.#simulation.timed.add(peer);
      this.#peers.set(peer, undefined);
    }
    for (let number = 0; number < options.nodes; number++) {
      const name = `n${number}`;
      const zone = `z${number % ZONES}`;
      const node = this.#add(name, zone, (runtime) => {
        this.#nodes.set(node, new LightNode(runtime, { addresses, name, zone, host: name }));
      });
      this.#nodes.set(node, undefined);
    }
    this.#whole = this.#add(WHOLE_NODE, 'z0', (runtime) => startWholeNode(runtime, addresses));
    this.#simulation.timed.add(this.#whole);
    for (const process of this.#simulation.processes) process.start();
  }

  #add(name: string, zone: string, program: (runtime: Runtime) => void): SimProcess {
    return this.#simulation.addProcess({
      name,
      zone,
      clock: { offsetUs: 0, driftPpm: 0, wallUs: 1_700_000_000_000_000 },
      timerLatenessUsMax: 0,
      decideDisk: () => ({ delayUs: DISK_US }),
      program,
    });
  }

  #open(process: SimProcess, name: string, runtime: Runtime): void {
    const { shards: shardCount, replicas, nodes: initialNodes } = this.options;
    const options = {
      name,
      cluster: 'scale',
      listen: { host: name, port: PORT },
      bootstrap: new Map(PEERS.map((host) => [host, { host, port: PORT }])),
      directory: 'meta',
      makeCalls: adminCalls,
      times: LEASE_TIMES,
      ...{ shardCount, replicas, initialNodes },
    };
    openMetaPeer(runtime, options, (opening) => {
      if (opening.error !== undefined) throw opening.error;
      this.#peers.set(process, opening.peer);
      opening.peer.listen((error) => {
        if (error !== undefined) throw error;
      });
    });
  }

  /** Undefined during an election, and until a deposed leader has noticed it. */
  get #leader(): SimProcess | undefined {
    const leaders = [...this.#peers].filter(([, peer]) => peer?.isLeading);
    return leaders.length === 1 ? leaders[0][0] : undefined;
  }

  get leading(): MetaPeer | undefined {
    const leader = this.#leader;
    return leader === undefined ? undefined : this.#peers.get(leader);
  }

  /** The live nodes. */
  get nodes(): readonly LightNode[] {
    return [...this.#nodes].flatMap(([process, node]) =>
      process.status === 'running' && node !== undefined ? [node] : [],
    );
  }

  get nowMs(): number {
    return this.#simulation.queue.nowUs / 1000;
  }

  /** Runs until the condition holds, and returns the cost. */
  until(message: string, isSo: () => boolean, limitMs = 60_000): Span {
    return this.#measure(() => {
      const endMs = this.nowMs + limitMs;
      while (!isSo()) {
        if (this.nowMs > endMs) throw new Error(`not within ${limitMs / 1000} s: ${message}`);
        this.#simulation.queue.runUntil(this.#simulation.queue.nowUs + STEP_US);
      }
    });
  }

  pass(ms: number): Span {
    const endMs = this.nowMs + ms;
    return this.until('time passes', () => this.nowMs >= endMs, ms + 1);
  }

  #measure(run: () => void): Span {
    const simulation = this.#simulation;
    const before = { atMs: this.nowMs, used: new Map(simulation.usedUs), ...this.#traffic() };
    simulation.longestUs.clear();
    run();
    const { to, from } = this.#traffic();
    const usedMs = (process: SimProcess | undefined): number =>
      process === undefined
        ? 0
        : ((simulation.usedUs.get(process) ?? 0) - (before.used.get(process) ?? 0)) / 1000;
    const longestMs = (process: SimProcess | undefined): number =>
      process === undefined ? 0 : (simulation.longestUs.get(process) ?? 0) / 1000;
    const leader = this.#leader;
    return {
      seconds: (this.nowMs - before.atMs) / 1000,
      cpuMs: usedMs(leader),
      longestTurnMs: longestMs(leader),
      toNodesBytes: to - before.to,
      fromNodesBytes: from - before.from,
      nodeMs: usedMs(this.#whole),
      nodeLongestTurnMs: longestMs(this.#whole),
    };
  }

  #traffic(): { readonly to: number; readonly from: number } {
    const { network } = this.#simulation;
    let [to, from] = [0, 0];
    for (const peer of this.#peers.keys()) {
      for (const node of this.#nodes.keys()) {
        to += network.link(peer, node).bytes;
        from += network.link(node, peer).bytes;
      }
    }
    return { to, from };
  }

  /** Kills nodes of one zone, so that each shard keeps a copy. */
  killNodes(count: number): void {
    const zone = [...this.#nodes.keys()].filter((node) => node.zone === 'z0');
    for (const process of zone.slice(0, count)) process.kill();
  }

  killLeader(): void {
    const leader = this.#leader;
    if (leader === undefined) throw new Error('there is no leader');
    this.#peers.set(leader, undefined);
    leader.kill();
  }

  /** Sends a command to the real node, as a client does when it connects or is redirected. */
  ask(command: string): Span & { readonly replyBytes: number } {
    let replyBytes = 0;
    const client = this.#add(`client-${this.nowMs}`, 'z0', (runtime) => {
      const request = new OutputBuffer(1024);
      request.append(Buffer.from(`${command}\r\nPING\r\n`));
      runtime.network.connect(
        { host: WHOLE_NODE, port: CLIENT_PORT },
        {
          onConnect: (connection) => {
            connection.start({
              onData: (bytes, start, end) => {
                replyBytes += end - start;
                isOver = Buffer.from(bytes.slice(start, end))
                  .toString('latin1')
                  .endsWith('PONG\r\n');
              },
              onDrain: () => {},
              onEnd: () => {},
              onClose: () => {},
            });
            connection.send(request);
          },
          onError: (error) => {
            throw error;
          },
        },
      );
    });
    let isOver = false;
    client.start();
    const span = this.until(`an answer to ${command}`, () => isOver);
    client.kill();
    return { ...span, replyBytes };
  }
}

/** A real node without shards, which only follows the map and answers clients. */
function startWholeNode(runtime: Runtime, meta: readonly Address[]): void {
  const options = {
    listen: { host: WHOLE_NODE, port: CLIENT_PORT },
    settings: { memoryBytes: 4 * 1024 ** 2 },
    cluster: {
      meta,
      name: WHOLE_NODE,
      zone: 'z0',
      weight: 0,
      machine: WHOLE_NODE,
      announceHost: WHOLE_NODE,
      version: '0',
      replicationPort: 17_400,
      replicaLagMsMax: 1000,
      backlogBytesMax: 64 * 1024,
      settingsOf: () => ({ settings: {}, problems: [] }),
    },
  };
  new CacheNode(runtime, options, () => FACTS).start((error) => {
    if (error !== undefined) throw error;
  });
}
