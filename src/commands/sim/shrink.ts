import { Args, Flags } from '@oclif/core';
import { plural } from '../../model/few.ts';
import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { countFlag } from '../../cli/input/flags.ts';

export default class SimShrink extends BaseCommand {
  static override summary = 'Shrink a failing scenario.';
  static override description =
    'Removes faults, operations and peers and narrows time windows while the same oracle is ' +
    'still violated, then writes the smallest scenario as a new failure file.';
  static override examples = [
    '<%= config.bin %> sim shrink failure-election-safety-1a2b3c4d.json',
    '<%= config.bin %> sim shrink FILE --out scenarios/regressions',
  ];
  static override args = { file: Args.string({ description: 'Failure file.', required: true }) };
  static override flags = {
    out: Flags.string({ summary: 'Directory to write to.', default: '.' }),
    runs: countFlag({ min: 1 })({ summary: 'Maximum number of runs.', default: 3000 }),
    ...outputFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(SimShrink);
    const { orUsageError } = await import('../../cli/sim/usage-error.ts');
    const { reportFailure, shrinkScenarioAsync } = await import('../../sim/index.ts');
    const { readFailure, writeFailure } = await import('../../sim/host/index.ts');
    const { failure, world } = orUsageError(() => readFailure(args.file));
    const before = failure.scenario;
    const { scenario, result, runs } = await shrinkScenarioAsync(world, before, failure.oracle, {
      runsMax: flags.runs,
      onProgress: (done, { faults, operations, peers }) => {
        const left = `${plural(faults.length, 'fault')}, ${plural(operations.length, 'operation')}, ${plural(peers.length, 'peer')}`;
        if (process.stderr.isTTY) process.stderr.write(`\r\u001b[K${done} runs: ${left}`);
      },
    });
    if (process.stderr.isTTY) process.stderr.write('\r\u001b[K');
    const file = writeFailure(flags.out, scenario, result, this.config.version);
    await this.print({
      kind: 'ShrunkFailure',
      data: { file, runs, before: sizeOf(before), after: sizeOf(scenario), oracle: failure.oracle },
      view: `${reportFailure(scenario, result, { replay: `cachectl sim replay ${file}` })}\n${runs} runs`,
      names: [file],
    });
  }
}

function sizeOf(scenario: {
  readonly faults: readonly unknown[];
  readonly operations: readonly unknown[];
  readonly peers: readonly unknown[];
}) {
  const { faults, operations, peers } = scenario;
  return { faults: faults.length, operations: operations.length, peers: peers.length };
}
