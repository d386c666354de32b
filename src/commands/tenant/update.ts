import { Flags } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { tenantReport } from '../../cli/admin/admin-views.ts';
import { rolloutFlags, rolloutTermsOf } from '../../cli/admin/config-input.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import { changesOf, tenantFlags } from '../../cli/tenants/tenant-flags.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class TenantUpdate extends AdminCommand {
  static override summary = 'Change settings of a tenant. The value none removes a limit.';
  static override examples = [
    '<%= config.bin %> tenant update shop --max-memory 128mb',
    '<%= config.bin %> tenant update shop --max-qps none --if-revision 42',
    '<%= config.bin %> tenant update shop --policy lru --in-waves --bake 10m',
  ];
  static override args = { name: textArgument('Name of the tenant.') };
  static override flags = {
    ...tenantFlags,
    'in-waves': Flags.boolean({
      summary:
        'Roll the change out node by node, and roll it back if a gate fails; see rollout ' +
        'status. Implied by --gates and --bake.',
    }),
    ...rolloutFlags,
    'if-revision': revisionFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TenantUpdate);
    const changes = changesOf(flags);
    if (Object.keys(changes).length === 0) {
      const hint = 'See: cachectl tenant update --help';
      throw new CachectlError('ERR_CACHECTL_USAGE', 'nothing to change', { hint });
    }
    const terms = rolloutTermsOf(flags);
    const isInWaves = flags['in-waves'] || Object.keys(terms).length > 0;
    const waves = isInWaves ? { inWaves: true, ...terms } : {};
    const input = { name: args.name, ...changes, ...waves, ...guardOf(flags) };
    const { tenant } = await this.ask(flags, 'tenant.update', input);
    await this.print({ ...tenantReport([tenant]), kind: 'Tenant', data: tenant });
  }
}
