/** One process of a live traffic group that uses the SDK. */
import type { Runtime } from '../../base/runtime/index.ts';
import { CacheClient, FILL_DEFAULTS, type CacheStore, type FillDefaults } from '../../sdk/index.ts';
import {
  firstCalls,
  WARMING_AT_ONCE,
  type ClientOptions,
  type ServiceClient,
} from '../../sim/scenarios/service/client.ts';
import { loadLimitOf } from '../../sim/scenarios/service/loader.ts';
import { failureOf, hasFailed, type CallOutcome } from '../../sim/scenarios/service/recorder.ts';
import type { ServiceCall } from '../../sim/worlds/sdk/index.ts';

const NEAR_BYTES = 1024 * 1024;
const CONNECT_TIMEOUT_MS = 10_000;

interface LiveOrigin {
  load(key: string): Promise<unknown>;
  save(): Promise<void>;
}

interface Connected {
  readonly runtime: Runtime;
  readonly cache: CacheClient;
  readonly store: CacheStore<string>;
}

export class LiveSdkClient implements ServiceClient {
  isReady = false;
  readonly #options: ClientOptions;
  readonly #origin: LiveOrigin;
  readonly #fill: FillDefaults;
  #connected: Connected | undefined;

  constructor(options: ClientOptions, origin: LiveOrigin) {
    this.#options = options;
    this.#origin = origin;
    const {
      ttl,
      grace = 0,
      softTimeout = 0,
      loadTimeout = FILL_DEFAULTS.loadTimeout,
    } = options.group;
    const { jitter = FILL_DEFAULTS.jitter, refreshAhead = FILL_DEFAULTS.refreshAhead } =
      options.group;
    this.#fill = { ttl, jitter, grace, softTimeout, refreshAhead, loadTimeout };
  }

  async run(runtime: Runtime): Promise<void> {
    const { group, route, warms } = this.#options;
    const { near = 0, hedge = false, timeout } = group;
    const cache = await CacheClient.connect(runtime, {
      seeds: route.addresses.map(({ host, port }) => `${host}:${port}`),
      ...(route.user !== 'default' && { tenant: route.user, secret: route.secret ?? 'any' }),
      ...(near > 0 && { near: { maxBytes: NEAR_BYTES, ttl: near } }),
      ...{ timeout, hedge, connectTimeout: CONNECT_TIMEOUT_MS, ...loadLimitOf(group) },
    });
    const store = cache.store<string>({
      ...this.#fill,
      write: group.writing,
      load: () => undefined,
      save: async () => this.#origin.save(),
    });
    this.#connected = { runtime, cache, store };
    const calls = warms ? firstCalls(this.#options) : [];
    const warm = async (): Promise<void> => {
      for (let call = calls.pop(); call !== undefined; call = calls.pop()) {
        // As in the simulator, a key that cannot be stored starts cold.
        await cache
          .put({ ...this.#fill, key: call.key, value: 'x'.repeat(call.bytes) })
          .catch(() => {});
      }
    };
    await Promise.all(Array.from({ length: WARMING_AT_ONCE }, warm));
    this.isReady = true;
  }

  begin(): void {
    const next = this.#options.traffic.nextCall(this.#options.nowUs());
    if (next === undefined) return;
    this.#connected?.runtime.timers.after(next.afterUs / 1000, () => {
      void this.#make(next.call);
      this.begin();
    });
  }

  burst(calls: number): void {
    for (let i = 0; i < calls; i += 1) void this.#make(this.#options.traffic.draw());
  }

  async #make(call: ServiceCall): Promise<void> {
    const { nowUs, onCall, retries } = this.#options;
    const connected = this.#connected;
    if (connected === undefined) return;
    const atUs = nowUs();
    for (let attempt = 0; ; attempt += 1) {
      const outcome = await this.#attempt(connected, call).catch(failureOf);
      const delayMs = retries.delayMs(attempt, hasFailed({ outcome }));
      if (delayMs === undefined) return onCall(call, atUs, outcome);
      await new Promise<void>((resolve) => void connected.runtime.timers.after(delayMs, resolve));
    }
  }

  async #attempt(
    { cache, store }: Connected,
    { kind, key, bytes }: ServiceCall,
  ): Promise<CallOutcome> {
    const value = 'x'.repeat(bytes);
    if (kind !== 'read') return store.set(key, value).then(() => 'written');
    const load = async () => this.#origin.load(key).then(() => value);
    try {
      const { from, isStale } = await cache.read({ ...this.#fill, key, load });
      return isStale ? 'stale' : from === 'cache' ? 'hit' : 'loaded';
    } catch (error) {
      if (this.#options.group.deleteOnError) cache.delete(key).catch(() => {});
      throw error;
    }
  }
}
