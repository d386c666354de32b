import { Flags } from '@oclif/core';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import { unknownNames, userReport } from '../../cli/tenants/user-report.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class UserUpdate extends AdminCommand {
  static override summary = 'Replace the ACL rules of a user.';
  static override description = 'The new rules apply to open connections immediately.';
  static override examples = [
    "<%= config.bin %> user update shop reports --rules '+@all ~sess:* ~cart:*'",
    '<%= config.bin %> user update shop reports --rules off',
  ];
  static override args = {
    tenant: textArgument('Name of the tenant.'),
    name: textArgument('Name of the user.'),
  };
  static override flags = {
    rules: Flags.string({ summary: 'ACL rules of the user.', required: true }),
    'if-revision': revisionFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserUpdate);
    const { rules } = flags;
    const { user } = await this.ask(flags, 'user.update', { ...args, rules, ...guardOf(flags) });
    for (const message of await unknownNames(rules)) this.warn(message);
    await this.print(userReport([user]));
  }
}
