import { readFileSync } from 'node:fs';
import { BaseCommand, outputFlags } from '../../../cli/base-command.ts';
import { textArgument } from '../../../cli/input/arguments.ts';

export default class MetaSnapshotInspect extends BaseCommand {
  static override summary = 'Verify a snapshot file and show its contents.';
  static override examples = ['<%= config.bin %> meta snapshot inspect cluster.snapshot'];
  static override args = { file: textArgument('Snapshot file.') };
  static override flags = outputFlags;

  async run(): Promise<void> {
    const { args } = await this.parse(MetaSnapshotInspect);
    const { readSnapshot, snapshotReport } = await import('../../../cli/admin/snapshot-files.ts');
    const snapshot = readSnapshot(args.file);
    await this.print(snapshotReport(args.file, readFileSync(args.file, 'utf8'), snapshot));
  }
}
