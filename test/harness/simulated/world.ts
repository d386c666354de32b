/**
 * The simulated test harness: real components on the simulator's clock, network and disks, which a
 * test drives step by step. It is deterministic, and never waits in real time.
 *
 * `SimWorld` builds the processes and advances time, and `SimClient` is its one Redis client. The
 * other files extend it with a set-up: `node.ts` (a node with a stub leader), `meta.ts` (meta
 * peers), `cluster.ts` (a whole cluster), `replication.ts`, `sdk.ts` and `rpc.ts`.
 */
import assert from 'node:assert/strict';
import type { Runtime } from '../../../src/base/runtime/index.ts';
import { CacheNode, type NodeOptions, type ProcessFacts } from '../../../src/node/index.ts';
import type { ClusterOptions } from '../../../src/node/cluster/cluster-options.ts';
import { makeProxy } from '../../../src/proxy/index.ts';
import { CALM_NETWORK, type NetworkSettings } from '../../../src/sim/kernel/network.ts';
import type { ProcessSettings, Program, SimProcess } from '../../../src/sim/kernel/process.ts';
import { withScriptTime } from '../../../src/sim/kernel/script-time.ts';
import { Simulation } from '../../../src/sim/kernel/simulation.ts';
import {
  expectStarted,
  nodeAddress,
  PROCESS_FACTS,
} from '../../../src/sim/worlds/cluster/parts.ts';
import { SimClient, type Request } from './client.ts';

export const META_PEERS = ['m1', 'm2', 'm3'];
export const META_PORT = 7500;
export const REPLICATION_PORT = 17_400;
const POLL_MS = 10;
/** More events than this at one instant mean that an event loop spins. */
const EVENTS_AT_ONCE_MAX = 1_000_000;

export interface WorldOptions extends Partial<
  Pick<ProcessSettings, 'decideDisk' | 'schedulingDelays'>
> {
  readonly seed?: number | undefined;
  /** Default: no faults, and each message takes 100 µs. */
  readonly network?: Partial<NetworkSettings> | undefined;
  /** The wall clock of the processes at time 0. */
  readonly wallUs?: number;
  /** Whether members use TLS with each other. */
  readonly isSecure?: boolean;
  /** The default time limit of `until`. */
  readonly waitMsMax?: number;
}

export interface NodeSetup {
  readonly isProxy?: boolean;
  /** Whether scripts take simulated time: see `SCRIPT_STEPS_A_MS`. */
  readonly hasScriptTime?: boolean;
  readonly processFacts?: (() => ProcessFacts) | undefined;
}

/** The options of a node with 16 MiB. It is standalone unless `cluster` is given. */
export function nodeOptions(name: string, cluster?: Partial<ClusterOptions>): NodeOptions {
  const defaults = {
    ...{ name, zone: name, machine: name, announceHost: name, weight: 1, version: '0' },
    ...{ replicationPort: REPLICATION_PORT, replicaLagMsMax: 1000, backlogBytesMax: 1024 ** 2 },
    meta: META_PEERS.map((host) => ({ host, port: META_PORT })),
    settingsOf: () => ({ settings: {}, problems: [] }),
  };
  return {
    listen: nodeAddress(name),
    settings: { memoryBytes: 16 * 1024 ** 2, scriptMsMax: 10_000 },
    ...(cluster && { cluster: { ...defaults, ...cluster } }),
  };
}

export class SimWorld {
  readonly simulation: Simulation;
  /** The latest node or proxy of each process. */
  readonly cacheNodes = new Map<string, CacheNode>();
  /** Applies to the processes that are added from now on. */
  wallUs: number;
  readonly #options: WorldOptions;
  #clients = 0;

  constructor(options: WorldOptions = {}) {
    const { seed = 1, network, wallUs = 1_767_225_600_000_000 } = options;
    this.simulation = new Simulation({ seed, network: { ...CALM_NETWORK, ...network } });
    this.wallUs = wallUs;
    this.#options = options;
  }

  get nowMs(): number {
    return this.simulation.queue.nowUs / 1000;
  }

  /** Starts a process on a machine of its own. `name` is also its host name and its zone. */
  add(name: string, program: Program, { driftPpm = 0, offsetUs = 0 } = {}): SimProcess {
    const { decideDisk = () => ({ delayUs: 100 }), schedulingDelays, isSecure } = this.#options;
    const process = this.simulation.addProcess({
      ...{ name, zone: name, program, decideDisk, schedulingDelays, timerLatenessUsMax: 0 },
      clock: { offsetUs, driftPpm, wallUs: this.wallUs },
    });
    if (isSecure === true) process.tlsOf = () => 'prefer';
    process.start();
    return process;
  }

  /** Starts a process, and returns what its program has built. */
  spawn<T>(name: string, build: (runtime: Runtime) => T): T {
    const built: T[] = [];
    this.add(name, (runtime) => void built.push(build(runtime)));
    while (built.length === 0) assert(this.simulation.queue.runNext(), `${name} did not start`);
    return built[0];
  }

  /** Runs a node or a proxy in the process of this name. To be called from its program. */
  runNode(name: string, runtime: Runtime, options: NodeOptions, setup: NodeSetup = {}): CacheNode {
    const { isProxy = false, hasScriptTime = false, processFacts = () => PROCESS_FACTS } = setup;
    const isInScript = (): boolean => this.cacheNodes.get(name)?.scripts.isRunning === true;
    const timed = hasScriptTime ? withScriptTime(runtime, this.process(name), isInScript) : runtime;
    const node = new CacheNode(timed, options, processFacts, isProxy ? makeProxy : undefined);
    this.cacheNodes.set(name, node);
    node.start(expectStarted);
    return node;
  }

  /** Starts a node or a proxy with the default options. Its meta peers are `META_PEERS`. */
  addMember(name: string, role: 'node' | 'proxy' | 'standalone' = 'node'): SimProcess {
    const options = nodeOptions(name, role === 'standalone' ? undefined : {});
    const setup = { isProxy: role === 'proxy' };
    return this.add(name, (runtime) => void this.runNode(name, runtime, options, setup));
  }

  process(name: string): SimProcess {
    return this.simulation.processNamed(name) ?? assert.fail(`there is no process ${name}`);
  }

  /** Starts a client in a new process. It sends `requests` as soon as it is connected. */
  connect(host: string, ...requests: readonly Request[]): SimClient {
    const client = new SimClient(this, `c${++this.#clients}`, nodeAddress(host));
    client.send(...requests);
    return client;
  }

  /** Partitions a process from others, in both directions. Returns a function that heals it. */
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

  run(ms: number): void {
    const { queue } = this.simulation;
    const untilUs = queue.nowUs + ms * 1000;
    for (let atOnce = 0; (queue.nextTimeUs ?? Infinity) <= untilUs; queue.runNext()) {
      atOnce = queue.nextTimeUs === queue.nowUs ? atOnce + 1 : 0;
      assert(atOnce < EVENTS_AT_ONCE_MAX, 'an event loop spins');
    }
    queue.runUntil(untilUs);
  }

  /** Runs until the condition holds, and returns how many milliseconds that took. */
  until(isSo: () => boolean, msMax?: number): number;
  until(what: string, isSo: () => boolean, msMax?: number): number;
  until(...args: ReadonlyArray<string | (() => boolean) | number | undefined>): number {
    const isSo = args.find((arg) => typeof arg === 'function') ?? assert.fail();
    const msMax = args.find((arg) => typeof arg === 'number') ?? this.#options.waitMsMax ?? 10_000;
    for (let ms = 0; ms <= msMax; ms += POLL_MS) {
      if (isSo()) return ms;
      this.run(POLL_MS);
    }
    return assert.fail(`not within ${msMax} ms: ${String(args[0])}`);
  }

  /** Like `until`, for a state that lasts too briefly for its polls. */
  stepUntil(stepMs: number, isSo: () => boolean): void {
    for (let ms = 0; !isSo(); ms += stepMs) {
      assert(ms <= 10_000, `not within 10 s: ${String(isSo)}`);
      this.run(stepMs);
    }
  }

  /** Like `run`, for code with promises: they settle after each millisecond. */
  async pass(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs++) {
      this.run(1);
      await new Promise(setImmediate);
    }
  }

  /** Runs until the promise has settled. */
  async settled<T>(promise: Promise<T>, msMax = 60_000): Promise<T> {
    let isSettled = false;
    const end = (): void => void (isSettled = true);
    promise.then(end, end);
    for (let ms = 0; !isSettled; ms++) {
      assert(ms < msMax, `a promise did not settle within ${msMax} ms`);
      await this.pass(1);
    }
    return promise;
  }
}
