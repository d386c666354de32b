import { Args } from '@oclif/core';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';
import { overlapFlag } from '../../cli/input/flags.ts';
import { guardOf, revisionFlag } from '../../cli/admin/guard.ts';

export default class UserRotateSecret extends AdminCommand {
  static override summary = 'Rotate the secret of a user. The old secret stops working.';
  static override examples = [
    '<%= config.bin %> user rotate-secret shop reports --yes',
    '<%= config.bin %> user rotate-secret shop reports --overlap 24h',
  ];
  static override args = {
    tenant: Args.string({ description: 'Name of the tenant.', required: true, ignoreStdin: true }),
    name: Args.string({ description: 'Name of the user.', required: true, ignoreStdin: true }),
  };
  static override flags = {
    overlap: overlapFlag,
    'if-revision': revisionFlag,
    yes: yesFlag,
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserRotateSecret);
    const overlapMs = flags.overlap ?? 0;
    if (overlapMs === 0) {
      const question = `Clients that use the old secret of '${args.name}' will be rejected. Continue?`;
      await confirmOrRefuse(question, flags);
    }
    const input = { ...args, overlapMs, ...guardOf(flags) };
    const done = await this.ask(flags, 'user.rotate-secret', input);
    await this.printSecret(
      { kind: 'UserSecret', data: done, view: done.secret, names: [args.name] },
      'The secret is shown once.',
    );
  }
}
