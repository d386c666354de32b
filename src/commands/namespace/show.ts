import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { namespaceReport } from '../../cli/admin/admin-views.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class NamespaceShow extends AdminCommand {
  static override summary = 'Show a namespace.';
  static override examples = ['<%= config.bin %> namespace show shop carts'];
  static override args = {
    tenant: textArgument('Name of the tenant.'),
    name: textArgument('Name of the namespace.'),
  };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(NamespaceShow);
    const { namespace } = await this.ask(flags, 'namespace.show', { ...args });
    await this.print({ ...namespaceReport([namespace]), kind: 'Namespace', data: namespace });
  }
}
