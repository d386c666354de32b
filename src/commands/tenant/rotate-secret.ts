import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { tenantReport } from '../../cli/admin/admin-views.ts';
import { confirmRotation, rotationFlags } from '../../cli/tenants/rotation-flags.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class TenantRotateSecret extends AdminCommand {
  static override summary = 'Rotate the secret of a tenant. The old secret stops working.';
  static override examples = [
    '<%= config.bin %> tenant rotate-secret shop --yes',
    '<%= config.bin %> tenant rotate-secret shop --overlap 24h',
    '<%= config.bin %> tenant rotate-secret shop --end-overlap --disconnect --yes',
  ];
  static override args = { name: textArgument('Name of the tenant.') };
  static override flags = { ...rotationFlags, ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TenantRotateSecret);
    const { name } = args;
    const input = { ...args, ...(await confirmRotation(args.name, flags)) };
    if (flags['end-overlap']) {
      const { tenant } = await this.ask(flags, 'tenant.end-overlap', input);
      await this.print({ ...tenantReport([tenant]), kind: 'Tenant', data: tenant });
      return;
    }
    const done = await this.ask(flags, 'tenant.rotate-secret', input);
    await this.printSecret(
      {
        kind: 'TenantSecret',
        data: done,
        view: done.secret,
        names: [name],
      },
      'The secret is shown once.',
    );
  }
}
