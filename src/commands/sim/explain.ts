import { Args } from '@oclif/core';
import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { countFlag } from '../../cli/input/flags.ts';

export default class SimExplain extends BaseCommand {
  static override summary = 'Explain why a run failed.';
  static override description =
    'Reruns the scenario without each fault in turn. A fault is a cause if the run passes without it.';
  static override examples = [
    '<%= config.bin %> sim explain failure-no-loss-1a2b3c4d.json',
    '<%= config.bin %> sim explain scenarios/service/zone-lost.yaml --seed 7',
  ];
  static override args = {
    file: Args.string({ description: 'Failure or scenario file.', required: true }),
  };
  static override flags = {
    seed: countFlag({ min: 0 })({ summary: 'Seed of a scenario.', default: 1 }),
    ...outputFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(SimExplain);
    const { explainFile } = await import('../../cli/sim/exploration.ts');
    await this.print(await explainFile(args.file, flags.seed));
  }
}
