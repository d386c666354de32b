/**
 * A process that takes one job at a time with a blocking command, as queue libraries do.
 *
 * - `pop` removes the job with `BRPOP`, so the job dies with its worker.
 * - `move` keeps it in an active list with `BLMOVE` until it is finished. Between jobs, workers
 *   return stalled jobs from that list to the queue.
 */
import type { CachectlError } from '../../../model/index.ts';
import type { Reply } from '../../../base/resp/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import type { ServiceClient } from './client.ts';
import type { QueueClientOptions } from './producer.ts';
import { keepOpening, RETRY_MS, transportOf, type Transport } from './transport.ts';

const BLOCK_MS = 500;
const REDELIVER_MS = 2000;
/** How often the active list is checked within the redelivery time. */
const SWEEPS = 4;
/** Jobs per command when the lists are read at the end. */
const PAGE = 100;
const PAGE_TIMEOUT_MS = 5000;
const REQUEUE =
  "if redis.call('LREM', KEYS[1], 1, ARGV[1]) == 1 then redis.call('RPUSH', KEYS[2], ARGV[1]) end";

const textsOf = (reply: Reply): string[] =>
  [reply]
    .flat()
    .flatMap((item) => (item instanceof Uint8Array ? Buffer.from(item).toString() : []));

export class Worker implements ServiceClient {
  isReady = false;
  /** Whether it has stopped taking jobs, and has none in progress. */
  isIdle = false;
  /** Why its last command failed. */
  lastError = 'no error';
  readonly #options: QueueClientOptions;
  readonly #isOver: () => boolean;
  #life: { readonly runtime: Runtime; readonly transport: Transport } | undefined;
  #sweptUs = 0;

  constructor(options: QueueClientOptions, isOver: () => boolean) {
    this.#options = options;
    this.#isOver = isOver;
  }

  run(runtime: Runtime): void {
    this.isIdle = false;
    this.#connect(runtime, () => {
      this.isReady = true;
      this.#next();
    });
  }

  /** Does nothing: a worker waits for jobs as soon as it is connected. */
  begin(): void {}

  /** Reports the jobs that are still in the lists. To be called once all clients are idle. */
  countLeft(done: () => void): void {
    const { jobs } = this.#options;
    const read = (key: string, from: number, then: () => void): void => {
      const args = ['LRANGE', key, String(from), String(from + PAGE - 1)];
      const onPage = (reply: Reply): void => {
        const page = textsOf(reply);
        for (const payload of page) jobs.isLeft(payload);
        if (page.length < PAGE) then();
        else read(key, from + PAGE, then);
      };
      this.#ask(args, onPage, () => read(key, from, then), PAGE_TIMEOUT_MS);
    };
    read(jobs.waitingKey, 0, () => read(jobs.activeKey, 0, done));
  }

  #connect(runtime: Runtime, then: () => void): void {
    const transport = transportOf(runtime, this.#options.route);
    this.#life = { runtime, transport };
    keepOpening(runtime, transport, then, ({ message }) => (this.lastError = message));
  }

  #next(): void {
    const { queue, nowUs } = this.#options;
    const { take, redeliver = REDELIVER_MS } = queue;
    if (this.#isOver()) this.isIdle = true;
    else if (take === 'move' && nowUs() >= this.#sweptUs + (redeliver * 1000) / SWEEPS)
      this.#sweep(redeliver);
    else this.#take();
  }

  #take(): void {
    const { queue, jobs } = this.#options;
    const seconds = String(BLOCK_MS / 1000);
    const args =
      queue.take === 'pop'
        ? ['BRPOP', jobs.waitingKey, seconds]
        : ['BLMOVE', jobs.waitingKey, jobs.activeKey, 'RIGHT', 'LEFT', seconds];
    const onReply = (reply: Reply): void => {
      const payload = textsOf(reply).at(-1);
      if (payload === undefined) {
        this.#next();
        return;
      }
      jobs.started(payload);
      this.#life?.runtime.timers.after(queue.work, () => {
        jobs.finished(payload);
        if (queue.take === 'pop') this.#next();
        else this.#remove(payload);
      });
    };
    this.#ask(args, onReply, () => this.#next(), BLOCK_MS + queue.timeout);
  }

  #remove(payload: string): void {
    const args = ['LREM', this.#options.jobs.activeKey, '1', payload];
    this.#ask(
      args,
      () => this.#next(),
      () => this.#remove(payload),
    );
  }

  #sweep(afterMs: number): void {
    const { jobs, nowUs } = this.#options;
    // Always take a job next: otherwise slow sweeps could starve the queue.
    const next = (): void => this.#take();
    const requeue = ([payload, ...rest]: readonly string[]): void => {
      if (payload === undefined) {
        next();
        return;
      }
      const args = ['EVAL', REQUEUE, '2', jobs.activeKey, jobs.waitingKey, payload];
      this.#ask(args, () => requeue(rest), next);
    };
    this.#sweptUs = nowUs();
    const onActive = (reply: Reply): void => requeue(jobs.stalledAmong(textsOf(reply), afterMs));
    this.#ask(['LRANGE', jobs.activeKey, '0', '-1'], onActive, next);
  }

  /** @param again called after a failure, when the next command may be sent */
  #ask(
    args: readonly string[],
    then: (reply: Reply) => void,
    again: () => void,
    timeoutMs = this.#options.queue.timeout,
  ): void {
    if (this.#life === undefined) return;
    const { runtime, transport } = this.#life;
    const onError = ({ code, message }: CachectlError): void => {
      this.lastError = message;
      runtime.timers.after(RETRY_MS, () => {
        // A command that timed out could still take a job, so its connection is closed.
        if (code === 'ERR_CACHECTL_TIMEOUT') transport.close(() => this.#connect(runtime, again));
        else again();
      });
    };
    transport.call(this.#options.jobs.waitingKey, args, timeoutMs, then, onError);
  }
}
