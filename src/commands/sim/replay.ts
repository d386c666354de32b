import { readFileSync, writeFileSync } from 'node:fs';
import { Args, Flags } from '@oclif/core';
import { BaseCommand, outputFlags } from '../../cli/base-command.ts';
import { countFlag } from '../../cli/input/flags.ts';

export default class SimReplay extends BaseCommand {
  static override summary = 'Replay a failure.';
  static override description =
    'Exits with 0 if the failure is identical, event by event, and with 1 if the run passes ' +
    'or fails differently. To find where two machines diverge, save the random draws on one ' +
    'and compare on the other.';
  static override examples = [
    '<%= config.bin %> sim replay failure-election-safety-1a2b3c4d.json',
    '<%= config.bin %> sim replay FILE --transitions 200',
    '<%= config.bin %> sim replay FILE --save-draws draws.bin',
    '<%= config.bin %> sim replay FILE --compare-draws draws.bin',
  ];
  static override args = { file: Args.string({ description: 'Failure file.', required: true }) };
  static override flags = {
    transitions: countFlag({ min: 1, max: 200 })({
      summary: 'Number of transitions to show.',
      default: 40,
    }),
    'save-draws': Flags.string({ summary: 'File to write the hash of each step to.' }),
    'compare-draws': Flags.string({
      summary: 'File to compare with. Stops at the first step that differs.',
    }),
    ...outputFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(SimReplay);
    const { orUsageError } = await import('../../cli/sim/usage-error.ts');
    const { reportFailure, runScenarioAsync } = await import('../../sim/index.ts');
    const { readFailure } = await import('../../sim/host/index.ts');
    const { failure, world } = orUsageError(() => readFailure(args.file));
    const compared = flags['compare-draws'];
    const result = await runScenarioAsync(world, failure.scenario, {
      record: flags['save-draws'] !== undefined,
      ...(compared === undefined ? {} : { against: readDraws(compared) }),
    });
    if (flags['save-draws'] !== undefined) {
      writeFileSync(flags['save-draws'], new Uint8Array(result.drawLog.buffer));
    }
    const isSame = result.traceHash === failure.traceHash;
    const found = result.failure?.oracle;
    const replay = `cachectl sim replay ${args.file}`;
    await this.print({
      kind: 'Replay',
      data: { file: args.file, isSameRun: isSame, expected: failure.oracle, ...result.failure },
      view:
        result.failure === undefined
          ? `The run passes: ${failure.oracle} is no longer violated (trace ${result.traceHash}).`
          : reportFailure(failure.scenario, result, { replay, transitions: flags.transitions }),
      names: found === undefined ? [] : [found],
    });
    if (!isSame) {
      const { commit } = failure.versions;
      this.warn(
        `the run differs from the file, whose trace was ${failure.traceHash} at commit ${commit}`,
      );
    }
    if (found !== failure.oracle) this.exit(1);
  }
}

function readDraws(path: string): Uint32Array {
  const bytes = readFileSync(path);
  return new Uint32Array(bytes.buffer.slice(bytes.byteOffset, bytes.byteOffset + bytes.length));
}
