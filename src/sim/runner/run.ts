/**
 * Runs one scenario in phases: warm-up; faults, with safety checks after every event; healing of
 * enough processes to make progress; convergence within a virtual time limit; final checks.
 */
import { withBannedGlobals, withBannedGlobalsAsync } from '../kernel/globals.ts';
import { Injector } from './injector.ts';
import type { Points } from '../kernel/points.ts';
import { PromiseQueue } from '../kernel/promises.ts';
import type { FaultKind } from '../faults/index.ts';
import type { ScenarioOperation, Scenario } from './scenario.ts';
import { Simulation, OracleViolation, type Transition } from '../kernel/simulation.ts';
import type { DrawLog, TraceOptions } from '../kernel/trace.ts';
import type { Subject, Verdict, World } from './world.ts';

/** The checkers built into the simulator. */
export const KERNEL_ORACLES = [
  {
    name: 'no-exception',
    promise: 'no callback throws, and no invariant of the code under test is violated',
  },
  {
    name: 'convergence',
    promise: 'once enough faults are healed, the system makes progress in time',
  },
  { name: 'bounded-work', promise: 'the system becomes idle: there is no livelock' },
] as const;

/** A run with more events than this is considered a livelock. */
const STEPS_MAX = 3_000_000;

/** Events in a slice of a run: about a tenth of a second. */
const SLICE_STEPS = 20_000;

export interface AsyncRunOptions extends TraceOptions {
  /**
   * Awaited between slices of the run, with the real globals: here the event loop may turn. If it
   * rejects, so does the run.
   */
  readonly betweenSlices?: () => Promise<void>;
}

export interface Failure {
  readonly oracle: string;
  /** One sentence: what was violated. */
  readonly sentence: string;
  readonly timeUs: number;
  /** The stack trace, if the code under test threw. */
  readonly stack?: string;
}

export interface RunResult {
  readonly seed: number;
  readonly failure: Failure | undefined;
  /** 16 hex digits, a function of the scenario and the sources. */
  readonly traceHash: string;
  readonly steps: number;
  readonly virtualUs: number;
  readonly points: Points;
  readonly injected: ReadonlyMap<FaultKind, number>;
  /** The results of the run's expectations; empty if it ended early. */
  readonly verdicts: readonly Verdict[];
  /** The most recent state transitions. */
  readonly transitions: readonly Transition[];
  /** Empty unless requested. */
  readonly drawLog: DrawLog;
}

/**
 * Runs a scenario of a world that uses no promises; `runScenarioAsync` runs any.
 *
 * @throws {Divergence} if the run diverges from the trace given in the trace options
 */
export function runScenario<Options, Op extends ScenarioOperation>(
  world: World<Options, Op>,
  scenario: Scenario<Options, Op>,
  trace: TraceOptions = {},
): RunResult {
  return withBannedGlobals(() => {
    const steps = new Run(world, scenario, trace).steps();
    let step = steps.next();
    while (step.value === 'slice') step = steps.next();
    if (step.done === true) return step.value;
    throw new Error(`the world ${world.name} uses promises: use runScenarioAsync`);
  });
}

/**
 * Like `runScenario`, but lets promises settle after each event. Blocks the event loop, except
 * in `betweenSlices`.
 *
 * @throws {Divergence} as `runScenario` does
 */
export function runScenarioAsync<Options, Op extends ScenarioOperation>(
  world: World<Options, Op>,
  scenario: Scenario<Options, Op>,
  { betweenSlices, ...trace }: AsyncRunOptions = {},
): Promise<RunResult> {
  return withBannedGlobalsAsync(async (unbanned) => {
    const promises = new PromiseQueue();
    try {
      const steps = new Run(world, scenario, trace).steps();
      let step = steps.next();
      while (step.done !== true) {
        if (step.value === 'promises') await promises.settled();
        else if (betweenSlices !== undefined) await unbanned(betweenSlices);
        step = steps.next();
      }
      return step.value;
    } finally {
      promises.close();
    }
  });
}

/** Yields whenever promises must settle, and at the end of each slice. */
export type Resumable<Result> = Generator<'promises' | 'slice', Result, undefined>;

/** The steps of a run, for a caller that settles promises itself. No global is banned. */
export function stepsOfRun<Options, Op extends ScenarioOperation>(
  world: Pick<World<Options, Op>, 'build'>,
  scenario: Scenario<Options, Op>,
): Resumable<RunResult> {
  return new Run(world, scenario, {}).steps();
}

class Run<Options, Op extends ScenarioOperation> {
  readonly #scenario: Scenario<Options, Op>;
  readonly #simulation: Simulation;
  readonly #injector: Injector;
  readonly #subject: Subject;
  #sliceEnd = SLICE_STEPS;
  readonly #stepsMax: number;

  constructor(
    world: Pick<World<Options, Op>, 'build'>,
    scenario: Scenario<Options, Op>,
    trace: TraceOptions,
  ) {
    const { seed, network } = scenario;
    const simulation = new Simulation({ seed, network, trace });
    this.#scenario = scenario;
    this.#simulation = simulation;
    this.#injector = new Injector(simulation, {
      faults: scenario.faults,
      disk: scenario.disk,
      leader: () => this.#subject.leader(),
      select: (selector, id) => this.#subject.select?.(selector, id),
      onInject: (id) => this.#subject.injecting?.(id),
      onCutOff: (process) => this.#subject.cutOff?.(process),
    });
    this.#subject = world.build(simulation, scenario, {
      addPeer: (name, program) => this.#addPeer(name, program),
    });
    simulation.observer = this.#subject;
    this.#stepsMax = STEPS_MAX + (this.#subject.extraStepsMax ?? 0);
  }

  *steps(): Resumable<RunResult> {
    let failure: Failure | undefined;
    const simulation = this.#simulation;
    try {
      yield* this.#phases();
    } catch (error) {
      if (!(error instanceof OracleViolation)) throw error;
      const cause = error.cause instanceof Error ? error.cause.stack : undefined;
      failure = {
        oracle: error.oracle,
        sentence: error.message,
        timeUs: simulation.queue.nowUs,
        ...(cause === undefined ? {} : { stack: cause }),
      };
    }
    return {
      seed: simulation.seed,
      failure,
      traceHash: simulation.trace.hash,
      steps: simulation.steps,
      virtualUs: simulation.queue.nowUs,
      points: simulation.points,
      injected: this.#injector.injected,
      verdicts: this.#subject.verdicts ?? [],
      transitions: simulation.transitions,
      drawLog: simulation.trace.log,
    };
  }

  *#phases(): Resumable<void> {
    const subject = this.#subject;
    const { warmUpMs, faultsMs, convergeMs } = this.#scenario.timing;
    subject.start();
    yield* this.#runFor(warmUpMs, () => subject.isReady());
    this.#injector.begin();
    subject.begun?.();
    yield* this.#runFor(faultsMs, () => false);
    yield* this.#runFor(convergeMs, () => subject.prolongsFaults?.() !== true);
    const core = subject.core(this.#simulation.stream('core').sequence(0));
    this.#simulation.note(undefined, `healed: ${core.map(({ name }) => name).join(' ')}`);
    this.#injector.heal(core);
    subject.healed(core);
    yield* this.#runFor(convergeMs, () => subject.pending() === undefined);
    const missing = subject.pending();
    if (missing !== undefined) {
      const message = `${convergeMs} ms after healing ${core.length} processes: ${missing}`;
      throw new OracleViolation('convergence', message);
    }
    const settleMs = subject.settle();
    // With no settle phase, check the converged state, before any other event of the same instant.
    if (settleMs > 0) yield* this.#runFor(settleMs, () => false);
    subject.finalChecks();
  }

  /** Runs until `isDone`, which is checked after each event, or until the time is up. */
  *#runFor(milliseconds: number, isDone: () => boolean): Resumable<void> {
    const { queue } = this.#simulation;
    const end = queue.nowUs + milliseconds * 1000;
    while (!isDone()) {
      const next = queue.nextTimeUs;
      if (next === undefined || next > end) {
        queue.runUntil(end);
        return;
      }
      queue.runNext();
      if (this.#simulation.isUnsettled) {
        yield 'promises';
        this.#simulation.settled();
      }
      if (this.#simulation.steps >= this.#sliceEnd) {
        this.#sliceEnd += SLICE_STEPS;
        yield 'slice';
      }
      if (this.#simulation.steps > this.#stepsMax) {
        throw new OracleViolation(
          'bounded-work',
          `the run exceeded the limit of ${this.#stepsMax} events`,
        );
      }
    }
  }

  #addPeer(name: string, program: Parameters<Simulation['addProcess']>[0]['program']) {
    const peer = this.#scenario.peers.find((settings) => settings.name === name);
    if (peer === undefined) throw new Error(`the scenario has no peer ${name}`);
    return this.#simulation.addProcess({
      name,
      zone: peer.zone,
      clock: { offsetUs: peer.clockOffsetUs, driftPpm: peer.driftPpm, wallUs: WALL_START_US },
      timerLatenessUsMax: peer.timerLatenessUsMax,
      schedulingDelays: peer.schedulingDelays,
      program,
      decideDisk: (process, call) => this.#injector.decideDisk(process, call),
    });
  }
}

/** 2026-01-01 00:00 UTC. */
const WALL_START_US = 1_767_225_600_000_000;
