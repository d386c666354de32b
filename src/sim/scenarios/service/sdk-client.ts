/** A service process that uses the SDK in front of the origin. */
import type { Runtime } from '../../../base/runtime/index.ts';
import { FILL_DEFAULTS } from '../../../sdk/index.ts';
import {
  ServiceProcess,
  type CallRecord,
  type Origin,
  type ServiceCall,
  type ServiceSettings,
} from '../../worlds/sdk/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import { firstCalls, WARMING_AT_ONCE, type ClientOptions, type ServiceClient } from './client.ts';
import { loadLimitOf, withLoadLimits } from './loader.ts';
import { failureOf, type CallOutcome } from './recorder.ts';
import type { Group } from './schema.ts';
import { RETRY_MS } from './transport.ts';

const LOAD_TIMEOUT_MS = 10_000;
/** Bounds the warm-up, because a cache may be too small for all keys of the group. */
const WARMING_TRIES_MAX = 5;

const isOfCache = ({ outcome }: CallRecord): boolean =>
  outcome === 'hit' || outcome === 'near' || outcome === 'stale';

export class SdkClient implements ServiceClient {
  readonly #process: SimProcess;
  readonly #options: ClientOptions;
  readonly #service: ServiceProcess;
  readonly #first: ServiceCall[];
  #firstLeft: number;
  #hasBegun = false;

  constructor(
    simulation: Simulation,
    process: SimProcess,
    origin: Pick<Origin, 'load' | 'save'>,
    options: ClientOptions,
  ) {
    this.#process = process;
    this.#options = options;
    const { group, traffic, route, retries } = options;
    this.#first = firstCalls(options);
    this.#firstLeft = this.#first.length;
    const settings = settingsOf(group, route.user);
    this.#service = new ServiceProcess({
      simulation,
      origin,
      settings,
      traffic,
      seeds: route.addresses,
      wrapLoad: ({ timers }, load) => withLoadLimits(group, timers, load),
      retryDelayMs: (attempt, hasFailed) =>
        this.#hasBegun ? retries.delayMs(attempt, hasFailed) : undefined,
      listener: {
        onCall: (call) => this.#called(call),
        onCommand: ({ key, beganUs, error }) => {
          if (this.#hasBegun) {
            options.onCommand(key, beganUs, error);
          }
        },
      },
    });
  }

  get isReady(): boolean {
    return this.#service.cache !== undefined && this.#firstLeft === 0;
  }

  async run(runtime: Runtime): Promise<void> {
    await this.#service.run(this.#process, runtime);
    const warm = async (): Promise<void> => {
      for (let call = this.#first.shift(); call !== undefined; call = this.#first.shift()) {
        await this.#make(call, runtime);
        this.#firstLeft -= 1;
      }
    };
    const length = Math.min(WARMING_AT_ONCE, this.#options.group.loadsMax ?? Infinity);
    await Promise.all(Array.from({ length }, warm));
  }

  begin(): void {
    this.#hasBegun = true;
    this.#service.begin();
  }

  burst(calls: number): void {
    for (let i = 0; i < calls; i += 1) void this.#service.call(this.#options.traffic.draw());
  }

  /**
   * Repeats a warm-up call until it is a hit: a loaded value is stored after its reader returns.
   */
  async #make(call: ServiceCall, { timers }: Runtime): Promise<void> {
    for (let tries = 1; tries <= WARMING_TRIES_MAX; tries += 1) {
      const record = await this.#service.call(call);
      if (!this.#options.warms || (record !== undefined && isOfCache(record))) return;
      // The first attempt loaded the value, and its store is still in flight.
      if (tries > 1) await new Promise<void>((resolve) => void timers.after(RETRY_MS, resolve));
    }
  }

  #called(call: CallRecord): void {
    if (this.#hasBegun) this.#options.onCall(call, call.atUs, outcomeOf(call));
  }
}

function outcomeOf({ outcome, error }: CallRecord): CallOutcome {
  switch (outcome) {
    case 'near':
      return 'hit';
    case 'absent':
      return 'loaded';
    case 'failed':
      return failureOf(error);
    default:
      return outcome;
  }
}

function settingsOf(group: Group, tenant: string): ServiceSettings {
  const { jitter = FILL_DEFAULTS.jitter, refreshAhead = FILL_DEFAULTS.refreshAhead } = group;
  return {
    tenant,
    reading: group.reading ?? 'leases',
    jitter,
    refreshAhead,
    timeoutMs: group.timeout,
    ttlMs: group.ttl,
    graceMs: group.grace ?? 0,
    softTimeoutMs: group.softTimeout ?? 0,
    negativeTtlMs: 0,
    loadTimeoutMs: group.loadTimeout ?? LOAD_TIMEOUT_MS,
    loadLimit: loadLimitOf(group),
    deletesOnError: group.deleteOnError,
    hedge: group.hedge ?? false,
    nearTtlMs: group.near ?? 0,
  };
}
