/**
 * A job queue on a list. One connection pushes jobs one at a time, while another blocks on `BLPOP`.
 *
 * Guarantee: every acknowledged job is popped exactly once. A lost or duplicated job requires a
 * failover that was allowed to lose the push or the pop. Each pop with an unknown outcome may
 * account for one missing job.
 */
import type { Reply } from '../../../base/resp/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import type { Router } from '../../../sdk/nodes/router.ts';
import { JobClient, PACE_MS, type JobOptions } from './job-client.ts';
import { isList, valueIn } from './key-commands.ts';
import type { KeyRead } from './key-history.ts';
import type { TrackedWrite } from './shard-checker.ts';

/** The `BLPOP` timeout, in seconds. */
const WAIT = '0.1';

export class Queue extends JobClient {
  readonly #pushes = new Map<string, TrackedWrite>();
  readonly #pops = new Map<string, TrackedWrite[]>();
  #jobs = 0;
  /** The number of pops with an unknown outcome. */
  #unknown = 0;
  /** Whether a pop is in flight. If the process ends, its outcome is unknown. */
  #isPopping = false;
  #isPushing = false;
  /** The final read that found the queue empty. */
  #emptied: KeyRead | undefined;

  constructor(options: JobOptions) {
    super(options, 'queue');
  }

  run(runtime: Runtime): void {
    if (this.#isPopping) this.#unknown += 1;
    this.#isPopping = false;
    this.#isPushing = false;
    this.withRouter(runtime, (router) => this.#push(runtime, router));
    this.withRouter(runtime, (router) => this.#pop(runtime, router));
  }

  get pending(): string | undefined {
    return this.#emptied === undefined ? `${this.key} has not been emptied yet` : undefined;
  }

  #push(runtime: Runtime, router: Router): void {
    const next = (): void => void runtime.timers.after(PACE_MS, () => this.#push(runtime, router));
    if (this.options.isOver()) return;
    if (!this.options.isOpen()) {
      next();
      return;
    }
    const job = `${this.options.name}.${(this.#jobs += 1)}`;
    const write = this.newWrite(job);
    this.#isPushing = true;
    this.call(router, ['RPUSH', this.key, job], (outcome) => {
      this.#isPushing = false;
      if (outcome.kind === 'reply') {
        this.acknowledge(write);
        this.#pushes.set(job, write);
      }
      next();
    });
  }

  #pop(runtime: Runtime, router: Router): void {
    const isLast = this.options.isOver() && !this.#isPushing;
    const write = this.newWrite(undefined);
    this.#isPopping = true;
    // Block on lists in several slots if the tenant keeps all its keys in one shard.
    const others = this.account.slot === undefined ? [] : [`${this.key}:urgent`];
    this.call(router, ['BLPOP', ...others, this.key, WAIT], (outcome) => {
      this.#isPopping = false;
      const job = outcome.kind === 'reply' ? jobIn(outcome.reply) : undefined;
      if (outcome.kind === 'unknown') this.#unknown += 1;
      if (job !== undefined) {
        this.acknowledge(write);
        this.#pops.set(job, [...(this.#pops.get(job) ?? []), write]);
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
        this.#pop(runtime, router),
      );
    });
  }

  /**
   * @param whyKept why a read must see a write, or undefined if the loss was allowed
   * @returns the violation, if any
   */
  fault(whyKept: (write: TrackedWrite, read: KeyRead) => string | undefined): string | undefined {
    const emptied = this.#emptied;
    if (emptied === undefined) return undefined;
    for (const [job, pops] of this.#pops) {
      const [first, second] = pops;
      if (pops.length === 1) continue;
      const { calledAtUs, returnedAtUs = calledAtUs } = second;
      const why = whyKept(first, { calledAtUs, returnedAtUs, value: job });
      if (why !== undefined) return `${job} was taken from ${this.key} twice: ${why}`;
    }
    const missing = [...this.#pushes]
      .filter(([job]) => !this.#pops.has(job))
      .map(([job, write]) => ({ job, why: whyKept(write, emptied) }))
      .filter(({ why }) => why !== undefined);
    if (missing.length <= this.#unknown) return undefined;
    const [{ job, why }] = missing;
    return (
      `${missing.length} jobs were pushed to ${this.key} and never popped, with ${this.#unknown} ` +
      `pops of unknown outcome. The first is ${job}: ${why}`
    );
  }
}

function jobIn(reply: Reply): string | undefined {
  return isList(reply) ? valueIn(reply[1]) : undefined;
}
