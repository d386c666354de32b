/** A process that pushes jobs to a queue, and repeats a push that fails. */
import type { CachectlError } from '../../../model/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import type { Reporting, ServiceClient } from './client.ts';
import type { Jobs } from './jobs.ts';
import { failureOf, type CallOutcome } from './recorder.ts';
import type { Queue } from './schema.ts';
import type { GroupTraffic } from './traffic.ts';
import { keepOpening, transportOf, type Route, type Transport } from './transport.ts';

export interface QueueClientOptions extends Reporting {
  readonly queue: Queue;
  readonly route: Route;
  readonly jobs: Jobs;
}

/** The pause before a push is repeated. */
const PUSH_AGAIN_MS = 500;

export class Producer implements ServiceClient {
  isReady = false;
  readonly #options: QueueClientOptions;
  readonly #traffic: GroupTraffic;
  #life: { readonly runtime: Runtime; readonly transport: Transport } | undefined;
  #hasBegun = false;
  #pushing = 0;

  constructor(options: QueueClientOptions, traffic: GroupTraffic) {
    this.#options = options;
    this.#traffic = traffic;
  }

  get isIdle(): boolean {
    return this.#pushing === 0;
  }

  run(runtime: Runtime): void {
    const transport = transportOf(runtime, this.#options.route);
    this.#life = { runtime, transport };
    this.#pushing = 0;
    // After a restart, traffic resumes with the first attempt to connect, whatever its outcome.
    let isToResume = this.#hasBegun;
    const resume = (): void => {
      if (isToResume) this.begin();
      isToResume = false;
    };
    const onOpen = (): void => {
      this.isReady = true;
      resume();
    };
    keepOpening(runtime, transport, onOpen, resume);
  }

  begin(): void {
    this.#hasBegun = true;
    const next = this.#traffic.nextCall(this.#options.nowUs());
    if (next === undefined || this.#life === undefined) return;
    const { runtime, transport } = this.#life;
    runtime.timers.after(next.afterUs / 1000, () => {
      this.#push(runtime, transport, next.call.bytes);
      this.begin();
    });
  }

  #push({ timers }: Runtime, transport: Transport, bytes: number): void {
    const { queue, jobs, nowUs, onCall, onCommand } = this.#options;
    const key = jobs.waitingKey;
    const payload = jobs.create(bytes);
    const atUs = nowUs();
    const end = (outcome: CallOutcome): void => {
      this.#pushing -= 1;
      onCall({ kind: 'through' }, atUs, outcome);
    };
    const attempt = (retriesLeft: number): void => {
      const sentUs = nowUs();
      const onReply = (): void => {
        onCommand(key, sentUs);
        jobs.acknowledged(payload);
        end('written');
      };
      const onError = (error: CachectlError): void => {
        onCommand(key, sentUs, error);
        if (retriesLeft === 0) end(failureOf(error));
        else timers.after(PUSH_AGAIN_MS, () => attempt(retriesLeft - 1));
      };
      transport.call(key, ['LPUSH', key, payload], queue.timeout, onReply, onError);
    };
    this.#pushing += 1;
    attempt(queue.retries);
  }
}
