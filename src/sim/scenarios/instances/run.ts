/** One run of a scenario with a user's service. */
import { stepsOfRun, type Failure } from '../../runner/run.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import type { Verdict } from '../../runner/world.ts';
import type { Raw } from '../scenario-source.ts';
import { compile, PARTS_MAX, type ServiceScenario } from '../service/compile.ts';
import type { ServiceFile } from '../service/schema.ts';
import type { ReadServiceFile } from '../service/service-file.ts';
import { step } from '../service/steps/index.ts';
import { drive } from './sandbox/driver.ts';
import type { Problem } from './sandbox/problem.ts';
import type { ServiceOptions } from './types.ts';
import { CHECKER, ENDING_MS, InstancesSubject } from './world.ts';

const SPIN_TIMEOUT_MS = 5000;
const SLOWDOWN_MAX = 64;

/** A step of the timeline, as a user writes it. */
export interface TimelineStep {
  /** Its position in the whole timeline, which keys its random draws. */
  readonly index: number;
  readonly raw: Raw;
  readonly parsed: ServiceFile['timeline'][number];
}

export interface ServiceRun {
  readonly seed: number;
  readonly steps: readonly TimelineStep[];
  readonly failure: Failure | undefined;
  /** Undefined if an expectation or a checker of the cluster has failed. */
  readonly problem: Problem | undefined;
  readonly traceHash: string;
  readonly expectations: readonly Verdict[];
  readonly state: Record<string, unknown>;
  readonly subject: InstancesSubject;
}

export const timelineOf = (raws: readonly Raw[]): TimelineStep[] =>
  raws.map((raw, index) => ({ index, raw, parsed: step.parse(raw) }));

/** @param steps those of `timeline` that take place */
export async function runService(
  read: ReadServiceFile,
  options: ServiceOptions,
  seed: number,
  timeline: readonly TimelineStep[],
  steps = timeline,
  { isQuiet = false, slowdown = 1 } = {},
): Promise<ServiceRun> {
  const file = { ...read.service, timeline: timeline.map(({ parsed }) => parsed) };
  const plan = { file, options, state: options.state?.() ?? {} };
  let built: { subject: InstancesSubject; simulation: Simulation } | undefined;
  const run = stepsOfRun(
    {
      build: (simulation, scenario: ServiceScenario, hooks) => {
        built = { subject: new InstancesSubject(simulation, scenario, hooks, plan), simulation };
        return built.subject;
      },
    },
    scenarioOf({ service: file, raw: read.raw }, seed, steps),
  );
  if (built === undefined) throw new Error('the world was not built');
  const { subject, simulation } = built;
  subject.loop.isQuiet = isQuiet;
  const { spinTimeoutMs = SPIN_TIMEOUT_MS, signal } = options;
  const result = await drive(run, subject.loop, { spinTimeoutMs, slowdown, signal });
  if (result === undefined && subject.loop.first === undefined) {
    if (slowdown >= SLOWDOWN_MAX) throw new Error('the simulation makes no progress');
    return runService(read, options, seed, timeline, steps, { isQuiet, slowdown: slowdown * 2 });
  }
  const { problem, atUs: timeUs = 0 } = subject.loop.first ?? {};
  const failure = problem && { oracle: problem.oracle, sentence: problem.message, timeUs };
  return {
    ...{ seed, steps, problem, subject, state: plan.state, traceHash: simulation.trace.hash },
    failure: failure ?? result?.failure,
    expectations: result?.verdicts ?? [],
  };
}

function scenarioOf(
  read: ReadServiceFile,
  seed: number,
  steps: readonly TimelineStep[],
): ServiceScenario {
  const { timing, peers, faults, operations, ...rest } = compile(read, seed);
  const kept = new Set(steps.map(({ index }) => index));
  const isKept = ({ id }: { readonly id: number }): boolean => kept.has(Math.floor(id / PARTS_MAX));
  const checker = {
    name: CHECKER,
    zone: 'none',
    driftPpm: 0,
    clockOffsetUs: 0,
    timerLatenessUsMax: 0,
  };
  return {
    ...rest,
    timing: { ...timing, convergeMs: timing.convergeMs + ENDING_MS },
    peers: [...peers, checker],
    faults: faults.filter(isKept),
    operations: operations.filter(isKept),
  };
}
