import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { userReport } from '../../cli/tenants/user-report.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class UserShow extends AdminCommand {
  static override summary = 'Show a user.';
  static override examples = ['<%= config.bin %> user show shop reports'];
  static override args = {
    tenant: textArgument('Name of the tenant.'),
    name: textArgument('Name of the user.'),
  };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserShow);
    const { user } = await this.ask(flags, 'user.show', args);
    await this.print({ ...userReport([user]), kind: 'User', data: user });
  }
}
