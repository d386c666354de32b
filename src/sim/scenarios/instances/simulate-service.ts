/** Runs a user's service for each seed, and shrinks and reports the first failure. */
import type { Verdict } from '../../runner/world.ts';
import { Source } from '../scenario-source.ts';
import { addEvidence, evidenceText, NO_EVIDENCE, type Evidence } from '../service/evidence.ts';
import { readServiceFile, type ReadServiceFile } from '../service/service-file.ts';
import { instancesOf } from '../service/topology.ts';
import { ServiceFailure } from './failure.ts';
import { readOptions, settingsOf, type Settings } from './options.ts';
import { drawFaults } from './random-faults.ts';
import { Replay } from './replay.ts';
import { runSeed, runService, type SeedOutcome, type ServiceRun } from './run.ts';
import { runSeeds } from './seed-pool.ts';
import type { TimelineStep } from './timeline.ts';

export interface SimulatedService<State = Record<string, unknown>> {
  /** `undefined` if every seed has passed. */
  readonly failure: ServiceFailure | undefined;
  /** The last seed that was run: the one that failed. The next three fields are of its first run. */
  readonly seed: number;
  readonly state: State;
  readonly expectations: readonly Verdict[];
  /** Identical for the same scenario, service and seed, in any process. */
  readonly traceHash: string;
  readonly evidence: Evidence;
  /** What the seeds have not tested, and what went wrong without failing one. */
  readonly warnings: readonly string[];
}

export interface ScenarioText {
  /** For the positions in error messages. */
  readonly name: string;
  readonly text: string;
}

const INSTANCES_DEFAULT = 3;
const SHRINK_RUNS_MAX = 24;

const SHARED_MODULES =
  'the instances of `service` share their modules, so a lock or cache in a module hides races between processes; `entry` gives each its own';
const UNTOUCHED =
  'no fault touched the service; set `randomFaults`, or aim a step at `primary of KEY`, a proxy or an instance';

/** Reads a scenario that may be run with a service, and so needs no traffic of its own. */
export function readWithInstances(source: Source, without?: string): ReadServiceFile {
  const root = source.root();
  return readServiceFile(source, without, {
    ...root,
    instances: root['instances'] ?? INSTANCES_DEFAULT,
  });
}

/**
 * @param replayOf the command that runs a seed again, if it is not that of the running test
 * @throws {TypeError} for an invalid option
 */
export async function simulateService(
  scenario: ScenarioText,
  given: object,
  replayOf?: (seed: number) => string,
): Promise<SimulatedService> {
  const replay = new Replay();
  const options = await readOptions(given);
  const read = readWithInstances(new Source(scenario.text, scenario.name), options.without);
  const identity = [read.raw, options.randomFaults];
  const token = replay.tokenOf(identity);
  const settings = { ...settingsOf(options, read.service), ...(token && { ...token, seeds: 1 }) };
  const { randomFaults, jobs, signal, seed: first, seedVersion } = settings;
  const last = first + settings.seeds - 1;
  // Refuses ineffective settings before any process starts.
  if (randomFaults !== undefined) drawFaults(read.service, randomFaults, first);
  const outcomes: SeedOutcome[] = [];
  if (jobs > 1 && last > first) {
    const job = { ...scenario, options: sendable(given) };
    // The seed that the result describes is run here.
    const others = await runSeeds(job, { first, last: last - 1, jobs }, signal);
    outcomes.push(...others.filter(({ hasFailed }) => !hasFailed));
  }
  for (let seed = first + outcomes.length; ; seed += 1) {
    const run = await runSeed(read, settings, seed);
    outcomes.push(run.outcome);
    if (run.failure === undefined && seed < last) continue;
    const command = replayOf?.(seed) ?? replay.command(identity, { seed, seedVersion });
    const failure = await failureOf(read, settings, run, command);
    const { state, expectations, traceHash } = run;
    const evidence = outcomes.map((own) => own.evidence).reduce(addEvidence, NO_EVIDENCE);
    const warnings = warningsOf(outcomes, first);
    if (failure === undefined) {
      if (!outcomes.some(({ isTouched }) => isTouched)) warnings.push(UNTOUCHED);
      if (settings.entry === undefined && instancesOf(read.service).length > 1)
        warnings.push(SHARED_MODULES);
    }
    const result = { failure, seed, state, expectations, traceHash, evidence, warnings };
    if (!settings.quiet) printSummary(read.service.title, result);
    return result;
  }
}

export function printSummary(
  title: string,
  {
    failure,
    evidence,
    warnings,
  }: { failure: unknown } & Pick<SimulatedService, 'evidence' | 'warnings'>,
): void {
  const verdict = `"${title}" ${failure === undefined ? 'passed' : 'failed'}: ${evidenceText(evidence)}`;
  const lines = [verdict, ...warnings.map((warning) => `  Warning: ${warning}`)];
  process.stderr.write(`${lines.join('\n')}\n`);
}

const sendable = (options: object): object =>
  Object.fromEntries(
    Object.entries(options)
      .filter(([name]) => name !== 'signal')
      .map(([name, value]) => [name, value instanceof URL ? value.href : value]),
  );

/** The first warning of each kind. */
function warningsOf(outcomes: readonly SeedOutcome[], firstSeed: number): string[] {
  const byKind = new Map<string, string>();
  for (const [i, { warnings }] of outcomes.entries()) {
    for (const [kind, message] of warnings) {
      if (!byKind.has(kind)) byKind.set(kind, `seed ${firstSeed + i}: ${message}`);
    }
  }
  return [...byKind.values()];
}

async function failureOf(
  read: ReadServiceFile,
  settings: Settings,
  original: ServiceRun,
  replay: string,
): Promise<ServiceFailure | undefined> {
  const { seed, timeline, failure, traceHash } = original;
  if (failure === undefined) return undefined;
  // Up to 25 reruns would each print the service's log again.
  const run = (steps: readonly TimelineStep[]): Promise<ServiceRun> =>
    runService(read, settings, seed, timeline, steps, { isQuiet: true });
  // Neither is repeated: one takes long, and the other may have had real effects.
  const mayRerun = settings.shrink && !['spin', 'real-io'].includes(failure.oracle);
  const again = mayRerun ? await run(timeline) : undefined;
  const isReproducible = again && again.traceHash === traceHash && isSameFailure(original, again);
  const smallest = isReproducible === true ? await shrunk(original, run) : original;
  const findings = { title: read.service.title, original, smallest, isReproducible, replay };
  return new ServiceFailure(findings, smallest.failure ?? failure);
}

/** Messages contain values, so two failures are compared by the line of code that raised them. */
function isSameFailure(one: ServiceRun, other: ServiceRun): boolean {
  return (
    one.failure?.oracle === other.failure?.oracle && one.problem?.place === other.problem?.place
  );
}

/** Removes runs of steps, long ones first, as long as the same failure remains. */
async function shrunk(
  original: ServiceRun,
  run: (steps: readonly TimelineStep[]) => Promise<ServiceRun>,
): Promise<ServiceRun> {
  // Steps that come after the failure need no run.
  const started = (of: ServiceRun): ServiceRun => {
    const failedMs = ((of.failure?.timeUs ?? 0) - of.subject.beganUs) / 1000;
    return { ...of, steps: of.steps.filter(({ parsed }) => parsed.at <= failedMs) };
  };
  let best = started(original);
  const tried = new Set<string>();
  for (let size = best.steps.length; size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let at = 0; at < best.steps.length && tried.size < SHRINK_RUNS_MAX;) {
      const steps = best.steps.toSpliced(at, size);
      const identity = steps.map(({ index }) => index).join();
      const candidate = tried.has(identity) ? undefined : await run(steps);
      tried.add(identity);
      if (candidate !== undefined && isSameFailure(original, candidate)) best = started(candidate);
      else at += size;
    }
  }
  return best;
}
