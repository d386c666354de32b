/**
 * An in-process cache for testing services. It is a real node with real clients, so it behaves like
 * a cluster, including leases and tags.
 */
import { clientRuntime } from '../base/runtime/node/client.ts';
import { crypto } from '../base/runtime/node/crypto.ts';
import { createDisk } from '../base/runtime/node/disk.ts';
import { idleTimers } from '../base/runtime/node/idle-timers.ts';
import { CacheClient, type CacheOptions, type Duration } from '../sdk/index.ts';
import { readDuration } from '../sdk/values.ts';
import { startLocalNode } from './local-node.ts';
import { PassingTime } from './passing-time.ts';

export type MemoryCacheOptions = Omit<CacheOptions, 'seeds' | 'tenant' | 'secret' | 'zone'>;

const MEMORY_BYTES = 16 * 1024 * 1024;

export class MemoryCache {
  readonly #time = new PassingTime(clientRuntime.clock);
  readonly #node = startLocalNode(
    {
      clock: this.#time.clock,
      timers: this.#time.over(idleTimers),
      random: clientRuntime.random,
      disk: createDisk('.'),
      crypto,
      processor: { usedUs: () => clientRuntime.clock.monotonicUs() },
    },
    { settings: { memoryBytes: MEMORY_BYTES } },
  );

  /**
   * Returns a client like that of `connect`. Several clients behave like processes that share a
   * cache.
   */
  connect(options: MemoryCacheOptions = {}): Promise<CacheClient> {
    const runtime = {
      ...clientRuntime,
      clock: this.#time.clock,
      timers: this.#time.over(clientRuntime.timers),
      network: this.#node.network,
    };
    const { host, port } = this.#node.address;
    const seeds = [`${host}:${port}`];
    return CacheClient.connect(runtime, { ...options, seeds }, true);
  }

  /** Advances time for the cache and its clients: keys expire and timers fire. */
  async pass(duration: Duration): Promise<void> {
    await this.#time.pass(readDuration('duration', duration));
  }

  /** Makes the cache unreachable until `restore` is called. */
  cutOff(): void {
    this.#node.network.cut(true);
  }

  restore(): void {
    this.#node.network.cut(false);
  }
}
