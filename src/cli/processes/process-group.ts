/** Processes that start and end together. One that dies is started again. */
import type { Log, Timer } from '../../base/runtime/index.ts';
import { clock, timers } from '../../base/runtime/node/clock.ts';
import { LocalPart, type PartListener, type PartPlan } from './local-part.ts';

/** How soon one that has died is started again: later each time, unless it has served for long. */
const AGAIN_MS = 500;
const AGAIN_MS_MAX = 30_000;
const SERVED_US = 60_000_000;

/** What is remembered of one. */
interface Course {
  startedUs: number;
  waitMs: number;
  timer: Timer | undefined;
}

/** Steps for a group whose first stage is its own meta peer. */
export interface GroupHooks {
  afterFirstStage(): Promise<void>;
  /** Only after `afterFirstStage` has succeeded. */
  beforeStop(): Promise<void>;
}

export class ProcessGroup implements PartListener {
  readonly #stages: ReadonlyArray<readonly LocalPart[]>;
  readonly #log: Log;
  readonly #courses = new Map<LocalPart, Course>();
  readonly #shutdown = Promise.withResolvers<boolean>();
  #hooks: GroupHooks | undefined;
  #isStopping = false;

  /** @param stages in the order in which they start; they end the other way round */
  constructor(stages: ReadonlyArray<readonly PartPlan[]>, log: Log) {
    this.#stages = stages.map((plans) => plans.map((plan) => new LocalPart(plan, this)));
    this.#log = log;
  }

  /** @throws {CachectlError} where any of them cannot start: then none runs */
  async start(hooks?: GroupHooks): Promise<void> {
    try {
      for (const [index, parts] of this.#stages.entries()) {
        await Promise.all(parts.map(async (part) => this.#start(part)));
        if (index === 0) await hooks?.afterFirstStage();
        this.#hooks = hooks;
      }
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** Those of a stage together, so that none gives its shards to another that stops as well. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    for (const { timer } of this.#courses.values()) timer?.cancel();
    await this.#hooks?.beforeStop();
    for (const parts of this.#stages.toReversed()) {
      await Promise.all(parts.map(async (part) => part.stop()));
    }
  }

  /** Skips processes that are still starting: they have no handler for it yet. */
  signal(signal: NodeJS.Signals): void {
    for (const part of this.#stages.flat()) if (part.state === 'running') part.signal(signal);
  }

  /** After `stop`: the names of the cache nodes that did not end with exit code 0. */
  get failedNodes(): string[] {
    const nodes = this.#stages.flat().filter(({ plan }) => plan.role === 'node');
    return nodes.filter(({ hasEndedWell }) => !hasEndedWell).map(({ name }) => name);
  }

  /** Resolves when the node was asked to stop: with whether it is to save its data. */
  get dismissed(): Promise<boolean> {
    return this.#shutdown.promise;
  }

  onShutdown(isSaveWanted: boolean): void {
    this.#shutdown.resolve(isSaveWanted);
  }

  onWords(_: LocalPart, words: string): void {
    process.stderr.write(words);
  }

  onEnded(part: LocalPart, how: string): void {
    if (this.#isStopping) return;
    const course = this.#courseOf(part);
    const hasServed = clock.monotonicUs() - course.startedUs > SERVED_US;
    course.waitMs = hasServed ? AGAIN_MS : Math.min(AGAIN_MS_MAX, course.waitMs * 2);
    const { waitMs } = course;
    this.#log.write('error', `${part.name} exited; restarting it`, { how, waitMs });
    course.timer = timers.after(waitMs, () => {
      this.#start(part).catch((error: unknown) => this.onEnded(part, String(error)));
    });
  }

  async #start(part: LocalPart): Promise<void> {
    if (this.#isStopping) return;
    this.#courseOf(part).startedUs = clock.monotonicUs();
    await part.start();
  }

  #courseOf(part: LocalPart): Course {
    let course = this.#courses.get(part);
    if (course === undefined) {
      course = { startedUs: 0, waitMs: AGAIN_MS / 2, timer: undefined };
      this.#courses.set(part, course);
    }
    return course;
  }
}
