/**
 * The world of a scenario, with the instances of a user's service as further processes.
 *
 * Instances start when the cluster is ready. When the scenario's time is over, all faults are
 * healed and the run ends in stages, each with a deadline in virtual time: calls succeed again,
 * `drive` returns, the instances return or exit, their timers run out, the cluster recovers, and
 * `atEnd` runs.
 */
import type { Runtime } from '../../../base/runtime/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';
import type { BuildHooks } from '../../runner/world.ts';
import { PARTS_MAX, type ServiceScenario } from '../service/compile.ts';
import type { ServiceOperation } from '../service/operation.ts';
import { Recorder } from '../service/recorder.ts';
import type { ServiceFile } from '../service/schema.ts';
import { endOf, instancesOf, namesOf } from '../service/topology.ts';
import { ServiceSubject } from '../service/world.ts';
import { Calls } from './calls.ts';
import { Database } from './database.ts';
import { leakedTimer, neverSettles, RETURN_MS, TIMERS_MS } from './endings.ts';
import { FaultLog } from './fault-log.ts';
import { History } from './history.ts';
import { addressOf, CHECKER, ClusterHosts, DRIVER } from './hosts.ts';
import { Instance, invariantOf, type Environment } from './instance.ts';
import { LivenessChecker } from './liveness.ts';
import type { Settings } from './options.ts';
import { Program } from './program/program.ts';
import { fieldOf } from './sandbox/context.ts';
import { EventLoop } from './sandbox/event-loop.ts';
import { Problem } from './sandbox/problem.ts';
import { Sandbox } from './sandbox/sandbox.ts';
import { AIMED, type TimelineStep } from './timeline.ts';

/** The most that the stages add to the time that the cluster has to recover, besides `withinMs`. */
export const ENDING_MS = 3 * RETURN_MS + TIMERS_MS;
/** Instances start within this time, in an order that depends on the seed. */
const START_US_MAX = 5000;
/** How long the timeline and `drive` wait for all instances to listen. */
const LISTEN_MS = 10_000;
/** Lets the cluster see that the connections have closed. */
const QUIET_MS = 50;
/** How often the conditions that are costly to evaluate are checked. */
const POLL_US = 10_000;
/** A program that times itself by `CACHECTL_LASTS_MS` may exit a little early. */
const EARLY_SHARE = 0.9;

type Stage =
  | ('warm-up' | 'starting' | 'running' | 'healed' | 'driving')
  | ('returning' | 'timers' | 'recovery' | 'at-end' | 'done');

export interface Plan {
  readonly file: ServiceFile;
  readonly timeline: readonly TimelineStep[];
  readonly settings: Settings;
  readonly state: Record<string, unknown>;
}

export class InstancesSubject extends ServiceSubject {
  readonly loop: EventLoop;
  readonly history: History;
  readonly recorder: Recorder;
  readonly calls: Calls;
  readonly faults: FaultLog;
  readonly liveness: LivenessChecker;
  /** Restarts and exits of instances, and the end of the scenario. */
  readonly lifecycle: Array<{ readonly atUs: number; readonly text: string }> = [];
  beganUs = 0;
  readonly #simulation: Simulation;
  readonly #plan: Plan;
  readonly #hosts: ClusterHosts;
  readonly #database: Database;
  /** The current incarnation of each instance that is up. */
  readonly #instances = new Map<SimProcess, Instance | Program>();
  /** The instances that have returned or exited, and have not been started again. */
  readonly #finished = new Set<string>();
  #checker: Instance | undefined;
  #driver: Instance | undefined;
  #stage: Stage = 'warm-up';
  #stageSinceUs = 0;
  #polledUs = -Infinity;
  #isProlonged = true;
  /** When the last fault ended. */
  #healedUs = 0;

  constructor(simulation: Simulation, scenario: ServiceScenario, hooks: BuildHooks, plan: Plan) {
    const recorder = new Recorder();
    super(simulation, scenario, hooks, recorder, plan.settings.seedVersion > 1);
    const { file, settings } = plan;
    const nowUs = (): number => simulation.queue.nowUs;
    this.recorder = recorder;
    this.#simulation = simulation;
    this.#plan = plan;
    this.loop = new EventLoop(nowUs);
    this.history = new History(nowUs);
    this.calls = new Calls(file, this.history);
    this.faults = new FaultLog(simulation, file, plan.timeline, this.calls, this);
    this.liveness = new LivenessChecker(simulation, this.calls, this.loop, settings.liveness);
    const transact = (change: () => void): void => {
      this.#checker?.sandbox.run(change);
      this.#checkAlways();
    };
    const host = { origin: this.origin, history: this.history, transact };
    this.#database = new Database(host, settings.origin ?? {});
    const names = [
      ...instancesOf(file),
      CHECKER,
      ...(settings.drive === undefined ? [] : [DRIVER]),
    ];
    for (const name of names) {
      // A program that returns a promise makes the run pause after each of its callbacks.
      const process = hooks.addPeer(name, async (runtime) => this.#boot(process, runtime));
    }
    this.#hosts = new ClusterHosts(simulation, names, this.calls, settings.entry !== undefined);
  }

  /** With `drive`, the timeline also waits until the instances listen. */
  override isReady(): boolean {
    if (this.#stage === 'starting') {
      return this.#hosts.urls.size >= this.#instances.size || this.#waitedMs >= LISTEN_MS;
    }
    if (!this.isProvisioned || !super.isReady()) return false;
    if (this.#driver === undefined) return true;
    this.#startInstances();
    return false;
  }

  override begun(): void {
    super.begun();
    if (this.#stage === 'warm-up') this.#startInstances();
    this.beganUs = this.#nowUs;
    this.#enter('running');
    const driver = this.#driver;
    driver?.sandbox.process.schedule(0, 'drive', () =>
      driver.start((context) => this.#plan.settings.drive?.(context), this.#environmentOf(driver)),
    );
  }

  override select(selector: string, faultId: number): SimProcess | undefined {
    return selector === AIMED ? this.faults.aim(stepOf(faultId)) : super.select(selector, faultId);
  }

  injecting(faultId: number): void {
    this.#fire(stepOf(faultId));
  }

  protected override perform(operation: ServiceOperation): void {
    const fire = (): void => this.#fire(stepOf(operation.id));
    if (this.#stage !== 'running') return;
    if (operation.kind === 'lose-reply')
      this.calls.losingReply.set(operation.instance, { skip: operation.skip, onLost: fire });
    else fire();
    super.perform(operation);
  }

  prolongsFaults(): boolean {
    if (!this.#isTimeToPoll()) return this.#isProlonged;
    this.#isProlonged = this.liveness.prolongsFaults(this.beganUs + this.#plan.file.lasts * 1000);
    if (!this.#isProlonged) this.liveness.checkRescued();
    return this.#isProlonged;
  }

  override healed(core: readonly SimProcess[]): void {
    super.healed(core);
    this.calls.losingReply.clear();
    this.#healedUs = Math.min(this.#healedUs, this.#nowUs);
    this.#note('the scenario ends, and its faults are healed');
    this.#enter('healed');
    this.#polledUs = -Infinity;
  }

  override afterStep(process: SimProcess): void {
    super.afterStep(process);
    const instance = this.#instances.get(process);
    if (instance !== undefined || process.name === DRIVER) this.#checkAlways();
    if (instance instanceof Program) instance.exitIfIdle();
    else if (instance?.status === 'settled') {
      this.#finished.add(process.name);
      // Its clients need not recover.
      this.calls.troubles.delete(instance.sandbox);
    }
    this.liveness.checkWaits();
    this.#throwProblem();
  }

  override ended(process: SimProcess): void {
    super.ended(process);
    const sandbox = this.#instances.get(process)?.sandbox;
    this.#instances.delete(process);
    if (sandbox === undefined) return;
    sandbox.timers.clear();
    this.calls.forget(sandbox);
  }

  override pending(): string | undefined {
    const missing = this.#advance();
    this.#throwProblem();
    return missing;
  }

  #advance(): string | undefined {
    switch (this.#stage) {
      case 'healed':
        if (this.#isTimeToPoll() && this.#isRecovered()) this.#stop('driving', [this.#driver]);
        return this.#stage === 'healed' ? 'calls are failing' : this.#advance();
      case 'driving':
        if (this.#haveReturned([this.#driver]))
          this.#stop('returning', [...this.#instances.values()]);
        return '`drive` is returning';
      case 'returning':
        if (this.#haveReturned([...this.#instances.values()])) this.#enter('timers');
        return 'the instances are stopping';
      case 'timers':
        if (this.#isTimeToPoll() && this.#haveNoWork()) this.#endInstances();
        return 'the instances have timers';
      case 'recovery': {
        const missing =
          this.#waitedMs < QUIET_MS ? 'the instances have just ended' : super.pending();
        if (missing !== undefined || this.#plan.settings.atEnd === undefined) return missing;
        this.#startAtEnd();
        return 'atEnd is running';
      }
      case 'at-end':
        if (this.#haveReturned([this.#checker])) {
          this.#kill(this.#checker);
          this.#enter('done');
        }
        return 'atEnd is running';
      default:
        return this.#waitedMs < QUIET_MS ? 'atEnd has just ended' : super.pending();
    }
  }

  get #nowUs(): number {
    return this.#simulation.queue.nowUs;
  }

  get #waitedMs(): number {
    return (this.#nowUs - this.#stageSinceUs) / 1000;
  }

  #isTimeToPoll(): boolean {
    if (this.#nowUs < this.#polledUs + POLL_US) return false;
    this.#polledUs = this.#nowUs;
    return true;
  }

  #enter(stage: Stage): void {
    this.#stage = stage;
    this.#stageSinceUs = this.#nowUs;
  }

  #note(text: string): void {
    this.lifecycle.push({ atUs: this.#nowUs, text });
  }

  #fire(index: number): void {
    this.faults.fire(index);
    const step = this.#plan.timeline.at(index)?.parsed;
    if (step === undefined) return;
    const isForGood = step.do === 'crash' && step.restart === undefined;
    const endUs = isForGood ? Infinity : this.beganUs + endOf(step) * 1000;
    this.#healedUs = Math.max(this.#healedUs, this.#nowUs, endUs);
  }

  #isRecovered(): boolean {
    return this.liveness.isSettled(Math.max(this.#healedUs, this.beganUs));
  }

  #boot(process: SimProcess, runtime: Runtime): void {
    const { entry } = this.#plan.settings;
    const sandbox = new Sandbox(process, runtime, this.loop, this.#hosts);
    if (process.name === CHECKER) {
      this.#checker = new Instance(sandbox);
    } else if (process.name === DRIVER) {
      this.#driver = new Instance(sandbox);
    } else if (this.#stage === 'warm-up' || this.#stage === 'running') {
      // Healing starts every process, but an instance that was down at the end stays so.
      const onExit = (how: string): void => this.#exited(process.name, how);
      const instance =
        entry === undefined ? new Instance(sandbox) : new Program(sandbox, entry, onExit);
      this.#instances.set(process, instance);
      if (this.#stage === 'warm-up') return;
      this.#finished.delete(process.name);
      this.#note(`${process.name} restarts`);
      process.schedule(0, 'service', () => this.#start(instance));
    }
  }

  #startInstances(): void {
    this.beganUs = this.#nowUs;
    this.#enter('starting');
    for (const [process, instance] of this.#instances) {
      const delayUs = this.#simulation.stream('instances').between(0, START_US_MAX, process.id);
      process.schedule(delayUs, 'service', () => this.#start(instance));
    }
  }

  #start(instance: Instance | Program): void {
    if (instance instanceof Program) instance.start();
    else
      instance.start(
        (context) => this.#plan.settings.service?.(context),
        this.#environmentOf(instance),
      );
  }

  #exited(name: string, how: string): void {
    this.#finished.add(name);
    const ranMs = (this.#nowUs - this.beganUs) / 1000;
    const { lasts } = this.#plan.file;
    if (this.#stage !== 'starting' && ranMs >= lasts * EARLY_SHARE) return;
    this.#note(`${name} exits`);
    const after = `${(ranMs / 1000).toFixed(1)} s of the scenario's ${lasts / 1000} s`;
    this.#vacuous(
      `${name} exited after ${after}, because ${how}. A program must run until it gets SIGTERM`,
    );
  }

  #stop(stage: Stage, instances: ReadonlyArray<Instance | Program | undefined>): void {
    if (stage === 'returning') {
      this.#kill(this.#driver);
      const running = [...this.#instances.values()].filter(({ status }) => status !== 'settled');
      this.liveness.stopping(running.map(({ sandbox }) => sandbox));
      if (this.#plan.settings.entry !== undefined) this.#note('the instances get SIGTERM');
    }
    this.#enter(stage);
    for (const instance of instances)
      instance?.sandbox.process.schedule(0, 'stop', () => instance.stop());
  }

  #kill(instance: Instance | undefined): void {
    if (instance === undefined) return;
    instance.sandbox.process.kill();
    this.calls.forget(instance.sandbox);
  }

  #startAtEnd(): void {
    const checker = this.#checker;
    this.#enter('at-end');
    checker?.sandbox.process.schedule(0, 'at end', () => {
      checker.start(async (context) => {
        const result = await this.#plan.settings.atEnd?.(context);
        context.invariant(result !== false, '`atEnd` returned false');
      }, this.#environmentOf(checker));
    });
  }

  #environmentOf({ sandbox }: Instance): Environment {
    const { file, state } = this.#plan;
    const names = instancesOf(file);
    const index = [...names, CHECKER, DRIVER].indexOf(sandbox.name);
    const [seeds, proxies] = ['nodes', 'proxies'].map((who) => namesOf(file, who).map(addressOf));
    const urls = names.flatMap((name) => this.#hosts.urls.get(name) ?? []);
    return { seeds, proxies, urls, index, state, origin: this.#database.clientOf(sandbox) };
  }

  #checkAlways(): void {
    const { settings, state } = this.#plan;
    const sandbox = this.#checker?.sandbox;
    if (settings.always === undefined || sandbox === undefined || this.#stage === 'warm-up') return;
    sandbox.run(() => {
      const invariant = invariantOf(sandbox);
      const before = this.loop.invariants;
      const result = settings.always?.({ origin: this.#database.view, state, invariant });
      if (result === false || this.loop.invariants === before)
        invariant(result !== false, '`always` returned false');
      if (typeof fieldOf(result, 'then') !== 'function') return;
      Promise.resolve(result).catch(() => {});
      throw new TypeError(
        '`always` must be synchronous: use `invariant` in the service, or `atEnd`',
      );
    });
  }

  #haveReturned(instances: ReadonlyArray<Instance | Program | undefined>): boolean {
    const running = instances.find((one) => one !== undefined && one.status !== 'settled');
    if (running !== undefined && this.#waitedMs >= RETURN_MS) {
      this.loop.report(neverSettles(running, this.history, this.#stageSinceUs));
    }
    return running === undefined;
  }

  #haveNoWork(): boolean {
    const sandboxes = [...this.#instances.values()].map(({ sandbox }) => sandbox);
    const leak = sandboxes.map(leakedTimer).find((problem) => problem !== undefined);
    const call = this.#plan.settings.allowVacuous ? undefined : this.liveness.unfinished();
    if (this.#waitedMs < TIMERS_MS) return leak === undefined && call === undefined;
    if (leak !== undefined) this.loop.report(leak);
    if (call !== undefined)
      this.#vacuous(`${call.sandbox.name} has returned, but still waits for ${call.what}`);
    return true;
  }

  #endInstances(): void {
    this.#enter('recovery');
    this.liveness.checkServed();
    this.liveness.checkSilence();
    for (const process of [...this.#instances.keys()]) process.kill();
    const { file, settings } = this.#plan;
    const { succeeded, failed, lastError } = this.calls;
    const down = instancesOf(file).filter((name) => !this.#finished.has(name));
    const unfinished = `${down.join(', ')} crashed and did not restart`;
    if (succeeded === 0) {
      const hint =
        settings.entry !== undefined && settings.drive === undefined
          ? '. Send it requests with `drive`'
          : '';
      const cause =
        lastError === undefined
          ? `it sent no command${hint}`
          : `${failed} failed, with ${lastError}`;
      this.#vacuous(`the service never got a successful reply from the cache: ${cause}`);
    } else if (
      this.#finished.size === 0 &&
      settings.atEnd === undefined &&
      settings.drive === undefined
    ) {
      this.#vacuous(`no instance ran to its end: ${unfinished}`);
    } else if (down.length > 0 && settings.entry === undefined) {
      this.loop.warn('unfinished', `${unfinished}, so its last checks did not run`);
    }
  }

  #vacuous(cause: string): void {
    if (this.#plan.settings.allowVacuous) return;
    const message = `the run is vacuous: ${cause}. If that is intended, set \`allowVacuous\``;
    const problem = new Problem('vacuous', CHECKER, message);
    problem.site = {};
    this.loop.report(problem);
  }

  #throwProblem(): void {
    const { first } = this.loop;
    if (first !== undefined) throw new OracleViolation(first.problem.oracle, first.problem.message);
  }
}

const stepOf = (id: number): number => Math.floor(id / PARTS_MAX);
