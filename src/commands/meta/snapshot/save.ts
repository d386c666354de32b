import { Flags } from '@oclif/core';
import type { StoppedState } from '../../../meta/snapshot/index.ts';
import { clock } from '../../../base/runtime/node/clock.ts';
import { AdminCommand, adminFlags } from '../../../cli/admin/admin-command.ts';
import { textArgument } from '../../../cli/input/arguments.ts';

export default class MetaSnapshotSave extends AdminCommand {
  static override summary = 'Back up all metadata to a file.';
  static override description =
    'Reads from the meta leader. If quorum is permanently lost, there is no leader: stop the ' +
    'remaining peers, save each --data-dir, and restore the snapshot with the highest ' +
    'revision.';
  static override examples = [
    '<%= config.bin %> meta snapshot save cluster.snapshot',
    '<%= config.bin %> meta snapshot save cluster.snapshot --data-dir m1',
  ];
  static override args = { file: textArgument('File to write.') };
  static override flags = {
    'data-dir': Flags.string({
      summary: 'Data directory of a stopped meta peer, to read instead.',
      helpValue: '<path>',
    }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MetaSnapshotSave);
    const { encodeSnapshotFile } = await import('../../../meta/snapshot/index.ts');
    const { readSnapshot, snapshotReport, writeSnapshot } =
      await import('../../../cli/admin/snapshot-files.ts');
    const directory = flags['data-dir'];
    const { entries, ...source } =
      directory === undefined
        ? await this.ask(flags, 'meta.snapshot', {})
        : await this.#read(directory);
    const text = encodeSnapshotFile({ ...source, createdAtMs: clock.wallUs() / 1000 }, entries);
    writeSnapshot(args.file, text);
    await this.print(snapshotReport(args.file, text, readSnapshot(args.file)));
  }

  async #read(directory: string): Promise<StoppedState> {
    const { readStopped } = await import('../../../cli/serve/running-meta.ts');
    const state = await readStopped(directory);
    this.warn(
      `this is the state of one peer, up to revision ${state.revision}: other peers may have ` +
        'acknowledged more. Compare the revisions of all remaining peers, and use the highest.',
    );
    return state;
  }
}
