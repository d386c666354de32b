/** Support for `sim explore` and `sim explain`. */
import { plural } from '../../model/few.ts';
import { CachectlError } from '../../model/index.ts';
import { suggest } from '../../model/suggest.ts';
import { explainScenario, openTarget, WORLDS, type Explained } from '../../sim/index.ts';
import { CLUSTER_MUTANTS } from '../../sim/worlds/cluster/index.ts';
import { readFailure } from '../../sim/host/index.ts';
import type { Report } from '../output/output.ts';
import { readScenarioText } from './scenario-text.ts';
import { EACH } from './simulation.ts';
import { orUsageError } from './usage-error.ts';

/** @returns the injected bugs to search for in turn; `undefined` stands for the unmodified code */
export function exploreOptions(mutant: string | undefined): ReadonlyArray<string | undefined> {
  const names: string[] = CLUSTER_MUTANTS.map(({ name }) => name);
  if (mutant === EACH) return names;
  if (mutant === undefined || names.includes(mutant)) return [mutant];
  const near = suggest(mutant, names);
  const hint =
    near === undefined
      ? `Available injected bugs: ${names.join(', ')}.`
      : `Did you mean '${near}'?`;
  throw new CachectlError('ERR_CACHECTL_VALUE', `unknown injected bug '${mutant}'`, { hint });
}

/** @param seed used for a scenario file; a failure file has its own */
export async function explainFile(file: string, seed: number): Promise<Report> {
  // The warnings about a manifest are those that `sim run` has shown.
  const text = await readScenarioText(file, () => {});
  const { world, scenario } = orUsageError(() => {
    if (text.includes('"cachectl-sim-failure"')) {
      const { failure, world: own } = readFailure(file);
      return { world: own, scenario: failure.scenario };
    }
    const runnable = openTarget({ kind: 'file', name: file, text }, WORLDS);
    return { world: runnable.world, scenario: runnable.scenario(runnable.seed ?? seed) };
  });
  const explained = await explainScenario(world, scenario);
  return {
    kind: 'Explanation',
    data: explained ?? null,
    view:
      explained === undefined
        ? `The scenario passes with seed ${scenario.seed}.`
        : formatExplanation(explained),
    names: explained === undefined ? [] : [explained.failure.oracle],
  };
}

function formatExplanation({ failure, causes, harmless, consequences }: Explained): string {
  const line = ({
    timeUs,
    words: message,
  }: {
    readonly timeUs: number;
    readonly words: string;
  }): string =>
    `  ${String(Math.round(timeUs / 1000)).padStart(7)} ms  ${message.replace(/^fault \d+: /, '')}`;
  const others = harmless === 0 ? '' : ` (${plural(harmless, 'other fault')} made no difference)`;
  return [
    `${failure.oracle}: ${failure.sentence}`,
    '',
    ...(causes.length === 0
      ? [`No single fault is the cause${others}.`]
      : [`Each of these is needed for the failure${others}:`, ...causes.map(line)]),
    ...(consequences.length === 0 ? [] : ['', 'What followed:', ...consequences.map(line)]),
  ].join('\n');
}
