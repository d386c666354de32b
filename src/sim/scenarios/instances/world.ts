/**
 * The world of a scenario, with the instances of a user's service as further processes.
 *
 * Instances start when the cluster is ready. When the scenario's time is over, all faults are
 * healed and the run ends in stages, each with a deadline in virtual time: the functions return,
 * their timers run out, the cluster recovers, and `atEnd` runs.
 */
import type { Runtime } from '../../../base/runtime/index.ts';
import type { SimProcess } from '../../kernel/process.ts';
import { OracleViolation, type Simulation } from '../../kernel/simulation.ts';
import type { BuildHooks } from '../../runner/world.ts';
import type { ServiceScenario } from '../service/compile.ts';
import { Recorder } from '../service/recorder.ts';
import type { ServiceFile } from '../service/schema.ts';
import { instancesOf, namesOf } from '../service/topology.ts';
import { ServiceSubject } from '../service/world.ts';
import { Database } from './database.ts';
import { History } from './history.ts';
import { addressOf, ClusterHosts } from './hosts.ts';
import { Instance, invariantOf, type Environment } from './instance.ts';
import { EventLoop } from './sandbox/event-loop.ts';
import { Problem } from './sandbox/problem.ts';
import { Sandbox } from './sandbox/sandbox.ts';
import type { ServiceOptions } from './types.ts';

/** The process of `always` and `atEnd`. */
export const CHECKER = 'check';
/** Longer than the 30 s after which the defaults of common clients notice a dead connection. */
const RETURN_MS = 45_000;
const TIMERS_MS = 10_000;
/** The most that the stages add to the time that the cluster has to recover. */
export const ENDING_MS = 2 * RETURN_MS + TIMERS_MS;
/** Instances start within this time, in an order that depends on the seed. */
const START_US_MAX = 5000;
/** Lets the cluster see that the connections have closed. */
const QUIET_MS = 50;
const TIMER_CHECK_US = 10_000;

type Stage = 'warm-up' | 'running' | 'returning' | 'timers' | 'recovery' | 'at-end' | 'done';

export interface Plan {
  readonly file: ServiceFile;
  readonly options: ServiceOptions;
  readonly state: Record<string, unknown>;
}

export class InstancesSubject extends ServiceSubject {
  readonly loop: EventLoop;
  readonly history: History;
  readonly recorder: Recorder;
  /** Starts, kills and restarts of instances. */
  readonly lifecycle: Array<{ readonly atUs: number; readonly text: string }> = [];
  beganUs = 0;
  readonly #simulation: Simulation;
  readonly #plan: Plan;
  readonly #hosts: ClusterHosts;
  readonly #database: Database;
  /** The current incarnation of each instance that is up. */
  readonly #instances = new Map<SimProcess, Instance>();
  #checker: Instance | undefined;
  #stage: Stage = 'warm-up';
  #stageSinceUs = 0;
  #timersCheckedUs = -Infinity;

  constructor(simulation: Simulation, scenario: ServiceScenario, hooks: BuildHooks, plan: Plan) {
    const recorder = new Recorder();
    super(simulation, scenario, hooks, recorder);
    const nowUs = (): number => simulation.queue.nowUs;
    this.recorder = recorder;
    this.#simulation = simulation;
    this.#plan = plan;
    this.loop = new EventLoop(nowUs);
    this.history = new History(nowUs);
    this.#hosts = new ClusterHosts(simulation, this.history);
    const transact = (change: () => void): void => {
      this.#checker?.sandbox.run(change);
      this.#checkAlways();
    };
    const host = { origin: this.origin, history: this.history, transact };
    this.#database = new Database(host, plan.options.origin ?? {});
    for (const name of [...instancesOf(plan.file), CHECKER]) {
      // A program that returns a promise makes the run pause after each of its callbacks.
      const process = hooks.addPeer(name, async (runtime) => this.#boot(process, runtime));
    }
  }

  override begun(): void {
    super.begun();
    this.beganUs = this.#simulation.queue.nowUs;
    this.#enter('running');
    for (const [process, instance] of this.#instances) {
      const delayUs = this.#simulation.stream('instances').between(0, START_US_MAX, process.id);
      process.schedule(delayUs, 'service', () => this.#start(instance));
    }
  }

  override healed(core: readonly SimProcess[]): void {
    super.healed(core);
    this.#enter('returning');
    for (const [process, instance] of this.#instances) {
      process.schedule(0, 'stop', () => instance.stop());
    }
  }

  override afterStep(process: SimProcess): void {
    super.afterStep(process);
    if (this.#instances.has(process)) this.#checkAlways();
    const { first } = this.loop;
    if (first !== undefined) throw new OracleViolation(first.problem.oracle, first.problem.message);
  }

  override ended(process: SimProcess): void {
    super.ended(process);
    this.#instances.get(process)?.sandbox.timers.clear();
    this.#instances.delete(process);
  }

  override pending(): string | undefined {
    const waitedMs = (this.#simulation.queue.nowUs - this.#stageSinceUs) / 1000;
    switch (this.#stage) {
      case 'returning':
        if (this.#haveReturned(this.#instances.values(), waitedMs)) this.#enter('timers');
        return 'the instances are stopping';
      case 'timers':
        if (this.#haveNoTimers(waitedMs)) this.#endInstances();
        return 'the instances have timers';
      case 'recovery': {
        const missing = waitedMs < QUIET_MS ? 'the instances have just ended' : super.pending();
        if (missing !== undefined || this.#plan.options.atEnd === undefined) return missing;
        this.#startAtEnd();
        return 'atEnd is running';
      }
      case 'at-end':
        if (this.#checker === undefined || this.#haveReturned([this.#checker], waitedMs)) {
          this.#checker?.sandbox.process.kill();
          this.#enter('done');
        }
        return 'atEnd is running';
      default:
        return waitedMs < QUIET_MS ? 'atEnd has just ended' : super.pending();
    }
  }

  #enter(stage: Stage): void {
    this.#stage = stage;
    this.#stageSinceUs = this.#simulation.queue.nowUs;
  }

  #boot(process: SimProcess, runtime: Runtime): void {
    const instance = new Instance(new Sandbox(process, runtime, this.loop, this.#hosts));
    if (process.name === CHECKER) {
      this.#checker = instance;
    } else if (this.#stage === 'warm-up' || this.#stage === 'running') {
      // Healing starts every process, but an instance that was down at the end stays so.
      this.#instances.set(process, instance);
      if (this.#stage === 'warm-up') return;
      this.lifecycle.push({ atUs: this.#simulation.queue.nowUs, text: `${process.name} restarts` });
      process.schedule(0, 'service', () => this.#start(instance));
    }
  }

  #start(instance: Instance): void {
    const { options } = this.#plan;
    instance.start((context) => options.service(context), this.#environmentOf(instance));
  }

  #startAtEnd(): void {
    const checker = this.#checker;
    this.#enter('at-end');
    checker?.sandbox.process.schedule(0, 'at end', () => {
      checker.start(async (context) => {
        const result = await this.#plan.options.atEnd?.(context);
        context.invariant(result !== false, '`atEnd` returned false');
      }, this.#environmentOf(checker));
    });
  }

  #environmentOf({ sandbox }: Instance): Environment {
    const { file, state } = this.#plan;
    const index = [...instancesOf(file), CHECKER].indexOf(sandbox.name);
    const [seeds, proxies] = ['nodes', 'proxies'].map((who) => namesOf(file, who).map(addressOf));
    return { seeds, proxies, index, state, origin: this.#database.clientOf(sandbox) };
  }

  #checkAlways(): void {
    const { options, state } = this.#plan;
    const sandbox = this.#checker?.sandbox;
    if (options.always === undefined || sandbox === undefined || this.#stage === 'warm-up') return;
    sandbox.run(() => {
      const invariant = invariantOf(sandbox);
      const result = options.always?.({ origin: this.#database.view, state, invariant });
      invariant(result !== false, '`always` returned false');
      if (!(result instanceof Promise)) return;
      result.catch(() => {});
      throw new TypeError(
        '`always` must be synchronous: use `invariant` in the service, or `atEnd`',
      );
    });
  }

  #haveReturned(instances: Iterable<Instance>, waitedMs: number): boolean {
    for (const { status, sandbox } of instances) {
      if (status === 'settled') continue;
      if (waitedMs < RETURN_MS) return false;
      const { name, timers } = sandbox;
      const timer = timers.keepingAlive;
      const sent = this.history.exchanges.findLast(({ instance }) => instance === name);
      const isActive = sent !== undefined && sent.atUs > this.#stageSinceUs + RETURN_MS * 500;
      let cause =
        'It has no timer and no command in flight, so it awaits a promise that nothing resolves, or a client that was created outside the function';
      if (timer !== undefined) cause = `It still has ${timer.description}`;
      if (isActive) cause = 'It still sends commands';
      else if (sent !== undefined && sent.reply === undefined) {
        cause = `It still waits for the reply to ${sent.request}`;
      }
      const what =
        name === CHECKER
          ? `\`atEnd\` never settles: it has not returned after ${RETURN_MS / 1000} s`
          : `${name} never settles: its function has not returned ${RETURN_MS / 1000} s after \`signal\` was aborted`;
      const problem = new Problem('never-settles', name, `${what}. ${cause}`);
      problem.site = timer?.site ?? {};
      this.#fail(problem);
    }
    return true;
  }

  #haveNoTimers(waitedMs: number): boolean {
    const { nowUs } = this.#simulation.queue;
    if (nowUs < this.#timersCheckedUs + TIMER_CHECK_US) return false;
    this.#timersCheckedUs = nowUs;
    for (const { sandbox } of this.#instances.values()) {
      const timer = sandbox.timers.keepingAlive;
      if (timer === undefined) continue;
      if (waitedMs < TIMERS_MS) return false;
      const problem = new Problem(
        'leaked-timer',
        sandbox.name,
        `${sandbox.name} leaks a timer: ${timer.description} is still pending ${TIMERS_MS / 1000} s ` +
          'after the instances have returned. Clear it, or close its client, when `signal` is aborted',
      );
      problem.site = timer.site;
      this.#fail(problem);
    }
    return true;
  }

  #endInstances(): void {
    this.#enter('recovery');
    for (const process of [...this.#instances.keys()]) process.kill();
  }

  #fail(problem: Problem): never {
    this.loop.report(problem);
    throw new OracleViolation(problem.oracle, problem.message);
  }
}
