/** Shows a scenario's expectations and measurements: as terminal tables and plots, or as HTML. */
import { NO_DIFFERENCE, type Campaign, type Runnable } from '../../sim/index.ts';
import {
  page,
  plots,
  recordRun,
  type Recorded,
  type Shown,
} from '../../sim/scenarios/service/index.ts';
import { rounded } from '../../sim/scenarios/service/expectation.ts';
import { table } from '../output/output.ts';

export interface Evaluated {
  readonly target: string;
  readonly runnable: Runnable;
  readonly campaign: Campaign;
  /** The first seed that failed, or else the first seed. */
  readonly seed: number;
  /** The last run of a service, unless it ran on another thread. */
  readonly recorded: Recorded | undefined;
  /** The disabled protection. */
  readonly without: string | undefined;
  /** In a comparison: what fails without the protection. */
  readonly differences: readonly string[] | undefined;
}

/**
 * Failed expectations come first.
 *
 * @param room the terminal's width, if there is one
 * @returns no lines for worlds without expectations
 */
export function expectationLines(all: readonly Evaluated[], room: number | undefined): string[] {
  return [...comparisonLines(all, room), ...all.flatMap((one) => linesOf(one, room))];
}

/** A table of the effect of each protection. */
function comparisonLines(all: readonly Evaluated[], room: number | undefined): string[] {
  const rows = all.flatMap(({ without = '', differences }) => {
    if (differences === undefined) return [];
    const isWorthIt = differences.length > 0;
    return [[isWorthIt ? '✓' : '✗', without, isWorthIt ? differences.join('; ') : NO_DIFFERENCE]];
  });
  if (rows.length === 0) return [];
  const columns = ['', 'protection', 'without it'].map((name) => ({ title: name }));
  return [...linesOfTable(columns, failedFirst(rows), room), ''];
}

const failedFirst = <Row extends readonly unknown[]>(rows: readonly Row[]): Row[] =>
  rows.toSorted((a, b) => Number(a[0] !== '✗') - Number(b[0] !== '✗'));

function linesOfTable(
  columns: ReadonlyArray<{ readonly title: string }>,
  rows: readonly string[][],
  room: number | undefined,
): string[] {
  return table(columns, rows, false, room).trimEnd().split('\n');
}

function linesOf(
  { runnable, campaign, recorded, differences }: Evaluated,
  room: number | undefined,
): string[] {
  const { service, title } = runnable;
  const { expected } = campaign;
  if (service === undefined) return [];
  const rows = expected.map(({ phase, text, held, runs, min, max }) => {
    const span = min === max ? [min] : [min, max];
    const measured = span.map((value) => (value === undefined ? 'nothing' : rounded(value)));
    return [held === runs ? '✓' : '✗', phase, text, measured.join(' to '), `${held}/${runs}`];
  });
  const columns = ['', 'phase', 'expected', 'measured', 'held'].map((name) => ({ title: name }));
  const lines = [title];
  if (rows.length > 0) lines.push(...linesOfTable(columns, failedFirst(rows), room));
  if (campaign.seeds > 1 || differences !== undefined || recorded === undefined)
    return [...lines, ''];
  return [...lines, '', ...plots(service, recorded.recorder, room), ''];
}

/** One run of each scenario, as HTML. */
export async function expectationPage(all: readonly Evaluated[]): Promise<string> {
  const shown: Shown[] = [];
  for (const { target, runnable, campaign, seed, recorded: last } of all) {
    const { service, title } = runnable;
    if (service === undefined) continue;
    const recorded = last?.result.seed === seed ? last : await recordRun(runnable.scenario(seed));
    const command = `cachectl sim run ${target} --seed ${seed}`;
    const { seeds, failures } = campaign;
    shown.push({ ...recorded, title, service, command, seeds, failures: failures.length });
  }
  return page(shown);
}
