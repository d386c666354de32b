import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Flags } from '@oclif/core';
import { plural } from '../../model/few.ts';
import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { countFlag, durationFlag } from '../../cli/input/flags.ts';

export default class SimExplore extends BaseCommand {
  static override summary = 'Search for scenarios in which the cluster fails.';
  static override description =
    'Generates random clusters, traffic and faults. A failing scenario is shrunk and written ' +
    'to a file for sim run, and the command exits with 1. --mistake injects a known bug, to ' +
    'show what the search can find.';
  static override examples = [
    '<%= config.bin %> sim explore --for 10m',
    '<%= config.bin %> sim explore --mistake no-fencing',
  ];
  static override flags = {
    seed: countFlag({ min: 0, max: 2 ** 31 - 1 })({ summary: 'Random seed.', default: 1 }),
    runs: countFlag({ min: 1 })({ summary: 'Number of scenarios to generate.', default: 100 }),
    for: durationFlag({ min: 1 })({ summary: 'Time to search for, instead of --runs.' }),
    mistake: Flags.string({ summary: 'Bug to inject, or `each` to try them all in turn.' }),
    out: Flags.string({ summary: 'Directory for failing scenarios.', default: '.' }),
    ...outputFlags,
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(SimExplore);
    const { exploreOptions } = await import('../../cli/sim/exploration.ts');
    const { explore } = await import('../../sim/scenarios/service/index.ts');
    const rows: Array<{
      mistake: string;
      runs: number;
      oracle: string;
      steps: number | undefined;
      file: string;
    }> = [];
    for (const mistake of exploreOptions(flags.mistake)) {
      const { runs, found } = await explore({
        seed: flags.seed,
        shrinkRuns: 150,
        runs: flags.for === undefined ? flags.runs : 2 ** 31 - 1,
        milliseconds: flags.for ?? Infinity,
        mistakes: mistake === undefined ? [] : [mistake],
        onRun: (done, one) => {
          const message =
            one === undefined
              ? 'nothing yet'
              : `${one.failure.oracle}, ${plural(one.steps, 'step')}`;
          if (process.stderr.isTTY) process.stderr.write(`\r\u001b[K${done} runs: ${message}`);
        },
      });
      if (process.stderr.isTTY) process.stderr.write('\r\u001b[K');
      let file = '';
      if (found !== undefined) {
        file = join(flags.out, `found-${mistake ?? found.failure.oracle}.yaml`);
        mkdirSync(flags.out, { recursive: true });
        writeFileSync(file, found.text);
      }
      const { drawn = runs, steps } = found ?? {};
      rows.push({
        mistake: mistake ?? '',
        runs: drawn,
        oracle: found?.failure.oracle ?? '',
        steps,
        file,
      });
    }
    await this.print({
      kind: 'Exploration',
      data: rows,
      view: {
        columns: [
          { title: 'mistake' },
          { title: 'scenarios', align: 'right' },
          { title: 'violated' },
          { title: 'steps', align: 'right' },
          { title: 'file' },
        ],
        rows: rows.map((row) => [row.mistake, row.runs, row.oracle, row.steps, row.file]),
      },
      names: rows.flatMap(({ file }) => (file === '' ? [] : [file])),
    });
    if (rows.some(({ file }) => file !== '')) this.exit(1);
  }
}
