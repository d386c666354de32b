import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { namespaceReport } from '../../cli/admin/admin-views.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class NamespaceList extends AdminCommand {
  static override summary = 'List the namespaces of a tenant.';
  static override examples = ['<%= config.bin %> namespace list shop'];
  static override args = { tenant: textArgument('Name of the tenant.') };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(NamespaceList);
    const { namespaces } = await this.ask(flags, 'namespace.list', { tenant: args.tenant });
    await this.print(namespaceReport(namespaces));
  }
}
