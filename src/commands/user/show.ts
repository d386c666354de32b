import { Args } from '@oclif/core';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { userReport } from '../../cli/tenants/user-report.ts';

export default class UserShow extends AdminCommand {
  static override summary = 'Show a user.';
  static override examples = ['<%= config.bin %> user show shop reports'];
  static override args = {
    tenant: Args.string({ description: 'Name of the tenant.', required: true, ignoreStdin: true }),
    name: Args.string({ description: 'Name of the user.', required: true, ignoreStdin: true }),
  };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserShow);
    const { user } = await this.ask(flags, 'user.show', args);
    await this.print({ ...userReport([user]), kind: 'User', data: user });
  }
}
