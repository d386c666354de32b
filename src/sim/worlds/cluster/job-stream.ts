/**
 * A job queue on a stream. A producer adds jobs, a consumer group reads, acknowledges and trims
 * them, and a plain reader tails the stream. Each has its own connection.
 *
 * Guarantee: every acknowledged job reaches both the group and the reader, and the group never gets
 * a job as new twice. The only exception is a failover that was allowed to lose the write or the
 * delivery.
 *
 * Entry ids come from clocks. After a failover loses the newest entries, a job may get a lower id
 * than theirs, and a consumer that has seen one of the lost ids skips it.
 */
import type { Reply } from '../../../base/resp/index.ts';
import type { Runtime } from '../../../base/runtime/index.ts';
import type { Router } from '../../../sdk/nodes/router.ts';
import { JobClient, PACE_MS, type JobOptions, type WhyKept } from './job-client.ts';
import { isList, valueIn } from './key-commands.ts';
import type { KeyRead } from './key-history.ts';
import type { TrackedWrite } from './shard-checker.ts';

const GROUP = 'workers';
const CONSUMER = 'one';
const FIELD = 'job';
/** In milliseconds. */
const WAIT = '100';
const LOWEST = '0-0';

interface Job {
  readonly write: TrackedWrite;
  readonly id: string;
}

interface Entry {
  readonly id: string;
  /** Undefined if the entry was trimmed. */
  readonly job: string | undefined;
}

export class JobStream extends JobClient {
  readonly #added = new Map<string, Job>();
  /** The ids of the added jobs that may not have been both taken and read yet. */
  readonly #needed = new Map<string, string>();
  /** Each job's deliveries to the group as a new entry. */
  readonly #deliveries = new Map<string, TrackedWrite[]>();
  readonly #taken = new Set<string>();
  readonly #read = new Set<string>();
  /** The ids that a consumer has advanced to, each with its job number. */
  readonly #reached: Array<{ readonly id: string; readonly number: number }> = [];
  #jobs = 0;
  #isAdding = false;
  #readUpTo = LOWEST;
  #takenUpTo = LOWEST;
  /** The final empty reads of the group and of the plain reader. */
  #emptied: KeyRead | undefined;
  #ended: KeyRead | undefined;

  constructor(options: JobOptions) {
    super(options, 'stream');
  }

  run(runtime: Runtime): void {
    this.#isAdding = false;
    this.withRouter(runtime, (router) => this.#add(runtime, router));
    this.withRouter(runtime, (router) => this.#join(runtime, router));
    this.withRouter(runtime, (router) => this.#tail(runtime, router));
  }

  get pending(): string | undefined {
    if (this.#emptied === undefined) return `${this.key} has unfinished jobs`;
    return this.#ended === undefined ? `${this.key} has not been read to its end` : undefined;
  }

  #add(runtime: Runtime, router: Router): void {
    const next = (): void => void runtime.timers.after(PACE_MS, () => this.#add(runtime, router));
    if (this.options.isOver()) return;
    if (!this.options.isOpen()) {
      next();
      return;
    }
    const job = `${this.options.name}.${(this.#jobs += 1)}`;
    const write = this.newWrite(job);
    this.#isAdding = true;
    this.call(router, ['XADD', this.key, '*', FIELD, job], (outcome) => {
      this.#isAdding = false;
      const id = outcome.kind === 'reply' ? valueIn(outcome.reply) : undefined;
      if (id !== undefined) {
        this.acknowledge(write);
        this.#added.set(job, { write, id });
        this.#needed.set(job, id);
      }
      next();
    });
  }

  /** The group may already exist, or may have been lost with its node. */
  #join(runtime: Runtime, router: Router): void {
    const request = ['XGROUP', 'CREATE', this.key, GROUP, '0', 'MKSTREAM'];
    this.call(router, request, () => this.#claimPending(runtime, router));
  }

  /** First claims the entries that were delivered but never acknowledged. */
  #claimPending(runtime: Runtime, router: Router): void {
    const isLast = this.options.isOver() && !this.#isAdding;
    const calledAtUs = this.options.simulation.queue.nowUs;
    const request = ['XAUTOCLAIM', this.key, GROUP, CONSUMER, '0', '0-0', 'COUNT', '10'];
    this.call(router, request, (outcome) => {
      if (outcome.kind !== 'reply') {
        runtime.timers.after(PACE_MS, () => this.#join(runtime, router));
        return;
      }
      const entries = isList(outcome.reply) ? entriesIn(outcome.reply[1]) : [];
      if (entries.length > 0) {
        this.#finish(router, entries, () => this.#claimPending(runtime, router));
      } else {
        this.#take(runtime, router, isLast ? calledAtUs : undefined);
      }
    });
  }

  /** @param lastFromUs the time since which no job can be added, or undefined if one still can */
  #take(runtime: Runtime, router: Router, lastFromUs: number | undefined): void {
    const write = this.newWrite(undefined);
    const request = ['XREADGROUP', 'GROUP', GROUP, CONSUMER, 'COUNT', '1', 'BLOCK', WAIT];
    this.call(router, [...request, 'STREAMS', this.key, '>'], (outcome) => {
      if (outcome.kind !== 'reply') {
        runtime.timers.after(PACE_MS, () => this.#join(runtime, router));
        return;
      }
      const entries = entriesOfOne(outcome.reply);
      for (const { job } of entries) {
        if (job === undefined) continue;
        this.acknowledge(write);
        this.#deliveries.set(job, [...(this.#deliveries.get(job) ?? []), write]);
      }
      if (entries.length > 0) {
        this.#finish(router, entries, () => this.#take(runtime, router, undefined));
      } else if (lastFromUs !== undefined) {
        this.#emptied = this.#seenFrom(lastFromUs);
      } else {
        runtime.timers.after(1, () => this.#claimPending(runtime, router));
      }
    });
  }

  /** Acknowledges the entries, and trims those that both consumers have seen. */
  #finish(router: Router, entries: readonly Entry[], next: () => void): void {
    for (const { id, job } of entries) {
      if (job !== undefined) this.#taken.add(job);
      this.#takenUpTo = later(this.#takenUpTo, id);
      this.#reach({ id, job });
    }
    this.call(router, ['XACK', this.key, GROUP, ...entries.map(({ id }) => id)], () => {
      if (this.#isAdding) next();
      else this.call(router, ['XTRIM', this.key, 'MINID', this.#neededFrom()], next);
    });
  }

  /** The lowest id that a consumer may not have seen yet. */
  #neededFrom(): string {
    let first = compare(this.#readUpTo, this.#takenUpTo) < 0 ? this.#readUpTo : this.#takenUpTo;
    for (const [job, id] of this.#needed) {
      if (this.#taken.has(job) && this.#read.has(job)) this.#needed.delete(job);
      else if (compare(id, first) < 0) first = id;
    }
    return first;
  }

  #tail(runtime: Runtime, router: Router): void {
    const isLast = this.options.isOver() && !this.#isAdding;
    const calledAtUs = this.options.simulation.queue.nowUs;
    const request = ['XREAD', 'BLOCK', WAIT, 'STREAMS', this.key, this.#readUpTo];
    this.call(router, request, (outcome) => {
      const entries = outcome.kind === 'reply' ? entriesOfOne(outcome.reply) : [];
      for (const { id, job } of entries) {
        this.#readUpTo = later(this.#readUpTo, id);
        this.#reach({ id, job });
        if (job !== undefined) this.#read.add(job);
      }
      const { simulation } = this.options;
      simulation.sometimes(entries.length > 0, 'cluster: a client reads what comes to a stream');
      if (outcome.kind === 'reply' && entries.length === 0 && isLast) {
        this.#ended = this.#seenFrom(calledAtUs);
        return;
      }
      const delayMs = outcome.kind === 'reply' ? 1 : PACE_MS;
      runtime.timers.after(delayMs, () => this.#tail(runtime, router));
    });
  }

  #reach({ id, job }: Entry): void {
    this.#reached.push({ id, number: job === undefined ? this.#jobs : numberOf(job) });
  }

  /** Whether an earlier job has already advanced a consumer past this id. */
  #isBehind(job: string, id: string): boolean {
    const own = numberOf(job);
    return this.#reached.some((other) => other.number < own && compare(id, other.id) <= 0);
  }

  #seenFrom(calledAtUs: number): KeyRead {
    return { calledAtUs, returnedAtUs: this.options.simulation.queue.nowUs, value: undefined };
  }

  fault(whyKept: WhyKept): string | undefined {
    for (const [job, [first, second]] of this.#deliveries) {
      if (second === undefined) continue;
      const { calledAtUs, returnedAtUs = calledAtUs } = second;
      const why = whyKept(first, { calledAtUs, returnedAtUs, value: job });
      if (why !== undefined) return `${job} of ${this.key} was delivered as new twice: ${why}`;
    }
    for (const [job, { write, id }] of this.#added) {
      if ((this.#taken.has(job) && this.#read.has(job)) || this.#isBehind(job, id)) continue;
      const missed = [
        { what: 'never delivered', had: this.#taken, seen: this.#emptied },
        { what: 'not read', had: this.#read, seen: this.#ended },
      ].find(({ had, seen }) => seen !== undefined && !had.has(job));
      const why = missed?.seen && whyKept(write, missed.seen);
      if (why !== undefined) return `${job}, ${id} of ${this.key}, was ${missed?.what}: ${why}`;
    }
    return undefined;
  }
}

/** The entries in the reply to a single-stream read. */
function entriesOfOne(reply: Reply): Entry[] {
  const [stream] = isList(reply) ? reply : [];
  return isList(stream) ? entriesIn(stream[1]) : [];
}

function entriesIn(reply: Reply): Entry[] {
  if (!isList(reply)) return [];
  return reply.filter(isList).map(([id, fields]) => ({
    id: valueIn(id) ?? LOWEST,
    job: isList(fields) ? valueIn(fields[1]) : undefined,
  }));
}

function compare(one: string, other: string): number {
  return (
    Number.parseInt(one, 10) - Number.parseInt(other, 10) || sequenceOf(one) - sequenceOf(other)
  );
}

const sequenceOf = (id: string): number => Number(id.slice(id.indexOf('-') + 1));

const numberOf = (job: string): number => Number(job.split('.')[1]);

const later = (one: string, other: string): string => (compare(one, other) < 0 ? other : one);
