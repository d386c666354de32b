/**
 * Searches for failing scenarios: fast-check generates clusters, traffic and faults, and shrinks
 * the first failure. The result is a scenario file.
 */
import fc from 'fast-check';
import { stringify } from 'yaml';
import { runScenarioAsync, type Failure } from '../../runner/run.ts';
import type { Raw } from '../scenario-source.ts';
import { serviceFileArbitrary } from './arbitrary.ts';
import { compile } from './compile.ts';
import { serviceFileSchema } from './schema.ts';
import { serviceWorld } from './world.ts';

export interface ExploreOptions {
  readonly seed: number;
  /** Maximum number of generated scenarios. */
  readonly runs: number;
  /** Time after which no new scenario is generated. */
  readonly milliseconds: number;
  /** Names of the bugs to inject into the cluster. */
  readonly mistakes: readonly string[];
  /** Maximum number of runs for shrinking. */
  readonly shrinkRuns: number;
  readonly onRun: (runs: number, found: Found | undefined) => void;
}

export interface Found {
  readonly failure: Failure;
  /** Number of scenarios generated up to the failure. */
  readonly drawn: number;
  /** The scenario as a file. */
  readonly text: string;
  /** Number of steps in its timeline. */
  readonly steps: number;
}

export interface Explored {
  readonly runs: number;
  readonly found: Found | undefined;
}

/** The longest delay that a timer accepts. */
const MILLISECONDS_MAX = 2 ** 31 - 1;
/** All runs use this seed; only the scenario varies. */
const SEED = 1;

export async function explore(options: ExploreOptions): Promise<Explored> {
  const { seed, mistakes, shrinkRuns } = options;
  let runs = 0;
  let drawn = 0;
  let found: Found | undefined;
  const fails = async (raw: Raw): Promise<boolean> => {
    // Stop shrinking once its budget is spent.
    if (found !== undefined && runs - drawn >= shrinkRuns) return false;
    runs += 1;
    const service = serviceFileSchema.parse(raw);
    const { failure } = await runScenarioAsync(serviceWorld, compile({ service, raw }, SEED));
    if (found === undefined) drawn = runs;
    // A smaller scenario may fail for another reason.
    const isSame =
      failure !== undefined && (found?.failure.oracle ?? failure.oracle) === failure.oracle;
    if (isSame)
      found = { failure, drawn, text: textOf(raw, failure), steps: service.timeline.length };
    options.onRun(runs, found);
    return isSame;
  };
  const withMistakes = serviceFileArbitrary(fc).map((raw): Raw => {
    if (mistakes.length === 0) return raw;
    return { ...raw, cluster: Object.assign({}, raw['cluster'], { mistakes }) };
  });
  await fc.check(
    fc.asyncProperty(withMistakes, async (raw) => !(await fails(raw))),
    {
      seed,
      numRuns: options.runs,
      plugins: [fc.interruptAfterTimeLimit(Math.min(options.milliseconds, MILLISECONDS_MAX))],
    },
  );
  return { runs, found };
}

function textOf(raw: Raw, { oracle, sentence }: Failure): string {
  const { version, title: _, ...rest } = raw;
  const title = `Found: ${oracle}`;
  const teaches = sentence.slice(0, 500);
  return stringify({ version, title, teaches, seed: SEED, ...rest }, { lineWidth: 100 });
}
