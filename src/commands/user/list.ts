import { Args } from '@oclif/core';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { userReport } from '../../cli/tenants/user-report.ts';

export default class UserList extends AdminCommand {
  static override summary = 'List the users of one tenant or of all tenants.';
  static override examples = ['<%= config.bin %> user list shop'];
  static override args = {
    tenant: Args.string({ description: 'Name of the tenant.', ignoreStdin: true }),
  };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserList);
    const input = args.tenant === undefined ? {} : { tenant: args.tenant };
    const { users } = await this.ask(flags, 'user.list', input);
    await this.print(userReport(users));
  }
}
