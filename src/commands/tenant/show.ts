import { Flags } from '@oclif/core';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { describeCurve } from '../../cli/tenants/curve-report.ts';
import { describeTenant } from '../../cli/tenants/tenant-report.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class TenantShow extends AdminCommand {
  static override summary = 'Show a tenant: quotas, usage and namespaces.';
  static override examples = [
    '<%= config.bin %> tenant show shop',
    '<%= config.bin %> tenant show shop --curve',
  ];
  static override args = { name: textArgument('Name of the tenant.') };
  static override flags = {
    curve: Flags.boolean({
      summary: 'Show the estimated hit rate for other memory sizes instead.',
    }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TenantShow);
    const { name } = args;
    if (flags.curve) {
      const { curve } = await this.ask(flags, 'tenant.curve', { name });
      const view = describeCurve(name, curve);
      await this.print({ kind: 'TenantCurve', data: curve, view, names: [name] });
      return;
    }
    const shown = await this.ask(flags, 'tenant.show', { name: args.name });
    await this.print({
      kind: 'Tenant',
      data: shown,
      view: describeTenant(shown),
      names: [args.name],
    });
  }
}
