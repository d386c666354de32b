import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { configReport } from '../../cli/admin/admin-views.ts';

export default class ConfigList extends AdminCommand {
  static override summary = 'List the config documents.';
  static override examples = ['<%= config.bin %> config list'];
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(ConfigList);
    const { configs } = await this.ask(flags, 'config.list', {});
    await this.print(configReport(configs));
  }
}
