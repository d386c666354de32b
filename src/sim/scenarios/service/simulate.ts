/**
 * Scenarios in a team's own tests:
 *
 *     const shop = scenario({ traffic: { shop: { rate: '200/s' } }, timeline: [...], expect: {...} });
 *     const { failure } = await simulate(shop, { seeds: 10 });
 */
import type FastCheck from 'fast-check';
import { stringify } from 'yaml';
import type { z } from 'zod';
import { parseManifest } from '../../../tools/manifest/index.ts';
import { applyManifest } from '../capture/index.ts';
import {
  commonOptionsSchema,
  parseOptions,
  printSummary,
  readWithInstances,
  simulateService,
  type ProgramOptions,
  type ServiceOptions,
  type SimulatedService,
} from '../instances/index.ts';
import { openTarget } from '../target.ts';
import { isRecord, Source } from '../scenario-source.ts';
import type { Failure } from '../../runner/run.ts';
import type { Verdict, World } from '../../runner/world.ts';
import { serviceFileArbitrary } from './arbitrary.ts';
import { addEvidence, NO_EVIDENCE, trafficEvidence, type Evidence } from './evidence.ts';
import { recordRun } from './record.ts';
import { SERVICE_FILE_VERSION, type serviceFileSchema } from './schema.ts';
import { serviceWorld } from './world.ts';

/**
 * The fields of a scenario file, without `version`. The title is optional, and appears in reports.
 */
export type ScenarioInput = Omit<FileInput, 'version' | 'title' | 'cluster'> & {
  readonly title?: string;
  cluster?:
    | (Omit<NonNullable<FileInput['cluster']>, 'mistakes'> & { mistakes?: string[] | undefined })
    | undefined;
};

type FileInput = z.input<typeof serviceFileSchema>;

/** A validated scenario. */
export interface CheckedScenario {
  readonly title: string;
  /** The scenario as the text of a file. */
  readonly text: string;
}

export interface ScenarioOptions {
  /** The text of a manifest to apply to the tenants, in place of the file that `manifest` names. */
  readonly manifest?: string;
}

export interface SimulateOptions {
  /** Default 1. */
  readonly seed?: number;
  /** Number of seeds to run in sequence, stopping at the first failure. Default 1. */
  readonly seeds?: number;
  /** The name of a protection in the scenario to disable. */
  readonly without?: string;
  /** Whether to leave out the summary and the warnings on stderr. Default: false. */
  readonly quiet?: boolean;
  /** Abandons the simulation, which then rejects. Pass the test's signal. */
  readonly signal?: AbortSignal;
}

export interface Simulated {
  /** `undefined` if all expectations were met and no checker failed. */
  readonly failure: Failure | undefined;
  /** The last seed that was run: the failing one, if any. */
  readonly seed: number;
  /** The expectations of that run, with their measured values. */
  readonly expectations: readonly Verdict[];
  /** Identical for the same scenario and seed, on any machine. */
  readonly traceHash: string;
  readonly evidence: Evidence;
  /** What the seeds have not tested. */
  readonly warnings: readonly string[];
}

const WORLDS: readonly World[] = [serviceWorld];
const NAME = 'scenario';

/**
 * Validates a scenario.
 *
 * @param input its fields, or the text of a file
 * @throws {ScenarioFileError} naming the invalid field
 * @throws {CachectlError} for an invalid manifest
 */
export function scenario(
  input: ScenarioInput | string,
  { manifest }: ScenarioOptions = {},
): CheckedScenario {
  const text =
    typeof input === 'string'
      ? input
      : stringify({ version: SERVICE_FILE_VERSION, title: 'A scenario', ...input });
  const source = new Source(text, NAME);
  if (manifest === undefined) return { title: readWithInstances(source).service.title, text };
  const parsed = parseManifest([{ name: 'manifest', text: manifest }]);
  const { service, raw } = applyManifest(source, parsed);
  return { title: service.title, text: stringify(raw) };
}

/**
 * Runs a scenario in virtual time, with several instances of your own `entry` or `service`.
 *
 * @throws {TypeError} for an invalid option
 */
export function simulate<State = Record<string, unknown>, Row = unknown>(
  checked: CheckedScenario,
  options: SimulateOptions & (ServiceOptions<State, Row> | ProgramOptions<State, Row>),
): Promise<SimulatedService<State>>;
/** Runs a scenario in virtual time. */
export function simulate(checked: CheckedScenario, options?: SimulateOptions): Promise<Simulated>;
export async function simulate(
  { title, text }: CheckedScenario,
  options: SimulateOptions = {},
): Promise<Simulated> {
  if (typeof text !== 'string') throw new TypeError('simulate: pass the result of scenario()');
  if (['service', 'entry', 'setup'].some((name) => name in options)) {
    return simulateService({ name: NAME, text }, options);
  }
  const { seed: first, seeds, without, quiet, signal } = parseOptions(commonOptionsSchema, options);
  const left = without === undefined ? {} : { without };
  const runnable = openTarget({ kind: 'file', name: NAME, text, ...left }, WORLDS);
  const steps = runnable.service?.timeline.length ?? 0;
  let evidence = NO_EVIDENCE;
  for (let seed = first; ; seed += 1) {
    signal?.throwIfAborted();
    const recorded = await recordRun(runnable.scenario(seed));
    evidence = addEvidence(evidence, trafficEvidence(recorded, steps));
    const { failure, verdicts: expectations, traceHash } = recorded.result;
    if (failure === undefined && seed + 1 < first + seeds) continue;
    const isUnchecked = failure === undefined && evidence.invariants === 0;
    const warnings = isUnchecked
      ? ['the scenario has no `expect`, so only the cluster was checked']
      : [];
    const result = { failure, seed, expectations, traceHash, evidence, warnings };
    if (!quiet) printSummary(title, result);
    return result;
  }
}

/** A fast-check arbitrary that generates and shrinks clusters, traffic and faults. */
export function arbitrary(fc: typeof FastCheck): FastCheck.Arbitrary<CheckedScenario> {
  return serviceFileArbitrary(fc).map((raw) => scenario(stringify(isRecord(raw) ? raw : {})));
}
