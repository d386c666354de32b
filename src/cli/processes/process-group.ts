/** Processes that start and stop together. One that dies is restarted. */
import type { Log, Timer } from '../../base/runtime/index.ts';
import { clock, timers } from '../../base/runtime/node/clock.ts';
import { LocalPart, type PartListener, type PartPlan } from './local-part.ts';

/** The restart backoff, which is reset once a process has run for `SERVED_US`. */
const RESTART_MS = 500;
const RESTART_MS_MAX = 30_000;
const SERVED_US = 60_000_000;

/** The restart state of one process. */
interface Backoff {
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
  /** After `stop`: the names of the proxies that it did not end with exit code 0. */
  failedProxies: readonly string[] = [];
  readonly #stages: ReadonlyArray<readonly LocalPart[]>;
  readonly #log: Log;
  readonly #backoffs = new Map<LocalPart, Backoff>();
  readonly #shutdown = Promise.withResolvers<boolean>();
  #hooks: GroupHooks | undefined;
  #isStopping = false;

  /** @param stages in start order; they stop in reverse order */
  constructor(stages: ReadonlyArray<readonly PartPlan[]>, log: Log) {
    this.#stages = stages.map((plans) => plans.map((plan) => new LocalPart(plan, this)));
    this.#log = log;
  }

  /** @throws {CachectlError} if any process cannot start; all are then stopped */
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

  /** Stops each stage at once, so that no node hands its shards to another that is stopping. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    for (const { timer } of this.#backoffs.values()) timer?.cancel();
    // Proxies need their nodes until they have delivered the last reply.
    const proxies = this.#withRole('proxy').filter(({ state }) => state === 'running');
    await Promise.all(proxies.map(async (part) => part.stop()));
    this.failedProxies = namesOfFailed(proxies);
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
    return namesOfFailed(this.#withRole('node'));
  }

  #withRole(role: PartPlan['role']): LocalPart[] {
    return this.#stages.flat().filter(({ plan }) => plan.role === role);
  }

  /** Resolves when the node is asked to stop, with whether it should save its data. */
  get dismissed(): Promise<boolean> {
    return this.#shutdown.promise;
  }

  onShutdown(isSaveWanted: boolean): void {
    this.#shutdown.resolve(isSaveWanted);
  }

  onMessage(_: LocalPart, output: string): void {
    process.stderr.write(output);
  }

  onEnded(part: LocalPart, how: string): void {
    if (this.#isStopping) return;
    const backoff = this.#backoffOf(part);
    const hasServed = clock.monotonicUs() - backoff.startedUs > SERVED_US;
    backoff.waitMs = hasServed ? RESTART_MS : Math.min(RESTART_MS_MAX, backoff.waitMs * 2);
    const { waitMs } = backoff;
    this.#log.write('error', `${part.name} exited; restarting it`, { how, waitMs });
    backoff.timer = timers.after(waitMs, () => {
      this.#start(part).catch((error: unknown) => this.onEnded(part, String(error)));
    });
  }

  async #start(part: LocalPart): Promise<void> {
    if (this.#isStopping) return;
    this.#backoffOf(part).startedUs = clock.monotonicUs();
    await part.start();
  }

  #backoffOf(part: LocalPart): Backoff {
    let backoff = this.#backoffs.get(part);
    if (backoff === undefined) {
      backoff = { startedUs: 0, waitMs: RESTART_MS / 2, timer: undefined };
      this.#backoffs.set(part, backoff);
    }
    return backoff;
  }
}

const namesOfFailed = (parts: readonly LocalPart[]): string[] =>
  parts.filter(({ hasEndedWell }) => !hasEndedWell).map(({ name }) => name);
