/**
 * Looks for scenarios that fail, with no scenario written for them: fast-check draws clusters,
 * traffic and faults, and makes what it finds small. The result is a file to keep.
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
  /** Scenarios that are drawn, at most. */
  readonly runs: number;
  /** No scenario is drawn after this long. */
  readonly milliseconds: number;
  /** Rules that the cluster gets wrong. */
  readonly mistakes: readonly string[];
  /** Runs to make what was found small, at most. */
  readonly shrinkRuns: number;
  readonly onRun: (runs: number, found: Found | undefined) => void;
}

export interface Found {
  readonly failure: Failure;
  /** How many scenarios were drawn until then. */
  readonly drawn: number;
  /** The scenario as a file. */
  readonly text: string;
  /** Steps of its timeline. */
  readonly steps: number;
}

export interface Explored {
  readonly runs: number;
  readonly found: Found | undefined;
}

/** A timer takes no more. */
const MILLISECONDS_MAX = 2 ** 31 - 1;
/** The seed of every run: what differs is the scenario. */
const SEED = 1;

export async function explore(options: ExploreOptions): Promise<Explored> {
  const { seed, mistakes, shrinkRuns } = options;
  let runs = 0;
  let drawn = 0;
  let found: Found | undefined;
  const fails = async (raw: Raw): Promise<boolean> => {
    // Once its budget is spent, nothing smaller is looked for.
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
