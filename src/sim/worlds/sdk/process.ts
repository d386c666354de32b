/**
 * A service process: the real SDK client in front of an origin. The load is open-loop: calls start
 * on schedule, however many are in flight.
 */
import type { Address, Runtime } from '../../../base/runtime/index.ts';
import { CacheClient, codecs, type CacheStore } from '../../../sdk/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import { Deadline } from './deadline.ts';
import type { Origin } from './origin.ts';
import { Flights, listenToClient, type CommandMessage } from './reads.ts';
import type {
  CallKind,
  CallOutcome,
  CallRecord,
  OriginValue,
  ServiceCall,
  ServiceListener,
  ServiceSettings,
  Traffic,
} from './types.ts';

type Load = (key: string) => Promise<OriginValue | undefined>;

export interface ServiceOptions {
  readonly simulation: Simulation;
  readonly origin: Pick<Origin, 'load' | 'save'>;
  /** Wraps the loads of each life that do not use `getOrSet`, for example with a time limit. */
  readonly wrapLoad?: (runtime: Runtime, load: Load) => Load;
  /** Called after each attempt of a call, from 0. Returns the delay before a retry, if any. */
  readonly retryDelayMs?: (attempt: number, hasFailed: boolean) => number | undefined;
  readonly settings: ServiceSettings;
  readonly traffic: Traffic;
  /** Addresses of nodes. */
  readonly seeds: readonly Address[];
  readonly listener?: ServiceListener;
}

/** The delay between attempts to connect. */
const RECONNECT_MS = 60;
const CONNECT_TIMEOUT_MS = 1000;
const NEAR_BYTES = 1024 * 1024;
const JOURNAL = 'journal';

type ReadKind = Extract<CallKind, 'read' | 'get'>;
type StoreKind = Exclude<CallKind, ReadKind | 'delete'>;
type Ended = Pick<CallRecord, 'outcome' | 'write' | 'load' | 'error'> &
  Partial<Pick<CallRecord, 'askedUs'>>;

/** One incarnation of the process. */
interface Life {
  readonly process: SimProcess;
  readonly runtime: Runtime;
  readonly cache: CacheClient;
  readonly stores: Readonly<Record<StoreKind, CacheStore<OriginValue>>>;
  readonly flights: Flights;
  /** The calls in flight. */
  readonly calls: Set<ServiceCall>;
  /** For `single-flight`: the loads that the readers of this process share. */
  readonly loads: Map<string, Promise<OriginValue | undefined>>;
  /** The loader of reads that do not use `getOrSet`. */
  readonly load: Load;
}

export class ServiceProcess {
  readonly #options: ServiceOptions;
  /** Deadlines of writes that wait for the origin. */
  readonly #deadlines = new Map<string, Deadline>();
  #life: Life | undefined;
  #hasBegun = false;
  #writes = 0;

  constructor(options: ServiceOptions) {
    this.#options = options;
  }

  /** The client of this incarnation; undefined until it is connected. */
  get cache(): CacheClient | undefined {
    return this.#life?.cache;
  }

  /** Whether it has found the cluster. */
  get isReady(): boolean {
    return this.#life !== undefined;
  }

  /** Starts the traffic, for this and all later incarnations. Call it from within the process. */
  begin(): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    if (this.#life !== undefined) this.#next(this.#life);
  }

  get callsInFlight(): number {
    return this.#life?.calls.size ?? 0;
  }

  /** The number of write-behinds that the origin does not have yet. */
  get waiting(): number {
    return this.#life?.stores.behind.waiting ?? 0;
  }

  /** The program of the process. */
  async run(process: SimProcess, runtime: Runtime): Promise<void> {
    this.#life = undefined;
    this.#deadlines.clear();
    const flights = new Flights();
    listenToClient(process, {
      onRead: (message) => flights.settled(message, process.clock),
      ...this.#commandListener(process.name),
    });
    const cache = await this.#connect(runtime);
    const store = (write: StoreKind): CacheStore<OriginValue> => this.#store(process, cache, write);
    const stores = { aside: store('aside'), through: store('through'), behind: store('behind') };
    const { origin, wrapLoad } = this.#options;
    const load: Load = (key) => origin.load(process, key);
    const life = {
      process,
      runtime,
      cache,
      stores,
      flights,
      calls: new Set<ServiceCall>(),
      loads: new Map(),
      load: wrapLoad?.(runtime, load) ?? load,
    };
    this.#life = life;
    if (this.#hasBegun) this.#next(life);
  }

  /** Makes one call now, in addition to its traffic. Call it from within the process. */
  async call(call: ServiceCall): Promise<CallRecord | undefined> {
    return this.#life === undefined ? undefined : this.#call(this.#life, call);
  }

  /** Empty unless the listener wants commands. */
  #commandListener(service: string) {
    const { simulation, listener } = this.#options;
    if (listener?.onCommand === undefined) return {};
    const begunUs = new Map<CommandMessage, number>();
    return {
      onCommand: (message: CommandMessage): void =>
        void begunUs.set(message, simulation.queue.nowUs),
      onCommandEnd: (message: CommandMessage): void => {
        const beganUs = begunUs.get(message);
        begunUs.delete(message);
        if (beganUs === undefined) return;
        const { key, error } = message;
        const endedUs = simulation.queue.nowUs;
        listener.onCommand?.({ service, key: String(key), beganUs, endedUs, error });
      },
    };
  }

  async #connect(runtime: Runtime): Promise<CacheClient> {
    const { seeds, settings } = this.#options;
    const { tenant, timeoutMs, hedge, nearTtlMs } = settings;
    const options = {
      seeds: seeds.map(({ host, port }) => `${host}:${port}`),
      ...(tenant === 'default' ? {} : { tenant, secret: 'any' }),
      timeout: timeoutMs,
      connectTimeout: CONNECT_TIMEOUT_MS,
      hedge,
      ...settings.loadLimit,
      ...(nearTtlMs === 0 ? {} : { near: { maxBytes: NEAR_BYTES, ttl: nearTtlMs } }),
    };
    for (;;) {
      try {
        return await CacheClient.connect({ ...runtime, openDisk: () => runtime.disk }, options);
      } catch {
        await new Promise<void>((resolve) => void runtime.timers.after(RECONNECT_MS, resolve));
      }
    }
  }

  #store(process: SimProcess, cache: CacheClient, write: StoreKind): CacheStore<OriginValue> {
    const { origin, listener = {} } = this.#options;
    return cache.store<OriginValue>({
      ...this.#fillOptions(),
      write,
      behind: {
        ...(write === 'behind' && this.#options.settings.journal === true
          ? { journal: JOURNAL }
          : {}),
        onGivenUp: (writes) => {
          for (const [, value] of writes) {
            if (value !== undefined) listener.onGivenUp?.(process.name, value.write);
          }
        },
      },
      load: (key) => origin.load(process, key),
      save: async (writes) => {
        const values = writes.flatMap(([key, value]) =>
          value === undefined ? [] : [{ key, write: value.write, value }],
        );
        for (const { write: id } of values) this.#deadlines.get(id)?.clear();
        try {
          await origin.save(process, values);
        } finally {
          for (const { write: id } of values) this.#deadlines.get(id)?.set(this.#writeMsMax);
        }
      },
    });
  }

  #fillOptions() {
    const { ttlMs, graceMs, softTimeoutMs, negativeTtlMs, loadTimeoutMs, ...rest } =
      this.#options.settings;
    return {
      ttl: ttlMs,
      grace: graceMs,
      softTimeout: softTimeoutMs,
      negativeTtl: negativeTtlMs,
      loadTimeout: loadTimeoutMs,
      jitter: rest.jitter,
      refreshAhead: rest.refreshAhead,
    };
  }

  /** A write takes at most three commands before its save, and three after it. */
  get #writeMsMax(): number {
    return 3 * this.#options.settings.timeoutMs;
  }

  #next(life: Life): void {
    const next = this.#options.traffic.nextCall(this.#options.simulation.queue.nowUs);
    if (next === undefined) return;
    life.runtime.timers.after(next.afterUs / 1000, () => {
      void this.#call(life, next.call);
      this.#next(life);
    });
  }

  async #call(life: Life, call: ServiceCall): Promise<CallRecord> {
    const { simulation, settings, listener = {} } = this.#options;
    const service = life.process.name;
    const atUs = simulation.queue.nowUs;
    const about = { ...call, service, tenant: settings.tenant, atUs, askedUs: atUs };
    const deadline = new Deadline(life.process, life.runtime.timers, () =>
      listener.onOverdue?.(service, call),
    );
    let ended: Ended;
    life.calls.add(call);
    for (let attempt = 0; ; attempt += 1) {
      try {
        ended = await this.#perform(life, call, deadline);
      } catch (error) {
        ended = { outcome: 'failed', write: undefined, load: 0, error };
        const deletes = call.kind === 'read' && settings.deletesOnError === true;
        if (deletes) life.cache.delete(call.key).catch(() => {});
      }
      deadline.clear();
      const delayMs = this.#options.retryDelayMs?.(attempt, ended.outcome === 'failed');
      if (delayMs === undefined) break;
      await new Promise<void>((resolve) => void life.runtime.timers.after(delayMs, resolve));
    }
    life.calls.delete(call);
    const record = { ...about, endedUs: simulation.queue.nowUs, ...ended };
    listener.onCall?.(record);
    return record;
  }

  #perform(life: Life, call: ServiceCall, deadline: Deadline): Promise<Ended> {
    const { kind, key } = call;
    if (kind === 'get') return this.#get(life, key, deadline);
    if (kind !== 'read') return this.#write(life, kind, call, deadline);
    const { reading } = this.#options.settings;
    return reading === 'leases'
      ? this.#read(life, key, deadline)
      : this.#readByHand(life, key, deadline);
  }

  async #read(life: Life, key: string, deadline: Deadline): Promise<Ended> {
    const { timeoutMs, loadTimeoutMs } = this.#options.settings;
    const { cache, process, flights } = life;
    const atUs = this.#options.simulation.queue.nowUs;
    const { nearHits } = cache.stats();
    // It waits up to twice the load timeout for another process, and then loads by itself.
    deadline.set(3 * (loadTimeoutMs + timeoutMs));
    const value = cache.getOrSet({
      key,
      ...this.#fillOptions(),
      load: () => this.#options.origin.load(process, key),
    });
    const isNear = cache.stats().nearHits > nearHits;
    const ended = endedBy(await value, () => (isNear ? 'near' : flights.outcomeOf(key)));
    return { ...ended, askedUs: Math.min(atUs, flights.askedUsOf(key)) };
  }

  async #get({ cache }: Life, key: string, deadline: Deadline): Promise<Ended> {
    const { nearHits } = cache.stats();
    deadline.set(this.#options.settings.timeoutMs);
    const found = cache.get(key);
    const isNear = cache.stats().nearHits > nearHits;
    const bytes = await found;
    const value = bytes === undefined ? undefined : codecs.json<OriginValue>().decode(bytes);
    return endedBy(value, () => (isNear ? 'near' : 'hit'));
  }

  /** Hand-written cache-aside, without `getOrSet`. */
  async #readByHand(life: Life, key: string, deadline: Deadline): Promise<Ended> {
    const { settings } = this.#options;
    const { cache, loads } = life;
    const found = await this.#get(life, key, deadline);
    if (found.outcome !== 'absent') return found;
    deadline.clear();
    const load = async (): Promise<OriginValue | undefined> => {
      const value = await life.load(key);
      if (value !== undefined) {
        // The reader gets its value even if this fails.
        await cache.set(key, JSON.stringify(value), { ttl: settings.ttlMs }).catch(() => {});
      }
      return value;
    };
    if (settings.reading === 'none') return endedBy(await load(), () => 'loaded');
    const shared = loads.get(key) ?? load().finally(() => loads.delete(key));
    loads.set(key, shared);
    return endedBy(await shared, () => 'loaded');
  }

  async #write(
    life: Life,
    kind: Exclude<CallKind, ReadKind>,
    { key, bytes }: ServiceCall,
    deadline: Deadline,
  ): Promise<Ended> {
    const { process, cache, stores } = life;
    this.#writes += 1;
    const write = `${process.name}.${this.#writes}`;
    if (kind === 'delete') {
      await this.#options.origin.save(process, [{ key, write, value: undefined }]);
      deadline.set(this.#options.settings.timeoutMs);
      await cache.delete(key);
    } else {
      // A journaled write has no deadline, because the disk may stall.
      if (kind !== 'behind' || this.#options.settings.journal !== true)
        deadline.set(this.#writeMsMax);
      // A write-behind waits only for the cache.
      if (kind !== 'behind') this.#deadlines.set(write, deadline);
      const value = { write, load: 0, padding: 'x'.repeat(bytes) };
      try {
        await stores[kind].set(key, value);
      } catch (error) {
        return { outcome: 'failed', write, load: 0, error };
      } finally {
        this.#deadlines.delete(write);
      }
    }
    return { outcome: 'written', write, load: 0 };
  }
}

function endedBy(value: OriginValue | undefined, outcome: () => CallOutcome): Ended {
  if (value === undefined) return { outcome: 'absent', write: undefined, load: 0 };
  return { outcome: outcome(), write: value.write, load: value.load };
}
