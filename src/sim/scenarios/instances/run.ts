/** One run of a scenario with a user's service. */
import { stepsOfRun, type Failure } from '../../runner/run.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import type { Verdict } from '../../runner/world.ts';
import { isRecord } from '../scenario-source.ts';
import { compile, PARTS_MAX, type ServiceScenario } from '../service/compile.ts';
import type { Evidence } from '../service/evidence.ts';
import type { ReadServiceFile } from '../service/service-file.ts';
import { CHECKER, DRIVER } from './hosts.ts';
import type { Settings } from './options.ts';
import { drawFaults } from './random-faults.ts';
import { drive } from './sandbox/driver.ts';
import type { Problem } from './sandbox/problem.ts';
import { resolved, timelineStep, type TimelineStep } from './timeline.ts';
import { ENDING_MS, InstancesSubject } from './world.ts';

const SLOWDOWN_MAX = 64;

/** What is kept of each seed. It is plain data, so that it can come from another process. */
export interface SeedOutcome {
  readonly hasFailed: boolean;
  readonly evidence: Evidence;
  /** Whether a fault has touched the service. */
  readonly isTouched: boolean;
  /** By kind. */
  readonly warnings: ReadonlyMap<string, string>;
}

export interface ServiceRun {
  readonly seed: number;
  /** All steps of the seed, with the victims that they had. */
  readonly timeline: readonly TimelineStep[];
  /** Those that took place. */
  readonly steps: readonly TimelineStep[];
  readonly failure: Failure | undefined;
  /** Undefined if an expectation or a checker of the cluster has failed. */
  readonly problem: Problem | undefined;
  readonly traceHash: string;
  readonly expectations: readonly Verdict[];
  readonly state: Record<string, unknown>;
  readonly subject: InstancesSubject;
  readonly outcome: SeedOutcome;
}

/** Runs a seed with the scenario's timeline and its own random faults. */
export async function runSeed(
  read: ReadServiceFile,
  settings: Settings,
  seed: number,
): Promise<ServiceRun> {
  const { randomFaults, seedVersion } = settings;
  const written = [read.raw['timeline']]
    .flat()
    .filter(isRecord)
    .map((raw) => ({ raw, isAimed: false }));
  const drawn =
    randomFaults === undefined ? [] : drawFaults(read.service, randomFaults, seed, seedVersion);
  const timeline = [...written, ...drawn].map(({ raw, isAimed }, i) =>
    timelineStep(i, raw, isAimed),
  );
  const run = await runService(read, settings, seed, timeline);
  if (drawn.length < (randomFaults?.count ?? 0)) {
    const message = `only ${drawn.length} of the ${randomFaults?.count} faults in \`randomFaults.count\` fit into the scenario; raise \`lasts\``;
    run.subject.loop.warn('count', message);
  }
  return run;
}

/** @param steps those of `timeline` that take place */
export async function runService(
  read: ReadServiceFile,
  settings: Settings,
  seed: number,
  timeline: readonly TimelineStep[],
  steps = timeline,
  { isQuiet = false, slowdown = 1 } = {},
): Promise<ServiceRun> {
  const file = { ...read.service, timeline: timeline.map(({ parsed }) => parsed) };
  const plan = { file, timeline, settings, state: settings.state?.() ?? {} };
  let built: { subject: InstancesSubject; simulation: Simulation } | undefined;
  const run = stepsOfRun(
    {
      build: (simulation, scenario: ServiceScenario, hooks) => {
        built = { subject: new InstancesSubject(simulation, scenario, hooks, plan), simulation };
        return built.subject;
      },
    },
    scenarioOf({ service: file, raw: read.raw }, settings, seed, steps),
  );
  if (built === undefined) throw new Error('the world was not built');
  const { subject, simulation } = built;
  const { loop, calls, faults } = subject;
  loop.isQuiet = isQuiet;
  const { spinTimeoutMs, signal } = settings;
  const stopWatching = subject.liveness.watchRequests();
  const result = await drive(run, loop, { spinTimeoutMs, slowdown, signal }).finally(stopWatching);
  if (result === undefined && loop.first === undefined) {
    if (slowdown >= SLOWDOWN_MAX) throw new Error('the simulation makes no progress');
    return runService(read, settings, seed, timeline, steps, { isQuiet, slowdown: slowdown * 2 });
  }
  const { problem, atUs: timeUs = 0 } = loop.first ?? {};
  const failure =
    (problem && { oracle: problem.oracle, sentence: problem.message, timeUs }) ?? result?.failure;
  const expectations = result?.verdicts ?? [];
  const evidence = {
    ...{ seeds: 1, commandsSucceeded: calls.succeeded, commandsFailed: calls.failed },
    ...{ faultsFired: faults.fired.size, failovers: faults.failovers },
    invariants: loop.invariants + expectations.length,
  };
  const [all, own] = [timeline, steps].map((some) =>
    some.map((step) => resolved(step, faults.aims)),
  );
  return {
    ...{ seed, timeline: all, steps: own, problem, subject, failure, expectations },
    ...{ state: plan.state, traceHash: simulation.trace.hash },
    outcome: {
      hasFailed: failure !== undefined,
      evidence,
      isTouched: faults.hasTouched,
      warnings: loop.warnings,
    },
  };
}

function scenarioOf(
  read: ReadServiceFile,
  { liveness }: Settings,
  seed: number,
  steps: readonly TimelineStep[],
): ServiceScenario {
  const { timing, peers, faults, operations, ...rest } = compile(read, seed);
  const dropped = new Set(read.service.timeline.keys());
  for (const { index } of steps) dropped.delete(index);
  const isKept = ({ id }: { readonly id: number }): boolean =>
    !dropped.has(Math.floor(id / PARTS_MAX));
  const exact = { zone: 'none', driftPpm: 0, clockOffsetUs: 0, timerLatenessUsMax: 0 };
  return {
    ...rest,
    timing: { ...timing, convergeMs: timing.convergeMs + ENDING_MS + 2 * liveness.withinMs },
    peers: [...peers, ...[CHECKER, DRIVER].map((name) => ({ name, ...exact }))],
    faults: faults.filter(isKept),
    operations: operations.filter(isKept),
  };
}
