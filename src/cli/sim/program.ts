/** Implements `sim run --entry`: the user's own program under each scenario. */
import { clock } from '../../base/runtime/node/clock.ts';
import { CachectlError } from '../../model/index.ts';
import { junitDocument } from '../../sim/runner/junit.ts';
import {
  quoted,
  readWithInstances,
  simulateService,
  type SimulatedService,
} from '../../sim/scenarios/instances/index.ts';
import { Source } from '../../sim/scenarios/scenario-source.ts';
import { evidenceText } from '../../sim/scenarios/service/evidence.ts';
import type { Report } from '../output/output.ts';
import { readScenarioText } from './scenario-text.ts';
import { orUsageError } from './usage-error.ts';

export interface ProgramFlags {
  readonly targets: readonly string[];
  readonly entry: string | undefined;
  readonly setup: string | undefined;
  /** Each as `NAME=VALUE`. */
  readonly env: readonly string[];
  readonly hasRandomFaults: boolean;
  readonly without: string | undefined;
  /** Undefined: those of the file or of `setup`. */
  readonly seed: number | undefined;
  readonly seeds: number | undefined;
  readonly jobs: number | undefined;
  readonly say: (message: string) => void;
  readonly warn: (message: string) => void;
}

type Outcome = SimulatedService & { readonly target: string; readonly seconds: number };

export async function simulateProgram(flags: ProgramFlags) {
  const outcomes: Outcome[] = [];
  // The standard output is for the report.
  const { write } = process.stdout;
  process.stdout.write = process.stderr.write.bind(process.stderr);
  try {
    for (const target of flags.targets) outcomes.push(await simulateTarget(target, flags));
  } finally {
    process.stdout.write = write;
  }
  const suites = outcomes.map(({ target, seconds, evidence, failure }) => {
    const failed = failure && {
      failure: { type: failure.oracle, message: failure.sentence },
      output: failure.replay,
    };
    return {
      target,
      seconds,
      cases: [{ name: 'the program passes', output: evidenceText(evidence), ...failed }],
    };
  });
  const hasFailed = outcomes.some(({ failure }) => failure !== undefined);
  return { report: reportOf(outcomes), hasFailed, junit: junitDocument(suites) };
}

async function simulateTarget(target: string, flags: ProgramFlags): Promise<Outcome> {
  const { entry, setup, without, seeds, jobs, hasRandomFaults, say, warn } = flags;
  const text = await readScenarioText(target, warn);
  const { service } = orUsageError(() => readWithInstances(new Source(text, target), without));
  const options = {
    ...{ entry, setup, without, seeds, jobs, seed: flags.seed ?? service.seed, quiet: true },
    ...(flags.env.length > 0 && { env: Object.fromEntries(flags.env.map(variableOf)) }),
    ...(hasRandomFaults && { randomFaults: true }),
  };
  const words = [
    ...['cachectl', 'sim', 'run', target],
    ...Object.entries({ entry, setup, without }).flatMap(([name, value]) =>
      value === undefined ? [] : [`--${name}`, value],
    ),
    ...flags.env.flatMap((variable) => ['--env', variable]),
    ...(hasRandomFaults ? ['--random-faults'] : []),
  ];
  const replayOf = (seed: number): string =>
    `${words.map(quoted).join(' ')} --seed ${seed} --seeds 1`;
  const beginUs = clock.monotonicUs();
  const result = await simulateService({ name: target, text }, options, replayOf).catch(
    (error: unknown) => {
      if (!(error instanceof TypeError)) throw error;
      throw new CachectlError('ERR_CACHECTL_VALUE', error.message.replace(/^simulate: /, ''));
    },
  );
  if (result.failure !== undefined) say(`${result.failure.message}\n`);
  for (const warning of result.warnings) warn(`${target}: ${warning}`);
  return { ...result, target, seconds: Math.round((clock.monotonicUs() - beginUs) / 1000) / 1000 };
}

function variableOf(text: string): [string, string] {
  const [, name, value] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
  if (name !== undefined) return [name, value];
  throw new CachectlError('ERR_CACHECTL_VALUE', `--env '${text}' is not NAME=VALUE`);
}

function reportOf(outcomes: readonly Outcome[]): Report {
  const numbers = ['seeds', 'commands', 'failed', 'faults', 'failovers', 'invariants'];
  return {
    kind: 'ProgramSimulationReport',
    data: outcomes.map(({ target, seconds, seed, traceHash, evidence, warnings, failure }) => ({
      ...{ target, seconds, seed, traceHash, evidence, warnings },
      failure:
        failure === undefined
          ? null
          : {
              oracle: failure.oracle,
              sentence: failure.sentence,
              faults: failure.faults,
              replay: failure.replay,
            },
    })),
    view: {
      columns: [
        { title: 'target' },
        ...numbers.map((title) => ({ title, align: 'right' as const })),
        { title: 'result' },
      ],
      rows: outcomes.map(({ target, evidence: own, failure, seed }) => [
        ...[target, own.seeds, own.commandsSucceeded, own.commandsFailed],
        ...[own.faultsFired, own.failovers, own.invariants],
        failure === undefined ? 'ok' : `FAILED: ${failure.oracle}, seed ${seed}`,
      ]),
    },
    names: outcomes.flatMap(({ failure, seed }) => (failure === undefined ? [] : [String(seed)])),
  };
}
