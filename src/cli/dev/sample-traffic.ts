/**
 * A light load through the SDK that resembles a warmed-up cache-aside service: a few keys are hot,
 * a miss is followed by a write, and all keys expire. About nine reads in ten hit. A failed write
 * is retried until it succeeds, which measures an outage as a client sees it.
 */
import { SeededRandom } from '../../tools/load/random.ts';
import { Zipf } from '../../tools/load/zipf.ts';
import type { Timer } from '../../base/runtime/index.ts';
import { clock, timers } from '../../base/runtime/node/clock.ts';
import type { CacheClient } from '../../sdk/index.ts';
import { pause } from '../output/pause.ts';
import { reasonOf } from './admin-line.ts';

const TICK_MS = 20;
const WRITES_A_TICK = 2;
const READS_A_TICK = 6;
const KEYS = 3000;
/** The Zipf exponent, typical of many services. */
const SKEW = 1;
/** The number of keys written at the start, and how many per tick. */
const KEYS_WARM = 1000;
const WARMED_A_TICK = 20;
const TTL_MS_MIN = 30_000;
const TTL_MS_SPREAD = 60_000;
const VALUE_BYTES = 1024;
const RETRY_MS = 25;
const SECOND_MS = 1000;

export interface TrafficRates {
  readonly opsPerSecond: number;
  readonly failuresPerSecond: number;
  /** Writes that failed, and are being retried. */
  readonly writesWaiting: number;
}

/** @param reason the error of the first failed write */
type OnOutage = (writes: number, longestMs: number, reason: string) => void;

const keyOf = (rank: number): string => `sample:${rank}`;
const nowMs = (): number => clock.monotonicUs() / 1000;

export class SampleTraffic {
  readonly #cache: CacheClient;
  readonly #onOutage: OnOutage;
  readonly #value = 'x'.repeat(VALUE_BYTES);
  /** Keys with a write in flight. */
  readonly #writing = new Set<string>();
  readonly #refused = new Set<string>();
  #outage = { writes: 0, longestMs: 0, reason: '' };
  #done: number[] = [];
  #failed: number[] = [];
  readonly #ranks = new Zipf(KEYS, SKEW);
  readonly #random = new SeededRandom(clock.wallUs());
  #warm = 0;
  #isStopped = false;
  #nextTick: Timer;

  private constructor(cache: CacheClient, onOutage: OnOutage) {
    this.#cache = cache;
    this.#onOutage = onOutage;
    this.#nextTick = timers.after(TICK_MS, () => this.#tick());
  }

  /**
   * @param onOutage called once all failed writes have succeeded, with their number, the longest
   * wait and the first error
   * @throws {CachectlError} if no node can be reached
   */
  static async start(seeds: readonly string[], onOutage: OnOutage): Promise<SampleTraffic> {
    const { connect } = await import('../../sdk/connect.ts');
    return new SampleTraffic(await connect({ seeds, onReadError: 'throw' }), onOutage);
  }

  /** Over the last second. */
  rates(): TrafficRates {
    const sinceMs = nowMs() - SECOND_MS;
    this.#done = this.#done.filter((atMs) => atMs >= sinceMs);
    this.#failed = this.#failed.filter((atMs) => atMs >= sinceMs);
    return {
      opsPerSecond: this.#done.length,
      failuresPerSecond: this.#failed.length,
      writesWaiting: this.#refused.size,
    };
  }

  async stop(): Promise<void> {
    this.#nextTick.cancel();
    this.#isStopped = true;
    await this.#cache.close();
  }

  #tick(): void {
    this.#nextTick = timers.after(TICK_MS, () => this.#tick());
    if (this.#warm < KEYS_WARM) {
      for (let i = 0; i < WARMED_A_TICK; i++) void this.#write(keyOf(this.#warm++));
      return;
    }
    for (let i = 0; i < WRITES_A_TICK; i++) void this.#write(this.#key());
    for (let i = 0; i < READS_A_TICK; i++) void this.#read(this.#key());
  }

  #key(): string {
    return keyOf(this.#ranks.draw(this.#random));
  }

  async #read(key: string): Promise<void> {
    let isMissing = false;
    await this.#counted(async () => {
      isMissing = (await this.#cache.get(key)) === undefined;
    });
    if (isMissing) await this.#write(key);
  }

  async #write(key: string): Promise<void> {
    if (this.#writing.has(key)) return;
    this.#writing.add(key);
    const sinceMs = nowMs();
    const ttl = TTL_MS_MIN + Math.floor(this.#random.fraction() * TTL_MS_SPREAD);
    const write = async () => this.#counted(async () => this.#cache.set(key, this.#value, { ttl }));
    let failure = await write();
    if (failure !== undefined) {
      if (this.#outage.reason === '') this.#outage.reason = failure;
      this.#refused.add(key);
      while (failure !== undefined && !this.#isStopped) {
        await pause(RETRY_MS);
        failure = await write();
      }
      this.#refused.delete(key);
      this.#outage.writes++;
      this.#outage.longestMs = Math.max(this.#outage.longestMs, nowMs() - sinceMs);
      if (this.#refused.size === 0 && !this.#isStopped) {
        const { writes, longestMs, reason } = this.#outage;
        this.#onOutage(writes, longestMs, reason);
        this.#outage = { writes: 0, longestMs: 0, reason: '' };
      }
    }
    this.#writing.delete(key);
  }

  /** @returns the error message, if it failed */
  async #counted(operation: () => Promise<unknown>): Promise<string | undefined> {
    try {
      await operation();
      this.#done.push(nowMs());
      return undefined;
    } catch (error) {
      if (!this.#isStopped) this.#failed.push(nowMs());
      return reasonOf(error);
    }
  }
}
