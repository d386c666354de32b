/** Threads for the trials of a drill. The main thread stays free for signals and progress. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Impacts, Trial } from '../scenarios/drill/index.ts';

export class DrillPool implements AsyncDisposable {
  /** The number of completed trials. */
  finished = 0;
  readonly #threadsMax: number;
  readonly #workers: Worker[] = [];
  readonly #idle: Worker[] = [];
  readonly #waiting: Array<(worker: Worker) => void> = [];

  constructor(threadsMax: number) {
    this.#threadsMax = threadsMax;
  }

  async run(trial: Trial): Promise<Impacts> {
    const worker = await this.#take();
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a worker has no origin
    worker.postMessage(trial);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- sent by `drill-worker.ts`
    const [impacts] = (await once(worker, 'message')) as [Impacts];
    this.finished++;
    const next = this.#waiting.shift();
    if (next === undefined) this.#idle.push(worker);
    else next(worker);
    return impacts;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#workers.map(async (worker) => worker.terminate()));
  }

  async #take(): Promise<Worker> {
    const idle = this.#idle.pop();
    if (idle !== undefined) return idle;
    if (this.#workers.length >= this.#threadsMax) {
      return new Promise((resolve) => this.#waiting.push(resolve));
    }
    const file = import.meta.url.endsWith('.ts') ? './drill-worker.ts' : './drill-worker.js';
    const worker = new Worker(new URL(file, import.meta.url));
    this.#workers.push(worker);
    return worker;
  }
}
