/** What `sim drill` does: runs the failures on threads, shows progress, and writes the reports. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { stringify } from 'yaml';
import { CachectlError } from '../../model/index.ts';
import { clock } from '../../base/runtime/node/clock.ts';
import {
  cellsOf,
  COLUMNS,
  drillJunit,
  drillPage,
  rowsOf,
  runDrills,
} from '../../sim/scenarios/drill/index.ts';
import { DrillPool } from '../../sim/host/index.ts';
import { Source } from '../../sim/scenarios/scenario-source.ts';
import { DRILL_NAMES } from '../../sim/scenarios/service/drill-fields.ts';
import { readServiceFile } from '../../sim/scenarios/service/index.ts';
import type { Report } from '../output/output.ts';
import { isProgressShown, progressBar, withProgress } from '../output/progress.ts';
import { readScenarioText } from './scenario-text.ts';
import { orUsageError } from './usage-error.ts';

export interface DrillFlags {
  readonly only: readonly string[] | undefined;
  readonly manifest: readonly string[] | undefined;
  readonly seed: number | undefined;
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
  for (const note of notes) warn(note);
  const names = namesOf(flags.only, service.drill.skip);
  const startUs = clock.monotonicUs();
  await using pool = new DrillPool(flags.jobs);
  let done = 0;
  // Remedies add runs, so the bar counts failures, and a half for each that waits for its remedies.
  const bar = (): string => {
    const share = (done + Math.max(done, Math.min(pool.finished, names.length))) / names.length / 2;
    return `${progressBar(share)} ${done} of ${names.length} failures`;
  };
  const results = await withProgress(bar, async () =>
    runDrills(read, {
      names,
      seed: flags.seed ?? service.seed ?? 1,
      simulate: async (trial) => pool.run(trial),
      onDone: ({ name }) => {
        done++;
        if (!isProgressShown()) say(`${bar()}: ${name}`);
      },
    }),
  );
  const seconds = Math.round((clock.monotonicUs() - startUs) / 1000) / 1000;
  const rows = results.flatMap((result) => rowsOf(service, result));
  const failed = rows.filter(({ result }) => result === 'failed');
  const report: Report = {
    kind: 'DrillReport',
    data: rows,
    view: { columns: COLUMNS, rows: rows.map(cellsOf) },
    names: [...new Set(failed.map(({ failure }) => failure))],
  };
  const writeFiles = (): void => {
    if (flags.junit !== undefined) write(flags.junit, drillJunit(file, rows, seconds));
    if (flags.report !== undefined) write(flags.report, drillPage(service, rows, notes));
    for (const result of results) {
      if (flags.save === undefined || result.kind !== 'run') continue;
      write(join(flags.save, `${result.name}.yaml`), stringify(result.raw));
    }
  };
  return { report, hasFailed: failed.length > 0, writeFiles };
}

function namesOf(only: readonly string[] | undefined, skipped: readonly string[]) {
  const unknown = only?.find((wanted) => !DRILL_NAMES.some((name) => name === wanted));
  const names = DRILL_NAMES.filter((name) => only?.includes(name) ?? !skipped.includes(name));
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
