/** A live cluster with its tenants, traffic and timeline: all of a run but the user's command. */
import { setMaxListeners } from 'node:events';
import type { ServiceFile } from '../../sim/scenarios/service/schema.ts';
import { LiveAdmin } from './admin.ts';
import { LiveCluster } from './cluster.ts';
import { Guardian } from './guardian.ts';
import { planTimeline, type PlannedStep } from './plan.ts';
import { provision, type Secrets } from './provision.ts';
import { Timeline } from './timeline.ts';
import { LiveTraffic } from './traffic.ts';
import { readSuccesses, successesBetween, type Successes } from './use.ts';

export interface LiveScenarioOptions {
  readonly service: ServiceFile;
  /** The seed of the scenario's own traffic; undefined to generate none. */
  readonly trafficSeed: number | undefined;
  /** Whether to count the commands for `successes`. */
  readonly countsCommands?: boolean;
  /** The path of `bin/cachectl.js`. */
  readonly program: string;
  readonly say: (message: string) => void;
  readonly warn: (message: string) => void;
}

export class LiveScenario implements AsyncDisposable {
  readonly guardian: Guardian;
  readonly cluster: LiveCluster;
  /** These three are set by `start`. */
  secrets: Secrets = new Map();
  admin: LiveAdmin | undefined;
  traffic: LiveTraffic | undefined;
  readonly #options: LiveScenarioOptions;
  readonly #steps: readonly PlannedStep[];
  readonly #controller = new AbortController();
  #timeline: Timeline | undefined;
  #successesBefore: Successes = new Map();

  /** @throws {CachectlError} before anything is started, if the scenario cannot be played */
  constructor(options: LiveScenarioOptions) {
    this.#options = options;
    this.#steps = planTimeline(options.service, options.trafficSeed !== undefined);
    // Every step in progress waits on it.
    setMaxListeners(0, this.#controller.signal);
    this.guardian = new Guardian(options.program, options.warn);
    this.cluster = new LiveCluster({ ...options, guardian: this.guardian });
  }

  /** Resolves once clients can use the cluster. */
  async start(): Promise<void> {
    const { service, trafficSeed: seed, say } = this.#options;
    const { signal } = this.#controller;
    const { cluster } = this;
    await cluster.start();
    signal.throwIfAborted();
    const admin = new LiveAdmin(cluster.addresses('meta'));
    this.admin = admin;
    const secrets = await provision(service, cluster, admin, signal);
    this.secrets = secrets;
    signal.throwIfAborted();
    const traffic =
      seed === undefined ? undefined : new LiveTraffic({ service, seed, cluster, secrets });
    this.traffic = traffic;
    const steps = this.#steps;
    const count = async (): Promise<void> => {
      if (this.#options.countsCommands === true)
        this.#successesBefore = await readSuccesses(cluster);
    };
    this.#timeline = new Timeline({
      steps,
      lastsMs: service.lasts,
      cluster,
      admin,
      traffic,
      signal,
      say,
      beforeSteps: count,
    });
    await count();
    await this.#timeline.prepare();
    await traffic?.warmUp(signal);
  }

  /** Resolves when the timeline has ended, or is stopped. */
  async play(): Promise<void> {
    if (this.#controller.signal.aborted) return;
    this.traffic?.begin();
    await this.#timeline?.play();
  }

  /** Stops the timeline and the traffic. The cluster stays as it is. */
  stop(): void {
    this.#controller.abort();
    this.traffic?.close();
  }

  /** One line for each step that has not been played in full. */
  shortfalls(): string[] {
    return this.#timeline?.shortfalls() ?? [];
  }

  /** The commands on data that have succeeded since the first step, at least. */
  async successes(): Promise<number> {
    return successesBetween(this.#successesBefore, await readSuccesses(this.cluster));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.stop();
    this.admin?.close();
    await this.cluster.close();
    await this.guardian.close();
  }
}
