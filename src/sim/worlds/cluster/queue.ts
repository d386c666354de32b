/**
 * A queue of jobs in a list, as services have them: a client's process puts jobs in one by one, and takes
 * them out by `BLPOP`, which waits for them. Two connections do that at once.
 *
 * Promise: each job that was acknowledged is taken once. A job that nobody has got, and one that was got
 * twice, need a failover that was allowed to lose the write or the taking. A taking of which nobody knows
 * what came may have taken a job with it.
 */
import type { Reply } from '../../../base/resp/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import type { Router } from '../../../sdk/nodes/router.ts';
import { JobClient, PACE_MS, type JobOptions } from './job-client.ts';
import { isList, valueIn } from './key-commands.ts';
import type { KeyRead } from './key-history.ts';
import type { TrackedWrite } from './shard-judge.ts';

/** In seconds, as `BLPOP` has it. */
const WAIT = '0.1';

export class Queue extends JobClient {
  readonly #puts = new Map<string, TrackedWrite>();
  readonly #takings = new Map<string, TrackedWrite[]>();
  #jobs = 0;
  /** Takings of which nobody knows what came. */
  #unknown = 0;
  /** Whether one was under way when the process ended. */
  #isTaking = false;
  #isPutting = false;
  /** When it was found empty for good. */
  #emptied: KeyRead | undefined;

  constructor(options: JobOptions) {
    super(options, 'queue');
  }

  /** The program of its process, beside others. */
  run(runtime: Runtime): void {
    if (this.#isTaking) this.#unknown += 1;
    this.#isTaking = false;
    this.#isPutting = false;
    this.withRouter(runtime, (router) => this.#put(runtime, router));
    this.withRouter(runtime, (router) => this.#take(runtime, router));
  }

  /** Why it is not done; undefined: all jobs are taken. */
  get pending(): string | undefined {
    return this.#emptied === undefined ? `${this.key} has not been emptied yet` : undefined;
  }

  #put(runtime: Runtime, router: Router): void {
    const goOn = (): void => void runtime.timers.after(PACE_MS, () => this.#put(runtime, router));
    if (this.options.isOver()) return;
    if (!this.options.isOpen()) {
      goOn();
      return;
    }
    const job = `${this.options.name}.${(this.#jobs += 1)}`;
    const write = this.newWrite(job);
    this.#isPutting = true;
    this.call(router, ['RPUSH', this.key, job], (outcome) => {
      this.#isPutting = false;
      if (outcome.kind === 'reply') {
        this.acknowledge(write);
        this.#puts.set(job, write);
      }
      goOn();
    });
  }

  #take(runtime: Runtime, router: Router): void {
    const isLast = this.options.isOver() && !this.#isPutting;
    const write = this.newWrite(undefined);
    this.#isTaking = true;
    // Lists of several slots, where all keys are in one shard.
    const others = this.account.slot === undefined ? [] : [`${this.key}:urgent`];
    this.call(router, ['BLPOP', ...others, this.key, WAIT], (outcome) => {
      this.#isTaking = false;
      const job = outcome.kind === 'reply' ? jobIn(outcome.reply) : undefined;
      if (outcome.kind === 'unknown') this.#unknown += 1;
      if (job !== undefined) {
        this.acknowledge(write);
        this.#takings.set(job, [...(this.#takings.get(job) ?? []), write]);
        this.options.simulation.sometimes(
          (write.returnedAtUs ?? 0) > write.calledAtUs + 50_000,
          'cluster: a client gets what it has waited for',
        );
      } else if (outcome.kind === 'reply' && isLast) {
        const { nowUs } = this.options.simulation.queue;
        this.#emptied = { calledAtUs: write.calledAtUs, returnedAtUs: nowUs, value: undefined };
        return;
      }
      runtime.timers.after(outcome.kind === 'reply' ? 1 : PACE_MS, () =>
        this.#take(runtime, router),
      );
    });
  }

  /**
   * @param whyKept why a write may not be missing by the time of a read; undefined where it may
   * @returns what is wrong
   */
  fault(whyKept: (write: TrackedWrite, read: KeyRead) => string | undefined): string | undefined {
    const emptied = this.#emptied;
    if (emptied === undefined) return undefined;
    for (const [job, takings] of this.#takings) {
      const [first, second] = takings;
      if (takings.length === 1) continue;
      const { calledAtUs, returnedAtUs = calledAtUs } = second;
      const why = whyKept(first, { calledAtUs, returnedAtUs, value: job });
      if (why !== undefined) return `${job} was taken from ${this.key} twice: ${why}`;
    }
    const missing = [...this.#puts]
      .filter(([job]) => !this.#takings.has(job))
      .map(([job, write]) => ({ job, why: whyKept(write, emptied) }))
      .filter(({ why }) => why !== undefined);
    if (missing.length <= this.#unknown) return undefined;
    const [{ job, why }] = missing;
    return (
      `${missing.length} jobs were put into ${this.key} and taken by nobody, with ${this.#unknown} ` +
      `takings of which nobody knows. The first is ${job}: ${why}`
    );
  }
}

function jobIn(reply: Reply): string | undefined {
  return isList(reply) ? valueIn(reply[1]) : undefined;
}
