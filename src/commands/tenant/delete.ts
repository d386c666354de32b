import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import { confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class TenantDelete extends AdminCommand {
  static override summary = 'Delete a tenant with its namespaces and all their keys.';
  static override examples = [
    '<%= config.bin %> tenant delete shop',
    '<%= config.bin %> tenant delete shop --yes',
  ];
  static override args = { name: textArgument('Name of the tenant.') };
  static override flags = { 'if-revision': revisionFlag, yes: yesFlag, ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TenantDelete);
    const { name } = args;
    await confirmOrRefuse(`Delete tenant '${name}' and all its keys?`, flags);
    const done = await this.ask(flags, 'tenant.delete', { name, ...guardOf(flags) });
    await this.print({
      kind: 'Deleted',
      data: done,
      view: `Deleted tenant '${name}'.`,
      names: [name],
    });
  }
}
