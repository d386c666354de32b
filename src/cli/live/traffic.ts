/**
 * Generates a scenario's traffic groups and queues against a live cluster, and records them as the
 * simulator does. All clients run in this process, each with its own connections, in front of the
 * simulator's origin model on real timers.
 */
import type { Runtime, Timer } from '../../base/runtime/index.ts';
import { createRuntime } from '../../base/runtime/node/index.ts';
import { Stream } from '../../sim/kernel/keyed-random.ts';
import { userOf } from '../../sim/scenarios/service/cast.ts';
import type { Reporting, ServiceClient } from '../../sim/scenarios/service/client.ts';
import { Jobs } from '../../sim/scenarios/service/jobs.ts';
import { withFanOut } from '../../sim/scenarios/service/loader.ts';
import { PlainClient } from '../../sim/scenarios/service/plain-client.ts';
import { Producer } from '../../sim/scenarios/service/producer.ts';
import {
  hasFailed,
  isRefusal,
  recordedLoad,
  Recorder,
} from '../../sim/scenarios/service/recorder.ts';
import { RetryPolicy } from '../../sim/scenarios/service/retries.ts';
import type { ServiceFile, Workload } from '../../sim/scenarios/service/schema.ts';
import { Sessions } from '../../sim/scenarios/service/sessions.ts';
import type { StepOperation } from '../../sim/scenarios/service/steps/step.ts';
import {
  clientsOf,
  homeSlotOf,
  proxiesFor,
  type Client,
} from '../../sim/scenarios/service/topology.ts';
import { GroupTraffic, keyOf, type TrafficShape } from '../../sim/scenarios/service/traffic.ts';
import { transportOf, type Route } from '../../sim/scenarios/service/transport.ts';
import { Worker } from '../../sim/scenarios/service/worker.ts';
import { shardOfKey } from '../../sim/worlds/cluster/parts.ts';
import { Origin, type LoadRecord } from '../../sim/worlds/sdk/index.ts';
import { retrying } from './admin.ts';
import { ClosableRuntime } from './closable-runtime.ts';
import type { LiveCluster } from './cluster.ts';
import type { Secrets } from './provision.ts';
import { LiveSdkClient } from './sdk-client.ts';

const WARM_UP_MS_MAX = 60_000;
const EXPIRE_TIMEOUT_MS = 5000;
const EXPIRE_AT_ONCE = 1000;

export interface LiveTrafficOptions {
  readonly service: ServiceFile;
  /** Selects the keys and the times of the calls. */
  readonly seed: number;
  readonly cluster: LiveCluster;
  readonly secrets: Secrets;
}

export class LiveTraffic {
  readonly recorder = new Recorder();
  readonly #options: LiveTrafficOptions;
  readonly #closable = new ClosableRuntime(createRuntime({ log: { level: 'error' } }));
  readonly #runtime: Runtime = this.#closable.runtime;
  readonly #origin: Origin;
  readonly #clients: Array<{ readonly of: string; readonly client: ServiceClient }> = [];
  readonly #jobs = new Map<string, Jobs>();
  #beganUs: number | undefined;
  readonly #nowUs = (): number => this.#runtime.clock.monotonicUs();
  readonly #stream = (name: string): Stream => new Stream(this.#options.seed, name);

  constructor(options: LiveTrafficOptions) {
    this.#options = options;
    const { latency: latencyMs, timeout: timeoutMs, ...settings } = options.service.origin;
    const [nowUs, { timers }] = [this.#nowUs, this.#runtime];
    const host = {
      queue: {
        get nowUs() {
          return nowUs();
        },
      },
      stream: this.#stream,
      schedule: (delayUs: number, _what: string, run: () => void): Timer =>
        timers.after(delayUs / 1000, run),
    };
    const listener = { onLoad: (load: LoadRecord) => this.#loaded(load) };
    this.#origin = new Origin(host, { ...settings, latencyMs, timeoutMs }, listener);
  }

  /** Connects the clients, and stores the keys of warm groups. */
  async warmUp(signal: AbortSignal): Promise<void> {
    for (const [order, one] of clientsOf(this.#options.service).entries()) {
      const client =
        one.role === 'traffic' ? this.#groupClient(one, order) : this.#queueClient(one, order);
      this.#clients.push({ of: one.of, client });
      await client.run(this.#runtime);
    }
    await retrying(WARM_UP_MS_MAX, signal, () => {
      const cold = this.#clients.find(({ client }) => !client.isReady);
      if (cold === undefined) return Promise.resolve();
      return Promise.reject(new Error(`${cold.of} cannot store its keys; set warm: false`));
    });
  }

  begin(): void {
    this.#beganUs = this.#nowUs();
    for (const { client } of this.#clients) client.begin();
  }

  async perform(operation: Extract<StepOperation, { kind: 'expire' | 'burst' | 'origin' }>) {
    if (operation.kind === 'expire') {
      await this.#expire(operation.traffic, operation.share);
    } else if (operation.kind === 'burst') {
      const own = this.#clients.filter(({ of }) => of === operation.traffic);
      own.forEach(({ client }, i) =>
        client.burst?.(Math.floor((operation.calls + i) / own.length)),
      );
    } else {
      this.#runtime.timers.after(operation.forMs, this.#origin.disturb(operation));
    }
  }

  /** One line for each group and queue. */
  summary(): string[] {
    const { calls, loads } = this.recorder;
    return [...new Set(this.#clients.map(({ of }) => of))].map((name) => {
      const own = calls.filter(({ group }) => group === name);
      const loaded = loads.filter(({ group }) => group === name).length;
      return `${name}: ${own.length} calls, ${own.filter(hasFailed).length} failed, ${loaded} origin loads`;
    });
  }

  close(): void {
    this.#closable.close();
  }

  #groupClient({ of: name, number }: Client, order: number): ServiceClient {
    const group = this.#options.service.traffic[name];
    const requester = {
      name,
      life: 1,
      enter: (_life: number, _what: string, run: () => void) => run(),
    };
    const request = withFanOut(group, async (key) => this.#origin.load(requester, key));
    const load = async (key: string) => (this.#beganUs === undefined ? undefined : request(key));
    const options = {
      ...{ ...this.#reporting(name, group), name, group, warms: group.warm && number === 0 },
      traffic: this.#traffic(name, group, number),
      retries: new RetryPolicy(group, this.#stream(`retries: ${name}`), number),
      route: this.#route(group, order),
    };
    if (group.client === 'sdk') {
      const save = async () => this.#origin.save(requester, []);
      return new LiveSdkClient(options, { load, save });
    }
    return new PlainClient({
      ...options,
      load: group.loads === true ? load : undefined,
      sessions:
        group.data === 'sessions' ? new Sessions(group.ttl, this.#nowUs, () => {}) : undefined,
    });
  }

  #queueClient({ of: name, number, role }: Client, order: number): ServiceClient {
    const queue = this.#options.service.queues[name];
    const jobs = this.#jobs.get(name) ?? new Jobs(name, this.#nowUs);
    this.#jobs.set(name, jobs);
    const options = {
      ...this.#reporting(name, queue),
      queue,
      jobs,
      route: this.#route(queue, order),
    };
    if (role === 'workers') return new Worker(options, () => false);
    const { rate, size, producers: processes } = queue;
    const shape = { rate, size, processes, keys: 1, reads: 0, writing: 'through' } as const;
    return new Producer(options, this.#traffic(name, shape, number));
  }

  #traffic(name: string, group: TrafficShape, process: number): GroupTraffic {
    const simulation = { stream: this.#stream };
    const { lasts: lastsMs } = this.#options.service;
    const beganUs = (): number => this.#beganUs ?? 0;
    return new PacedTraffic({ simulation, name, group, process, lastsMs, beganUs });
  }

  #route(workload: Workload, order: number): Route {
    const { service, cluster, secrets } = this.#options;
    const usable = proxiesFor(service, workload).map(({ name }) => name);
    const proxies = cluster.addresses('proxy').filter((_, i) => usable.includes(`x${i + 1}`));
    const all = workload.via === 'proxies' ? proxies : cluster.addresses('node');
    const first = order % all.length;
    const addresses = [...all.slice(first), ...all.slice(0, first)];
    return {
      via: workload.via,
      addresses,
      user: userOf(workload),
      secret: secrets.get(workload.tenant),
    };
  }

  #reporting(group: string, workload: Workload): Reporting {
    const { service } = this.#options;
    const home = homeSlotOf(service, workload);
    const timed = (startUs: number) => ({
      ...{ group, tenant: workload.tenant },
      ...{ atUs: startUs - (this.#beganUs ?? 0), tookUs: this.#nowUs() - startUs },
    });
    return {
      nowUs: this.#nowUs,
      onCall: ({ kind }, startUs, outcome) => {
        if (this.#closable.isClosed) return;
        this.recorder.calls.push({ ...timed(startUs), isRead: kind === 'read', outcome });
      },
      onCommand: (key, startUs, error) => {
        if (this.#closable.isClosed) return;
        const shard = shardOfKey(key, service.cluster.shards, home);
        const isAnswered = error === undefined || isRefusal(error);
        this.recorder.commands.push({ ...timed(startUs), shard, isAnswered });
      },
    };
  }

  #loaded(load: LoadRecord): void {
    const { tenant } = this.#options.service.traffic[load.service];
    this.recorder.loads.push(recordedLoad(load, load.service, tenant, this.#beganUs ?? 0));
  }

  async #expire(name: string, share: number): Promise<void> {
    const group = this.#options.service.traffic[name];
    const transport = transportOf(this.#runtime, this.#route({ ...group, via: 'nodes' }, 0));
    const error = await new Promise<Error | undefined>((resolve) => transport.open(resolve));
    if (error !== undefined) throw error;
    // With less than its grace left to live, a value is stale.
    const ttlMs = String(Math.max(1, (group.grace ?? 0) - 1));
    const count = Math.round(group.keys * share);
    for (let first = 0; first < count; first += EXPIRE_AT_ONCE) {
      const length = Math.min(EXPIRE_AT_ONCE, count - first);
      const keys = Array.from({ length }, (_, i) => keyOf(name, first + i, group));
      const expire = async (key: string) =>
        new Promise((resolve, reject) => {
          transport.call(key, ['PEXPIRE', key, ttlMs], EXPIRE_TIMEOUT_MS, resolve, reject);
        });
      await Promise.all(keys.map(expire));
    }
    transport.close(() => {});
  }
}

/** Keeps to the schedule although real timers fire late, which would otherwise lower the rate. */
class PacedTraffic extends GroupTraffic {
  #dueUs: number | undefined;

  override nextCall(atUs: number): ReturnType<GroupTraffic['nextCall']> {
    const next = super.nextCall((this.#dueUs ??= atUs));
    if (next === undefined) return undefined;
    this.#dueUs += next.afterUs;
    return { ...next, afterUs: Math.max(0, this.#dueUs - atUs) };
  }
}
