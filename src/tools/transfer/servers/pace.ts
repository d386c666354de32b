/** Limits the rate of requests. One pace can be shared by the connections to several namespaces. */
import type { ClientRuntime } from '../../../base/runtime/index.ts';
import { sleep } from './retry.ts';

const BURSTS_PER_SECOND = 20;

export class Pace {
  /** The most requests to send at once. It is even, since a key is read with two. */
  readonly burst: number;
  readonly #runtime: ClientRuntime;
  readonly #perSecond: number;
  #freeAtUs = 0;

  constructor(runtime: ClientRuntime, perSecond: number) {
    this.#runtime = runtime;
    this.#perSecond = perSecond;
    this.burst = 2 * Math.ceil(perSecond / BURSTS_PER_SECOND / 2);
  }

  /** Resolves when this many requests may be sent. */
  async take(count: number): Promise<void> {
    const nowUs = this.#runtime.clock.monotonicUs();
    const startUs = Math.max(nowUs, this.#freeAtUs);
    this.#freeAtUs = startUs + (count * 1e6) / this.#perSecond;
    if (startUs > nowUs) await sleep(this.#runtime, (startUs - nowUs) / 1000);
  }
}
