import { Args } from '@oclif/core';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { overlapFlag } from '../../cli/input/flags.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';
import { confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';

export default class TenantRotateSecret extends AdminCommand {
  static override summary = 'Rotate the secret of a tenant. The old secret stops working.';
  static override examples = [
    '<%= config.bin %> tenant rotate-secret shop --yes',
    '<%= config.bin %> tenant rotate-secret shop --overlap 24h',
  ];
  static override args = {
    name: Args.string({ description: 'Name of the tenant.', required: true, ignoreStdin: true }),
  };
  static override flags = {
    overlap: overlapFlag,
    'if-revision': revisionFlag,
    yes: yesFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TenantRotateSecret);
    const { name } = args;
    const { overlap: overlapMs = 0 } = flags;
    if (overlapMs === 0) {
      const question = `Clients that use the old secret of '${name}' will be rejected. Continue?`;
      await confirmOrRefuse(question, flags);
    }
    // Omitted if 0, because peers of earlier releases reject the field.
    const overlap = overlapMs === 0 ? {} : { overlapMs };
    const input = { name, ...overlap, ...guardOf(flags) };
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
