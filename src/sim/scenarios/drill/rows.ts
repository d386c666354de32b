/** The table of a drill: one row for each failure and tenant, at the scale of the real cluster. */
import type { DrillName } from '../service/drill-fields.ts';
import type { ServiceFile } from '../service/schema.ts';
import type { DrillResult } from './drill.ts';
import { scaleIn, seconds } from './findings.ts';

/** The measures are null for a failure that was not run, and where they do not apply. */
export interface Row {
  readonly failure: DrillName;
  readonly tenant: string | null;
  readonly result: 'passed' | 'failed' | 'skipped';
  readonly downtimeMs: number | null;
  readonly isStillDown: boolean;
  readonly failedCalls: number | null;
  readonly lostWrites: number | null;
  readonly originPeakPerSecond: number | null;
  readonly jobsLost: number | null;
  readonly jobsRunTwice: number | null;
  readonly isFlooding: boolean;
  /** The limits that were missed, or why the failure was not run. */
  readonly findings: readonly string[];
  readonly remedy: string | null;
  readonly remediesWithoutEffect: readonly string[];
}

const NOT_RUN = {
  ...{ tenant: null, downtimeMs: null, isStillDown: false, failedCalls: null, lostWrites: null },
  ...{ originPeakPerSecond: null, jobsLost: null, jobsRunTwice: null, isFlooding: false },
  ...{ remedy: null, remediesWithoutEffect: [] },
} as const;

export function rowsOf(service: ServiceFile, drilled: DrillResult): Row[] {
  const failure = drilled.name;
  if (drilled.kind === 'skipped') {
    return [{ failure, ...NOT_RUN, result: 'skipped', findings: [drilled.reason] }];
  }
  if (drilled.kind === 'invalid' || drilled.violation !== undefined) {
    const finding =
      drilled.kind === 'invalid'
        ? `cannot be simulated: ${drilled.reason}`
        : `a checker failed: ${drilled.violation}`;
    return [{ failure, ...NOT_RUN, result: 'failed', findings: [finding] }];
  }
  return drilled.tenants.map(({ impact, findings, remedy, tried }) => {
    const { tenant } = impact;
    const scale = scaleIn(service, drilled.plan, tenant);
    const hasOrigin = Object.values(service.traffic).some(
      (group) => group.tenant === tenant && (group.client === 'sdk' || group.loads === true),
    );
    return {
      failure,
      tenant,
      result: findings.length === 0 ? 'passed' : 'failed',
      downtimeMs: impact.downtimeMs,
      isStillDown: impact.isStillDown,
      failedCalls: Math.round(impact.failedCalls * scale),
      lostWrites: impact.lostWrites,
      originPeakPerSecond: hasOrigin ? Math.round(impact.originPeak * scale) : null,
      jobsLost: impact.jobsLost ?? null,
      jobsRunTwice: impact.jobsRunTwice ?? null,
      isFlooding: drilled.plan.culprit?.tenant === tenant,
      findings: findings.map(({ text }) => text),
      remedy: remedy ?? null,
      remediesWithoutEffect: tried,
    };
  });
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

export function verdictOf(row: Row): string {
  const { result, findings, remedy, remediesWithoutEffect: tried, jobsLost, jobsRunTwice } = row;
  if (result === 'skipped') return `skipped: ${findings.join('; ')}`;
  const notes = [
    ...(row.isFlooding ? ['this tenant floods'] : []),
    ...(jobsLost || jobsRunTwice ? [`jobs: ${jobsLost} lost, ${jobsRunTwice} run twice`] : []),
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
