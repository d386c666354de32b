/** Runs a user's service for each seed, and shrinks and reports the first failure. */
import { z } from 'zod';
import type { Verdict } from '../../runner/world.ts';
import { isRecord, type Source } from '../scenario-source.ts';
import { readServiceFile, type ReadServiceFile } from '../service/service-file.ts';
import { ServiceFailure } from './failure.ts';
import { drawFaults, randomFaultsSchema } from './random-faults.ts';
import { Replay } from './replay.ts';
import { runService, timelineOf, type ServiceRun, type TimelineStep } from './run.ts';
import type { ServiceOptions } from './types.ts';

export interface SimulatedService<State = Record<string, unknown>> {
  /** `undefined` if every seed has passed. */
  readonly failure: ServiceFailure | undefined;
  /** The last seed that was run: the one that failed. The other fields are of its first run. */
  readonly seed: number;
  readonly state: State;
  readonly expectations: readonly Verdict[];
  /** Identical for the same scenario, service and seed, in any process. */
  readonly traceHash: string;
}

const INSTANCES_DEFAULT = 3;
const SHRINK_RUNS_MAX = 24;

const callback = z.custom((value) => typeof value === 'function', 'must be a function');
const optionsSchema = z.strictObject({
  seed: z.int().min(0).default(1),
  seeds: z.int().min(1).default(1),
  without: z.string().optional(),
  service: callback,
  state: callback.optional(),
  always: callback.optional(),
  atEnd: callback.optional(),
  origin: z.record(z.string(), z.unknown()).optional(),
  randomFaults: z.preprocess(
    (value) => (value === true ? {} : value === false ? undefined : value),
    randomFaultsSchema.optional(),
  ),
  shrink: z.boolean().default(true),
  spinTimeoutMs: z.int().min(1).optional(),
  signal: z.instanceof(AbortSignal).optional(),
});

/** Reads a scenario that may be run with a service, and so needs no traffic of its own. */
export function readWithInstances(source: Source, without?: string): ReadServiceFile {
  const root = source.root();
  return readServiceFile(source, without, {
    ...root,
    instances: root['instances'] ?? INSTANCES_DEFAULT,
  });
}

/** @throws {TypeError} for an invalid option */
export async function simulateService(
  source: Source,
  options: ServiceOptions,
): Promise<SimulatedService> {
  const parsed = optionsSchema.safeParse(options);
  if (!parsed.success) {
    const [{ path, message }] = parsed.error.issues;
    throw new TypeError(
      `simulate: ${[...(path.length > 0 ? [path.join('.')] : []), message].join(': ')}`,
    );
  }
  const { without, shrink, randomFaults } = parsed.data;
  const read = readWithInstances(source, without);
  const replay = new Replay([read.raw, randomFaults]);
  const first = replay.seed ?? parsed.data.seed;
  const last = replay.seed ?? first + parsed.data.seeds - 1;
  const written = [read.raw['timeline']].flat().filter(isRecord);
  for (let seed = first; ; seed += 1) {
    const drawn = randomFaults === undefined ? [] : drawFaults(read.service, randomFaults, seed);
    const timeline = timelineOf([...written, ...drawn]);
    // Up to 25 reruns would each print the service's log again.
    const run = (steps: readonly TimelineStep[]): Promise<ServiceRun> =>
      runService(read, options, seed, timeline, steps, { isQuiet: true });
    const original = await runService(read, options, seed, timeline);
    const { state, expectations, traceHash } = original;
    const result = { seed, state, expectations, traceHash };
    if (original.failure === undefined) {
      if (seed === last) return { ...result, failure: undefined };
      continue;
    }
    // Neither is repeated: one takes long, and the other may have had real effects.
    const mayRerun = shrink && !['spin', 'real-io'].includes(original.failure.oracle);
    const again = mayRerun ? await run(timeline) : undefined;
    const isReproducible = again && again.traceHash === traceHash && isSameFailure(original, again);
    const smallest = isReproducible === true ? await shrunk(original, run) : original;
    const { title, lasts: lastsMs } = read.service;
    const findings = {
      title,
      lastsMs,
      original,
      smallest,
      isReproducible,
      replay: replay.command(seed),
    };
    return {
      ...result,
      failure: new ServiceFailure(findings, smallest.failure ?? original.failure),
    };
  }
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
