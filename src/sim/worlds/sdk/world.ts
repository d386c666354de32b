/**
 * The SDK world: the whole cluster under all faults, and service processes that use it through the
 * SDK in front of an origin. The services have faults too.
 */
import type { Draws } from '../../kernel/keyed-random.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import type { BuildHooks, Oracle, Subject, World } from '../../runner/world.ts';
import { nodeAddress } from '../cluster/parts.ts';
import { isNode } from '../cluster/scenario.ts';
import { ClusterSubject, clusterWorld } from '../cluster/world.ts';
import { Checker } from './checker.ts';
import { Origin } from './origin.ts';
import { ServiceProcess } from './process.ts';
import {
  callsOf,
  clusterPart,
  drawSdkScenario,
  isService,
  keyOf,
  SDK_WORLD,
  sdkOperation,
  sdkOptions,
  type SdkOperation,
  type SdkOptions,
  type SdkScenario,
} from './scenario.ts';
import type { CallKind, ServiceCall, Traffic } from './types.ts';

const ORACLES = [
  ...clusterWorld.oracles,
  {
    name: 'old-value',
    promise:
      'a read sees every earlier write, except those lost in a failover or hidden by a near cache within its TTL; a load never overwrites a later write',
  },
  { name: 'expired', promise: 'no value is served beyond its TTL and grace period' },
  { name: 'overdue', promise: 'each call ends within its timeout' },
  {
    name: 'budget',
    promise: 'retries and hedged reads stay within their budgets',
  },
  {
    name: 'write-behind',
    promise:
      'an accepted write-behind reaches the origin if its process survives, or always with a journal; across processes the last write wins, and the cache converges to the origin',
  },
] as const satisfies readonly Oracle[];

const POINTS = [
  ...(['hit', 'near', 'stale', 'loaded', 'absent', 'written', 'failed'] as const).map(
    (outcome) => `sdk: a call is ${outcome}`,
  ),
  'sdk: a call is tried again',
  'sdk: a replica is asked, too',
  'sdk: a loaded value is refused, for a write came between',
];

/**
 * The schedule of the settle phase, in milliseconds. All keys are read to fill the near caches, and
 * some are written. They are read again once invalidations must have arrived, and once most values
 * have expired and all write-behinds are done. The end leaves time for a slow origin.
 */
const LAST = {
  readMs: [0, 5500, 5800, 15_000],
  writeMs: 1000,
  readBehindMs: 15_500,
  endMs: 23_000,
} as const;

/** The time that calls may take on a lossy or partitioned network. */
const SLOW_MS = 5_000;

interface Service {
  readonly service: ServiceProcess;
  readonly traffic: DrawnTraffic;
}

class DrawnTraffic implements Traffic {
  readonly #calls: Array<{ readonly afterUs: number; readonly call: ServiceCall }>;

  constructor(scenario: SdkScenario, name: string) {
    this.#calls = callsOf(scenario, name).map((operation) => {
      const { thinkMs, call, bytes } = operation;
      return {
        afterUs: thinkMs * 1000,
        call: { kind: call, key: keyOf(operation, name, scenario.options), bytes },
      };
    });
  }

  get left(): number {
    return this.#calls.length;
  }

  nextCall() {
    return this.#calls.shift();
  }
}

export class SdkSubject implements Subject {
  readonly #simulation: Simulation;
  readonly #scenario: SdkScenario;
  readonly #cluster: ClusterSubject;
  readonly #origin: Origin;
  readonly #checker: Checker;
  readonly #services = new Map<SimProcess, Service>();
  #core: readonly SimProcess[] = [];
  #isReadingAll = false;

  constructor(simulation: Simulation, scenario: SdkScenario, hooks: BuildHooks) {
    this.#simulation = simulation;
    this.#scenario = scenario;
    this.#cluster = new ClusterSubject(simulation, clusterPart(scenario), {}, hooks, {
      onDecision: ({ kind }) => {
        if (kind === 'failover') this.#checker.failedOver();
      },
    });
    const nodes = simulation.processes.filter(({ name }) => isNode(name));
    const { service: settings, origin } = scenario.options;
    const { faults, network } = scenario;
    const isQuick = network.loss[0] === 0 && faults.every(({ kind }) => kind === 'crash');
    this.#checker = new Checker({
      simulation,
      settings,
      nodes,
      origin: () => this.#origin,
      effectsOf: (key) => this.#cluster.effectsOf(settings.tenant, key),
      writesApartMs: isQuick ? 0 : SLOW_MS,
    });
    this.#origin = new Origin(simulation, origin, this.#checker);
    const seeds = nodes.map(({ name }) => nodeAddress(name));
    for (const { name } of scenario.peers.filter((peer) => isService(peer.name))) {
      const traffic = new DrawnTraffic(scenario, name);
      const service = new ServiceProcess({
        simulation,
        origin: this.#origin,
        settings,
        traffic,
        seeds,
        listener: this.#checker,
      });
      const process = hooks.addPeer(name, (runtime) => service.run(process, runtime));
      this.#services.set(process, { service, traffic });
    }
  }

  serviceOf(process: SimProcess): ServiceProcess | undefined {
    return this.#services.get(process)?.service;
  }

  start(): void {
    this.#cluster.start();
  }

  isReady(): boolean {
    if (!this.#cluster.isReady()) return false;
    return [...this.#services.values()].every(({ service }) => service.isReady);
  }

  begun(): void {
    for (const [process, { service }] of this.#services) {
      process.enter(process.life, 'traffic', () => service.begin());
    }
    const { outages, ...settings } = this.#scenario.options.origin;
    for (const { atMs, forMs } of outages) {
      this.#simulation.schedule(atMs * 1000, 'outage', () => {
        this.#origin.settings = { ...settings, failures: 1 };
        this.#simulation.schedule(forMs * 1000, 'outage ends', () => {
          const isHealed = this.#core.length > 0;
          this.#origin.settings = isHealed ? { ...settings, failures: 0 } : settings;
        });
      });
    }
  }

  leader(): SimProcess | undefined {
    return this.#cluster.leader();
  }

  core(draws: Draws): readonly SimProcess[] {
    return this.#cluster.core(draws);
  }

  healed(core: readonly SimProcess[]): void {
    this.#core = core;
    // With permanent failures, write-behinds would never complete.
    this.#origin.settings = { ...this.#origin.settings, failures: 0 };
    this.#cluster.healed(core);
  }

  pending(): string | undefined {
    const missing = this.#cluster.pending();
    if (missing !== undefined) return missing;
    for (const [{ name }, { service, traffic }] of this.#living) {
      if (!service.isReady) return `${name} is not connected`;
      if (traffic.left > 0) return `${traffic.left} calls of ${name} have not begun`;
      if (service.callsInFlight > 0)
        return `${service.callsInFlight} calls of ${name} are in flight`;
      if (service.waiting > 0) return `${service.waiting} writes of ${name} wait for the origin`;
    }
    if (this.#isReadingAll) return undefined;
    this.#isReadingAll = true;
    this.#readAll();
    return 'all keys are being read';
  }

  afterStep(process: SimProcess): void {
    const service = this.#services.get(process)?.service;
    if (service === undefined) {
      this.#cluster.afterStep(process);
      return;
    }
    const stats = service.cache?.stats();
    if (stats !== undefined) {
      this.#checker.checkBudgets(process.name, stats);
      const simulation = this.#simulation;
      simulation.sometimes(stats.retries > 0, 'sdk: a call is tried again');
      simulation.sometimes(stats.hedges > 0, 'sdk: a replica is asked, too');
      simulation.sometimes(
        stats.fillsOutdated > 0,
        'sdk: a loaded value is refused, for a write came between',
      );
    }
    this.#throwViolation();
  }

  ended(process: SimProcess): void {
    this.#cluster.ended(process);
    this.#checker.ended(process.name);
  }

  settle(): number {
    const simulation = this.#simulation;
    for (const ms of LAST.readMs) simulation.schedule(ms * 1000, 'read', () => this.#readAll());
    simulation.schedule(LAST.writeMs * 1000, 'write', () => this.#writeSome());
    simulation.schedule(LAST.readBehindMs * 1000, 'read', () => this.#readBehind());
    return Math.max(this.#cluster.settle(), LAST.endMs);
  }

  finalChecks(): void {
    this.#checker.checkWritesBehind();
    this.#throwViolation();
    this.#cluster.finalChecks();
  }

  describe(process: SimProcess): string {
    const service = this.#services.get(process)?.service;
    if (service === undefined) return this.#cluster.describe(process);
    return service.isReady ? `${service.callsInFlight} calls` : process.status;
  }

  get #living(): Array<readonly [SimProcess, Service]> {
    return [...this.#services].filter(([process]) => this.#core.includes(process));
  }

  #throwViolation(): void {
    if (this.#checker.violation !== undefined) throw this.#checker.violation;
  }

  #readAll(): void {
    for (const service of this.#living) this.#callAll(service, 'read', 1);
  }

  #readBehind(): void {
    for (const [process, { service }] of this.#living) {
      process.enter(process.life, 'read', () => {
        for (const key of this.#checker.keysBehind)
          void service.call({ kind: 'read', key, bytes: 0 });
      });
    }
  }

  #writeSome(): void {
    this.#callAll(this.#living[0], 'aside', 2);
  }

  /** Calls every `step`th shared key. */
  #callAll([process, { service }]: readonly [SimProcess, Service], kind: CallKind, step: number) {
    const { serviceKeys } = this.#scenario.options;
    process.enter(process.life, kind, () => {
      for (let key = 0; key < serviceKeys; key += step) {
        void service.call({ kind, key: `shared:${key}`, bytes: 0 });
      }
    });
  }
}

export const sdkWorld: World<SdkOptions, SdkOperation> = {
  name: SDK_WORLD,
  summary: 'the whole cluster, and services that use it through the SDK, in front of an origin',
  oracles: ORACLES,
  points: POINTS,
  faults: clusterWorld.faults,
  options: sdkOptions,
  operation: sdkOperation,
  draw: drawSdkScenario,
  withoutPeer(scenario, name) {
    const services = scenario.peers.filter((peer) => isService(peer.name));
    if (isService(name)) {
      if (services.length === 1) return undefined;
      return { ...scenario, peers: scenario.peers.filter((peer) => peer.name !== name) };
    }
    const without = clusterWorld.withoutPeer(clusterPart(scenario), name);
    if (without === undefined) return undefined;
    const calls = scenario.operations.filter(({ kind }) => kind === 'call');
    return {
      ...without,
      peers: [...without.peers, ...services],
      operations: [...without.operations, ...calls],
      options: { ...scenario.options, ...without.options },
    };
  },
  build: (simulation, scenario, hooks) => new SdkSubject(simulation, scenario, hooks),
};
