import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { userReport } from '../../cli/tenants/user-report.ts';
import { optionalArgument } from '../../cli/input/arguments.ts';

export default class UserList extends AdminCommand {
  static override summary = 'List the users of one tenant or of all tenants.';
  static override examples = ['<%= config.bin %> user list shop'];
  static override args = { tenant: optionalArgument('Name of the tenant.') };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserList);
    const input = args.tenant === undefined ? {} : { tenant: args.tenant };
    const { users } = await this.ask(flags, 'user.list', input);
    await this.print(userReport(users));
  }
}
