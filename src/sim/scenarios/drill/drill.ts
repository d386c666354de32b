/** Runs the steady state and the failures on a scenario, and then remedies for the bad results. */
import type { Raw } from '../scenario-source.ts';
import type { DrillName } from '../service/drill-fields.ts';
import { serviceFileSchema, type Workload } from '../service/schema.ts';
import { overlay, type ReadServiceFile } from '../service/service-file.ts';
import { assess, type Assessment, type RunOptions, type Simulate } from './assess.ts';
import { FAILURES, STEADY_STATE } from './failures.ts';
import type { Finding } from './findings.ts';
import type { Impacts } from './impact.ts';
import { sharedMachines } from './layout.ts';
import { mapValues, peakRateOf } from './plan.ts';
import { findRemedy, ownFindings, type Advice } from './remedies/index.ts';

export interface DrillOptions extends Pick<RunOptions, 'seed' | 'seeds' | 'simulate'> {
  readonly names: readonly DrillName[];
  readonly onDone?: (name: DrillName) => void;
}

export interface Verdict extends Advice {
  /** Without those that follow from a bad steady state. */
  readonly findings: readonly Finding[];
}

export interface DrillResult {
  readonly name: DrillName;
  readonly assessment: Assessment;
  /** Whether findings fail the drill. Double faults do so only with `drill.faults: 2`. */
  readonly isRequired: boolean;
  /** By tenant. */
  readonly verdicts: ReadonlyMap<string, Verdict>;
}

export interface Drilled {
  /** The scenario that the failures were applied to. */
  readonly base: ReadServiceFile;
  /** It runs even if it was not asked for, unless the scenario skips it. */
  readonly steady: DrillResult | undefined;
  readonly results: readonly DrillResult[];
}

const atPeakRate = (workload: Workload): Raw => ({ rate: Number(peakRateOf(workload).toFixed(3)) });

export async function runDrills(read: ReadServiceFile, given: DrillOptions): Promise<Drilled> {
  const { names, onDone } = given;
  const raw = overlay(read.raw, {
    ...{ timeline: null, phases: null, expect: null, without: null, teaches: null },
    cluster: { placement: sharedMachines(read.service) },
    traffic: mapValues(read.service.traffic, atPeakRate),
    queues: mapValues(read.service.queues, atPeakRate),
  });
  const base = { raw, service: serviceFileSchema.parse(raw) };
  const options = { seed: given.seed, seeds: given.seeds, simulate: memoized(given.simulate) };
  const hasSteady = names.includes(STEADY_STATE) || !base.service.drill.skip.includes(STEADY_STATE);
  const baseline = hasSteady ? assess(STEADY_STATE, base, options) : Promise.resolve(undefined);
  const all = await Promise.all(
    [...new Set<DrillName>(hasSteady ? [STEADY_STATE, ...names] : names)].map(async (name) => {
      const result = await runDrill(name, base, baseline, options);
      if (names.includes(name)) onDone?.(name);
      return result;
    }),
  );
  const steady = all.find(({ name }) => name === STEADY_STATE);
  return { base, steady, results: all.filter(({ name }) => names.includes(name)) };
}

async function runDrill(
  name: DrillName,
  base: ReadServiceFile,
  baseline: Promise<Assessment | undefined>,
  options: RunOptions,
): Promise<DrillResult> {
  const [assessment, steady] = await Promise.all([assess(name, base, options), baseline]);
  const isRequired = FAILURES[name].isDouble !== true || base.service.drill.faults > 1;
  const verdicts = new Map<string, Verdict>();
  if (assessment.kind !== 'run' || assessment.violating !== undefined) {
    return { name, assessment, isRequired, verdicts };
  }
  const search = { name, base, before: assessment, steady, options };
  const entries = assessment.tenants.map(async ({ tenant }): Promise<[string, Verdict]> => {
    const findings = ownFindings(search, assessment, tenant);
    const advice =
      isRequired && findings.length > 0
        ? await findRemedy(search, tenant, findings)
        : { remedy: undefined, tried: [] };
    return [tenant, { findings, ...advice }];
  });
  return { name, assessment, isRequired, verdicts: new Map(await Promise.all(entries)) };
}

/** Tenants and failures often try the same remedy, and each checks it in the steady state. */
function memoized(simulate: Simulate): Simulate {
  const results = new Map<string, Promise<Impacts>>();
  return async (trial) => {
    const key = JSON.stringify(trial);
    const result = results.get(key) ?? simulate(trial);
    results.set(key, result);
    return result;
  };
}
