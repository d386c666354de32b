/**
 * The simulator: an implementation of `Runtime` over a virtual world, in which time, randomness,
 * network, disks and process lifetimes are determined by a seed. The code under test cannot
 * distinguish it from the real runtime.
 *
 * A scenario and a source revision determine a run, down to its trace hash, in any process on any
 * machine. Oracles (invariant checkers) see every state that a process is in between two callbacks.
 *
 * Reading order:
 * - The kernel: `keyed-random.ts` (all randomness), `event-queue.ts` (time), `simulation.ts`,
 *   `trace.ts` (the hash), `globals.ts` (bans nondeterministic globals) and `promises.ts`.
 * - The runtime of a process: `process.ts` with `process-timers.ts` and `scheduler.ts`, `clock.ts`, `network.ts` with `connection.ts`,
 *   `dial.ts`, `tls.ts` and `latency.ts`, `disk.ts` with `disk-files.ts` and `crash-states.ts`, and
 *   `script-time.ts`.
 * - A run: `scenario.ts`, `faults/`, `draw.ts`, `injector.ts`, `world.ts`, `points.ts`, `run.ts`.
 * - The worlds, listed in `worlds.ts`: `raft/`, `control-plane/` (with `etcd/` and `zookeeper/`),
 *   `cluster/`, `sdk/`, and `service/`, which runs users' scenarios. They share `supervisor.ts`.
 * - The linearizability checker: `linearizability.ts`, with `linearizability-model.ts`,
 *   `linearizability-register.ts`, `linearizability-search.ts`, `linearizability-open.ts` and
 *   `linearizability-explain.ts`.
 * - Campaigns: `target.ts`, `campaign.ts`, `comparison.ts`, `junit.ts`, and `host/` (threads).
 * - Real clusters: `capture/` makes scenarios of them, and `drill/` runs standard failures.
 * - Failures: `shrink.ts`, `explain.ts`, `report.ts`.
 * - Input: `scenario-file.ts` with `scenario-source.ts` and `quoted-values.ts`, and `arbitrary.ts`
 *   for fast-check.
 * - Support: `node-version.ts` and `spare-arrays.ts`.
 */
import './node-version.ts';

export { Stream, Draws, NEVER, type Ratio } from './keyed-random.ts';
export { EventQueue, type SimEvent } from './event-queue.ts';
export { SimDisk } from './disk.ts';
export type { DiskCall, DiskCallKind, DiskOutcome, SimDiskOptions } from './disk.ts';
export { SECTOR_BYTES, type Choose, type DiskImage } from './disk-files.ts';
export { chooseBy, type CrashMode } from './crash-states.ts';
export { Simulation, OracleViolation } from './simulation.ts';
export type { Observer, SimulationOptions, Transition } from './simulation.ts';
export type { SimProcess, Program, ProcessSettings } from './process.ts';
export { CALM_NETWORK, type NetworkSettings } from './network.ts';
export { Divergence, type DrawLog, type TraceOptions } from './trace.ts';
export { withBannedGlobals, SeamViolation } from './globals.ts';
export {
  KERNEL_ORACLES,
  runScenario,
  runScenarioAsync,
  type Failure,
  type RunResult,
} from './run.ts';
export { shrinkScenario, shrinkScenarioAsync, type Shrunk, type ShrinkOptions } from './shrink.ts';
export { reportFailure, type ReportOptions } from './report.ts';
export { Campaign, seedResult, type SeedResult } from './campaign.ts';
export { differences, NO_DIFFERENCE } from './comparison.ts';
export { junit } from './junit.ts';
export { openTarget, type Runnable, type Target } from './target.ts';
export { parseScenarioFile, type ScenarioFile } from './scenario-file.ts';
export { ScenarioFileError } from './scenario-source.ts';
export { explainScenario, type Explained } from './explain.ts';
export {
  arbitrary,
  scenario,
  simulate,
  type CheckedScenario,
  type ScenarioInput,
  type ScenarioOptions,
  type SimulateOptions,
  type Simulated,
} from './service/simulate.ts';
export { scenarioArbitrary } from './arbitrary.ts';
export { WORLDS } from './worlds.ts';
export type { Fault } from './faults/index.ts';
export type { Scenario, ScenarioOperation } from './scenario.ts';
export type { BuildHooks, Oracle, Subject, World } from './world.ts';
export { checkLinearizable, type Verdict, type Violation } from './linearizability.ts';
export type { Model, Operation } from './linearizability-model.ts';
export { explainViolation, type Explanation } from './linearizability-explain.ts';
export {
  registerModel,
  type RegisterInput,
  type RegisterOperation,
  type RegisterOutput,
} from './linearizability-register.ts';
