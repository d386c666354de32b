/**
 * Plays the traffic and timeline of a scenario against real processes, in real time, and records it as
 * the simulator does. Clients run in this process, each with its own connections; calls are made at
 * their scheduled times, however many are in flight.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatAddress } from '../../src/model/index.ts';
import type { Address } from '../../src/base/runtime/index.ts';
import { createRuntime } from '../../src/base/runtime/node/index.ts';
import { connect } from '../../src/sdk/connect.ts';
import { shardOfKey } from '../../src/sim/worlds/cluster/parts.ts';
import { CALM_NETWORK } from '../../src/sim/kernel/network.ts';
import { PlainClient } from '../../src/sim/scenarios/service/plain-client.ts';
import { isRefusal, Recorder, type CallOutcome } from '../../src/sim/scenarios/service/recorder.ts';
import { RetryPolicy } from '../../src/sim/scenarios/service/retries.ts';
import type { ServiceFile, Step } from '../../src/sim/scenarios/service/schema.ts';
import { GroupTraffic, keyOf } from '../../src/sim/scenarios/service/traffic.ts';
import { transportOf } from '../../src/sim/scenarios/service/transport.ts';
import { Simulation } from '../../src/sim/kernel/simulation.ts';
import type { ClusterProcesses, Part } from '../../test/harness/cluster-processes.ts';

const LOOK_MS = 20;
const MOVES_LOOK_MS = 100;
const LOOKS_MAX = 3000;
/** After the warm-up, so that its last stores have arrived. */
const REST_MS = 500;
const SETUP_TIMEOUT_MS = 2000;

const runtime = createRuntime({ log: { level: 'error' } });
const nowUs = (): number => runtime.clock.monotonicUs();
const ignore = (): void => {};

interface RealClient {
  readonly group: string;
  readonly traffic: GroupTraffic;
  call(): void;
  close(): Promise<void>;
}

export async function playReally(
  service: ServiceFile,
  seed: number,
  cluster: ClusterProcesses,
  proxy: Part,
): Promise<Recorder> {
  const run = new RealRun(service, seed, cluster, proxy);
  return run.play();
}

class RealRun {
  readonly #service: ServiceFile;
  readonly #cluster: ClusterProcesses;
  readonly #proxy: Part;
  /** Only its random draws are used. */
  readonly #simulation: Simulation;
  readonly #recorder = new Recorder();
  readonly #clients: RealClient[] = [];
  #beganUs = Infinity;
  #loads = 0;
  #loading = 0;
  readonly #waitingLoads: Array<() => void> = [];

  constructor(service: ServiceFile, seed: number, cluster: ClusterProcesses, proxy: Part) {
    this.#service = service;
    this.#cluster = cluster;
    this.#proxy = proxy;
    this.#simulation = new Simulation({ seed, network: CALM_NETWORK });
  }

  async play(): Promise<Recorder> {
    const { traffic, timeline, lasts } = this.#service;
    // A real process takes seconds to start, so it joins before the traffic begins.
    for (const step of timeline) if (step.do === 'add-node') await this.#cluster.addNode();
    for (const [name, { processes }] of Object.entries(traffic)) {
      for (let i = 0; i < processes; i += 1) this.#clients.push(await this.#connect(name, i));
    }
    await sleep(REST_MS);
    const calls = this.#clients.flatMap((client) =>
      timesOf(client).map((atUs) => ({ client, atUs })),
    );
    this.#beganUs = nowUs();
    const untilUs = (atUs: number) => sleep(Math.max(0, this.#beganUs + atUs - nowUs()) / 1000);
    const steps = timeline.map(async (step) =>
      untilUs(step.at * 1000).then(() => this.#perform(step)),
    );
    for (const { client, atUs } of calls.toSorted((a, b) => a.atUs - b.atUs)) {
      if (this.#beganUs + atUs > nowUs()) await untilUs(atUs);
      client.call();
    }
    await Promise.all([...steps, untilUs(lasts * 1000)]);
    await Promise.all(this.#clients.map(async (client) => client.close()));
    return this.#recorder;
  }

  async #perform(step: Step): Promise<void> {
    const cluster = this.#cluster;
    if (step.do === 'crash') await cluster.kill(cluster.node(String(step.who)));
    else if (step.do === 'rebalance') {
      const { plan } = await cluster.ask('rebalance.plan', {});
      await cluster.ask('rebalance.apply', { plan });
      await this.#untilMoved();
    } else if (step.do === 'burst') {
      const own = this.#clients.filter(({ group }) => group === step.traffic);
      for (let i = 0; i < step.calls; i += 1) own[i % own.length].call();
    } else if (step.do === 'expire') await this.#expire(step.traffic);
    else if (step.do !== 'add-node')
      throw new Error(`cannot perform '${step.do}' on real processes`);
  }

  async #untilMoved(): Promise<void> {
    for (let looks = 0; looks < LOOKS_MAX; looks += 1) {
      await sleep(MOVES_LOOK_MS);
      const { moves } = await this.#cluster.ask('cluster.status', {});
      if (moves.active > 0) continue;
      const atUs = nowUs() - this.#beganUs;
      this.#recorder.happenings.push({ atUs, kind: 'move', who: undefined, words: 'all done' });
      return;
    }
    throw new Error('the resharding does not end');
  }

  async #expire(name: string): Promise<void> {
    const transport = transportOf(runtime, this.#route('nodes'));
    const error = await new Promise<Error | undefined>((resolve) => transport.open(resolve));
    if (error !== undefined) throw error;
    const expiries = this.#keysOf(name).map(
      async (key) =>
        new Promise((resolve, reject) =>
          transport.call(key, ['PEXPIRE', key, '1'], SETUP_TIMEOUT_MS, resolve, reject),
        ),
    );
    await Promise.all(expiries);
    transport.close(ignore);
  }

  #keysOf(name: string): string[] {
    const group = this.#service.traffic[name];
    return Array.from({ length: group.keys }, (_, i) => keyOf(name, i, group));
  }

  #route(via: 'nodes' | 'proxies') {
    const { host, nodes } = this.#cluster;
    const addresses: Address[] = (via === 'nodes' ? nodes : [this.#proxy]).map(({ port }) => ({
      host,
      port,
    }));
    return { via, addresses, user: 'default' };
  }

  async #connect(name: string, process: number): Promise<RealClient> {
    const { traffic: groups, lasts: lastsMs, cluster } = this.#service;
    const group = groups[name];
    const simulation = this.#simulation;
    const traffic = new GroupTraffic({
      simulation,
      name,
      group,
      process,
      lastsMs,
      beganUs: () => 0,
    });
    if (group.client === 'sdk') return this.#connectSdk(name, traffic);
    const client = new PlainClient({
      ...{ name, group, traffic, nowUs, route: this.#route(group.via), warms: process === 0 },
      retries: new RetryPolicy(group, simulation.stream(`retries: ${name}`), process),
      sessions: undefined,
      load: group.loads === true ? async (key) => this.#load(name, key) : undefined,
      onCall: ({ kind }, atUs, outcome) => this.#called(name, atUs, kind === 'read', outcome),
      onCommand: (key, atUs, error) => {
        const isAnswered = error === undefined || isRefusal(error);
        const shard = shardOfKey(key, cluster.shards);
        this.#recorder.commands.push({ ...this.#recorded(name, atUs), shard, isAnswered });
      },
    });
    client.run(runtime);
    for (let looks = 0; !client.isReady; looks += 1) {
      if (looks === LOOKS_MAX) throw new Error(`${name} cannot store its keys`);
      await sleep(LOOK_MS);
    }
    const close = async () => new Promise<void>((resolve) => client.close(resolve));
    return { group: name, traffic, call: () => client.burst(1), close };
  }

  async #connectSdk(name: string, traffic: GroupTraffic): Promise<RealClient> {
    const { ttl, timeout, size } = this.#service.traffic[name];
    const seeds = this.#route('nodes').addresses.map(formatAddress);
    const cache = await connect({ seeds, timeout });
    const value = 'x'.repeat(size.to);
    await Promise.all(
      this.#keysOf(name).map(async (key) => cache.getOrSet({ key, ttl, load: () => value })),
    );
    const call = (): void => {
      const { key } = traffic.draw();
      const atUs = nowUs();
      cache.getOrSet({ key, ttl, load: async () => this.#load(name, key).then(() => value) }).then(
        () => this.#called(name, atUs, true, 'hit'),
        () => this.#called(name, atUs, true, 'failed'),
      );
    };
    return { group: name, traffic, call, close: async () => cache.close() };
  }

  /** The origin, with the latencies and the capacity that it has in a simulation. */
  async #load(group: string, key: string): Promise<void> {
    const { latency, capacity } = this.#service.origin;
    const startUs = nowUs();
    const load = { ...this.#recorded(group, startUs), tookUs: Infinity, key, hasFailed: false };
    this.#recorder.loads.push(load);
    if (this.#loading < capacity) this.#loading += 1;
    else await new Promise<void>((resolve) => this.#waitingLoads.push(resolve));
    await sleep(
      (latency * this.#simulation.stream('origin').between(500, 1500, (this.#loads += 1))) / 1000,
    );
    const next = this.#waitingLoads.shift();
    if (next === undefined) this.#loading -= 1;
    else next();
    load.tookUs = nowUs() - startUs;
  }

  #called(group: string, atUs: number, isRead: boolean, outcome: CallOutcome): void {
    this.#recorder.calls.push({ ...this.#recorded(group, atUs), isRead, outcome });
  }

  #recorded(group: string, startUs: number) {
    return { group, tenant: 'default', atUs: startUs - this.#beganUs, tookUs: nowUs() - startUs };
  }
}

/** When a client makes its calls, in microseconds from the start. */
function timesOf({ traffic }: RealClient): number[] {
  const times: number[] = [];
  let atUs = 0;
  for (let next = traffic.nextCall(atUs); next !== undefined; next = traffic.nextCall(atUs)) {
    atUs += next.afterUs;
    times.push(atUs);
  }
  return times;
}
