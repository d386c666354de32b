import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { confirmOrRefuse, yesFlag } from '../../cli/input/confirm.ts';
import { textArgument } from '../../cli/input/arguments.ts';

export default class TokenDelete extends AdminCommand {
  static override summary = 'Delete a token, revoking its access.';
  static override examples = ['<%= config.bin %> token delete alice --yes'];
  static override args = { name: textArgument('Name of the token.') };
  static override flags = { yes: yesFlag, ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(TokenDelete);
    await confirmOrRefuse(
      `Clients that use the token '${args.name}' will be rejected. Continue?`,
      flags,
    );
    const done = await this.ask(flags, 'token.delete', args);
    await this.print({
      kind: 'TokenDeleted',
      data: done,
      view: `Deleted token '${args.name}'.`,
      names: [args.name],
    });
  }
}
