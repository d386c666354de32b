import { AdminCommand, adminFlags } from '../../cli/admin/admin-command.ts';
import { moveReport } from '../../cli/admin/admin-views.ts';
import { moveArgument } from '../../cli/input/arguments.ts';

export default class MoveAbort extends AdminCommand {
  static override summary = 'Abort a move. The shard keeps its previous placement.';
  static override examples = ['<%= config.bin %> move abort 12'];
  static override args = {
    move: moveArgument({ description: 'Move number.', required: true }),
  };
  static override flags = { ...adminFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(MoveAbort);
    const { moves } = await this.ask(flags, 'move.abort', { move: args.move });
    await this.print(moveReport(moves));
  }
}
