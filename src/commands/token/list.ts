import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { tokenReport } from '../../cli/admin/token-report.ts';

export default class TokenList extends AdminCommand {
  static override summary = 'List the admin tokens.';
  static override examples = ['<%= config.bin %> token list'];
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(TokenList);
    const { tokens } = await this.ask(flags, 'token.list', {});
    await this.print(tokenReport(tokens));
  }
}
