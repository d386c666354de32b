import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class UserDelete extends AdminCommand {
  static override summary = 'Delete a user and close its connections.';
  static override examples = ['<%= config.bin %> user delete shop reports --yes'];
  static override args = {
    tenant: textArgument('Name of the tenant.'),
    name: textArgument('Name of the user.'),
  };
  static override flags = { 'if-revision': revisionFlag, yes: yesFlag, ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserDelete);
    await confirmOrRefuse(
      `Clients that log in as '${args.name}' will be rejected. Continue?`,
      flags,
    );
    const done = await this.ask(flags, 'user.delete', { ...args, ...guardOf(flags) });
    await this.print({
      kind: 'UserDeleted',
      data: done,
      view: `Deleted user '${args.name}'.`,
      names: [args.name],
    });
  }
}
