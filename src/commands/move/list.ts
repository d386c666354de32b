import { Flags } from '@oclif/core';
import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { moveReport } from '../../cli/admin/admin-views.ts';

export default class MoveList extends AdminCommand {
  static override summary = 'List the moves in progress.';
  static override examples = ['<%= config.bin %> move list', '<%= config.bin %> move list --all'];
  static override flags = {
    all: Flags.boolean({ summary: 'Include finished moves.' }),
    ...adminFlags,
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(MoveList);
    const { moves } = await this.ask(flags, 'move.list', { all: flags.all });
    await this.print(moveReport(moves));
  }
}
