/**
 * The simulator: an implementation of `Runtime` over a virtual world, in which time, randomness,
 * network, disks and process lifetimes are determined by a seed. The code under test cannot
 * distinguish it from the real runtime.
 *
 * A scenario and a source revision determine a run, down to its trace hash, in any process on any
 * machine. Oracles (invariant checkers) see every state that a process is in between two callbacks.
 *
 * `kernel/` is the virtual runtime. A world in `worlds/` starts production code on it, drives it
 * with clients, and registers oracles, some of them from `checkers/`. `runner/` draws a scenario
 * from a seed, injects its `faults/`, and shrinks and explains a failure. `scenarios/` builds the
 * features for users on top of these, and `host/` spreads runs over threads.
 */
import './node-version.ts';

export { Stream, Draws, NEVER, type Ratio } from './kernel/keyed-random.ts';
export { EventQueue, type SimEvent } from './kernel/event-queue.ts';
export { SimDisk } from './kernel/disk.ts';
export type { DiskCall, DiskCallKind, DiskOutcome, SimDiskOptions } from './kernel/disk.ts';
export { SECTOR_BYTES, type Choose, type DiskImage } from './kernel/disk-files.ts';
export { chooseBy, type CrashMode } from './kernel/crash-states.ts';
export { Simulation, OracleViolation } from './kernel/simulation.ts';
export type { Observer, SimulationOptions, Transition } from './kernel/simulation.ts';
export type { SimProcess, Program, ProcessSettings } from './kernel/process.ts';
export { CALM_NETWORK, type NetworkSettings } from './kernel/network.ts';
export { Divergence, type DrawLog, type TraceOptions } from './kernel/trace.ts';
export { withBannedGlobals, SeamViolation } from './kernel/globals.ts';
export {
  KERNEL_ORACLES,
  runScenario,
  runScenarioAsync,
  type Failure,
  type RunResult,
} from './runner/run.ts';
export {
  shrinkScenario,
  shrinkScenarioAsync,
  type Shrunk,
  type ShrinkOptions,
} from './runner/shrink.ts';
export { reportFailure, type ReportOptions } from './runner/report.ts';
export { Campaign, seedResult, type SeedResult } from './runner/campaign.ts';
export { differences, NO_DIFFERENCE } from './runner/comparison.ts';
export { junit } from './runner/junit.ts';
export { openTarget, type Runnable, type Target } from './scenarios/target.ts';
export { parseScenarioFile, type ScenarioFile } from './scenarios/scenario-file.ts';
export { ScenarioFileError } from './scenarios/scenario-source.ts';
export { explainScenario, type Explained } from './runner/explain.ts';
export {
  arbitrary,
  scenario,
  type CheckedScenario,
  type ScenarioInput,
  type ScenarioOptions,
  type SimulateOptions,
  type Simulated,
} from './scenarios/service/simulate.ts';
export { simulate } from './host/simulate.ts';
export {
  ServiceFailure,
  type Invariant,
  type InvariantContext,
  type Liveness,
  type OriginView,
  type ProgramOptions,
  type RandomFaults,
  type ServiceContext,
  type ServiceOptions,
  type SimulatedOrigin,
  type SimulatedService,
} from './scenarios/instances/index.ts';
export type { Evidence } from './scenarios/service/evidence.ts';
export { scenarioArbitrary } from './runner/arbitrary.ts';
export { WORLDS } from './worlds/index.ts';
export type { Fault } from './faults/index.ts';
export type { Scenario, ScenarioOperation } from './runner/scenario.ts';
export type { BuildHooks, Oracle, Subject, World } from './runner/world.ts';
export { checkLinearizable, type Verdict, type Violation } from './checkers/linearizability.ts';
export type { Model, Operation } from './checkers/linearizability-model.ts';
export { explainViolation, type Explanation } from './checkers/linearizability-explain.ts';
export {
  registerModel,
  type RegisterInput,
  type RegisterOperation,
  type RegisterOutput,
} from './checkers/linearizability-register.ts';
