import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { configReport } from '../../cli/admin/admin-views.ts';
import { limitOfList } from '../../cli/input/flags.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class ConfigHistory extends AdminCommand {
  static override summary = 'Show the versions of a config document.';
  static override examples = ['<%= config.bin %> config history limits'];
  static override args = { name: textArgument('Name of the document.') };
  static override flags = { limit: limitOfList, ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ConfigHistory);
    const { name } = args;
    const { versions } = await this.ask(flags, 'config.history', { name, limit: flags.limit });
    await this.print(configReport(versions, 'ConfigHistory'));
  }
}
