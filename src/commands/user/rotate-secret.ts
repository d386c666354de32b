import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { userReport } from '../../cli/tenants/user-report.ts';
import { confirmRotation, rotationFlags } from '../../cli/tenants/rotation-flags.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class UserRotateSecret extends AdminCommand {
  static override summary = 'Rotate the secret of a user. The old secret stops working.';
  static override examples = [
    '<%= config.bin %> user rotate-secret shop reports --yes',
    '<%= config.bin %> user rotate-secret shop reports --overlap 24h',
    '<%= config.bin %> user rotate-secret shop reports --end-overlap --disconnect --yes',
  ];
  static override args = {
    tenant: textArgument('Name of the tenant.'),
    name: textArgument('Name of the user.'),
  };
  static override flags = { ...rotationFlags, ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserRotateSecret);
    const input = { ...args, ...(await confirmRotation(args.name, flags)) };
    if (flags['end-overlap']) {
      const { user } = await this.ask(flags, 'user.end-overlap', input);
      await this.print({ ...userReport([user]), kind: 'User', data: user });
      return;
    }
    const done = await this.ask(flags, 'user.rotate-secret', input);
    await this.printSecret(
      { kind: 'UserSecret', data: done, view: done.secret, names: [args.name] },
      'The secret is shown once.',
    );
  }
}
