import { availableParallelism } from 'node:os';
import { Args, Flags } from '@oclif/core';
import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { countFlag } from '../../cli/input/flags.ts';

export default class SimDrill extends BaseCommand {
  static override summary = 'Simulate the standard failures on a scenario, and show their impact.';
  static override description =
    'It runs steady-state, node-dies, zone-lost, control-plane-down, rolling-restart, node-added, ' +
    'hot-key-expires, tenant-floods, cold-start, proxy-dies, leader-machine-lost, machine-lost, ' +
    'two-nodes-die, node-and-meta-down, node-cut-off and zone-cut-off, and reports the worst run ' +
    'of each. If a tenant misses a limit, the command tries remedies, names one that helped, and ' +
    'exits with 1. Where a limit is unknown or there is no traffic, the result is "not judged". ' +
    'See docs/drills.md.';
  static override examples = [
    '<%= config.bin %> sim drill production.yaml',
    '<%= config.bin %> sim drill production.yaml --manifest cluster.yaml --junit drill.xml',
    '<%= config.bin %> sim drill production.yaml --only zone-lost --report drill.html',
  ];
  static override args = {
    file: Args.string({ description: 'A scenario, such as one from sim capture.', required: true }),
  };
  static override flags = {
    only: Flags.string({
      summary: 'Failure to run. Default: all.',
      helpValue: '<name>',
      multiple: true,
      multipleNonGreedy: true,
      delimiter: ',',
    }),
    manifest: Flags.string({
      summary: 'Manifest to apply first, instead of the one that the scenario names.',
      helpValue: '<path>',
      multiple: true,
      multipleNonGreedy: true,
    }),
    seed: countFlag({ min: 0 })({ summary: "First seed. Default: the scenario's, or 1." }),
    seeds: countFlag({ min: 1, max: 100 })({
      summary: 'Seeds for each failure. Default: 3 where timing matters, otherwise 1.',
    }),
    jobs: countFlag({ min: 1, max: 256 })({ summary: 'Number of threads. Default: one per CPU.' }),
    junit: Flags.string({ summary: 'JUnit file to write the results to.' }),
    report: Flags.string({ summary: 'HTML report to write.' }),
    save: Flags.string({
      summary: "Directory to write each failure's scenario to, for sim run.",
      helpValue: '<directory>',
    }),
    ...outputFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(SimDrill);
    const { drill } = await import('../../cli/sim/drill.ts');
    const { report, summary, hasFailed, writeFiles } = await drill(
      args.file,
      { ...flags, jobs: flags.jobs ?? availableParallelism() },
      { say: (message) => this.say(message), warn: (message) => this.warn(message) },
    );
    await this.print(report);
    this.say(summary);
    writeFiles();
    if (hasFailed) this.exit(1);
  }
}
