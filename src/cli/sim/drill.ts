/** Implements `sim drill`: runs the failures on threads, shows progress, and writes the reports. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { stringify } from 'yaml';
import { CachectlError, plural } from '../../model/index.ts';
import { clock } from '../../base/runtime/node/clock.ts';
import {
  assumptionsOf,
  cellsOf,
  COLUMNS,
  drillJunit,
  drillPage,
  entriesOf,
  isSkipped,
  remediesOf,
  runDrills,
  singlePointsOf,
  tallyOf,
  type Row,
} from '../../sim/scenarios/drill/index.ts';
import { DrillPool } from '../../sim/host/index.ts';
import { Source } from '../../sim/scenarios/scenario-source.ts';
import { DRILL_NAMES } from '../../sim/scenarios/service/drill-fields.ts';
import { readServiceFile, type ServiceFile } from '../../sim/scenarios/service/index.ts';
import type { Report } from '../output/output.ts';
import { isProgressShown, progressBar, withProgress } from '../output/progress.ts';
import { readScenarioText } from './scenario-text.ts';
import { orUsageError } from './usage-error.ts';

export interface DrillFlags {
  readonly only: readonly string[] | undefined;
  readonly manifest: readonly string[] | undefined;
  readonly seed: number | undefined;
  readonly seeds: number | undefined;
  readonly jobs: number;
  readonly junit: string | undefined;
  readonly report: string | undefined;
  readonly save: string | undefined;
}

interface Messages {
  readonly say: (message: string) => void;
  readonly warn: (message: string) => void;
}

export async function drill(file: string, flags: DrillFlags, { say, warn }: Messages) {
  const notes: string[] = [];
  const text = await readScenarioText(file, (note) => notes.push(note), flags.manifest);
  const read = orUsageError(() => {
    const source = new Source(text, file);
    if ('world' in source.root()) source.fail([], 'a drill needs a scenario of version 2');
    return readServiceFile(source);
  });
  const { service } = read;
  if (service.timeline.length + Object.keys(service.expect).length > 0) {
    notes.push("a drill ignores the scenario's timeline and expectations; sim run uses them");
  }
  const names = namesOf(flags.only, service.drill);
  for (const note of notes) warn(note);
  const startUs = clock.monotonicUs();
  await using pool = new DrillPool(flags.jobs);
  let done = 0;
  // Remedies add runs, so their total is unknown and the bar counts failures.
  const bar = (): string =>
    `${progressBar(done / names.length)} ${done} of ${names.length} failures`;
  const progress = (): string => `${bar()}, ${plural(pool.finished, 'run')}`;
  const drilled = await withProgress(progress, async () =>
    runDrills(read, {
      names,
      seed: flags.seed ?? service.seed ?? 1,
      seeds: flags.seeds,
      simulate: async (trial) => pool.run(trial),
      onDone: (name) => {
        done++;
        if (!isProgressShown()) say(`${bar()}: ${name}`);
      },
    }),
  );
  const seconds = Math.round((clock.monotonicUs() - startUs) / 1000) / 1000;
  const entries = entriesOf(drilled);
  const rows = entries.map(({ row }) => row);
  const warnings = singlePointsOf(drilled.base.service);
  if (rows.every(({ result }) => result === 'skipped')) warnings.push('nothing was judged');
  for (const warning of warnings) warn(warning);
  const assumptions = assumptionsOf(read, rows);
  const failed = rows.filter(({ result }) => result === 'failed');
  const report: Report = {
    kind: 'DrillReport',
    data: rows,
    view: { columns: COLUMNS, rows: rows.map(cellsOf) },
    names: [...new Set(failed.map(({ failure }) => failure))],
  };
  const writeFiles = (): void => {
    if (flags.junit !== undefined) write(flags.junit, drillJunit(file, rows, seconds));
    if (flags.report !== undefined)
      write(
        flags.report,
        drillPage(service, entries, { warnings: [...warnings, ...notes], assumptions }),
      );
    for (const [name, own] of Map.groupBy(entries, ({ row }) => row.failure)) {
      const { run } = own.find(({ row }) => row.result === 'failed') ?? own[0];
      if (flags.save === undefined || run === undefined) continue;
      write(join(flags.save, `${name}.yaml`), stringify(run.raw));
    }
  };
  return {
    report,
    summary: summaryOf(rows, assumptions),
    hasFailed: failed.length > 0,
    writeFiles,
  };
}

/** It follows the table on stderr, so that stdout stays one row per line. */
function summaryOf(rows: readonly Row[], assumptions: readonly string[]): string {
  const remedies = remediesOf(rows).flatMap(({ title, commands }) => [
    `- ${title}`,
    ...commands.map((command) => `    ${command}`),
  ]);
  return [
    ...['', 'Assumptions:', ...assumptions.map((text) => `- ${text}`)],
    ...(remedies.length === 0 ? [] : ['', 'Remedies:', ...remedies]),
    ...['', tallyOf(rows)],
  ].join('\n');
}

function namesOf(only: readonly string[] | undefined, limits: ServiceFile['drill']) {
  const unknown = only?.find((wanted) => !DRILL_NAMES.some((name) => name === wanted));
  const names = DRILL_NAMES.filter((name) => only?.includes(name) ?? !isSkipped(name, limits));
  if (unknown === undefined && names.length > 0) return names;
  const message =
    unknown === undefined ? 'drill.skip leaves no failure' : `there is no failure '${unknown}'`;
  const hint = `The failures are: ${DRILL_NAMES.join(', ')}.`;
  throw new CachectlError('ERR_CACHECTL_VALUE', message, { hint });
}

function write(path: string, text: string): void {
  try {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new CachectlError('ERR_CACHECTL_VALUE', `cannot write ${path}: ${reason}`, { cause });
  }
}
