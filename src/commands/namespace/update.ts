import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { namespaceReport } from '../../cli/admin/admin-views.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import { limitFlag } from '../../cli/input/flags.ts';
import { size } from '../../cli/input/kinds.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class NamespaceUpdate extends AdminCommand {
  static override summary = 'Change the memory quota of a namespace. The value none removes it.';
  static override examples = [
    '<%= config.bin %> namespace update shop carts --max-memory 32mb',
    '<%= config.bin %> namespace update shop carts --max-memory none',
  ];
  static override args = {
    tenant: textArgument('Name of the tenant.'),
    name: textArgument('Name of the namespace.'),
  };
  static override flags = {
    'max-memory': limitFlag(size({ min: 1024 ** 2 }))({
      summary: "Memory quota, counted toward the tenant's quota.",
      required: true,
    }),
    'if-revision': revisionFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(NamespaceUpdate);
    const input = { ...args, maxMemoryBytes: flags['max-memory'], ...guardOf(flags) };
    const { namespace } = await this.ask(flags, 'namespace.update', input);
    await this.print(namespaceReport([namespace]));
  }
}
