/** The table of a drill: one row for each failure and tenant, at the scale of the real cluster. */
import { capturedTenant } from '../capture/index.ts';
import type { Raw } from '../scenario-source.ts';
import type { DrillName } from '../service/drill-fields.ts';
import type { Run, TenantAssessment } from './assess.ts';
import type { Drilled, DrillResult } from './drill.ts';
import { STEADY_STATE } from './failures.ts';
import { acceptsLosses, seconds } from './findings.ts';
import { originLimitOf, originPeakOf } from './origin.ts';
import { groupsOf, hasOrigin, scaleIn } from './plan.ts';

/** The measures are the worst of all runs. They are null for a failure that was not run, and where they do not apply. */
export interface Row {
  readonly failure: DrillName;
  readonly tenant: string | null;
  /** `skipped` with a tenant: the failure was run, but could not be judged. */
  readonly result: 'passed' | 'failed' | 'skipped';
  readonly downtimeMs: number | null;
  readonly isStillDown: boolean;
  readonly failedCalls: number | null;
  readonly lostWrites: number | null;
  readonly originPeakPerSecond: number | null;
  readonly jobsLost: number | null;
  readonly jobsRunTwice: number | null;
  readonly isFlooding: boolean;
  /** The limits that were missed, or why the failure was not run or not judged. */
  readonly findings: readonly string[];
  readonly remedy: string | null;
  readonly remediesWithoutEffect: readonly string[];
  readonly remedyCommands: readonly string[];
  /** The remedy as changes to the scenario, in the format of `without`. */
  readonly remedyChanges: readonly Raw[];
  /** What a `passed` does not cover. */
  readonly notJudged: readonly string[];
  /** What happened in the worst run, and its seed. */
  readonly fault: string | null;
  readonly seed: number | null;
  readonly runs: number;
}

/** A row with the run that it reports, if there was one. */
export interface Entry {
  readonly row: Row;
  readonly run: Run | undefined;
}

const NOT_RUN = {
  ...{ downtimeMs: null, isStillDown: false, failedCalls: null, lostWrites: null },
  ...{ originPeakPerSecond: null, jobsLost: null, jobsRunTwice: null, isFlooding: false },
  ...{ findings: [], remedy: null, remediesWithoutEffect: [], remedyCommands: [] },
  ...{ remedyChanges: [], notJudged: [], fault: null, seed: null, runs: 0 },
} as const;

export function entriesOf(drilled: Drilled): Entry[] {
  return drilled.results.flatMap((result): Entry[] => {
    const { name: failure, assessment } = result;
    const plain = (outcome: Row['result'], finding: string, tenant: string | null = null): Row => ({
      ...{ failure, tenant, result: outcome, ...NOT_RUN },
      findings: [finding],
    });
    if (assessment.kind === 'skipped')
      return [{ row: plain('skipped', assessment.reason), run: undefined }];
    if (assessment.kind === 'invalid') {
      return [
        { row: plain('failed', `cannot be simulated: ${assessment.reason}`), run: undefined },
      ];
    }
    const { violating: run, tenants, runs } = assessment;
    if (run !== undefined) {
      const row = plain('failed', `a checker failed: ${run.impacts.violation}`);
      return [{ row: { ...row, fault: run.plan.fault, seed: run.seed, runs: runs.length }, run }];
    }
    const unused = Object.keys(failure === STEADY_STATE ? drilled.base.service.tenants : {}).filter(
      (name) => !tenants.some(({ tenant }) => tenant === name),
    );
    return [
      ...tenants.map((own) => ({ row: rowOf(drilled, result, own), run: own.outcomes[0].run })),
      ...unused.map((name) => ({
        row: plain('skipped', 'it has no traffic', name),
        run: undefined,
      })),
    ];
  });
}

function rowOf(drilled: Drilled, result: DrillResult, assessed: TenantAssessment): Row {
  const { service } = drilled.base;
  const { tenant, outcomes } = assessed;
  const [{ run, impact }] = outcomes;
  const most = (of: (outcome: (typeof outcomes)[number]) => number | null | undefined) => {
    const values = outcomes.flatMap((outcome) => of(outcome) ?? []);
    return values.length === 0 ? null : Math.round(Math.max(...values));
  };
  const downtimeMs = most((own) => own.impact.downtimeMs);
  const { outcome, findings, verdicts } = judge(drilled, result, assessed);
  const remedies = verdicts.flatMap(({ remedy }) => remedy ?? []);
  const isCured = verdicts.length > 0 && remedies.length === verdicts.length;
  return {
    failure: result.name,
    tenant,
    result: outcome,
    downtimeMs,
    isStillDown: outcomes.some(
      (own) => own.impact.isStillDown && own.impact.downtimeMs === downtimeMs,
    ),
    failedCalls: most((own) => own.impact.failedCalls * scaleIn(service, own.run.plan, tenant)),
    lostWrites: most((own) => own.impact.lostWrites),
    originPeakPerSecond: most((own) => originPeakOf(service, own.run.plan, own.impact)),
    jobsLost: most((own) => own.impact.jobsLost),
    jobsRunTwice: most((own) => own.impact.jobsRunTwice),
    isFlooding: run.plan.culprit?.tenant === impact.tenant,
    findings,
    remedy: isCured ? [...new Set(remedies.map(({ text }) => text))].join(' and ') : null,
    remediesWithoutEffect: verdicts.flatMap(({ tried }) => tried),
    remedyCommands: isCured ? remedies.flatMap(({ commands }) => commands) : [],
    remedyChanges: isCured ? remedies.flatMap(({ overlays }) => overlays) : [],
    notJudged: outcome === 'passed' ? gapsOf(drilled, result.name, assessed) : [],
    fault: run.plan.fault,
    seed: run.seed,
    runs: outcomes.length,
  };
}

function judge(drilled: Drilled, result: DrillResult, assessed: TenantAssessment) {
  const { steady, results } = drilled;
  const [own, inherited] = [result, result === steady ? undefined : steady]
    .map((from) => from?.verdicts.get(assessed.tenant))
    .map((verdict) => (verdict?.findings.length === 0 ? undefined : verdict));
  const texts = own?.findings.map(({ text }) => text) ?? [];
  // If the steady state has no row of its own, the other rows must not hide its findings.
  const hidden = steady !== undefined && !results.includes(steady) ? inherited : undefined;
  const verdicts = [hidden, result.isRequired ? own : undefined].filter((one) => one !== undefined);
  if (verdicts.length > 0) {
    const before = hidden?.findings.map(({ text }) => `in the steady state, ${text}`) ?? [];
    return { outcome: 'failed', findings: [...before, ...texts], verdicts } as const;
  }
  const reason =
    own !== undefined
      ? `two faults at once, and drill.faults is 1: ${texts.join('; ')}`
      : inherited !== undefined
        ? 'it fails in the steady state'
        : obstacleTo(drilled, result.name, assessed);
  return reason === undefined
    ? ({ outcome: 'passed', findings: [], verdicts } as const)
    : ({ outcome: 'skipped', findings: [reason], verdicts } as const);
}

/** Why a run without findings is no evidence that the tenant is safe. */
function obstacleTo(
  { base }: Drilled,
  name: DrillName,
  assessed: TenantAssessment,
): string | undefined {
  const { tenant, outcomes, isUntouched } = assessed;
  if (capturedTenant(base.service, tenant).idle === true) return 'the capture saw no traffic';
  if (name === 'hot-key-expires' || name === 'cold-start') {
    const loads = groupsOf(base.service, tenant).some(
      (group) => hasOrigin(group) && group.reads > 0,
    );
    if (!loads) return 'its clients load nothing from an origin';
  }
  if (outcomes.every(({ impact }) => impact.calls === 0)) return 'it made no calls';
  if (isUntouched) return 'none of its calls reached what failed';
  const isUnknown = name === 'cold-start' && originLimitOf(base) === undefined;
  return isUnknown ? "the origin's capacity is unknown" : undefined;
}

function gapsOf(
  { base }: Drilled,
  name: DrillName,
  { tenant, outcomes }: TenantAssessment,
): string[] {
  const hasLoads = outcomes.some(({ run, impact }) => originPeakOf(base.service, run.plan, impact));
  const isPlaced = ['zone-lost', 'zone-cut-off', 'leader-machine-lost'].includes(name);
  return [
    hasLoads && name !== 'hot-key-expires' && originLimitOf(base) === undefined && 'origin load',
    acceptsLosses(name, base.service, tenant) && 'lost writes',
    isPlaced &&
      base.service.captured.unlocated.length > 0 &&
      `placement of ${base.service.captured.unlocated.join(', ')}`,
  ].filter((gap) => gap !== false);
}

export const COLUMNS = [
  { title: 'failure' },
  { title: 'tenant' },
  { title: 'downtime', align: 'right' },
  { title: 'failed calls', align: 'right' },
  { title: 'lost writes', align: 'right' },
  { title: 'origin peak', align: 'right' },
  { title: 'result' },
] as const;

/** One for each column; undefined where there is no value. */
export function cellsOf(row: Row): Array<string | undefined> {
  const { downtimeMs, originPeakPerSecond: peak } = row;
  return [
    row.failure,
    row.tenant ?? undefined,
    downtimeMs === null ? undefined : `${row.isStillDown ? '> ' : ''}${seconds(downtimeMs)}`,
    row.failedCalls?.toString(),
    row.lostWrites?.toString(),
    peak === null ? undefined : `${peak}/s`,
    verdictOf(row),
  ];
}

export const isUnjudged = ({ result, tenant }: Row): boolean =>
  result === 'skipped' && tenant !== null;

export function verdictOf(row: Row): string {
  const { result, findings, remedy, remediesWithoutEffect: tried, jobsLost, jobsRunTwice } = row;
  if (result === 'skipped')
    return `${isUnjudged(row) ? 'not judged' : 'skipped'}: ${findings.join('; ')}`;
  const notes = [
    ...(row.isFlooding ? ['this tenant floods'] : []),
    ...(row.failure === 'node-and-meta-down' && result === 'passed'
      ? ["only the dead node's shards stop"]
      : []),
    ...(jobsLost || jobsRunTwice ? [`jobs: ${jobsLost} lost, ${jobsRunTwice} run twice`] : []),
    ...row.notJudged.map((gap) => `${gap} not judged`),
  ];
  const noted = notes.length === 0 ? '' : ` (${notes.join('; ')})`;
  if (result === 'passed') return `ok${noted}`;
  const advice =
    remedy !== null
      ? ` Passes with ${remedy}.`
      : tried.length > 0
        ? ` Tried without success: ${tried.join('; ')}.`
        : '';
  return `FAILED: ${findings.join('; ')}${noted}.${advice}`;
}
