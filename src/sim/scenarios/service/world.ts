/**
 * The `service` world: the cluster of the `cluster` world with its checkers, plus the clients, the
 * origin and the expectations of a scenario file.
 *
 * Each tenant has a watcher: a probe client that writes continuously to a separate tenant with the
 * same durability settings, and tracks whether each write survives. Lost writes are thus counted
 * exactly, whatever happens to the service's own keys.
 */
import fc from 'fast-check';
import type { Shard } from '../../../model/index.ts';
import { SHARD_ROLE } from '../../../node/index.ts';
import type { Decision } from '../../worlds/cluster/chronicle.ts';
import type { ObservedNode } from '../../worlds/cluster/observed-node.ts';
import { metaAddresses, nodeAddress } from '../../worlds/cluster/parts.ts';
import { isMetaPeer, isNode, isProxy } from '../../worlds/cluster/scenario.ts';
import { ClusterSubject, clusterWorld } from '../../worlds/cluster/world.ts';
import type { Draws } from '../../kernel/keyed-random.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { REAL_CLOCK_READ_US } from '../../kernel/script-time.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';
import type { BuildHooks, Oracle, Subject, Verdict, World } from '../../runner/world.ts';
import { serviceFileArbitrary } from './arbitrary.ts';
import { castOf, clusterOf, mistakesOf, rotatedPlacement, userOf, type Cast } from './cast.ts';
import { Clients } from './clients.ts';
import {
  compile,
  OPERATOR,
  serviceFileOf,
  SERVICE_WORLD,
  serviceOptions,
  type ServiceScenario,
} from './compile.ts';
import { serviceOperation, type ServiceOperation } from './operation.ts';
import { toText, evaluate, parseExpectation, WHOLE } from './expectation.ts';
import { Operator } from './operator.ts';
import { Provision } from './provision.ts';
import { Proxies } from './proxies.ts';
import type { Raw } from '../scenario-source.ts';
import { Recorder, type ClusterSample, type MemberSample } from './recorder.ts';
import { serviceFileSchema, type ServiceFile } from './schema.ts';
import { clientsOf, members, slotOfName } from './topology.ts';
import { fanOutRequests, totalCalls } from './traffic-checks.ts';
import { keyOf } from './traffic.ts';

const ORACLES = [
  ...clusterWorld.oracles,
  { name: 'expectation', promise: "the scenario's expectations were measured and met" },
] as const satisfies readonly Oracle[];

const SAMPLE_US = 100_000;
/** The largest cluster needs 12 events per millisecond when idle, and a replicated call about 15. */
const STEPS_MAX = { perMs: 25, perCall: 30, perOriginRequest: 4 };

export class ServiceSubject implements Subject {
  readonly extraStepsMax: number;
  readonly #simulation: Simulation;
  readonly #scenario: ServiceScenario;
  readonly #service: ServiceFile;
  readonly #cast: Cast;
  readonly #cluster: ClusterSubject;
  readonly #operator: Operator;
  readonly #recorder: Recorder;
  readonly #proxies: Proxies;
  readonly #provision: Provision;
  readonly #clients: Clients;
  #beganUs: number | undefined;
  #shards: readonly Shard[] = [];
  #isOver = false;
  #verdicts: readonly Verdict[] = [];

  constructor(
    simulation: Simulation,
    scenario: ServiceScenario,
    hooks: BuildHooks,
    recorder: Recorder,
    variesPlacement = false,
  ) {
    this.#simulation = simulation;
    this.#scenario = scenario;
    this.#recorder = recorder;
    const service = serviceFileSchema.parse(serviceFileOf(scenario.options));
    this.#service = service;
    this.extraStepsMax = Math.ceil(
      service.lasts * STEPS_MAX.perMs +
        totalCalls(service) * STEPS_MAX.perCall +
        fanOutRequests(service) * STEPS_MAX.perOriginRequest,
    );
    this.#cast = castOf(service);
    const cluster = clusterOf(service, scenario);
    const bugs = mistakesOf(service);
    const placement = variesPlacement ? rotatedPlacement(scenario.seed) : {};
    const rules = { ...bugs.rules, ...placement };
    this.#cluster = new ClusterSubject(simulation, cluster, { ...bugs, rules }, hooks, {
      accounts: this.#cast.watchers,
      mayBeFull: true,
      // A user's code runs scripts all the time, and must not wait for those of the probes.
      ...(service.instances !== undefined && {
        isQuiet: true,
        scriptClockReadUs: REAL_CLOCK_READ_US,
      }),
      onDecision: (decision) => this.#happens(decision),
    });
    const names = scenario.peers.map(({ name }) => name);
    this.#proxies = new Proxies(simulation, names.filter(isProxy), cluster, hooks);
    this.#provision = new Provision(simulation, this.#cast, this.#cluster, this.#proxies);
    const seeds = names.filter(isNode).map(nodeAddress);
    this.#operator = new Operator(simulation, metaAddresses(scenario), seeds);
    hooks.addPeer(OPERATOR, (runtime) => this.#operator.run(runtime));
    const isProvisioned = (): boolean => this.#provision.isDone;
    const { health } = this.#cluster;
    this.#clients = new Clients(
      { simulation, service, recorder, health, names, isProvisioned },
      hooks,
    );
    separateZones(simulation, service);
  }

  get origin(): Clients['origin'] {
    return this.#clients.origin;
  }

  /** Whether all nodes and proxies take logins. */
  get isProvisioned(): boolean {
    return this.#provision.isDone;
  }

  /** Those of the last meta leader. */
  get shards(): readonly Shard[] {
    this.#shards = this.#cluster.leadingPeer()?.state.map.shards ?? this.#shards;
    return this.#shards;
  }

  select(selector: string, _faultId: number): SimProcess | undefined {
    const slot = slotOfName(selector);
    return slot === undefined ? undefined : this.primaryOf(slot);
  }

  primaryOf(slot: number): SimProcess | undefined {
    const shard = this.shards.find(
      ({ slotFirst, slotLast }) => slotFirst <= slot && slot <= slotLast,
    );
    const primary = shard?.primary ?? undefined;
    return primary === undefined ? undefined : this.#cluster.processOf(primary);
  }

  start(): void {
    this.#cluster.start();
    this.#provision.start();
  }

  isReady(): boolean {
    return this.#clients.areReady && this.#cluster.isReady();
  }

  begun(): void {
    this.#beganUs = this.#simulation.queue.nowUs;
    this.#cluster.health.begin(this.#scenario, this.#cluster.isReady());
    this.#clients.begin();
    for (const operation of this.#scenario.operations) {
      this.#simulation.schedule(operation.atMs * 1000, operation.kind, () =>
        this.perform(operation),
      );
    }
    this.#sample();
  }

  leader(): SimProcess | undefined {
    return this.#cluster.leader();
  }

  /** Every process that has ever started. */
  core(_draws: Draws): readonly SimProcess[] {
    return this.#simulation.processes.filter(({ life }) => life > 0);
  }

  healed(core: readonly SimProcess[]): void {
    this.#isOver = true;
    this.#clients.end();
    this.#cluster.healed(core);
  }

  pending(): string | undefined {
    return this.#cluster.pending() ?? this.#clients.pending();
  }

  afterStep(process: SimProcess): void {
    this.#cluster.afterStep(process);
  }

  ended(process: SimProcess): void {
    this.#proxies.running.delete(process);
    this.#cluster.ended(process);
  }

  settle(): number {
    return this.#cluster.settle();
  }

  finalChecks(): void {
    this.#cluster.finalChecks();
    this.#recorder.losses = [...this.#cluster.lostWrites].map(
      ([{ returnedAtUs = 0 }, account]) => ({
        tenant: this.#cast.watched.get(account) ?? account.name,
        atUs: returnedAtUs - (this.#beganUs ?? 0),
      }),
    );
    this.#clients.recordJobs();
    this.#verdicts = this.#evaluate();
    const failed = this.#verdicts.filter(({ holds }) => !holds);
    if (failed.length > 0) throw new OracleViolation('expectation', failed.map(toText).join('; '));
  }

  get verdicts(): readonly Verdict[] {
    return this.#verdicts;
  }

  describe(process: SimProcess): string {
    return this.#cluster.describe(process);
  }

  #evaluate(): Verdict[] {
    const { expect, phases, lasts } = this.#service;
    const starts = Object.values(phases).toSorted((a, b) => a - b);
    return Object.entries(expect).flatMap(([phase, texts]) => {
      const fromMs = phase === WHOLE ? 0 : phases[phase];
      const toMs = phase === WHOLE ? lasts : (starts.find((start) => start > fromMs) ?? lasts);
      const scope = { fromUs: fromMs * 1000, toUs: toMs * 1000 };
      return texts.map((text) => {
        const expectation = parseExpectation(text);
        if (typeof expectation === 'string') throw new Error(expectation);
        return evaluate(expectation, phase, this.#recorder, scope);
      });
    });
  }

  protected perform(operation: ServiceOperation): void {
    if (this.#isOver) return;
    switch (operation.kind) {
      case 'ask':
      case 'split':
      case 'rebalance': {
        this.#operate(() => this.#operator.ask(operation));
        return;
      }
      case 'join':
      case 'stop':
        if (operation.kind === 'stop' && isProxy(operation.node)) {
          this.#cluster.health.disturb();
          this.#proxies.stop(operation.node, operation.restartMs);
        } else {
          this.#cluster.perform({ ...operation, thinkMs: 0 });
        }
        return;
      case 'expire': {
        const group = this.#service.traffic[operation.traffic];
        const { keys, grace = 0 } = group;
        const some = Array.from({ length: Math.round(keys * operation.share) }, (_, i) =>
          keyOf(operation.traffic, i, group),
        );
        // With less than its grace left to live, a value is stale.
        const afterMs = Math.max(1, grace - 1);
        this.#operate(() => this.#operator.expire(userOf(group), some, afterMs));
        return;
      }
      case 'lose-reply':
        // Only a world with instances has this step.
        return;
      case 'burst':
        this.#clients.burst(operation.traffic, operation.calls);
        return;
      case 'origin':
        this.#simulation.schedule(
          operation.forMs * 1000,
          'origin',
          this.#clients.origin.disturb(operation),
        );
    }
  }

  #operate(run: () => void): void {
    const process = this.#simulation.processNamed(OPERATOR);
    process?.enter(process.life, 'operator', run);
  }

  #happens({ kind, node, message }: Decision): void {
    if (this.#beganUs === undefined || this.#isOver) return;
    const atUs = this.#simulation.queue.nowUs - this.#beganUs;
    this.#recorder.happenings.push({ atUs, kind, who: node, words: message });
  }

  #sample(): void {
    if (this.#beganUs === undefined || this.#isOver) return;
    this.#recorder.samples.push(this.#tick(this.#beganUs));
    this.#simulation.schedule(SAMPLE_US, 'sample', () => this.#sample());
  }

  #tick(beganUs: number): ClusterSample {
    const samples = new Map<string, MemberSample>();
    const leader = this.#cluster.leader();
    for (const process of this.#simulation.processes) {
      if (process.life === 0) continue;
      if (isMetaPeer(process.name))
        samples.set(process.name, sampleOf(process, process === leader));
      if (isProxy(process.name)) {
        samples.set(process.name, sampleOf(process, this.#proxies.isServing(process)));
      }
      if (isNode(process.name)) {
        samples.set(process.name, nodeSample(process, this.#cluster.nodes.get(process)));
      }
    }
    const atUs = this.#simulation.queue.nowUs - beganUs;
    // Without a leader, keep the last known epoch.
    const before = this.#recorder.samples.at(-1)?.epoch ?? 0;
    const { epoch = before, shards = this.#shards } = this.#cluster.leadingPeer()?.state.map ?? {};
    this.#shards = shards;
    return { atUs, epoch, members: samples };
  }
}

/** Adds the latency between zones to the links between them. */
function separateZones(simulation: Simulation, service: ServiceFile): void {
  const { zoneLatency } = service.cluster;
  if (zoneLatency === 0) return;
  const zones = new Map(
    [...members(service), ...clientsOf(service)].map(({ name, zone }) => [name, zone]),
  );
  const placed = simulation.processes.filter(({ name }) => zones.get(name) !== undefined);
  for (const from of placed) {
    for (const to of placed) {
      if (zones.get(from.name) === zones.get(to.name)) continue;
      simulation.network.link(from, to).distanceUs = Math.round(zoneLatency * 1000);
    }
  }
}

const statusOf = (process: SimProcess): MemberSample['status'] =>
  process.isAsleep ? 'asleep' : process.status;

/** For a process without shards. */
function sampleOf(process: SimProcess, isServing: boolean): MemberSample {
  return { status: statusOf(process), isServing, primaries: 0, usedBytes: 0, lagMs: undefined };
}

function nodeSample(process: SimProcess, node: ObservedNode | undefined): MemberSample {
  const status = statusOf(process);
  const cluster = node?.cluster;
  if (node === undefined || cluster === undefined) {
    return { status, isServing: false, primaries: 0, usedBytes: 0, lagMs: undefined };
  }
  const { routing, replication } = cluster;
  const behindUs = [...replication.shards]
    .filter(({ role, isWhole }) => role === 'replica' && isWhole)
    .map(({ freshAtUs }) => cluster.clockUs() - freshAtUs)
    .filter((us) => Number.isFinite(us));
  return {
    status,
    isServing: cluster.isOpenNow(),
    primaries: routing.shardRoles.filter((shardRole) => shardRole === SHARD_ROLE.primary).length,
    usedBytes: node.engine.usedBytes,
    lagMs: behindUs.length === 0 ? undefined : Math.max(0, ...behindUs) / 1000,
  };
}

export const serviceWorld = serviceWorldWith(() => {});

/** Generated with fast-check, so that a failing scenario can be shrunk as a file. */
function drawServiceFile(seed: number): ServiceScenario {
  const [raw] = fc.sample(serviceFileArbitrary(fc), { seed, numRuns: 1 });
  return compile({ service: serviceFileSchema.parse(raw), raw }, seed);
}

/** @param onBuilt receives the recorder before the run starts */
export function serviceWorldWith(
  onBuilt: (recorder: Recorder) => void,
): World<Raw, ServiceOperation> {
  return {
    name: SERVICE_WORLD,
    summary: "a cluster with a service's clients and origin, as described in a scenario file",
    oracles: ORACLES,
    points: [],
    faults: clusterWorld.faults,
    options: serviceOptions,
    operation: serviceOperation,
    draw: drawServiceFile,
    withoutPeer: () => undefined,
    build(simulation, scenario, hooks) {
      const recorder = new Recorder();
      onBuilt(recorder);
      return new ServiceSubject(simulation, scenario, hooks, recorder);
    },
  };
}
