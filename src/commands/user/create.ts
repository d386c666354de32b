import { Flags } from '@oclif/core';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { unknownNames } from '../../cli/tenants/user-report.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class UserCreate extends AdminCommand {
  static override summary = 'Create an ACL user of a tenant, with a secret.';
  static override description =
    'Rules are Redis ACL rules, applied from left to right. The commands that clients need to ' +
    'connect are allowed first.';
  static override examples = [
    "<%= config.bin %> user create shop reports --rules '+@read ~sess:*'",
    "<%= config.bin %> user create shop writer --rules '+@all -@dangerous ~cart:* &cart:*'",
  ];
  static override args = {
    tenant: textArgument('Name of the tenant.'),
    name: textArgument('Name of the user.'),
  };
  static override flags = {
    rules: Flags.string({ summary: 'ACL rules of the user.', required: true }),
    exact: Flags.boolean({ summary: 'Do not add the commands that clients need to connect.' }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserCreate);
    const { rules, exact: isExact } = flags;
    const done = await this.ask(flags, 'user.create', { ...args, rules, isExact });
    for (const message of await unknownNames(rules)) this.warn(message);
    const { tenant, name } = done.user;
    const login = tenant === 'default' ? name : `${tenant}:${name}`;
    const secret = done.secret === null ? '' : `\nsecret  ${done.secret}`;
    const view = `name    ${login}\nrules   ${done.user.rules}${secret}`;
    const report = { kind: 'UserCreated', data: done, view, names: [name] };
    const usage = `Clients log in with: AUTH ${login} SECRET`;
    if (done.secret !== null) {
      await this.printSecret(report, `\nThe secret is shown once. ${usage}`);
      return;
    }
    await this.print(report);
    this.say(`\n${usage}`);
  }
}
