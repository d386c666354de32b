import { Flags } from '@oclif/core';
import { ROLES } from '../../model/admin-token.ts';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { durationFlag } from '../../cli/input/flags.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class TokenCreate extends AdminCommand {
  static override summary = 'Create a token for a person, a program, a node or a proxy.';
  static override description =
    'A viewer has read-only access. An operator can also operate the cluster. An admin can ' +
    'also manage access. A join token only lets nodes and proxies join the cluster. ' +
    'The audit log records the token behind each change.';
  static override examples = [
    '<%= config.bin %> token create alice --role operator',
    '<%= config.bin %> token create shop-ci --role admin --tenant shop --expires 30d',
    '<%= config.bin %> token create web-proxies --role join',
  ];
  static override args = { name: textArgument('Name of the token.') };
  static override flags = {
    role: Flags.option({ summary: 'Role of the token.', options: ROLES, required: true })(),
    tenant: Flags.string({ summary: 'Restrict the token to this tenant.' }),
    expires: durationFlag({ min: 60_000 })({
      summary: 'Validity period. Default: no expiry.',
    }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TokenCreate);
    const { role, tenant, expires: lifetimeMs } = flags;
    const done = await this.ask(flags, 'token.create', {
      name: args.name,
      role,
      ...(tenant === undefined ? {} : { tenant }),
      ...(lifetimeMs === undefined ? {} : { lifetimeMs }),
    });
    await this.printSecret(
      { kind: 'TokenCreated', data: done, view: done.secret, names: [args.name] },
      role === 'join'
        ? 'The token is shown once. Nodes and proxies read it from CACHECTL_META_TOKEN.'
        : 'The token is shown once. Commands read it from CACHECTL_ADMIN_TOKEN.',
    );
  }
}
