/** Limits the rate of requests. One pace can be shared by the connections to several namespaces. */
import type { ClientRuntime } from '../../../base/runtime/index.ts';
import { sleep } from './retry.ts';

const BURSTS_PER_SECOND = 20;
/** What it takes to read a value with its expiry time. */
export const REQUESTS_PER_KEY = 3;

export class Pace {
  /** The most requests to send at once. A burst does not separate those of one key. */
  readonly burst: number;
  readonly #runtime: ClientRuntime;
  readonly #perSecond: number;
  #freeAtUs = 0;

  constructor(runtime: ClientRuntime, perSecond: number) {
    this.#runtime = runtime;
    this.#perSecond = perSecond;
    this.burst = REQUESTS_PER_KEY * Math.ceil(perSecond / BURSTS_PER_SECOND / REQUESTS_PER_KEY);
  }

  /** Resolves when this many requests may be sent. */
  async take(count: number): Promise<void> {
    const nowUs = this.#runtime.clock.monotonicUs();
    const startUs = Math.max(nowUs, this.#freeAtUs);
    this.#freeAtUs = startUs + (count * 1e6) / this.#perSecond;
    if (startUs > nowUs) await sleep(this.#runtime, (startUs - nowUs) / 1000);
  }
}
