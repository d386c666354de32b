import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { describeChanges } from '../../cli/admin/admin-views.ts';
import { countFlag } from '../../cli/input/flags.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class ConfigDiff extends AdminCommand {
  static override summary = 'Show what changed between two versions of a config document.';
  static override examples = [
    '<%= config.bin %> config diff limits',
    '<%= config.bin %> config diff limits --from 2 --to 5',
  ];
  static override args = { name: textArgument('Name of the document.') };
  static override flags = {
    from: countFlag({ min: 0 })({
      summary: 'Older version. Default: the one before --to.',
    }),
    to: countFlag({ min: 1 })({ summary: 'Newer version. Default: the latest.' }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ConfigDiff);
    const from = flags.from === undefined ? {} : { from: flags.from };
    const to = flags.to === undefined ? {} : { to: flags.to };
    const diff = await this.ask(flags, 'config.diff', { name: args.name, ...from, ...to });
    const view = describeChanges(diff.changes);
    await this.print({ kind: 'ConfigDiff', data: diff, view, names: [diff.name] });
  }
}
