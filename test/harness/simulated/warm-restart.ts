/** Nodes with warm restarts in the simulator, and a checker that no stale value comes back. */
import assert from 'node:assert/strict';
import { CacheNode, type NodeOptions, type WarmRestartRules } from '../../../src/node/index.ts';
import type { Log, Runtime } from '../../../src/base/runtime/index.ts';
import { expectStarted, PROCESS_FACTS } from '../../../src/sim/worlds/cluster/parts.ts';
import { NODES, ScriptedCluster } from './cluster.ts';
import type { WorldOptions } from './world.ts';
import { DiskTrouble } from '../../../src/sim/faults/disk-trouble.ts';
import type { Draws } from '../../../src/sim/kernel/keyed-random.ts';
import type { SimProcess } from '../../../src/sim/kernel/process.ts';
import { withScriptTime } from '../../../src/sim/kernel/script-time.ts';

/** The node that does not join the cluster. */
export const STANDALONE = 'n0';
export const DOWNTIME_MS_MAX = 600_000;
export const STALE = /a deleted or overwritten value is back/;
/** How the scripted client shows a null reply. */
const NIL = 'other';

export interface WarmWorldOptions extends Pick<WorldOptions, 'network' | 'isSecure'> {
  readonly memoryBytes?: number;
  readonly seed?: number;
  readonly nodes?: readonly string[];
  readonly rules?: Partial<WarmRestartRules>;
  /** Whether scripts take simulated time. */
  readonly hasScriptTime?: boolean;
}

class Machine {
  readonly trouble = new DiskTrouble();
  diskUs = 100;
  /** The log of its last process. */
  log: string[] = [];
  isListening = false;
  /** Set once its last process has reported a complete save. */
  hasSaved = false;
  stop = (): void => {};
}

export class WarmWorld {
  readonly cluster: ScriptedCluster;
  readonly #machines = new Map<string, Machine>();
  readonly #rules: Partial<WarmRestartRules>;
  readonly #memoryBytes: number;

  constructor({
    seed = 1,
    nodes = NODES,
    rules = {},
    hasScriptTime = false,
    memoryBytes = 8 * 1024 ** 2,
    ...world
  }: WarmWorldOptions = {}) {
    this.#memoryBytes = memoryBytes;
    this.#rules = rules;
    this.cluster = new ScriptedCluster({
      ...world,
      seed,
      nodes,
      metaPeers: ['m1'],
      runNode: (process, runtime, options) => {
        let isInScript = (): boolean => false;
        const node = this.#run(
          process,
          withScriptTime(runtime, process, () => isInScript()),
          options,
        );
        if (hasScriptTime) isInScript = () => node.scripts.isRunning;
        return node;
      },
      decideDisk: ({ name }, { kind }) => {
        const { trouble, diskUs: delayUs } = this.machine(name);
        return trouble.fails(kind) ? { delayUs, error: 'EIO' } : { delayUs };
      },
    });
  }

  machine(name: string): Machine {
    const machine = this.#machines.get(name) ?? new Machine();
    this.#machines.set(name, machine);
    return machine;
  }

  isDown(name: string): boolean {
    return this.cluster.process(name).status === 'down';
  }

  /** Returns once it listens, or has exited. */
  start(name: string): void {
    this.machine(name).isListening = false;
    this.cluster.process(name).start();
    this.cluster.until(() => this.isDown(name) || this.machine(name).isListening);
  }

  /** Sends SIGTERM, and returns once they have exited. */
  stop(...names: string[]): void {
    for (const name of names) {
      this.cluster.simulation.step(this.cluster.process(name), 'signal', this.machine(name).stop);
    }
    this.cluster.until(() => names.every((name) => this.isDown(name)));
  }

  ask(host: string, ...requests: ReadonlyArray<readonly string[]>): string[] {
    const client = this.cluster.connect(host);
    const { replies } = client;
    client.send(...requests, ['QUIT']);
    this.cluster.until(() => replies.length >= requests.length || replies.includes('closed'));
    return requests.map((_, at) => replies.at(at) ?? 'closed');
  }

  /** Runs a node as `node start` does. */
  #run(process: SimProcess, runtime: Runtime, { cluster, ...options }: NodeOptions): CacheNode {
    const machine = this.machine(process.name);
    machine.log = [];
    machine.hasSaved = false;
    const log: Log = { write: (_level, message) => void machine.log.push(message) };
    const exit = (error: Error | undefined): void => {
      if (error !== undefined) machine.log.push(error.message);
      process.schedule(0, 'exit', () => process.kill());
    };
    const onStopOrdered = (): void => runtime.timers.defer(machine.stop);
    const isMember = cluster !== undefined && process.name !== STANDALONE;
    const node = new CacheNode(
      { ...runtime, log },
      {
        ...options,
        settings: { ...options.settings, memoryBytes: this.#memoryBytes },
        warmRestart: { downtimeMsMax: DOWNTIME_MS_MAX, rules: this.#rules },
        ...(isMember ? { cluster: { ...cluster, onStopOrdered } } : {}),
      },
      () => PROCESS_FACTS,
    );
    const warmRestart = node.warmRestart ?? assert.fail();
    let isStopping = false;
    machine.stop = () => {
      if (isStopping) return;
      isStopping = true;
      node.stop(() =>
        warmRestart.save((error) => {
          machine.hasSaved = error === undefined;
          exit(error);
        }),
      );
    };
    warmRestart.open((error) => {
      if (error !== undefined) exit(error);
      else {
        node.start((startError) => {
          expectStarted(startError);
          machine.isListening = true;
        });
      }
    });
    return node;
  }
}

const isFailure = (reply: string): boolean => reply === 'closed' || /^[A-Z]{3,} /.test(reply);

/** An application's keys. Each may hold its last acknowledged value, a later one, or nothing. */
export class Application {
  readonly #world: WarmWorld;
  readonly #host: string;
  readonly #padding: string;
  readonly #allowed = new Map<string, string[]>();
  #writes = 0;

  constructor(world: WarmWorld, host: string, keys: number, valueBytes = 0) {
    this.#world = world;
    this.#host = host;
    this.#padding = '.'.repeat(valueBytes);
    for (let at = 0; at < keys; at++) this.#allowed.set(`key:${at}`, [NIL]);
  }

  get keys(): string[] {
    return [...this.#allowed.keys()];
  }

  fill(): void {
    this.#send(this.keys.map((key) => this.#set(key)));
  }

  /** Overwrites some keys and deletes others, or sometimes all. */
  change(draws: Draws): void {
    if (draws.chance([1, 8])) this.#send([['FLUSHALL']]);
    const keys = draws.some(this.keys, [1, 2]);
    this.#send(keys.map((key) => (draws.chance([1, 4]) ? ['DEL', key] : this.#set(key))));
  }

  /** Records that the database has changed while the cache could not be invalidated. */
  invalidate(): void {
    for (const key of this.keys) this.#allowed.set(key, [NIL]);
  }

  /** @returns how many keys are missing or unavailable */
  check(): number {
    const { keys } = this;
    const replies = this.#world.ask(this.#host, ...keys.map((key) => ['GET', key]));
    return keys.filter((key, at) => {
      const reply = replies[at];
      const allowed = this.#allowed.get(key) ?? [];
      if (isFailure(reply)) return true;
      if (reply === NIL) this.#allowed.set(key, [NIL, ...allowed]);
      else if (!allowed.includes(reply)) {
        assert.fail(`a deleted or overwritten value is back: ${key} is ${reply.slice(0, 20)}`);
      }
      return !allowed.includes(reply);
    }).length;
  }

  #set(key: string): string[] {
    return ['SET', key, `v${++this.#writes}${this.#padding}`];
  }

  #send(requests: readonly string[][]): void {
    const replies = this.#world.ask(this.#host, ...requests);
    for (const [at, request] of requests.entries()) {
      const value = request.at(2) ?? NIL;
      for (const key of request.length === 1 ? this.keys : [request[1]]) {
        const earlier = isFailure(replies[at]) ? (this.#allowed.get(key) ?? []) : [];
        this.#allowed.set(key, [value, ...earlier]);
      }
    }
  }
}

/** Runs seeds until one fails. */
export function runSeeds(count: number, run: (seed: number) => void): void {
  for (let seed = 1; seed <= count; seed++) {
    try {
      run(seed);
    } catch (cause) {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
    }
  }
}
