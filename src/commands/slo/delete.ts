import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class SloDelete extends AdminCommand {
  static override summary = 'Delete the objectives of a tenant and their history.';
  static override examples = ['<%= config.bin %> slo delete shop --yes'];
  static override args = { tenant: textArgument('Name of the tenant.') };
  static override flags = { 'if-revision': revisionFlag, yes: yesFlag, ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(SloDelete);
    const { tenant } = args;
    await confirmOrRefuse(
      `Delete the objectives of tenant '${tenant}' and their error budgets?`,
      flags,
    );
    const done = await this.ask(flags, 'objective.delete', { tenant, ...guardOf(flags) });
    await this.print({
      kind: 'Deleted',
      data: done,
      view: `Deleted the objectives of tenant '${tenant}'.`,
      names: [tenant],
    });
  }
}
