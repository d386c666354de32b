/**
 * The interface between a system under test and the simulator: how to build it from processes, its
 * invariants, and what its scenarios may contain.
 */
import type { z } from 'zod';
import type { FaultProfile } from './draw.ts';
import type { SimProcess } from '../kernel/process.ts';
import type { ScenarioOperation, Scenario } from './scenario.ts';
import type { Observer, Simulation } from '../kernel/simulation.ts';
import type { Draws } from '../kernel/keyed-random.ts';

/** An invariant that is checked during a run. */
export interface Oracle {
  readonly name: string;
  /** One sentence: what always holds. */
  readonly promise: string;
}

export interface World<Options = unknown, Op extends ScenarioOperation = ScenarioOperation> {
  readonly name: string;
  /** One line for `sim list`. */
  readonly summary: string;
  readonly oracles: readonly Oracle[];
  /** Coverage points: situations that a campaign must reach. */
  readonly points: readonly string[];
  /** The faults that it must tolerate. */
  readonly faults: Pick<FaultProfile, 'kinds' | 'signals' | 'faultsMax' | 'lengthMsMax'>;
  readonly options: z.ZodType<Options>;
  readonly operation: z.ZodType<Op>;
  /** Generates a complete scenario from the seed and, if given, the number of peers. */
  draw(seed: number, peers?: number): Scenario<Options, Op>;
  /** The same scenario with one peer fewer, or `undefined` if it needs them all. */
  withoutPeer(scenario: Scenario<Options, Op>, name: string): Scenario<Options, Op> | undefined;
  build(simulation: Simulation, scenario: Scenario<Options, Op>, hooks: BuildHooks): Subject;
}

/** The functions with which a world builds its processes. */
export interface BuildHooks {
  /** Adds a peer of the scenario as a process that runs `program`. */
  addPeer(name: string, program: Parameters<Simulation['addProcess']>[0]['program']): SimProcess;
}

/** An expectation of a run, with the measured value. */
export interface Verdict {
  /** The phase that it applies to. */
  readonly phase: string;
  /** Its text in the scenario. */
  readonly text: string;
  /** `undefined` if there was nothing to measure, which counts as a failure. */
  readonly measured: number | undefined;
  readonly holds: boolean;
}

/** One instance of the system under test, for one run. */
export interface Subject extends Observer {
  /** Starts the processes and clients. The subject is responsible for later restarts. */
  start(): void;
  /** Whether the warm-up is complete, so that faults may begin. */
  isReady(): boolean;
  /** Called when the fault phase begins. */
  begun?(): void;
  /** The process that `@leader` refers to. */
  leader(): SimProcess | undefined;
  /** The process that one of the world's own selectors, such as `@slot-7`, refers to now. */
  select?(selector: string, faultId: number): SimProcess | undefined;
  /** Called just before a fault is injected. */
  injecting?(faultId: number): void;
  /** Whether healing must wait, although the time of the fault phase is over. */
  prolongsFaults?(): boolean;
  /** Called just before a fault isolates a process, so that it can be given work. */
  cutOff?(process: SimProcess): void;
  /** Called when the fault phase ends. Processes outside `core` are not healed. */
  healed(core: readonly SimProcess[]): void;
  /** Chooses a set of processes that suffices to make progress. */
  core(draws: Draws): readonly SimProcess[];
  /** Describes what still prevents convergence; `undefined` once the system has converged. */
  pending(): string | undefined;
  /**
   * Begins a last phase, during which the observer keeps checking.
   *
   * @returns how long it lasts, in milliseconds
   */
  settle(): number;
  /** @throws {OracleViolation} if the final state violates an invariant */
  finalChecks(): void;
  /** Events that its workload may need, in addition to the limit that detects a livelock. */
  readonly extraStepsMax?: number;
  /** The results of the expectations, after the run has ended. */
  readonly verdicts?: readonly Verdict[];
  /** The state of a process in a few words, for the columns of a report. */
  describe(process: SimProcess): string;
}
