/** Plays planned steps against a live cluster in real time, and tracks what became of each. */
import { asShardId } from '../../model/ids.ts';
import { setTimeout as sleep } from 'node:timers/promises';
import { clock } from '../../base/runtime/node/clock.ts';
import { formatDuration } from '../../model/quantities.ts';
import type { StepOperation } from '../../sim/scenarios/service/steps/step.ts';
import { retrying, type LiveAdmin } from './admin.ts';
import type { LiveCluster } from './cluster.ts';
import type { LinkFault } from './link-faults.ts';
import { slotOfName } from '../../sim/scenarios/service/topology.ts';
import { type LiveFault, type PlannedStep } from './plan.ts';
import { READY_MS_MAX } from './provision.ts';
import type { LiveTraffic } from './traffic.ts';

/** How long a refused admin request is retried: elections and failure detection take time. */
const RETRY_MS_MAX = 10_000;

export interface TimelineOptions {
  readonly steps: readonly PlannedStep[];
  readonly lastsMs: number;
  readonly cluster: LiveCluster;
  readonly admin: LiveAdmin;
  readonly traffic: LiveTraffic | undefined;
  /** Stops the timeline. Faults that are in effect then stay. */
  readonly signal: AbortSignal;
  readonly say: (message: string) => void;
  /** Awaited when the first step is due. */
  readonly beforeSteps: () => Promise<void>;
}

type Progress = 'started' | 'finished' | { readonly failure: string };

export class Timeline {
  readonly #options: TimelineOptions;
  readonly #progress = new Map<PlannedStep, Progress>();
  /** Nodes that are joining. Admin requests wait for them, because a real start takes seconds. */
  readonly #joins: Array<Promise<unknown>> = [];
  #beganUs: number | undefined;

  constructor(options: TimelineOptions) {
    this.#options = options;
  }

  /** Adds the nodes that join at 0s, so that their start-up time does not delay later steps. */
  async prepare(): Promise<void> {
    const early = this.#options.steps.filter(
      ({ atMs, operations }) => atMs === 0 && operations.some(({ kind }) => kind === 'join'),
    );
    await Promise.all(early.map(async (step) => this.#play(step)));
  }

  /** Resolves when the scenario's time is over and all steps have ended, or when it is stopped. */
  async play(): Promise<void> {
    const { steps, lastsMs, signal } = this.#options;
    this.#beganUs = clock.monotonicUs();
    const playing: Array<Promise<void>> = [];
    try {
      for (const step of steps.filter((each) => !this.#progress.has(each))) {
        await this.#until(step.atMs);
        if (playing.length === 0) await this.#options.beforeSteps();
        playing.push(this.#play(step));
      }
      await Promise.all([...playing, this.#until(lastsMs)]);
      this.#say('the timeline has ended');
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  /** One line for each step that has not been played in full. */
  shortfalls(): string[] {
    return this.#options.steps.flatMap((step) => {
      const progress = this.#progress.get(step);
      if (progress === 'finished') return [];
      const name = `${step.label} at ${formatDuration(step.atMs)}`;
      if (progress === undefined) return `not played: ${name}`;
      return progress === 'started'
        ? `not finished: ${name}`
        : `failed: ${name}: ${progress.failure}`;
    });
  }

  async #play(step: PlannedStep): Promise<void> {
    const { signal } = this.#options;
    this.#progress.set(step, 'started');
    this.#say(step.label);
    try {
      const found = new Map<string, string>();
      for (const role of rolesOf(step)) found.set(role, await this.#holderOf(role));
      const resolve = (name: string): string => found.get(name) ?? name;
      await Promise.all(step.faults.map(async (fault) => this.#inject(fault, resolve)));
      // In sequence, so that a rolling restart never has two processes down.
      for (const operation of step.operations) {
        if (operation.afterMs !== undefined) await this.#until(step.atMs + operation.afterMs);
        await this.#perform(operation);
      }
      signal.throwIfAborted();
      this.#progress.set(step, 'finished');
    } catch (error) {
      if (signal.aborted) return;
      const failure = error instanceof Error ? error.message : String(error);
      this.#progress.set(step, { failure });
      this.#say(`${step.label} failed: ${failure}`);
    }
  }

  async #inject(fault: LiveFault, resolve: (name: string) => string): Promise<void> {
    const { cluster } = this.#options;
    switch (fault.kind) {
      case 'crash':
        await Promise.all(fault.peers.map(async (peer) => this.#crash(resolve(peer), fault)));
        return;
      case 'pause': {
        const name = resolve(fault.peer);
        await cluster.signal(name, 'SIGSTOP');
        await this.#wait(fault.forMs);
        await cluster.signal(name, 'SIGCONT');
        this.#say(`${name} resumes`);
        return;
      }
      case 'isolate': {
        const name = resolve(fault.peer);
        await this.#impair(isolationOf(name, fault.direction), fault.forMs);
        this.#say(`${name} is no longer isolated`);
        return;
      }
      case 'cut':
        await this.#impair(linksOf(fault.links, resolve), fault.forMs);
        this.#say('the partition heals');
        return;
      case 'slowLinks': {
        const delayMs = fault.extraUs / 1000;
        const links = linksOf(fault.links, resolve).map((link) => ({ ...link, delayMs }));
        await this.#impair(links, fault.forMs);
        this.#say('the network is no longer slow');
      }
    }
  }

  /** A machine without power is silent and closes no connection, so its process is frozen. */
  async #crash(name: string, { how, restartMs }: Extract<LiveFault, { kind: 'crash' }>) {
    const { cluster, lastsMs } = this.#options;
    const heal = how === 'power' ? cluster.impair(isolationOf(name, 'both')) : undefined;
    if (heal === undefined) await cluster.stopMember(name, 'SIGKILL');
    else await cluster.signal(name, 'SIGSTOP');
    if (restartMs > lastsMs) return;
    await this.#wait(restartMs);
    if (heal !== undefined) await cluster.stopMember(name, 'SIGKILL');
    heal?.();
    await this.#restart(name);
  }

  async #perform(operation: StepOperation): Promise<void> {
    const { cluster, admin, traffic } = this.#options;
    switch (operation.kind) {
      case 'ask':
        await this.#request(async () => {
          const { method, body } = operation;
          const isDone = method === 'meta.transfer-leader' && body['to'] === (await admin.leader());
          if (!isDone) await admin.call(method, body);
        });
        return;
      case 'rebalance':
        await this.#request(async () => {
          const { plan } = await admin.ask('rebalance.plan', {});
          await admin.ask('rebalance.apply', { plan });
        });
        return;
      case 'split': {
        const { shard } = operation;
        const selection = shard === undefined ? { all: true } : { shard: asShardId(shard) };
        let ifShards: number | undefined;
        await this.#request(async () => {
          const { shardsBefore } = await admin.ask('shard.plan-split', selection);
          // An attempt whose reply was lost may have succeeded.
          ifShards ??= shardsBefore;
          if (shardsBefore === ifShards) await admin.ask('shard.split', { ...selection, ifShards });
        });
        return;
      }
      case 'join': {
        const joining = this.#join(operation.node);
        this.#joins.push(joining);
        await joining;
        return;
      }
      case 'stop':
        await cluster.stopMember(operation.node, 'SIGTERM');
        this.#say(`${operation.node} has shut down`);
        await this.#wait(operation.restartMs);
        await this.#restart(operation.node);
        return;
      case 'lose-reply':
        // Refused by `planTimeline`, since it selects clients.
        return;
      case 'expire':
      case 'burst':
      case 'origin':
        await traffic?.perform(operation);
    }
  }

  async #join(name: string): Promise<void> {
    const { cluster, admin, signal } = this.#options;
    await cluster.startMember(name);
    await retrying(READY_MS_MAX, signal, async () => admin.ask('node.show', { node: name }));
    this.#say(`${name} has joined`);
  }

  async #restart(name: string): Promise<void> {
    await this.#options.cluster.startMember(name);
    this.#say(`${name} has restarted`);
  }

  async #request(send: () => Promise<void>): Promise<void> {
    await Promise.allSettled(this.#joins);
    await retrying(RETRY_MS_MAX, this.#options.signal, send);
  }

  async #holderOf(role: string): Promise<string> {
    const { admin, signal } = this.#options;
    const slot = slotOfName(role);
    const name = await retrying(RETRY_MS_MAX, signal, async () =>
      slot === undefined ? admin.leader() : admin.primaryOf(slot),
    );
    this.#say(`the ${slot === undefined ? 'leader' : 'primary'} is ${name}`);
    return name;
  }

  async #impair(faults: readonly LinkFault[], forMs: number): Promise<void> {
    const heal = this.#options.cluster.impair(faults);
    await this.#wait(forMs);
    heal();
  }

  get #elapsedMs(): number {
    return this.#beganUs === undefined ? 0 : (clock.monotonicUs() - this.#beganUs) / 1000;
  }

  #until(atMs: number): Promise<void> {
    return this.#wait(Math.max(0, atMs - this.#elapsedMs));
  }

  #wait(durationMs: number): Promise<void> {
    return sleep(durationMs, undefined, { signal: this.#options.signal });
  }

  #say(message: string): void {
    if (this.#options.signal.aborted) return;
    this.#options.say(`[${(this.#elapsedMs / 1000).toFixed(1).padStart(5)}s] ${message}`);
  }
}

/** The names in a step that are resolved when it runs, such as `@leader`. */
const rolesOf = ({ faults }: PlannedStep): Set<string> =>
  new Set(
    faults
      .flatMap((fault) =>
        'links' in fault ? fault.links : 'peers' in fault ? fault.peers : fault.peer,
      )
      .flatMap((names) => names.split(/[~>]/))
      .filter((name) => name.startsWith('@')),
  );

function isolationOf(name: string, direction: 'in' | 'out' | 'both'): LinkFault[] {
  return [
    ...(direction === 'in' ? [] : [{ from: name, to: undefined }]),
    ...(direction === 'out' ? [] : [{ from: undefined, to: name }]),
  ];
}

/** @param links `n1>n2` for one direction, or `n1~n2` for both */
function linksOf(links: readonly string[], resolve: (name: string) => string): LinkFault[] {
  return links.flatMap((link) => {
    const [from, to] = link.split(/[~>]/).map(resolve);
    if (from === to) return [];
    return link.includes('~')
      ? [
          { from, to },
          { from: to, to: from },
        ]
      : [{ from, to }];
  });
}
