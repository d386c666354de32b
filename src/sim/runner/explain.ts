/**
 * Finds the causes of a failure by rerunning the scenario without each fault and operation in turn.
 * If the run passes without one, it is a cause.
 */
import { runScenarioAsync, type Failure, type RunResult } from './run.ts';
import type { Scenario } from './scenario.ts';
import type { Transition } from '../kernel/simulation.ts';
import type { World } from './world.ts';

export interface Explained {
  readonly failure: Failure;
  /** The faults and operations that the failure requires, in order, with their times. */
  readonly causes: readonly Transition[];
  /** Number of faults and operations that the failure does not require. */
  readonly harmless: number;
  /** The transitions from the first cause to the failure. */
  readonly consequences: readonly Transition[];
}

/** The number of consequences shown: half from the start, half from the end. */
const CONSEQUENCES_MAX = 8;
/** The number of faults tested; each costs a run. */
const FAULTS_TESTED_MAX = 100;

/** @returns `undefined` if the scenario passes */
export async function explainScenario(
  world: World,
  scenario: Scenario,
): Promise<Explained | undefined> {
  const result = await runScenarioAsync(world, scenario);
  const { failure } = result;
  if (failure === undefined) return undefined;
  const causes: Transition[] = [];
  let harmless = 0;
  for (const fault of scenario.faults.slice(0, FAULTS_TESTED_MAX)) {
    const faults = scenario.faults.filter((other) => other !== fault);
    const without = await runScenarioAsync(world, { ...scenario, faults });
    if (isSame(without, failure)) harmless += 1;
    else
      causes.push(
        ...result.transitions.filter(({ words: message }) =>
          message.startsWith(`fault ${fault.id}: `),
        ),
      );
  }
  const sinceUs = causes.at(0)?.timeUs ?? 0;
  const healedAt = result.transitions.findIndex(({ words: message }) =>
    message.startsWith('healed: '),
  );
  const before = healedAt === -1 ? result.transitions : result.transitions.slice(0, healedAt);
  const followed = before.filter(
    ({ timeUs, words: message }) => timeUs >= sinceUs && isDecision(message),
  );
  return { failure, causes, harmless, consequences: shortened(followed) };
}

const isSame = (result: RunResult, failure: Failure): boolean =>
  result.failure?.oracle === failure.oracle;

/** Whether a transition affects other processes: leadership, liveness or shard ownership. */
const isDecision = (message: string): boolean =>
  /^(?:leads|leader of|shard \d+: |\S+ is (?:up|down)$|stops: )/.test(message);

function shortened(all: readonly Transition[]): Transition[] {
  if (all.length <= CONSEQUENCES_MAX) return [...all];
  return [...all.slice(0, CONSEQUENCES_MAX / 2), ...all.slice(-CONSEQUENCES_MAX / 2)];
}
