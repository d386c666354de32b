/** Builds the client processes of a scenario's traffic groups and queues, and records what they do. */
import type { Runtime } from '../../../base/runtime/index.ts';
import type { HealthChecker } from '../../worlds/cluster/health-checker.ts';
import { nodeAddress, shardOfKey, slotOfText } from '../../worlds/cluster/parts.ts';
import { isNode } from '../../worlds/cluster/scenario.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { Origin, type LoadRecord, type OriginValue } from '../../worlds/sdk/index.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import type { BuildHooks } from '../../runner/world.ts';
import { userOf } from './cast.ts';
import type { Reporting, ServiceClient } from './client.ts';
import { Jobs } from './jobs.ts';
import { skipsOriginInWarmUp, withFanOut, type Load } from './loader.ts';
import { PlainClient } from './plain-client.ts';
import { Producer } from './producer.ts';
import { isRefusal, recordedLoad, type Recorder } from './recorder.ts';
import { RetryPolicy } from './retries.ts';
import type { Group, ServiceFile, Workload } from './schema.ts';
import { SdkClient } from './sdk-client.ts';
import { Sessions } from './sessions.ts';
import { clientsOf, homeSlotOf, proxiesFor, type Client } from './topology.ts';
import { GroupTraffic, type TrafficShape } from './traffic.ts';
import { RETRY_MS, type Route } from './transport.ts';
import { Worker } from './worker.ts';

export interface ClientsOptions {
  readonly simulation: Simulation;
  readonly service: ServiceFile;
  readonly recorder: Recorder;
  readonly health: HealthChecker;
  /** The names of all processes. */
  readonly names: readonly string[];
  /** Whether clients may connect. */
  readonly isProvisioned: () => boolean;
}

interface RunningQueue {
  readonly jobs: Jobs;
  readonly producers: Producer[];
  readonly workers: Map<Worker, SimProcess>;
  /** Whether the jobs that are left in its lists have been counted. */
  left: 'uncounted' | 'counting' | 'counted';
}

export class Clients {
  readonly origin: Origin;
  readonly #options: ClientsOptions;
  readonly #clients = new Map<
    SimProcess,
    { readonly of: string; readonly client: ServiceClient }
  >();
  readonly #sessions = new Map<string, Sessions>();
  readonly #queues = new Map<string, RunningQueue>();
  #beganUs: number | undefined;
  #isOver = false;
  readonly #nowUs = (): number => this.#options.simulation.queue.nowUs;

  constructor(options: ClientsOptions, { addPeer }: BuildHooks) {
    const { simulation, service } = options;
    const { latency: latencyMs, capacity, failures } = service.origin;
    this.#options = options;
    this.origin = new Origin(
      simulation,
      { latencyMs, capacity, failures },
      { onLoad: (load) => this.#loaded(load) },
      ({ name }, load) => this.#loadedBytes(simulation.processNamed(name), load),
    );
    for (const [order, one] of clientsOf(service).entries()) {
      const usesOrigin = one.role === 'traffic' && hasOrigin(service.traffic[one.of]);
      const process = addPeer(one.name, (runtime) => this.#run(client, runtime, usesOrigin));
      const client =
        one.role === 'traffic'
          ? this.#groupClient(one, process, order)
          : this.#queueClient(one, process, order);
      this.#clients.set(process, { of: one.of, client });
    }
  }

  get areReady(): boolean {
    for (const { client } of this.#clients.values()) if (!client.isReady) return false;
    return true;
  }

  begin(): void {
    this.#beganUs = this.#nowUs();
    // Only from now on, so that the warm-up cannot overload the origin.
    const { slowdown, timeout: timeoutMs } = this.#options.service.origin;
    this.origin.settings = { ...this.origin.settings, slowdown, timeoutMs };
    for (const [process, { client }] of this.#clients) {
      process.enter(process.life, 'traffic', () => client.begin());
    }
  }

  burst(group: string, calls: number): void {
    const own = [...this.#clients].filter(([, { of }]) => of === group);
    own.forEach(([process, { client }], i) => {
      const share = Math.floor((calls + i) / own.length);
      process.enter(process.life, 'burst', () => client.burst?.(share));
    });
  }

  /** Ends the traffic: later calls are not recorded. */
  end(): void {
    this.#isOver = true;
  }

  /** Counts the remaining jobs once all clients are idle. Returns undefined when it is done. */
  pending(): string | undefined {
    for (const [name, queue] of this.#queues) {
      if (queue.left === 'counted') continue;
      const [[counter, process]] = queue.workers;
      const isIdle = [...queue.producers, ...queue.workers.keys()].every((each) => each.isIdle);
      if (isIdle && queue.left === 'uncounted') {
        queue.left = 'counting';
        const count = (): void => counter.countLeft(() => (queue.left = 'counted'));
        process.enter(process.life, 'count jobs', count);
      }
      const busy = [...queue.workers.keys()].find((worker) => !worker.isIdle) ?? counter;
      return `the jobs of queue ${name} have not been counted (${busy.lastError})`;
    }
    return undefined;
  }

  recordJobs(): void {
    const { recorder, service } = this.#options;
    recorder.jobs = [...this.#queues].flatMap(([group, { jobs }]) =>
      jobs.outcomes().map((job) => {
        const { tenant } = service.queues[group];
        return { ...job, group, tenant, atUs: job.atUs - (this.#beganUs ?? 0) };
      }),
    );
  }

  /** Only a program that returns a promise may use promises, which cost time after each callback. */
  #run(client: ServiceClient, runtime: Runtime, usesOrigin: boolean): Promise<void> | undefined {
    const whenProvisioned = (then: () => void): void => {
      if (this.#options.isProvisioned()) then();
      else runtime.timers.after(RETRY_MS, () => whenProvisioned(then));
    };
    if (usesOrigin) return new Promise<void>(whenProvisioned).then(() => client.run(runtime));
    whenProvisioned(() => void client.run(runtime));
    return undefined;
  }

  #groupClient({ of: name, number }: Client, process: SimProcess, order: number): ServiceClient {
    const { simulation, service } = this.#options;
    const group = service.traffic[name];
    const options = {
      ...this.#reporting(name, group, process),
      name,
      group,
      traffic: this.#traffic(name, group, number),
      retries: new RetryPolicy(group, simulation.stream(`retries: ${name}`), number),
      route: this.#route(group, order),
      warms: group.warm && number === 0,
    };
    const load = this.#loader(group, process);
    if (group.client === 'sdk') {
      const origin = {
        load: (_process: SimProcess, key: string) => load(key),
        save: this.origin.save.bind(this.origin),
      };
      return new SdkClient(simulation, process, origin, options);
    }
    return new PlainClient({
      ...options,
      load: group.loads === true ? load : undefined,
      sessions: group.data === 'sessions' ? this.#sessionsOf(name) : undefined,
    });
  }

  #loader(group: Group, process: SimProcess): Load<OriginValue | undefined> {
    const load = withFanOut(group, (key) => this.origin.load(process, key));
    if (!skipsOriginInWarmUp(group)) return load;
    return (key) =>
      this.#beganUs === undefined ? Promise.resolve(this.origin.peek(process, key)) : load(key);
  }

  #sessionsOf(group: string): Sessions {
    const { service, recorder } = this.#options;
    const { tenant, ttl } = service.traffic[group];
    const onLost = (): void => {
      if (this.#beganUs === undefined || this.#isOver) return;
      recorder.lostSessions.push({ group, tenant, atUs: this.#nowUs() - this.#beganUs });
    };
    const sessions = this.#sessions.get(group) ?? new Sessions(ttl, this.#nowUs, onLost);
    this.#sessions.set(group, sessions);
    recorder.sessionGroups.add(group);
    return sessions;
  }

  #queueClient(one: Client, process: SimProcess, order: number): ServiceClient {
    const { of: name, number, role } = one;
    const queue = this.#options.service.queues[name];
    const running: RunningQueue = this.#queues.get(name) ?? {
      jobs: new Jobs(name, this.#nowUs),
      producers: [],
      workers: new Map(),
      left: 'uncounted',
    };
    this.#queues.set(name, running);
    const route = this.#route(queue, order);
    const options = { ...this.#reporting(name, queue, process), queue, route, jobs: running.jobs };
    if (role === 'workers') {
      const worker = new Worker(options, () => this.#isOver);
      running.workers.set(worker, process);
      return worker;
    }
    const { rate, size, producers: processes } = queue;
    const shape = { rate, size, processes, keys: 1, reads: 0, writing: 'through' } as const;
    const producer = new Producer(options, this.#traffic(name, shape, number));
    running.producers.push(producer);
    return producer;
  }

  #traffic(name: string, group: TrafficShape, process: number): GroupTraffic {
    const { simulation, service } = this.#options;
    const beganUs = (): number => this.#beganUs ?? 0;
    return new GroupTraffic({ simulation, name, group, process, lastsMs: service.lasts, beganUs });
  }

  /** @param order the index of the process among all clients, which selects its first proxy */
  #route(workload: Workload, order: number): Route {
    const { via } = workload;
    const { service, names } = this.#options;
    const proxies = proxiesFor(service, workload).map(({ name }) => name);
    const all = (via === 'proxies' ? proxies : names.filter(isNode)).map(nodeAddress);
    const first = via === 'proxies' ? order % all.length : 0;
    return {
      via,
      addresses: [...all.slice(first), ...all.slice(0, first)],
      user: userOf(workload),
    };
  }

  #reporting(group: string, workload: Workload, process: SimProcess): Reporting {
    const { recorder, service, health } = this.#options;
    const { tenant } = workload;
    const home = homeSlotOf(service, workload);
    const series = `the calls of ${group}`;
    const sinceBeginUs = (atUs: number): number => atUs - (this.#beganUs ?? 0);
    return {
      nowUs: this.#nowUs,
      onCall: ({ kind }, startUs, outcome) => {
        if (this.#isOver) return;
        const [atUs, tookUs] = [sinceBeginUs(startUs), this.#nowUs() - startUs];
        recorder.calls.push({ group, tenant, atUs, tookUs, isRead: kind === 'read', outcome });
      },
      onCommand: (key, startUs, error) => {
        if (this.#isOver) return;
        const [atUs, tookUs] = [sinceBeginUs(startUs), this.#nowUs() - startUs];
        const shard = shardOfKey(key, service.cluster.shards, home);
        const isAnswered = error === undefined || isRefusal(error);
        const message = error instanceof Error ? error.message : undefined;
        recorder.commands.push({ group, tenant, atUs, tookUs, shard, isAnswered, error: message });
        health.observe({
          client: process.name,
          series,
          slot: slotOfText(key, home),
          calledAtUs: startUs,
          isProxied: workload.via === 'proxies',
          mayQueue: true,
          error: message,
        });
      },
    };
  }

  #groupOf(process: SimProcess | undefined): string | undefined {
    return process && this.#clients.get(process)?.of;
  }

  #loadedBytes(process: SimProcess | undefined, load: number): number {
    const { simulation, service } = this.#options;
    const group = this.#groupOf(process);
    if (group === undefined) return 0;
    const { from, to } = service.traffic[group].size;
    return simulation.stream('loaded sizes').between(from, to, load);
  }

  #loaded(load: LoadRecord): void {
    const { simulation, service, recorder } = this.#options;
    const group = this.#groupOf(simulation.processNamed(load.service));
    if (this.#beganUs === undefined || group === undefined || this.#isOver) return;
    recorder.loads.push(recordedLoad(load, group, service.traffic[group].tenant, this.#beganUs));
  }
}

const hasOrigin = ({ client, loads }: ServiceFile['traffic'][string]): boolean =>
  client === 'sdk' || loads === true;
