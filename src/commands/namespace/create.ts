import { Flags } from '@oclif/core';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { namespaceReport } from '../../cli/admin/admin-views.ts';
import { sizeFlag } from '../../cli/input/flags.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class NamespaceCreate extends AdminCommand {
  static override summary = 'Create a namespace: a key space of a tenant.';
  static override examples = [
    '<%= config.bin %> namespace create shop carts',
    '<%= config.bin %> namespace create shop carts --max-memory 16mb',
    '<%= config.bin %> namespace create shop jobs --one-shard',
  ];
  static override args = {
    tenant: textArgument('Name of the tenant.'),
    name: textArgument('Name of the namespace.'),
  };
  static override flags = {
    'max-memory': sizeFlag({ min: 1024 ** 2 })({
      summary: "Memory quota, counted toward the tenant's quota.",
    }),
    'one-shard': Flags.boolean({
      summary:
        'Keep all keys in one shard, so that transactions, scripts and blocking commands can ' +
        'combine any of them. Cannot be changed later.',
    }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(NamespaceCreate);
    const limit = flags['max-memory'] === undefined ? {} : { maxMemoryBytes: flags['max-memory'] };
    const home = flags['one-shard'] ? { oneShard: true } : {};
    const fields = { ...args, ...limit, ...home };
    const { namespace } = await this.ask(flags, 'namespace.create', fields);
    await this.print(namespaceReport([namespace]));
  }
}
