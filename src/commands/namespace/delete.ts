import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import { confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class NamespaceDelete extends AdminCommand {
  static override summary = 'Delete a namespace and all its keys.';
  static override examples = ['<%= config.bin %> namespace delete shop carts --yes'];
  static override args = {
    tenant: textArgument('Name of the tenant.'),
    name: textArgument('Name of the namespace.'),
  };
  static override flags = { 'if-revision': revisionFlag, yes: yesFlag, ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(NamespaceDelete);
    const full = `${args.tenant}/${args.name}`;
    await confirmOrRefuse(`Delete namespace '${full}' and all its keys?`, flags);
    const done = await this.ask(flags, 'namespace.delete', { ...args, ...guardOf(flags) });
    const view = `Deleted namespace '${full}'.`;
    await this.print({ kind: 'Deleted', data: done, view, names: [full] });
  }
}
