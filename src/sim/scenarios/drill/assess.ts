/** Runs one failure with several seeds and victims, and keeps the worst result of each tenant. */
import type { Raw } from '../scenario-source.ts';
import { problemsOf } from '../service/checks.ts';
import type { DrillName } from '../service/drill-fields.ts';
import { serviceFileSchema, type ServiceFile } from '../service/schema.ts';
import { overlay, type ReadServiceFile } from '../service/service-file.ts';
import { FAILURES } from './failures.ts';
import { canNeverWrite, findingsOf, type Finding } from './findings.ts';
import type { Impact, Impacts, Trial } from './impact.ts';
import { measuredFindings } from './measured.ts';
import { originLimitOf } from './origin.ts';
import { mapValues, type Plan, type Series } from './plan.ts';

/** Runs a trial, in this thread or another. */
export type Simulate = (trial: Trial) => Promise<Impacts>;

export interface RunOptions {
  /** The first seed. */
  readonly seed: number;
  /** Seeds for every failure. Default: `DEFAULT_SEEDS`, or one for a stable failure. */
  readonly seeds?: number | undefined;
  readonly simulate: Simulate;
  /** The tenant that floods, instead of the usual one. */
  readonly culprit?: string | undefined;
  /** Makes only the first run, to discard a remedy cheaply. */
  readonly isFirstOnly?: boolean;
}

const DEFAULT_SEEDS = 3;

export interface Run {
  readonly plan: Plan;
  readonly seed: number;
  /** The scenario that was run. */
  readonly raw: Raw;
  readonly impacts: Impacts;
}

export interface Outcome {
  readonly run: Run;
  readonly impact: Impact;
  readonly findings: readonly Finding[];
}

export interface TenantAssessment {
  readonly tenant: string;
  /** One for each run, the worst first. */
  readonly outcomes: readonly Outcome[];
  /** Of all runs and of the capture, one for each symptom and cause. */
  readonly findings: readonly Finding[];
  /** No victim affected its traffic, although one should have. */
  readonly isUntouched: boolean;
}

export type Assessment =
  | { readonly kind: 'skipped'; readonly reason: string }
  /** With the failure, the scenario is past a limit of the simulator. */
  | { readonly kind: 'invalid'; readonly reason: string }
  | {
      readonly kind: 'run';
      readonly runs: readonly Run[];
      /** The first run in which a checker of the simulator failed. */
      readonly violating: Run | undefined;
      readonly tenants: readonly TenantAssessment[];
    };

export async function assess(
  name: DrillName,
  read: ReadServiceFile,
  options: RunOptions,
): Promise<Assessment> {
  const { service } = read;
  const series = FAILURES[name].series(service, options.culprit);
  if (typeof series === 'string') return { kind: 'skipped', reason: series };
  const { seeds = FAILURES[name].isStable ? 1 : DEFAULT_SEEDS, isFirstOnly = false } = options;
  const scenarioOf = (number: number): Omit<Run, 'impacts'> => {
    const [plan, seed] = [series.plan(number), options.seed + (number % seeds)];
    const more = { ...withQuotasAtStart(service, plan), title: name, seed };
    return { plan, seed, raw: overlay(overlay(read.raw, plan.overlay), more) };
  };
  const run = async (number: number): Promise<Run> => {
    const { plan, seed, raw } = scenarioOf(number);
    const { atMs, graceMs = 0, culprit } = plan;
    const impacts = await options.simulate({ raw, seed, atMs, graceMs, ignored: culprit?.group });
    return { plan, seed, raw, impacts };
  };
  // The first run is the longest, so the others are within the limits if it is.
  const problem = checked(scenarioOf(0).raw);
  if (typeof problem === 'string') return { kind: 'invalid', reason: problem };
  const length = isFirstOnly ? 1 : Math.max(seeds, series.kinds);
  const runs = await Promise.all(Array.from({ length }, async (_, number) => run(number)));
  const originLimit = originLimitOf(read);
  const judged = (own: Run, impact: Impact) =>
    findingsOf({ name, service, originLimit, ...own }, impact);
  const isHarmless = (own: Run): boolean =>
    own.impacts.tenants.every((impact) => judged(own, impact).length === 0);
  // A queue or a few keys can be on a node that has not failed yet.
  const needsMore = (): boolean =>
    untouched(series, runs).length > 0 || (series.isSearch === true && runs.every(isHarmless));
  const victims = isFirstOnly ? 1 : series.victims;
  while (runs.length < victims && needsMore()) {
    runs.push(await run(runs.length));
  }
  const tenants = runs[0].impacts.tenants.map(({ tenant }, i): TenantAssessment => {
    const outcomes = runs
      .map((own): Outcome => {
        const impact = own.impacts.tenants[i];
        return { run: own, impact, findings: judged(own, impact) };
      })
      .toSorted(worstFirst);
    const lists = [measuredFindings(name, service, tenant), ...outcomes.map((own) => own.findings)];
    const isUntouched = untouched(series, runs).includes(tenant);
    return { tenant, outcomes, findings: lists.reduce(withOtherCauses), isUntouched };
  });
  const violating = runs.find(({ impacts }) => impacts.violation !== undefined);
  return { kind: 'run', runs, violating, tenants };
}

const untouched = ({ targets }: Series, runs: readonly Run[]): string[] =>
  targets.filter((tenant) =>
    runs.every(
      ({ impacts }) => !impacts.tenants.some((own) => own.tenant === tenant && own.isAffected),
    ),
  );

const worstFirst = (one: Outcome, other: Outcome): number =>
  other.findings.length - one.findings.length ||
  other.impact.downtimeMs - one.impact.downtimeMs ||
  other.impact.lostWrites - one.impact.lostWrites ||
  other.impact.failedCalls - one.impact.failedCalls ||
  other.impact.originPeak - one.impact.originPeak;

const withOtherCauses = (known: readonly Finding[], more: readonly Finding[]): Finding[] => [
  ...known,
  ...more.filter(
    ({ symptom, limit }) => !known.some((own) => own.symptom === symptom && own.limit === limit),
  ),
];

/** Rate quotas begin with the traffic, so that they do not delay the loading of the keys before it. */
function withQuotasAtStart(service: ServiceFile, { timeline, isRealScale, boosts }: Plan): Raw {
  const { tenants } = service;
  const steps = Object.entries(isRealScale === true ? {} : tenants)
    .filter(([, { maxQps, maxBandwidth }]) => (maxQps ?? maxBandwidth) !== undefined)
    .map(([tenant, own]) => {
      const [maxQps, maxBandwidth] = [own.maxQps, own.maxBandwidth].map((quota) =>
        quota === undefined ? null : Math.ceil(quota * (boosts?.get(tenant) ?? 1)),
      );
      return overlay({ at: '0s', do: 'tenant', tenant }, { maxQps, maxBandwidth });
    });
  return {
    tenants: mapValues(tenants, (_, name) => ({
      maxQps: null,
      maxBandwidth: null,
      ...(canNeverWrite(service, name) && { ack: null }),
    })),
    timeline: [...steps, ...timeline],
  };
}

/** @returns a string if the scenario is invalid: its first problem */
export function checked(raw: Raw): ReadServiceFile | string {
  const { data, error } = serviceFileSchema.safeParse(raw);
  if (data === undefined) return `${error.issues[0].path.join('.')}: ${error.issues[0].message}`;
  const [problem] = problemsOf(data);
  return problem === undefined
    ? { service: data, raw }
    : `${problem.path.join('.')}: ${problem.message}`;
}
